/**
 * After a hand-over, a key that may sleep gets its computed volatile fields when it is first used, as it would after a sleep. Making them
 * in the pause costs a step for each key, and making them earlier would run the program's code on a state that still changes.
 */
import { AssertionFailure } from "../../base/assert.ts";
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { whileWriting } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { hasComputedVolatiles, makeVolatiles } from "../../heap/loading/make-volatiles.ts";
import { idOf, shapeIn } from "../../heap/objects/mark.ts";
import type { Shape, ShapeOwner } from "../../heap/objects/shapes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { Service } from "../../service/service.ts";
import { currentTurn, setRunningTurn } from "../../service/turn-context.ts";
import type { NodeState } from "./node-state.ts";
import { lastNameOf } from "./service-table.ts";

interface Postponed {
  readonly heap: Heap;
  readonly prototypes: ReadonlySet<unknown>;
  /** The objects that the start has loaded have lower IDs. */
  readonly endId: number;
  readonly completed: WeakSet<object>;
}

const postponedByHeap = new WeakMap<ShapeOwner, Postponed>();

/** The prototypes of the classes whose volatile fields can wait, because all their objects are keys that may sleep. */
export function postponableClasses(app: AppDefinition, state: NodeState, shapes: readonly Shape[]): Set<unknown> {
  // The volatile field of an object inside a key may be computed from those of the key.
  if (shapes.some(isComputedValue)) return new Set();
  const kinds = [...app.kinds.all.values()];
  const prototypes = new Set<unknown>(kinds.map(({ type }) => type.prototype));
  for (const { type, sleeps } of kinds) if (!sleeps) prototypes.delete(type.prototype);
  for (const service of state.services.values()) prototypes.delete(Object.getPrototypeOf(service));
  return prototypes;
}

function isComputedValue({ record, prototype }: Shape): boolean {
  return record !== undefined && hasComputedVolatiles(record) && !(prototype instanceof Service);
}

/** Call it before the first turn, when the loader has left out the volatile fields of these classes. */
export function postponeVolatiles(heap: Heap, prototypes: ReadonlySet<unknown>): void {
  postponedByHeap.set(heap, { heap, prototypes, endId: heap.nextId, completed: new WeakSet() });
}

/** Call it before code of the program gets the service of an awake key. Errors: MK_UPGRADE_FAILED, as when a key cannot wake. */
export function requireVolatiles(service: object): void {
  const shape = shapeIn(service);
  if (shape?.record === undefined || shape.record.volatiles.size === 0 || shape.integrity !== 0) return;
  const postponed = postponedByHeap.get(shape.heap);
  if (postponed === undefined || !postponed.prototypes.has(shape.prototype)) return;
  const id = idOf(service);
  if (id <= 0 || id >= postponed.endId || postponed.completed.has(service)) return;
  makePostponed(postponed.heap, service, shape);
  postponed.completed.add(service);
}

/** As at a start, the functions of the fields may write, and do not get `this.turn`. */
function makePostponed(heap: Heap, service: object, shape: Shape): void {
  const running = currentTurn();
  const isBetweenTurns = !heap.isOpen;
  if (isBetweenTurns) heap.begin(true);
  setRunningTurn(undefined);
  try {
    whileWriting(() => makeVolatiles(service, shape));
  } catch (cause) {
    if (cause instanceof AssertionFailure) throw cause;
    const subject = `the function of a volatile field of ${formatName(lastNameOf(service) ?? "a key")}`;
    const remedy = "Correct the function, and deploy the program again.";
    throw new MaceKenError("MK_UPGRADE_FAILED", `${subject} threw ${nameAndMessageOf(cause)}`, { cause, remedy });
  } finally {
    setRunningTurn(running);
    if (isBetweenTurns) heap.undo();
  }
}
