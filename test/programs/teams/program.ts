/** A program of two teams as plain data: the releases of their apps, the scripts of their jobs, and a history. */

export const appNames = ["shop", "billing"] as const;
export type AppName = (typeof appNames)[number];

/** The versions of the message that a release can refuse. Each is named after what the release lacks or changes. */
export const refusable = ["method", "service", "kind", "schema", "asyncSchema", "from"] as const;
export type Refusable = (typeof refusable)[number];

/** With these versions, the callee does its work and then fails with the refusal of a call of its own. */
export const passedOn = ["rethrown", "forwarded"] as const;

/** Every release accepts "plain". */
export type Form = "plain" | Refusable | (typeof passedOn)[number];

export interface Release {
  readonly refuses: readonly Refusable[];
  /** The version of the message that the release sends, unless a script names another. */
  readonly sends: Form;
  /** Whether it has a `catch` that sends a plain message in place of a refused one. */
  readonly repairs?: true;
}

export interface Message {
  readonly op: "send";
  readonly account: string;
  readonly form?: Form;
  /** Whether it goes to the sender's own app. */
  readonly isLocal?: true;
  readonly isFinal?: true;
}

/** An expression that can be awaited. */
export type Wait =
  | Message
  | { readonly op: "sleep"; readonly ms: number }
  | { readonly op: "helper"; readonly body: Script }
  | { readonly op: "within"; readonly ms: number; readonly of: readonly [Wait] }
  | { readonly op: "all" | "race" | "any" | "allSettled"; readonly of: readonly Wait[] };

export interface Step {
  readonly wait: Wait;
  /** Nothing awaits the expression, which is then a message. */
  readonly isOneWay?: true;
  /** The expression is stored for this long before it is awaited. */
  readonly storedMs?: number;
  /** Whether a `catch` expects refusals. Every step catches timeouts. */
  readonly catches?: true;
}

export type Script = readonly Step[];

/** A job runs with `void`, for a timer or a message, or for an HTTP client with or without an idempotency key. */
export type Via = "void" | "timer" | "message" | "keyed" | "unkeyed";

export type Action =
  | { readonly op: "job"; readonly order: string; readonly via: Via; readonly body: Script }
  | { readonly op: "cancel" | "erase"; readonly order: string }
  | { readonly op: "deploy"; readonly release: Release; readonly isClean?: true }
  | { readonly op: "kill"; readonly part: number; readonly operations: number; readonly downMs: number }
  | { readonly op: "wait"; readonly ms: number }
  | { readonly op: "retry" | "drop" | "snapshot" };

/** `gap`: how many simulated events pass before the next action. Without it, the nodes come to rest. */
export type Event = Action & { readonly app: AppName; readonly gap?: number };

export interface Team {
  /** Where the app says `failure: "hold"`. An app that says it nowhere runs no jobs. */
  readonly holds: "app" | "message" | "nowhere";
  readonly first: Release;
  readonly parts?: number;
  readonly sleep?: "idle" | "often";
  readonly maxDeadLetters?: number;
}

export interface Program extends Readonly<Record<AppName, Team>> {
  readonly seed: number;
  readonly history: readonly Event[];
}
