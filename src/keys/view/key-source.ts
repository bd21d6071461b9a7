/** What the view of keys reads, and how it pages. Only types. */
import type { KeyIndexes } from "../life/key-indexes.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

/** The executor has all of it. */
export interface KeySource {
  readonly state: NodeState;
  readonly keyIndexes: KeyIndexes | undefined;
  readonly sleepers: Sleepers;
}

export interface NameQuery {
  /** The keys of the kinds with these names whose stored names begin with `prefix`. */
  readonly ranges: readonly { readonly kind: string; readonly prefix: string }[];
  /** Adds the stored keys that have no kind. */
  readonly hasUnnamed?: boolean;
  /** Adds the key with this name, if it exists. */
  readonly name?: string;
  /** The last name of the previous page. */
  readonly after?: string;
  readonly limit: number;
}

export interface ViewPage<T> {
  readonly items: readonly T[];
  readonly more: boolean;
}
