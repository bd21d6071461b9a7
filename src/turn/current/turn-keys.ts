/** What the running turn asks of the keys of its node. keys/life/keyed-services.ts and lists/lists.ts implement it. */
import type { DurablePromise } from "../../async/durable-promise.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { ListDefinition } from "../../service/list.ts";
import type { DirectCall } from "../../service/turn-context.ts";
import type { Sleeper } from "../state/key-tables.ts";
import type { PendingSend } from "./pending-send.ts";
import type { TimerState } from "../state/node-state.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatHandler } from "../../base/service-key.ts";

/** `Turn` is the class of the running turn. */
export interface TurnKeys<Turn> {
  readonly kinds: Kinds;
  readonly lists: TurnLists<Turn>;
  /** Whether the app has `parts: false`. */
  readonly isUndivided: boolean;
  isKeyed(name: string): boolean;
  /** Makes the object that runs the direct calls of this turn. */
  makeDirectCalls(turn: Turn): TurnCalls;
  /** The committed timers of a key, or those with a name of a named service. Undefined on a standby, which has no index of them. */
  timersOf(name: string): readonly TimerState[] | undefined;
  /** Whether the service is an owner with keys below it, awake or asleep, at this point of the turn. Errors: MK_LOG_DAMAGED. */
  hasKeysBelow(turn: Turn, service: object): boolean;
  /** Has the turn undone and run again with this key awake, if the key sleeps. */
  requireAwake(turn: Turn, name: string): void;
  /** Wakes a key in this turn, if it sleeps. The rest of the turn must run no code of the key. */
  wake(turn: Turn, name: string): void;
  /** Wakes the key in this turn, if the service is a copy of a sleeper. */
  adopt(turn: Turn, service: object): void;
  /** Whether code that has run in the turn may have changed a volatile field. */
  hasUsedVolatiles(turn: Turn): boolean;
  /** Whether the code that a rebuild has to run for this key may end the process, as it has before. */
  isRebuildParked(name: string): boolean;
  /** A new copy of a sleeper's service, which may only be read. It has the new fields of its classes, but `upgraded` has not run. */
  copyOf(sleeper: Sleeper): object;
  /** Like `copyOf`, but undefined if the key would be different after waking, or cannot be read. */
  upToDateCopyOf(turn: Turn, sleeper: Sleeper): object | undefined;
  /** What a message of the node to itself must say about the key that sends it. */
  describeSender(turn: Turn, send: PendingSend): { sentBy?: string; target?: object } | undefined;
  /** Call it before an operator's turn lets this call run. Returns false if its key is being erased. */
  resumeCall(turn: Turn, call: DurablePromise): boolean;
}

export interface TurnCalls {
  call(call: DirectCall): unknown;
  /** Wakes and upgrades a sleeper like a callee, without calling it. If that returns false, the turn must be undone. */
  tryUpgrade(sleeper: Sleeper): boolean;
}

export interface TurnLists<Turn> {
  /** Returns the group for the program. Errors: MK_LIST_REFUSED. */
  open(turn: Turn, list: ListDefinition, group: readonly unknown[]): object;
  /** Like `open`, for `anyOf`. */
  openUnion(turn: Turn, list: ListDefinition, groups: unknown): object;
  /** Returns the selection for the program. Errors: MK_USAGE. */
  select(rows: unknown, filter: unknown): object;
  /** Whether the running code gets rows that may be outdated, because the list has `staleReads` or lacks keys. */
  isStale(turn: Turn, id: string, owner: string | undefined): boolean;
  /** Errors: MK_LIST_FAILED if a rebuild has left out keys of the owner. */
  requireAllKeys(turn: Turn, id: string, owner: string | undefined): void;
  /** The number of rows in a group, in part 0 with those of the other parts. Postpones the turn if a rebuild may change it. */
  count(turn: Turn, id: string, owner: string | undefined, group: string): number;
  /** The rows from which a page is read. During a rebuild it computes them, or else postpones the turn. */
  sources(turn: Turn, id: string, query: PageQuery): PageSources;
}

export interface PageQuery {
  readonly owner: string | undefined;
  readonly groups: readonly string[];
  /** The positions of the rows that the page would take from these sources. */
  positionsIn(sources: readonly RowSource[]): string[];
}

export interface PageSources {
  readonly sources: readonly RowSource[];
  /** Names the order of the rows, if a rebuild has yet to store it (lists/rows/generations.ts). */
  readonly computedIn?: number | undefined;
  readonly isStale?: boolean;
}

/** Rows in order, as lists/rows/row-format.ts writes them. */
export interface RowSource {
  count(group: string): number;
  first(limit: number, from: string, below: string): string[];
  last(limit: number, from: string, below: string): string[];
}

/** Errors: MK_LIST_REFUSED in an app without keys. */
export function listsOf<Turn>({ keys }: { readonly keys: TurnKeys<Turn> | undefined }): TurnLists<Turn> {
  if (keys === undefined) throw listOfNoKind();
  return keys.lists;
}

export function listOfNoKind(): MaceKenError {
  return new MaceKenError("MK_LIST_REFUSED", "a list was read that belongs to no kind of this node's app", {
    remedy:
      'Put the list into `static readonly lists` of a class, and declare that class with keyed("things/:id", Thing).',
  });
}

/** `handler`: the stored name of the callee, and its message. */
export function directRefused(handler: string, why: string, remedy: string): MaceKenError {
  return new MaceKenError("MK_DIRECT_REFUSED", `${formatHandler(handler)} cannot be called directly: ${why}`, {
    remedy,
  });
}

/** What `pureCode` of the turn says while the function of a list runs. */
export const listFunction = "the function of a list";
