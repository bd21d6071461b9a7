/** The stored names of the keys of each kind, in order: an index for erasing, for rebuilding lists, and for operators. */
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import { afterAll, SortedTexts } from "./sorted-texts.ts";
import type { TableIndex } from "./table-watcher.ts";
import { IndexBuffer } from "./index-buffer.ts";

export class KeyNames implements TableIndex<string, object> {
  readonly #kinds: Kinds;
  readonly #byKind = new Map<KindDefinition, SortedTexts>();
  readonly #buffer = new IndexBuffer<string, true>((name) => this.#treeOf(name)?.add(name));

  constructor(kinds: Kinds) {
    this.#kinds = kinds;
    for (const kind of kinds.all.values()) this.#byKind.set(kind, new SortedTexts());
  }

  /** Replaces the names of a kind. */
  load(kind: KindDefinition, names: string[]): void {
    this.#namesOf(kind).load(names);
  }

  add(name: string): void {
    this.#buffer.add(name, true);
  }

  remove(name: string): void {
    this.#buffer.take(name);
    this.#treeOf(name)?.delete(name);
  }

  #treeOf(name: string): SortedTexts | undefined {
    const kind = this.#kinds.kindOf(name);
    return kind && this.#byKind.get(kind);
  }

  #namesOf(kind: KindDefinition): SortedTexts {
    this.#buffer.flush();
    return this.#byKind.get(kind)!;
  }

  count(kind: KindDefinition): number {
    return this.#namesOf(kind).size;
  }

  all(kind: KindDefinition): Iterable<string> {
    return this.#namesOf(kind);
  }

  everyNth(kind: KindDefinition, stride: number): string[] {
    return this.#namesOf(kind).everyNth(stride);
  }

  /** The names that begin with `prefix` and sort behind `after`, in order. */
  withPrefix(kind: KindDefinition, prefix: string, after = ""): Iterable<string> {
    return this.#namesOf(kind).withPrefix(prefix, after);
  }

  /** The first names that begin with `prefix` and sort behind `after`. */
  page(kind: KindDefinition, limit: number, prefix = "", after = ""): string[] {
    const from = after < prefix ? prefix : `${after}\0`;
    return this.#namesOf(kind).first(limit, from, prefix + afterAll);
  }
}
