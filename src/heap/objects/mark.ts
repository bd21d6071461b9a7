/**
 * The *mark* is the heap's own data about each persistent object: its ID, the shape with which it was last logged
 * (shapes.ts), and its state. If the open turn has touched the object, the state is its index in the turn's list of
 * dirty objects, otherwise a checksum for the audit and, for an array, a digest of the length that the log has. The
 * data is in three private fields, which are installed by returning the object from a base constructor, and which no
 * program can see. The fields take 40 bytes, because the engine makes room for three at once. A WeakMap took 3 to 5
 * times the memory and time at 10^6 objects, and a separate object in one field took 128 bytes
 * (docs/internals/heap.md). barrier.ts decides when an object is touched; image-writer.ts writes it.
 */
import type { Shape } from "./shapes.ts";

/** A subclass gives its private fields to the object that is passed to its constructor. */
export const Returned = class {
  constructor(object: object) {
    return object;
  }
};

/**
 * The values for the next mark. These are not passed to the constructor, because its arguments would be set after the
 * fields are made, at twice the cost.
 */
let nextId = 0;
let nextShape: Shape | undefined;
let nextState = 0;

class Mark extends Returned {
  #id: number = nextId;
  /**
   * Undefined while the object is not persistent: it never was, its turn was undone, or it was unreachable for too
   * long.
   */
  #shape: Shape | undefined = nextShape;
  #state: number = nextState;

  static has(object: object): boolean {
    return #id in object;
  }

  static id(object: object): number {
    return #id in object ? object.#id : 0;
  }

  static shape(object: object): Shape | undefined {
    return #shape in object ? object.#shape : undefined;
  }

  /**
   * This method and those below are only for objects that were marked before. Checking that would cost as much as the
   * access.
   */
  static knownId(object: object): number {
    return (object as Mark).#id;
  }

  static state(object: object): number {
    return (object as Mark).#state;
  }

  static setId(object: object, id: number): void {
    (object as Mark).#id = id;
  }

  static setShape(object: object, shape: Shape | undefined): void {
    (object as Mark).#shape = shape;
  }

  static setState(object: object, state: number): void {
    (object as Mark).#state = state;
  }
}

/** The shape of a persistent object's last image; undefined when the object is not persistent. */
export const shapeIn: (object: object) => Shape | undefined = Mark.shape;

/** The object's ID; 0 if it is not persistent, or is about to be written as new. */
export const idOf: (object: object) => number = Mark.id;

/**
 * Like `idOf`, but only for an object that was marked before. The same holds for the functions below, except
 * `isPersistent` and `mark`.
 */
export const knownIdOf: (object: object) => number = Mark.knownId;

export const setId: (object: object, id: number) => void = Mark.setId;
export const setShape: (object: object, shape: Shape | undefined) => void = Mark.setShape;

/**
 * Below 0 if the open turn has touched the object: `~state` is its index in the turn's list. Otherwise a checksum, see
 * `checksumOf`. Always a small integer, so that a turn never makes an old object refer to a new one.
 */
export const stateOf: (object: object) => number = Mark.state;

/**
 * The low 13 bits of an array's state are a digest of its length in the log. A patch has only the changed elements, so
 * after an untracked change of the length, a reader could not apply it.
 */
const lengthMask = 0x1fff;
/** A prime, so that round numbers of untracked elements are noticed. */
const lengthModulus = 8179;

/** The state of an array whose length differs from the log's. No length has this digest. */
export const unloggedLengthState = lengthMask;

/** The state of an object whose content has just been logged or loaded. */
export function loggedState(object: object): number {
  return Array.isArray(object) ? object.length % lengthModulus : 0;
}

/** Call it before the open turn has touched the array. */
export function hasLoggedLength(array: readonly unknown[]): boolean {
  return (Mark.state(array) & lengthMask) === loggedState(array);
}

/** The checksum of the content that the audit last saw; 0 if a turn has touched the object since. */
export function checksumOf(object: object): number {
  const state = Math.max(0, Mark.state(object));
  return Array.isArray(object) ? state & ~lengthMask : state;
}

/** `checksum` has 31 bits, of which an array keeps 18. 0 means that none is known. */
export function setChecksum(object: object, checksum: number): void {
  if (!Array.isArray(object)) return Mark.setState(object, checksum);
  const kept = checksum === 0 ? 0 : checksum & ~lengthMask || lengthMask + 1;
  Mark.setState(object, kept | (Mark.state(object) & lengthMask));
}

export const setState: (object: object, state: number) => void = Mark.setState;

/** The ID of an object until the heap has given it one (growth.ts). */
export const unnumbered = -1;

export function isPersistent(value: unknown): boolean {
  return typeof value === "object" && value !== null && Mark.id(value) !== 0;
}

/** Like `isPersistent`, but also true for an object of a sleeping key's copy, which has no ID. The program must not be able to tell them apart. */
export function isStored(value: unknown): boolean {
  return typeof value === "object" && value !== null && (Mark.id(value) !== 0 || Mark.shape(value)?.heap !== undefined);
}

/** Makes the object part of a heap. */
export function mark(object: object, id: number, shape: Shape): void {
  if (Mark.has(object)) {
    Mark.setId(object, id);
    Mark.setShape(object, shape);
    Mark.setState(object, loggedState(object));
    return;
  }
  nextId = id;
  nextShape = shape;
  nextState = loggedState(object);
  new Mark(object);
  // A shape refers to its heap. The copy on which an upgrade was tried must not stay in memory while the node is loaded.
  nextShape = undefined;
}

/** Makes the object no longer persistent. */
export function unmark(object: object): void {
  Mark.setId(object, 0);
  Mark.setShape(object, undefined);
  Mark.setState(object, 0);
}
