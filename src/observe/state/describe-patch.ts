/**
 * Describes what a turn's patch (its logged changes of the heap) changed: `auction.pending: 3 -> 4`,
 * `bank.accounts.set("anna", 90)`. It does not read the patch but compares each object before and after, so it is right
 * for every form of patch. describe-turn.ts describes changes of the system's own tables.
 */
import { isDense } from "../../codec/built-in.ts";
import { operation, type KeyedOperation } from "../../heap/changes/keyed-changes.ts";
import type { LoaderWatch } from "../../heap/loading/loader-watch.ts";
import { idOf, unnumbered } from "../../heap/objects/mark.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import { eachChild, GraphPaths, stepText } from "./graph-paths.ts";
import { long, phrase, Phrase, type Long } from "../format/phrase.ts";
import { printView, formatValue, formatValueList, brief } from "../format/print-view.ts";
import { classNameOf, fieldsOf, isArrayKey, keyText, viewOf, type View } from "../format/view.ts";

export interface Change {
  readonly path: string;
  /** The stored name of the service with which the path begins. Absent if it begins with none. */
  service?: string;
  readonly what:
    | "set"
    | "new"
    | "delete"
    | "entry"
    | "remove"
    | "clear"
    | "add"
    | "push"
    | "pop"
    | "splice"
    | "order"
    | "content";
  readonly key?: View;
  readonly before?: View;
  readonly after?: View;
  /** How many changes this stands for, if there are too many to list them one by one. */
  readonly count?: number;
  /** The change as a line. */
  readonly text: string;
}

/** Changed objects of one kind. */
export interface ChangedObjects {
  objects: number;
  /** The first few changes of such objects. */
  readonly first: Change[];
}

/** Changes are described lazily, because that takes longer than finding them, and only the first few are shown. */
type DescribeChange = () => Change;

export type EntryChange = {
  readonly kind: KeyedOperation;
  readonly key: unknown;
  readonly had: boolean;
  readonly before: unknown;
};

/** At most this many changes of one object in one turn are listed one by one. */
const maxPerObject = 50;
const maxPerKind = 3;

export class PatchDescriber implements LoaderWatch {
  readonly paths = new GraphPaths();
  /** Whether something of the last patch was left out. */
  isPart = false;
  /**
   * The existing objects that the last patch changed, by class. An object whose changes were left out counts as changed if
   * the turn has written to it.
   */
  changed = new Map<string, ChangedObjects>();
  readonly #maxPerShape: number;
  readonly #alike = new Map<Shape, { count: number; readonly one: object }>();
  readonly #before = new Map<object, unknown>();
  readonly #entries = new Map<object, EntryChange[]>();
  readonly #made: object[] = [];

  /** `maxPerShape` limits the objects of one shape whose changes are described for one patch. */
  constructor(maxPerShape = Infinity) {
    this.#maxPerShape = maxPerShape;
  }

  get isSummary(): boolean {
    return this.#maxPerShape < Infinity;
  }

  /** Called by the loader before it applies a patch to an object. `made` says that the object is new. */
  image(object: object, shape: Shape, made: boolean): void {
    if (made) this.#made.push(object);
    else if (this.isSummary && this.#countAlike(object, shape) > this.#maxPerShape) this.isPart = true;
    else if (!this.#before.has(object)) this.#before.set(object, contentOf(object));
  }

  dropped(object: object): void {
    this.paths.forget(object);
  }

  #countAlike(object: object, shape: Shape): number {
    return ++this.#alike.getOrInsert(shape, { count: 0, one: object }).count;
  }

  #countChanged(object: object, changes: readonly Change[]): void {
    const known = this.changed.getOrInsert(kindOf(object), { objects: 0, first: [] });
    known.objects++;
    known.first.push(...changes.slice(0, maxPerKind - known.first.length));
  }

  entry(collection: object, kind: KeyedOperation, key: unknown): void {
    if (!this.#before.has(collection) || !(collection instanceof Map || collection instanceof Set)) return;
    const map = collection instanceof Map ? collection : undefined;
    this.#entries.getOrInsert(collection, []).push({
      kind,
      key,
      had: map !== undefined ? Map.prototype.has.call(map, key) : Set.prototype.has.call(collection, key),
      before:
        kind === operation.clear ? collection.size : map === undefined ? undefined : Map.prototype.get.call(map, key),
    });
  }

  /**
   * Returns the changes of this patch. Objects for which `isTaken` returns true are left out; for a Map or Set it also
   * receives the entries that changed.
   */
  take(isTaken: (object: object, entries: readonly EntryChange[] | undefined, before: unknown) => boolean): Change[] {
    const changed = [...this.#before];
    this.changed = new Map();
    // Paths are updated first, so that a new object is described by its current path.
    for (const [object] of changed) this.#noteChildren(object);
    for (const object of this.#made) eachChild(object, (step, child) => this.paths.note(object, step, child));
    const changes: Change[] = [];
    for (const [object, before] of changed) {
      const entries = this.#entries.get(object);
      if (isTaken(object, entries, before)) continue;
      const { path, name } = this.paths.locate(object);
      const own = describeChanges(name, path, object, before, entries);
      if (own.length > 0) this.#countChanged(object, own);
      changes.push(...own);
    }
    for (const { count, one } of this.#alike.values()) {
      const known = this.changed.get(kindOf(one));
      if (known !== undefined) known.objects += Math.max(0, count - this.#maxPerShape);
    }
    this.#before.clear();
    this.#alike.clear();
    this.#entries.clear();
    this.#made.length = 0;
    return changes;
  }

  #noteChildren(object: object): void {
    if (!(object instanceof Map || object instanceof Set)) {
      eachChild(object, (step, child) => this.paths.note(object, step, child));
      return;
    }
    // Only the entries that changed: the Map may have a million.
    for (const { kind, key } of this.#entries.get(object) ?? []) {
      if (kind !== operation.set) continue;
      if (object instanceof Map) this.paths.note(object, { kind: "key", key }, Map.prototype.get.call(object, key));
      this.paths.note(object, object instanceof Map ? { kind: "keyOf", key } : { kind: "item", key: "" }, key);
    }
  }
}

function* changesOf(
  path: string,
  object: object,
  before: unknown,
  entries: readonly EntryChange[] | undefined,
): Iterable<DescribeChange> {
  if (object instanceof Map || object instanceof Set) yield* entryChanges(path, object, entries ?? []);
  else if (Array.isArray(object)) yield* arrayChanges(path, before as ArrayContent, arrayContent(object));
  else if (before instanceof Map) yield* fieldChanges(path, before as Map<string, unknown>, new Map(fieldsOf(object)));
  else {
    const after = contentOf(object) as string;
    if (after !== before)
      yield () =>
        changeOf(path, "content", phrase`${path}: ${long(before as string)} -> ${long(after)}`, before, after);
  }
}

/** The changes of one object of the service `name`. `before` is its earlier `contentOf`, and `entries` are for a Map or Set. */
export function describeChanges(
  name: string | undefined,
  path: string,
  object: object,
  before: unknown,
  entries: readonly EntryChange[] | undefined,
): Change[] {
  const changes: Change[] = [];
  let found = 0;
  for (const describe of changesOf(path, object, before, entries))
    if (++found <= maxPerObject) changes.push(describe());
  const count = found - maxPerObject;
  if (count > 0) changes.push({ path, what: "content", count, text: `${path}: … ${count} more changes` });
  // The changes are not copied, because `phrases` knows them by identity.
  if (name !== undefined && name !== rootName) for (const change of changes) change.service = name;
  return changes;
}

/** The fields with which a new service is first stored, each as a change. */
export function initialFields(name: string, service: object): Change[] {
  return describeChanges(name, name, service, new Map(), undefined);
}

/** The name with which the paths into the system's own tables begin. */
export const rootName = "(node)";

function kindOf(object: object): string {
  return classNameOf(object) ?? "object";
}

interface ArrayContent {
  readonly length: number;
  /** Undefined for an array with holes: it may be long and almost empty. */
  readonly items: readonly unknown[] | undefined;
  /** Properties other than items. For an array with holes, the items as well. */
  readonly fields: ReadonlyMap<string, unknown>;
}

function arrayContent(array: readonly unknown[]): ArrayContent {
  const { length } = array;
  const names = Object.getOwnPropertyNames(array);
  if (isDense(array, names)) return { length, items: array.slice(), fields: new Map() };
  const hasHoles = names.filter(isArrayKey).length < length;
  const fields = new Map(fieldsOf(array).filter(([name]) => hasHoles || !isArrayKey(name)));
  return { length, items: hasHoles ? undefined : array.slice(), fields };
}

/** All properties by key, including the items. */
function allFields({ items, fields }: ArrayContent): Map<string, unknown> {
  return new Map([...(items ?? []).map((item, i): [string, unknown] => [String(i), item]), ...fields]);
}

/**
 * An object's content, to find later what changed. Undefined for Maps and Sets: their entries are noted as they change.
 */
export function contentOf(object: object): unknown {
  if (object instanceof Map || object instanceof Set) return undefined;
  if (Array.isArray(object)) return arrayContent(object);
  if (object instanceof ArrayBuffer) return bytesText(new Uint8Array(object));
  if (object instanceof Date || object instanceof RegExp)
    return (
      printView(viewOf(object)) + (object instanceof RegExp && object.lastIndex !== 0 ? ` at ${object.lastIndex}` : "")
    );
  return new Map(fieldsOf(object));
}

function bytesText(bytes: Uint8Array): string {
  let sum = 0;
  for (const byte of bytes) sum = (Math.imul(sum, 31) + byte) | 0;
  return `${bytes.length} bytes (${(sum >>> 0).toString(16)})`;
}

/** `indexed`: array indexes are written as `[3]`, not as `["3"]`. */
function* fieldChanges(
  path: string,
  before: ReadonlyMap<string, unknown>,
  after: ReadonlyMap<string, unknown>,
  indexed = false,
): Iterable<DescribeChange> {
  let changed = false;
  const step = (name: string): string =>
    stepText(indexed && isArrayKey(name) ? { kind: "index", key: name } : { kind: "field", key: name });
  for (const [name, value] of after) {
    const at = path + step(name);
    if (!before.has(name)) {
      changed = true;
      yield () => changeOf(at, "new", phrase`${at} = ${longValue(value)}`, undefined, value);
    } else if (!Object.is(before.get(name), value) && !isFirstImage(before.get(name), value)) {
      changed = true;
      yield () => assignment(at, before.get(name), value);
    }
  }
  for (const [name, value] of before) {
    if (after.has(name)) continue;
    changed = true;
    const at = path + step(name);
    yield () => changeOf(at, "delete", phrase`delete ${at} (was ${longValue(value)})`, value);
  }
  if (!changed && [...before.keys()].join("\0") !== [...after.keys()].join("\0"))
    yield () => ({ path, what: "order", text: `${path}: its keys have another order` });
}

/** An empty collection that came with a new field is in the log only when its object is first written. */
function isFirstImage(before: unknown, after: unknown): boolean {
  const isPart = typeof before === "object" && before !== null && idOf(before) === unnumbered;
  return isPart && printView(viewOf(before)) === printView(viewOf(after));
}

function* arrayChanges(path: string, was: ArrayContent, now: ArrayContent): Iterable<DescribeChange> {
  const { items: before } = was;
  const { items: after } = now;
  if (before === undefined || after === undefined) {
    yield* fieldChanges(path, allFields(was), allFields(now), true);
    if (was.length !== now.length) yield () => assignment(`${path}.length`, was.length, now.length);
    return;
  }
  yield* itemChanges(path, before, after);
  yield* fieldChanges(path, was.fields, now.fields);
}

function* itemChanges(path: string, before: readonly unknown[], after: readonly unknown[]): Iterable<DescribeChange> {
  let start = 0;
  const shorter = Math.min(before.length, after.length);
  while (start < shorter && Object.is(before[start], after[start])) start++;
  let end = 0;
  while (end < shorter - start && Object.is(before[before.length - 1 - end], after[after.length - 1 - end])) end++;
  const removed = before.slice(start, before.length - end);
  const added = after.slice(start, after.length - end);
  if (removed.length === added.length) {
    for (let i = 0; i < added.length; i++)
      if (!Object.is(removed[i], added[i])) yield () => assignment(`${path}[${start + i}]`, removed[i], added[i]);
  } else if (removed.length === 0 && end === 0)
    yield () => changeOf(path, "push", phrase`${path}.push(${long(formatValueList(added))})`, undefined, added);
  else if (added.length === 0 && end === 0) yield () => changeOf(path, "pop", popPhrase(path, removed), removed);
  else yield () => changeOf(path, "splice", splicePhrase(`${path} at ${start}`, removed, added), removed, added);
}

function popPhrase(path: string, removed: readonly unknown[]): Phrase {
  if (removed.length === 1) return phrase`${path}: its last item ${longValue(removed[0])} went`;
  return phrase`${path}: its last ${removed.length} items went: ${long(formatValueList(removed))}`;
}

function splicePhrase(where: string, removed: readonly unknown[], added: readonly unknown[]): Phrase {
  const [gone, come] = [removed, added].map((items) => long(formatValueList(items))) as [Long, Long];
  if (added.length === 0) return phrase`${where}: ${removed.length} out (${gone})`;
  if (removed.length === 0) return phrase`${where}: ${added.length} in (${come})`;
  return phrase`${where}: ${removed.length} out (${gone}), ${added.length} in (${come})`;
}

function* entryChanges(
  path: string,
  collection: Map<unknown, unknown> | Set<unknown>,
  entries: readonly EntryChange[],
): Iterable<DescribeChange> {
  const isMap = collection instanceof Map;
  for (const { kind, key, had, before } of entries) {
    // The entry was added and removed within the turn.
    if (kind === operation.delete && !had) continue;
    yield () => {
      if (kind === operation.clear)
        return changeOf(path, "clear", phrase`${path}.clear() (had ${String(before)})`, before);
      const name = typeof key === "object" && key !== null ? longValue(key) : long(keyText(key));
      if (kind === operation.delete) {
        const text = isMap
          ? phrase`${path}.delete(${name}) (was ${longValue(before)})`
          : phrase`${path}.delete(${name})`;
        return changeOf(path, "remove", text, isMap ? before : key, undefined, key);
      }
      if (!isMap) return changeOf(path, "add", phrase`${path}.add(${longValue(key)})`, undefined, key);
      const value: unknown = Map.prototype.get.call(collection, key);
      const text = had
        ? phrase`${path}.set(${name}, ${longValue(value)}) (was ${longValue(before)})`
        : phrase`${path}.set(${name}, ${longValue(value)})`;
      return changeOf(path, "entry", text, had ? before : undefined, value, key);
    };
  }
}

/** The text of each change in a form that can be shortened. */
const phrases = new WeakMap<Change, Phrase>();

/** The change as a line of at most `width` columns. Long values are cut so that something of each one remains. */
export function changeLine(change: Change, width: number, format = (text: string): string => text): string {
  return (phrases.get(change) ?? new Phrase([long(change.text)])).map(format).within(width);
}

function changeOf(
  path: string,
  what: Change["what"],
  line: Phrase,
  before?: unknown,
  after?: unknown,
  key?: unknown,
): Change {
  const change: Change = {
    path,
    what,
    text: line.text,
    ...(before === undefined ? {} : { before: viewOf(before, brief) }),
    ...(after === undefined ? {} : { after: viewOf(after, brief) }),
    ...(what === "remove" || what === "entry" ? { key: viewOf(key, brief) } : {}),
  };
  phrases.set(change, line);
  return change;
}

function assignment(path: string, before: unknown, after: unknown): Change {
  return changeOf(path, "set", phrase`${path}: ${longValue(before)} -> ${longValue(after)}`, before, after);
}

function longValue(value: unknown): Long {
  return long(formatValue(value));
}
