/**
 * Freezes loaded objects and makes their volatile fields while patches still follow, so that the pause of a hand-over need not. That is
 * possible for frozen objects that no upgrade will change, and for volatile fields whose values do not depend on the state. No code of the
 * program runs here but literals and empty collections, so it does not matter whether the state still has an object.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ClassRecord } from "../classes/class-record.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { constructedBy } from "../classes/constructed-fields.ts";
import { restoreIntegrity } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import { hasMoves } from "./field-moves.ts";
import { hasComputedVolatiles, makeVolatiles } from "./make-volatiles.ts";

type EarlyStep = "freeze" | "volatiles" | "none";

const frozenIntegrity = 3;
const plainKinds: readonly Shape["kind"][] = [
  "object",
  "nullObject",
  "dictionary",
  "nullDictionary",
  "denseArray",
  "array",
];

export class EarlyCompletion {
  readonly #steps = new Map<Shape, EarlyStep>();

  /** What `complete` does for the objects of the shape. */
  stepOf(shape: Shape): EarlyStep {
    if (shape.integrity === 0 && (shape.record?.volatiles.size ?? 0) === 0) return "none";
    return this.#steps.getOrInsertComputed(shape, chooseStep);
  }

  /** Call it when the object has its content and its decoded values, and again after each change. */
  complete(object: object, shape: Shape): void {
    const step = this.stepOf(shape);
    if (step === "freeze") restoreIntegrity(object, shape);
    else if (step === "volatiles" && !hasVolatiles(object, shape.record!)) makeVolatiles(object, shape);
  }
}

export function isFrozenEarly(object: object, { integrity, constant }: Shape): boolean {
  return integrity === frozenIntegrity && constant === undefined && !Object.isExtensible(object);
}

/** A standby loads the log again after this error. */
export function frozenObjectChanged(): MaceKenError {
  const message =
    "the running process has upgraded a frozen object, or changed a constant in one, that this process has already loaded";
  return new MaceKenError("MK_LOG_READ_FAILED", message, { remedy: "Start this process again." });
}

function chooseStep(shape: Shape): EarlyStep {
  const { record, integrity } = shape;
  if (shape.constant !== undefined || record instanceof StandInRecord || !shape.isCurrent) return "none";
  if (integrity === 0) return hasComputedVolatiles(record!) ? "none" : "volatiles";
  const isFinal = record === undefined ? plainKinds.includes(shape.kind) : isFinalInstance(shape, record);
  return integrity === frozenIntegrity && isFinal ? "freeze" : "none";
}

/** Freezing does not stop changes of private fields, and a start may add or move any field that the shape lacks. */
function isFinalInstance(shape: Shape, record: ClassRecord): boolean {
  const assigned = record.chain.flatMap(({ info }) => info?.assigned ?? []);
  const hasAllFields = [...assigned, ...constructedBy(record).keys()].every((name) => shape.keys.includes(name));
  return record.isPlain && hasAllFields && !hasMoves(shape);
}

/** False for private fields, which are simply made again. */
function hasVolatiles(object: object, { volatiles }: ClassRecord): boolean {
  for (const name of volatiles.keys()) if (!Object.hasOwn(object, name)) return false;
  return true;
}
