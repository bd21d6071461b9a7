/**
 * Describes how two copies of a key differ, in the words of describe-patch.ts. They have no object in common, so objects of the same class
 * at the same path count as one object.
 */
import { refAddress } from "../../codec/ref-value.ts";
import { operation } from "../../heap/changes/keyed-changes.ts";
import { formatValue } from "../format/print-view.ts";
import { fieldsOf } from "../format/view.ts";
import { type Change, contentOf, describeChanges, type EntryChange } from "../state/describe-patch.ts";
import { stepText } from "../state/graph-paths.ts";
import { DurablePromise } from "../../async/durable-promise.ts";

type Collection = Map<unknown, unknown> | Set<unknown>;

export function changesBetween(name: string, earlier: object, later: object): Change[] {
  return new Comparison(name).run(earlier, later);
}

class Comparison {
  readonly #name: string;
  /** For each earlier object, the later one that stands for it. */
  readonly #pairs = new Map<object, { readonly later: object; readonly path: string }>();

  constructor(name: string) {
    this.#name = name;
  }

  run(root: object, laterRoot: object): Change[] {
    this.#pairs.set(root, { later: laterRoot, path: this.#name });
    const changes: Change[] = [];
    // The loop also visits the pairs that it adds.
    for (const [earlier, { later, path }] of this.#pairs) {
      // As in a key that is awake, promises and the frames behind them are not described.
      if (later instanceof DurablePromise) continue;
      const isCollection = later instanceof Map || later instanceof Set;
      const entries = isCollection ? this.#entryChanges(earlier as Collection, later, path) : undefined;
      const before = isCollection ? undefined : this.#contentBefore(earlier, later, path);
      changes.push(...describeChanges(this.#name, path, later, before, entries));
    }
    return changes;
  }

  /** Returns the later value if it stands for the earlier one, and otherwise the earlier one. */
  #match(earlier: unknown, later: unknown, path: string): unknown {
    if (!isObject(earlier) || !isObject(later)) return earlier;
    const address = refAddress(earlier);
    if (address !== undefined || refAddress(later) !== undefined)
      return address === refAddress(later) ? later : earlier;
    if (!this.#pairs.has(earlier) && Object.getPrototypeOf(earlier) === Object.getPrototypeOf(later))
      this.#pairs.set(earlier, { later, path });
    return this.#pairs.get(earlier)?.later ?? earlier;
  }

  #contentBefore(earlier: object, later: object, path: string): unknown {
    if (Array.isArray(earlier)) return contentOf(this.#matchItems(earlier, later as unknown[], path));
    if (ArrayBuffer.isView(earlier)) this.#match(earlier.buffer, (later as ArrayBufferView).buffer, `${path}.buffer`);
    const content = contentOf(earlier);
    if (!(content instanceof Map)) return content;
    const fields = new Map(fieldsOf(later));
    for (const [key, value] of content)
      content.set(key, this.#match(value, fields.get(key), path + stepText({ kind: "field", key })));
    return content;
  }

  /** If items were added or removed, those behind the last difference are matched from the end. */
  #matchItems(earlier: readonly unknown[], later: readonly unknown[], path: string): unknown[] {
    const shift = later.length - earlier.length;
    const looksAlike = (at: number, laterAt: number): boolean =>
      laterAt in later && formatValue(earlier[at]) === formatValue(later[laterAt]);
    let hasDiffered = false;
    return earlier.map((item, at) => {
      hasDiffered ||= shift !== 0 && !looksAlike(at, at);
      const laterAt = hasDiffered ? at + shift : at;
      if (hasDiffered && !looksAlike(at, laterAt)) return item;
      return this.#match(item, later[laterAt], `${path}[${laterAt}]`);
    });
  }

  #entryChanges(earlier: Collection, later: Collection, path: string): EntryChange[] {
    const identityOf = (key: unknown): unknown => (isObject(key) ? `\0${formatValue(key)}` : key);
    const unmatched = new Map(Array.from(later.entries(), (entry) => [identityOf(entry[0]), entry]));
    const changes: EntryChange[] = [];
    for (const [key, before] of earlier.entries()) {
      const entry = unmatched.get(identityOf(key));
      unmatched.delete(identityOf(key));
      if (entry === undefined) changes.push({ kind: operation.delete, key, had: true, before });
      else {
        const [laterKey, value] = entry;
        const step = stepText(later instanceof Map ? { kind: "key", key: laterKey } : { kind: "item", key: "" });
        const isSame = Object.is(this.#match(before, value, path + step), value);
        if (!isSame) changes.push({ kind: operation.set, key: laterKey, had: true, before });
      }
    }
    for (const [key] of unmatched.values()) changes.push({ kind: operation.set, key, had: false, before: undefined });
    return changes;
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
