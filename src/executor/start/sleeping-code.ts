/**
 * The code that the sleeping keys depend on, as the counts of their tags show it (turn/sorted/code-tags.ts). *Specimens* stand for their
 * objects: empty objects with the same shape, on which the checks for awake keys can run. So a start reads no key to check them all.
 *
 * A *tag* is a fact in the header of a key on disk, such as a *shape* (a class with its property names) that the key
 * uses. A *space* holds the keys of one kind. An *era* is the period between two upgrades in which a key fell asleep
 * (sleeper-plan.ts).
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { makeBare } from "../../heap/classes/bare-instances.ts";
import { StandInRecord } from "../../heap/classes/class-registry.ts";
import { setOwn } from "../../heap/objects/own-properties.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import { findMethod } from "../../service/service-class.ts";
import type { StoredMethodCall } from "../../turn/work/outdated-arguments.ts";
import { type FrameTag, type MethodTag, parseCodeTag, serviceTagOf } from "../../turn/sorted/code-tags.ts";
import { type Sleeper, sleeperRange, spaceOf } from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

/** A search for examples reads this many keys of each kind, or this many bytes. */
const maxSampled = { keys: 1_000, bytes: 8 * 1024 * 1024 } as const;

/** The objects of one shape in the keys of one era. */
export interface SleepingShape {
  readonly era: number;
  readonly shape: Shape;
  readonly tags: string[];
  /** How many keys have such objects. */
  keys: number;
  /** The spaces of the keys whose service has this shape. */
  readonly spaces: string[];
}

/** Suspended functions that wait at the same await, and have kept the same variables. */
export interface SleepingFrames {
  readonly tag: string;
  readonly count: number;
  readonly specimen: object;
  /** Only the retry of a held call can continue them. */
  readonly isHeld: boolean;
}

/** Timers or callbacks with the same method and number of arguments. */
export interface SleepingCalls extends StoredMethodCall {
  readonly tag: string;
  readonly count: number;
}

export class SleepingCode {
  readonly shapes: readonly SleepingShape[];
  readonly frames: SleepingFrames[] = [];
  readonly calls: SleepingCalls[] = [];
  /** A specimen for each shape of a service, by space. */
  readonly services = new Map<string, object[]>();
  readonly sleepers: Sleepers;

  constructor({ sleep }: NodeState, sleepers: Sleepers) {
    this.sleepers = sleepers;
    const shapes = new Map<string, SleepingShape>();
    for (const [tag, count] of sleep?.counts ?? []) {
      const parsed = parseCodeTag(tag);
      if (parsed === undefined) continue;
      if (parsed.kind === "frame")
        this.frames.push({ tag, count, specimen: this.#frameSpecimen(parsed), isHeld: parsed.isHeld });
      else if (parsed.kind !== "shape") this.calls.push({ tag, count, ...this.#callSpecimen(parsed) });
      else {
        const { era, space } = parsed;
        const id = `${era} ${parsed.shape}`;
        const entry = shapes.getOrInsert(id, {
          era,
          shape: this.#shapeAt(parsed.shape),
          tags: [],
          keys: 0,
          spaces: [],
        });
        entry.tags.push(tag);
        entry.keys += count;
        if (space === undefined) continue;
        entry.spaces.push(space);
        this.services.set(space, [...(this.services.get(space) ?? []), makeBare(entry.shape.record!)]);
      }
    }
    // The order of the counts depends on the history of the node.
    this.shapes = [...shapes.values()].sort((a, b) => a.era - b.era || a.shape.number - b.shape.number);
  }

  #shapeAt(number: number): Shape {
    return this.sleepers.heap.shapes.at(number)!;
  }

  #frameSpecimen({ shape, at, shapeOfThis, notKept }: FrameTag): object {
    const stored = this.#shapeAt(shape);
    const frame = specimenOf(stored);
    if (stored.record instanceof StandInRecord) stored.record.shapesOfCopies.set(frame, stored);
    const record = shapeOfThis === 0 ? undefined : this.#shapeAt(shapeOfThis).record;
    for (const name of notKept) setOwn(frame, name, frame);
    return Object.assign(frame, { $at: at, $this: record && makeBare(record) });
  }

  #callSpecimen({ kind, shape, method, count, given }: MethodTag): StoredMethodCall {
    const args = Array.from({ length: count }, (_, at) => (at < given ? null : undefined));
    return { kind, service: makeBare(this.#shapeAt(shape).record!), method, args };
  }

  /** Whether a key of this name sleeps, and its class has no such method. */
  lacksMethod(name: string, method: string): boolean {
    const lacks = (service: object): boolean => findMethod(service, method) === undefined;
    if (this.services.get(spaceOf(name))?.some(lacks) !== true) return false;
    const specimen = this.specimenOfKey(name);
    return specimen !== undefined && lacks(specimen);
  }

  /** A specimen of a key's service. Undefined if no such key sleeps, or if it cannot be read. */
  specimenOfKey(name: string): object | undefined {
    const sleeper = unlessThrown(MaceKenError, () => this.sleepers.find(name));
    return sleeper && makeBare(this.#shapeAt(serviceTagOf(sleeper).shape).record!);
  }

  /** The first keys of each kind, which serve as examples. Damaged files only make them fewer. */
  *sample(): Iterable<Sleeper> {
    for (const space of this.services.keys()) {
      let keys = 0;
      let bytes = 0;
      try {
        for (const sleeper of this.sleepers.all(sleeperRange(space))) {
          yield sleeper;
          keys++;
          bytes += sleeper.image.length;
          if (keys === maxSampled.keys || bytes >= maxSampled.bytes) break;
        }
      } catch (error) {
        if (!(error instanceof MaceKenError)) throw error;
      }
    }
  }

  /** The name of a key with one of these tags, if the sample has one. */
  exampleOf(tags: readonly string[]): string | undefined {
    for (const sleeper of this.sample()) if (sleeper.tags.some((tag) => tags.includes(tag))) return sleeper.name;
    return undefined;
  }
}

/** An instance with the properties of the shape. Each holds an object of no particular kind. */
export function specimenOf({ record, keys }: Shape): object {
  const specimen = makeBare(record!);
  for (const key of keys) setOwn(specimen, key, new Anything());
  return specimen;
}

class Anything {}
