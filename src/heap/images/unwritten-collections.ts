/**
 * Collections that objects have got in new fields from a *growth*, a bulk migration (loading/growth.ts). As long as
 * nobody changes them, the log does not have them, because a reader makes them again, empty, for the same objects. The
 * first patch that changes or refers to one announces it like a new object, and has the image of its owner too, or the
 * owner would get another one after a restart. The collections have IDs from the start, which no other object gets.
 */
import { LongList } from "../objects/long-list.ts";

export interface KnownIds {
  has(id: number): boolean;
}

export class UnwrittenCollections implements KnownIds {
  /** The IDs from `firstId` up to `endId` belong to these collections. */
  readonly firstId: number;
  /** The object to which each collection was given; undefined once the log has the collection. */
  readonly #owners = new LongList<object | undefined>();
  /** The collections that the patch being written announces. */
  readonly #announced = new Set<number>();
  /** What else a reader of the log knows; undefined if that is everything. */
  #others: KnownIds | undefined;

  constructor(firstId: number) {
    this.firstId = firstId;
  }

  get endId(): number {
    return this.firstId + this.#owners.length;
  }

  /** Returns the ID of the new collection. */
  add(owner: object): number {
    this.#owners.push(owner);
    return this.endId - 1;
  }

  /** Returns the object whose image the patch needs too. Undefined if the ID is not that of an unwritten collection. */
  ownerOf(id: number): object | undefined {
    return id >= this.firstId && id < this.endId ? this.#owners.at(id - this.firstId) : undefined;
  }

  /** Whether a reader of the log knows the object. */
  has(id: number): boolean {
    return this.ownerOf(id) === undefined && (this.#others?.has(id) ?? id !== 0);
  }

  /** Call it when a snapshot is complete, with the IDs of its objects. */
  knowOnly(others: KnownIds): this {
    this.#others = others;
    return this;
  }

  /** Returns false if the patch has already announced the collection. */
  announce(id: number): boolean {
    if (this.#announced.has(id)) return false;
    this.#announced.add(id);
    return true;
  }

  /** Whether the patch has announced this collection. Call it when the patch is thrown away. */
  takeBack(id: number): boolean {
    return this.#announced.delete(id);
  }

  /** Call it when the patch is in the log. */
  settle(): void {
    for (const id of this.#announced) this.#owners.set(id - this.firstId, undefined);
    this.#announced.clear();
  }
}
