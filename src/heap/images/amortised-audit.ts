/**
 * Schedules the audit in tests. The audit (heap-audit.ts) walks the heap and compares checksums, to find *untracked
 * writes*, which have bypassed the write barrier. A small heap is walked after each turn. A large one is walked when
 * enough turns have paid for the walk, so that the cost of a turn does not grow with the heap.
 *
 * A turn that touches an object clears its checksum, and a walk does not reach an object that was removed. So that
 * neither hides an untracked write between two walks, each turn renews the checksums of the objects that it has touched
 * or made, and an object is compared before its next touch and after its removal.
 */
import type { DirtyList } from "../changes/dirty-list.ts";
import { isPersistent, shapeIn } from "../objects/mark.ts";
import type { HeapAudit } from "./heap-audit.ts";
import { sizeOf } from "./large-image.ts";

/** A heap with up to this many objects is walked after each turn. */
const maxSmallObjects = 1_000;
/** In a larger heap, each turn pays for this many objects of the next walk. */
const objectsPerTurn = 50;
/** This many elements or bytes of a collection count as one object. */
const elementsPerObject = 20;

export class AmortisedAudit {
  /**
   * An object that had an untracked write before it was touched or removed. That is no finding, because the write may
   * have been in the same turn, which a walk after each turn accepts. From then on, the heap is walked after each turn.
   */
  suspect: object | undefined;
  readonly #audit: HeapAudit;
  readonly #isOwnTable: (object: object) => boolean;
  /** The objects that the last walk has seen, and those that were made since. */
  #known: object[] = [];
  /** The objects that the running turn has touched or made. */
  readonly #changed: object[] = [];
  /** The size of the heap at the last walk, in objects. */
  #size = 0;
  #turnsSinceWalk = 0;

  /** `isOwnTable`: whether only MaceKen writes to an object. Such tables grow with the state, and are left to the walks. */
  constructor(audit: HeapAudit, dirty: DirtyList, isOwnTable: (object: object) => boolean) {
    this.#audit = audit;
    this.#isOwnTable = isOwnTable;
    // The method is replaced, so that the barrier needs no test for this audit in production.
    const add = dirty.add.bind(dirty);
    dirty.add = (object, before, shape) => {
      this.#beforeTouch(object);
      return add(object, before, shape);
    };
  }

  get #mayDefer(): boolean {
    return this.#size > maxSmallObjects && this.suspect === undefined;
  }

  #beforeTouch(object: object): void {
    if (!this.#mayDefer || this.#isOwnTable(object) || !isPersistent(object)) return;
    this.#changed.push(object);
    if (this.#turnsSinceWalk > 0 && this.#audit.differs(object)) this.suspect = object;
  }

  /** Call it at a commit, with the objects that have become persistent. */
  noteMade(objects: readonly object[]): void {
    if (!this.#mayDefer) return;
    for (const object of objects) {
      this.#changed.push(object);
      this.#known.push(object);
    }
  }

  /** Call it after each turn, also after one that was undone. Findings are left in the HeapAudit. */
  afterTurn(): void {
    const isPaidFor = (this.#turnsSinceWalk + 1) * objectsPerTurn >= this.#size;
    if (this.#mayDefer && !isPaidFor && this.#renewChecksums()) this.#turnsSinceWalk++;
    else this.#walk();
  }

  /** Call it when objects have lost their IDs, because the checksums of removed objects that refer to them change with that. */
  forgetRemoved(): void {
    this.#known = [];
  }

  /** Walks the heap now, unless no turn has run since the last walk. */
  catchUp(): void {
    if (this.#turnsSinceWalk > 0) this.#walk();
  }

  /** Returns false if an object holds something that cannot be stored. A walk reports that. */
  #renewChecksums(): boolean {
    return this.#changed.splice(0).every((object) => !isPersistent(object) || this.#audit.remember(object));
  }

  #walk(): void {
    const earlier = this.#turnsSinceWalk > 0 ? this.#known : [];
    this.#known = [];
    this.#size = 0;
    this.#turnsSinceWalk = 0;
    this.#audit.everything(this.#known);
    this.#changed.length = 0;
    for (const object of this.#known) this.#size += 1 + sizeOf(object, shapeIn(object)!) / elementsPerObject;
    this.suspect ??= earlier.find(
      (object) => isPersistent(object) && !this.#audit.hasSeen(object) && this.#audit.differs(object),
    );
  }
}
