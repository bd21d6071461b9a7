/**
 * Finds out which subgraphs of objects nothing else refers to, in slices between turns. A *subgraph* is the objects of one
 * key that may go to sleep. First each subgraph *claims* the objects that it reaches. Then a walk from the root *keeps*
 * all that it meets, without following the tables' entries for the subgraphs. An object is also kept if two subgraphs claim
 * it, or if a patch changes it or refers to it meanwhile. A subgraph without a kept object can leave the heap.
 */
import { Writer } from "../../codec/writer.ts";
import type { SnapshottedHeap } from "./heap-snapshot.ts";
import { IdSet } from "../objects/id-set.ts";
import { idOf, shapeIn } from "../objects/mark.ts";
import type { Shape } from "../objects/shapes.ts";
import { ImageWriter } from "./image-writer.ts";
import { isLarge } from "./large-image.ts";
import { objectBytes, textBytes } from "./load-size.ts";
import type { PatchWatcher } from "./logged-objects.ts";

export class SharingCheck extends ImageWriter<SnapshottedHeap> implements PatchWatcher {
  /** How many objects and slots were visited, as a measure of time. */
  work = 0;
  readonly #firstNewId: number;
  readonly #tables: ReadonlySet<object>;
  readonly #isListed: (object: object) => boolean;
  readonly #claimed = new IdSet();
  /** The claimed objects that stand in a table for their subgraph. */
  readonly #listed = new IdSet();
  readonly #kept = new IdSet();
  /** The objects of the subgraph that is claiming; undefined during the walk. */
  #subgraph: Set<object> | undefined;
  /** The kept objects whose children are not kept yet. */
  readonly #pending: object[] = [];
  /** The rest of the children of a large collection. */
  #children: Iterator<unknown> | undefined;
  #isInTable = false;

  /**
   * `tables`: the Maps and Sets that list the roots of the subgraphs. `isListed`: whether an object that is no root has an entry there
   * that leaves with its subgraph.
   */
  constructor(heap: SnapshottedHeap, tables: readonly object[], isListed: (object: object) => boolean) {
    super(new Writer(4096), heap);
    this.#firstNewId = heap.nextId;
    this.#tables = new Set(tables);
    this.#isListed = isListed;
    heap.logged.sharingCheck = this;
    this.keep(heap.root);
  }

  /** Returns about how much memory the subgraph takes. All subgraphs must claim before the walk begins. */
  claim(roots: readonly object[]): number {
    const subgraph = new Set<object>();
    this.#subgraph = subgraph;
    this.loadBytes = 0;
    for (const root of roots) {
      this.#listed.add(idOf(root));
      this.writeSlot(root);
    }
    // The loop also visits the objects that it adds.
    for (const object of subgraph) {
      if (this.#isListed(object)) this.#listed.add(idOf(object));
      this.#visit(object, shapeIn(object)!);
    }
    this.#subgraph = undefined;
    return this.loadBytes;
  }

  keep(object: object): void {
    this.see(object, idOf(object));
  }

  see(object: object, id: number): void {
    // An object that was made since the check began is not walked: the patch that made it has reported all that it
    // refers to.
    if (id !== 0 && id < this.#firstNewId && this.#kept.add(id)) this.#pending.push(object);
  }

  /** Walks until `work` has reached the limit. Returns whether nothing is left. */
  walk(maxWork: number): boolean {
    while (this.work < maxWork) {
      if (this.#children !== undefined) this.#keepNextChild(this.#children);
      else if (this.#pending.length > 0) this.#keepChildren(this.#pending.pop()!);
      else return true;
    }
    return false;
  }

  #keepChildren(object: object): void {
    // A constant has no ID of its own, and neither has an object that has left the heap since it was kept.
    if (idOf(object) === 0) return;
    const shape = shapeIn(object)!;
    this.#isInTable = this.#tables.has(object);
    if (this.#isInTable || (isLarge(object, shape) && shape.keys.length === 0 && !shape.hasPrivates))
      this.#children = elementsOf(object, shape);
    if (this.#children === undefined) this.#visit(object, shape);
  }

  #keepNextChild(children: Iterator<unknown>): void {
    const { done, value } = children.next();
    if (done === true) this.#children = undefined;
    else if (this.#isInTable && typeof value === "object" && this.#listed.has(idOf(value as object))) this.work++;
    else this.writeSlot(value);
  }

  /** Whether only its subgraph refers to a claimed object. The answer holds after a complete walk, until the next turn. */
  isExclusive(object: object): boolean {
    const id = idOf(object);
    return this.#claimed.has(id) && !this.#kept.has(id);
  }

  end(): void {
    this.heap.logged.sharingCheck = undefined;
  }

  #visit(object: object, shape: Shape): void {
    this.work++;
    this.loadBytes += objectBytes(shape);
    this.writer.reset();
    if (shape.kind === "typedArray") this.writeSlot((object as ArrayBufferView).buffer);
    if (shape.kind === "arrayBuffer") this.loadBytes += (object as ArrayBuffer).byteLength;
    else this.writeContent(object, shape);
  }

  /** Writes nothing: the image writer only serves to enumerate slots. */
  override writeSlot(value: unknown): void {
    this.work++;
    if (typeof value === "string") this.loadBytes += textBytes(value.length);
    if (typeof value !== "object" || value === null) return;
    // Refs, constants and encoded values have no ID. Nobody changes them, so each subgraph can take a copy.
    const id = idOf(value);
    if (id !== 0 && this.heap.owns(value)) this.writeReference(value, id);
  }

  protected override writeReference(object: object, id: number): void {
    const subgraph = this.#subgraph;
    if (subgraph?.has(object) === true) return;
    if (subgraph !== undefined && !this.#kept.has(id) && this.#claimed.add(id) && id < this.#firstNewId)
      subgraph.add(object);
    // A new object is not walked, but it still keeps the subgraph that has it.
    else if (id >= this.#firstNewId) this.#kept.add(id);
    else this.see(object, id);
  }

  protected override writeShape(): void {}
}

/**
 * Turns may change the collection meanwhile. Their patches report what they add. An array is copied, because its
 * elements can move.
 */
function elementsOf(collection: object, { kind }: Shape): Iterator<unknown> | undefined {
  if (kind === "denseArray") return Array.prototype.values.call([...Array.prototype.values.call(collection)]);
  if (kind === "set") return Set.prototype.values.call(collection);
  return kind === "map" ? Map.prototype.entries.call(collection).flatMap((entry) => entry) : undefined;
}
