/** A program that throws errors and compensates for them, as plain data: two apps, the methods of their jobs, and a history. */

export const appNames = ["shop", "billing"] as const;
export type AppName = (typeof appNames)[number];

/** Each method is called from one place only, so it is written there. */
export interface Method {
  readonly body: Script;
  /** The method ends by returning this reply, without awaiting it. */
  readonly returns?: Message | Effect;
  /** The method is not async. */
  readonly isSync?: true;
}

/** A message to another key, which is in the other app unless the message is local. */
export interface Message extends Method {
  readonly op: "message";
  readonly isLocal?: true;
  /** The callee's schema refuses the message until the repair. */
  readonly isRefused?: true;
}

export interface Effect {
  readonly op: "effect";
  /** The effect throws a Rejection, or fails at every try until the repair. */
  readonly fault?: "rejects" | "fails";
  /** The effect's first try asks for a backoff of this length. */
  readonly ms?: number;
}

/** An async method of the same key. */
export interface Helper extends Method {
  readonly op: "helper";
}

/** A method of the same key that a timer or `this.turn.send` runs. */
export interface Later extends Method {
  readonly op: "timer" | "send";
}

export const joins = ["all", "race", "any", "allSettled"] as const;

/** An expression that can be awaited. "kept" is the promise of the method's last step "keep". */
export type Wait =
  Message | Effect | Helper | { readonly op: "kept" } | { readonly op: "sleep"; readonly ms: number } | Join;

export type Join =
  | { readonly op: "within"; readonly ms: number; readonly of: readonly [Wait] }
  | { readonly op: (typeof joins)[number]; readonly of: readonly Wait[] };

/** A step that cannot stand in its place, such as a `break` outside of a loop, is left out of the text. */
export type Step =
  | { readonly op: "await"; readonly of: Wait }
  | { readonly op: "void"; readonly of: Message | Effect | Helper | Later }
  /** Starts a helper or a join and stores its promise, which the step "cancel" and the event "stop" can then cancel. */
  | { readonly op: "keep"; readonly of: Helper | Join }
  /** The repair removes a "bug", and leaves a "lasting" one. */
  | { readonly op: "throw"; readonly error: "rejection" | "bug" | "lasting" }
  | { readonly op: "change" | "cancel" | "rethrow" | "break" | "continue" | "return" }
  | { readonly op: "try"; readonly body: Script; readonly catch?: Script; readonly finally?: Script }
  | { readonly op: "using"; readonly body: Script; readonly finally: Script }
  /** "sync" calls a method that is not async. "ifReceipt" runs its body if an await of the method has succeeded. */
  | { readonly op: "loop" | "sync" | "direct" | "ifReceipt"; readonly body: Script };

export type Script = readonly Step[];

export type Action =
  /** A client of the shop calls the method, and has an idempotency key unless the job is "unkeyed". */
  | ({ readonly op: "job"; readonly isUnkeyed?: true } & Method)
  | { readonly op: "wait"; readonly ms: number }
  /** "stop" has the program cancel one of its promises, and "cancel" is `maceken calls cancel`. */
  | { readonly op: "stop" | "cancel" | "dropLetter" | "dropEffect"; readonly which: number }
  | { readonly op: "kill"; readonly app: AppName; readonly operations: number; readonly downMs: number }
  | { readonly op: "retry" | "redo" | "repair" };

/** `gap`: how many simulated events pass before the next action. Without it, the nodes come to rest. */
export type Event = Action & { readonly gap?: number };

export interface Team {
  /** The app says `failure: "hold"`. */
  readonly holds?: true;
  readonly sleep?: "idle" | "often";
}

export interface Program extends Readonly<Record<AppName, Team>> {
  readonly seed: number;
  readonly history: readonly Event[];
}
