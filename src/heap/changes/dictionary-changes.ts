/**
 * Records the changes of a plain object with very many keys, key by key (keyed-changes.ts). The barrier announces each
 * write with its key. The write itself comes later, after its value was computed, or never. So each announcement
 * checks whether the write before it has happened, and if the order of events cannot be known, the whole object is
 * kept. K1.
 */
import { propertyNames } from "../objects/key-counts.ts";
import { OwnBefore } from "../objects/own-before.ts";
import { isIndex, type Properties, setOwn } from "../objects/own-properties.ts";
import { forgetOrder } from "./key-order.ts";
import { KeyedChanges, puts } from "./keyed-changes.ts";
import { beforePropertyDelete, moveInBatches } from "./table-compaction.ts";

/** Each savepoint that deletes asks for `followsOrder`. After more operations than this, it lists the keys once instead. */
const maxCheckedKeys = 1_000;

export class DictionaryChanges extends KeyedChanges {
  readonly collection: Properties;
  readonly hasValues = true;
  /** All properties, kept before a change that no single key describes. */
  whole: OwnBefore | undefined = undefined;
  /** The new key that was announced last. It may be inserted already or not. */
  #awaited: string | undefined = undefined;

  constructor(object: object, unordered: boolean) {
    super(object, unordered);
    this.collection = object as Properties;
  }

  beforeWrite(key: unknown, deletes: boolean): void {
    if (this.whole !== undefined) return;
    const name = typeof key === "number" ? String(key) : key;
    if (typeof name !== "string" || (this.#awaited !== undefined && !this.has(this.#awaited)))
      return this.beforeAnything();
    this.#awaited = undefined;
    const present = this.has(name);
    // This is not an own key: the write changes the prototype.
    if (name === "__proto__" && !present) return this.beforeAnything();
    const last = this.lastOf(name);
    if (last !== undefined && present !== puts(last)) return this.beforeAnything();
    if (!deletes) {
      this.beforeSet(name);
      if (!present) this.#awaited = name;
    } else if (present) {
      if (this.growth !== undefined) beforePropertyDelete(this.collection, name);
      this.beforeDelete(name);
    }
  }

  override beforeAnything(): void {
    this.whole ??= new OwnBefore(this.collection, propertyNames(this.collection), undefined);
  }

  /** Whether the recorded operations explain the object's current content. A write that is still to come may change that. */
  get explainsContent(): boolean {
    return this.whole === undefined && this.keys.every((key) => puts(this.lastOf(key)) || !this.has(key));
  }

  override get followsOrder(): boolean {
    return this.keys.length <= maxCheckedKeys && this.explainsContent;
  }

  override mark(): () => void {
    const rewind = super.mark();
    const { whole } = this;
    const awaited = this.#awaited;
    return () => {
      rewind();
      this.whole = whole;
      this.#awaited = awaited;
    };
  }

  override settle(): void {
    // Keys were inserted or deleted that the stored order does not know.
    if (this.explainsContent) super.settle();
    else forgetOrder(this.collection);
  }

  override moveToEnd(keys: readonly unknown[], start: number, end: number): void {
    const remaining = moveInBatches(this.collection, keys as readonly string[], start, end);
    super.moveToEnd(keys, remaining, end);
  }

  has(key: unknown): boolean {
    return Object.hasOwn(this.collection, key as string);
  }

  get(key: unknown): unknown {
    return this.collection[key as string];
  }

  put(key: unknown, value: unknown): void {
    setOwn(this.collection, key as string, value);
  }

  remove(key: unknown): void {
    beforePropertyDelete(this.collection, key as string);
    delete this.collection[key as string];
  }

  protected removeAll(): void {
    for (const name of propertyNames(this.collection)) delete this.collection[name];
  }

  isOrdered(key: unknown): boolean {
    return !isIndex(key as string);
  }

  orderedKeys(): unknown[] {
    const names = propertyNames(this.collection);
    // The engine lists the indexes first.
    const start = names.findIndex((name) => !isIndex(name));
    names.splice(0, start === -1 ? names.length : start);
    return names;
  }

  protected entries(): [unknown, unknown][] {
    return Object.entries(this.collection);
  }
}
