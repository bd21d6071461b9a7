/**
 * A program for the twins, as plain data. Unlike those of ../program.ts, it has only one right outcome: each event of its history has a
 * *tick* of time to itself, and each script runs at its own moment of a tick. Turns whose order is open only leave marks, which commute.
 */

export const tickMs = 1_000;
/** The moments of a tick at which an async handler continues, the first key's timer fires, and timers with names fire. */
export const moments = { resume: 300, timers: 450, alarms: 850 } as const;
/** The time between the timers of two keys. A killed process is back sooner. */
export const timerGapMs = 25;

export const owners = ["a", "b"];
/** The keys that scripts name, by their paths behind that of their owner. */
export const members = ["", "/items/1", "/items/2", "/items/3", "/tasks/1", "/tasks/2"];
/** The paths of those keys, such as `a/items/1`, in the order in which their timers fire. */
export const paths = owners.flatMap((owner) => members.map((member) => owner + member));
export const crowdSize = 104;

export type Kind = "orgs" | "items" | "tasks";
export const ownerOf = (path: string): string => path.split("/")[0]!;
export const kindOf = (path: string): Kind => (path.split("/")[1] ?? "orgs") as Kind;
/** A timer with a name fires in every fourth tick, so setting it again does not move it. */
export const alarmTickAfter = (tick: number): number => tick + 4 - (tick % 4);

/** Changes of a key's fields (data.ts). */
export type Change =
  | "set"
  | "add"
  | "topic"
  | "label"
  | "alias"
  | "swap"
  | "put"
  | "delete"
  | "array"
  | "record"
  | "bytes"
  | "rich"
  | "box"
  | "freeze"
  | "grow"
  | "overflow"
  | "brittle"
  | "restless";

/** Work that outlasts the turn. A `job` is a suspended call, and an `alarm` a timer with a name. */
export type Work =
  "effect" | "tell" | "send" | "timer" | "alarm" | "stop" | "job" | "release" | "cancel" | "end" | "erase";

/** Reads, calls and control flow (interpreter.ts). */
export type Control =
  | "show"
  | "page"
  | "select"
  | "count"
  | "holders"
  | "global"
  | "learn"
  | "refuse"
  | "throw"
  | "call"
  | "make"
  | "read"
  | "try"
  | "finally"
  | "ifValue"
  | "ifCount"
  | "ifResult"
  | "hold"
  | "entries"
  | "each"
  | "join"
  | "drain"
  | "crowd";

export interface Query {
  readonly kind: "items" | "tasks";
  /** Several groups are read with `anyOf`. */
  readonly groups: readonly number[];
  readonly limit: number;
  readonly offset?: number;
  readonly reverse?: boolean;
  readonly from?: readonly [number];
}

export interface Selection extends Omit<Query, "from"> {
  /** `pages` reads one page, and the next one if there is a cursor. */
  readonly ask: "pages" | "best" | "count" | "sum" | "sumBy";
  readonly from?: number;
  readonly below?: number;
  /** `where` rejects the values that leave this remainder when divided by 4. */
  readonly hidden?: number;
  /** One of the searches of selection-judge.ts. */
  readonly search?: string;
  readonly anyTerm?: boolean;
}

export interface Step {
  readonly op: Change | Work | Control;
  /** The operand. Default: 0. */
  readonly n?: number;
  /** The callee: a path, one of `members`, or `back` for the key that has begun the turn. */
  readonly to?: string;
  readonly query?: Query;
  readonly selection?: Selection;
  readonly body?: Script;
  /** The `catch`, `finally` or `else` block. */
  readonly other?: Script;
}

export type Script = readonly Step[];

export interface Message {
  readonly to: string;
  /** Only `make` creates its key. `later` runs `other` after an `await`, and `ask` defers its reply until a `release`. */
  readonly via: "make" | "call" | "read" | "later" | "ask";
  readonly body: Script;
  readonly other?: Script;
}

/** In the twins that crash, a process dies before its n-th operation after this moment of the tick. */
export interface Kill {
  readonly atMs: number;
  readonly machine: number;
  readonly operations: number;
  readonly losesPower: boolean;
}

export type Event = (
  | /** A client sends a `request`, and a named service all other messages. Those of `upgrade` and `rebuild` race with the rebuild. */
  ({ readonly op: "request" | "message" | "upgrade" | "rebuild" } & Message)
  /** An agent moves to a desk, and its `restarted()` moves it back to its first one. Then all agents are read, or joined. */
  | { readonly op: "desk"; readonly agent: number; readonly desk: number; readonly joins: boolean }
  | { readonly op: "audit" | "snapshot" | "compact" }
) & { readonly kill?: Kill };

export interface Program {
  readonly seed: number;
  /** The app has `parts: false`: keys call the keys of other owners and read global lists, and the items' unique list is global. */
  readonly isUndivided?: true;
  /** The unique value that `born()` gives each task. */
  readonly bornLabel?: string;
  /** The live queries. */
  readonly watched: readonly Message[];
  readonly history: readonly Event[];
}
