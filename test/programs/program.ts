/**
 * What a generated program consists of: plain data that can be printed, shrunk and pasted into a test. services.ts interprets the
 * scripts, and run.ts plays the history.
 */

/** How many values the effect that yields has. */
export const streamLength = 4;
/** The time limit of an exclusive call. */
export const maxLockMs = 40_000;

/** How many effects the heavy tenant of a `backlog` asks for. */
export const burstLength = 60;

/** The keys that direct calls reach, by their paths behind that of their owner. */
export const callees = ["", "/items/1", "/items/2", "/tasks/1"];

/** The operations that need no `await`. They can stand in any script. */
export type Action =
  // Changes of the service's fields. `bulk` makes a row that only the lists of even versions find too large.
  | "write"
  | "bulk"
  | "replaceEvent"
  // Failures. `bug` fails only until the history repairs it. `tooLong` and `unstorable` fail at the end of the turn.
  | "throw"
  | "bug"
  | "refuse"
  | "tooLong"
  | "unstorable"
  // `release` opens the guard, resolves events and deferred replies, and stops the periodic timer. `close` closes the guard.
  | "release"
  | "close"
  | "read"
  // Messages. `keep` stores the reply, and `flood` sends many large messages.
  | "tell"
  | "keep"
  | "when"
  | "send"
  | "flood"
  | "effect"
  | "onEvent"
  | "timer"
  | "every"
  | "everyByName"
  | "cancelTimer"
  // `spawn` starts an async method without awaiting it, and `cancel` cancels the last one.
  | "spawn"
  | "cancel"
  // These store their body for a hook or an aspect.
  | "onRestart"
  | "onUpgrade"
  | "onChange"
  // Direct calls of a key of the same owner. `tryDirect` catches the error, and `join` reads all those keys.
  | "direct"
  | "tryDirect"
  | "join"
  // `label` enters one of two groups of a unique list.
  | "label"
  // `crowd` makes so many keys below the owner that its erasure takes several turns.
  | "crowd"
  | "end"
  | "erase";

/** The operations that end a handler which is not async. */
export type Return =
  | "forward"
  | "returnEvent"
  | "returnEffect"
  | "returnSend"
  | "returnLong"
  | "returnUnsendable"
  | "defer"
  | "deferLater";

/** The operations of async methods. `try` throws the error again, `rescue` does not, and `tryCall` notes the outcome of one call. */
export type Wait =
  | "call"
  | "tryCall"
  | "all"
  | "race"
  | "sleep"
  | "event"
  | "awaitEffect"
  | "awaitKept"
  | "awaitJob"
  | "awaitSend"
  | "within"
  | "stream"
  | "pages"
  | "try"
  | "rescue"
  | "finally"
  | "using";

/** `alone` is exclusive, and `guarded` is deferred while its guard is closed. */
export type Method = "plain" | "waiting" | "alone" | "guarded";

export interface Message {
  /** `hub`, `peer`, the path of a key, or `loose`, which is a key without a kind. */
  readonly to: string;
  readonly via: Method;
  readonly body: Script;
  /** A service that only forwards the message. */
  readonly relay?: string;
  /** The call is wrapped in `finalCall`. */
  readonly isFinal?: true;
}

export interface Step extends Partial<Message> {
  readonly op: Action | Return | Wait;
  readonly ms?: number;
  /** The path of a direct call's key behind that of its owner; empty for the owner. */
  readonly callee?: string;
  /** What the `catch` or `finally` block does. */
  readonly cleanup?: Script;
}

export type Script = readonly Step[];

/** How a client asks. All but "once" are repeated. */
export type Client = "key" | "session" | "http" | "once";

export type Event =
  | ({ readonly op: "request"; readonly client: Client } & Message)
  /**
   * A client makes these calls in one session, and gives up each when it makes the next. Each call is
   * sent to one or two `parts`. After `repeatMs`, copies of all tries arrive that were delayed on their way.
   */
  | {
      readonly op: "giveUp";
      readonly calls: readonly (Message & { readonly parts: readonly number[] })[];
      readonly repeatMs?: number;
    }
  /** The first and only message to a key, which changes the key in one way and does nothing else. */
  | { readonly op: "firstWrite"; readonly change: number }
  /** The process dies before its n-th operation from now. */
  | {
      readonly op: "kill";
      readonly machine: number;
      readonly operations: number;
      readonly losesPower: boolean;
      readonly downMs: number;
    }
  | { readonly op: "upgrade"; readonly isClean: boolean }
  | { readonly op: "wait"; readonly ms: number }
  /** Memory is so short that work is paused for a while. */
  | { readonly op: "pause"; readonly mayFinish: boolean }
  /** One tenant asks for many effects that are paused, and another makes a request. `isShort`: memory becomes short in between. */
  | { readonly op: "backlog"; readonly of: "timers" | "messages"; readonly isShort: boolean }
  | { readonly op: "night" | "outage" | "shortage" | "partition" | "repair" | "snapshot" | "compact" | "rebuild" }
  | { readonly op: "retryLetters" | "dropLetters" | "cancelCalls" | "dropEffects" | "pauseEffects" | "resumeEffects" };

/** The options of the shop's plain effect, and how its provider and its operator behave. */
export interface EffectSetup {
  readonly concurrency?: number;
  readonly rate?: { readonly count: number; readonly per: number };
  readonly markStarts?: true;
  /** The calls are spread over this many `perKey` keys, which owners share. */
  readonly lanes?: number;
  /** During an outage the provider throttles the whole effect or one key, instead of failing. */
  readonly throttles?: "effect" | "key";
  /** A pause is only for the owner orgs/a. */
  readonly pausesOwner?: true;
}

export interface Program {
  readonly seed: number;
  readonly parts: number;
  readonly sleep: "never" | "idle" | "often";
  readonly holds: boolean;
  readonly fair?: boolean;
  /** Whether the kinds have the option `history`. */
  readonly recordsKeys?: boolean;
  /** A night is long enough for idempotency keys to expire after two of them, or it is short, which costs less. */
  readonly nightMs: number;
  /** The limits of the kernel that differ from the usual ones. */
  readonly limits: Readonly<Record<string, number>>;
  readonly effects?: EffectSetup;
  /** What `born()` does in each new key. */
  readonly born: Script;
  /** `gap`: the next event comes after this many events of the simulator, instead of when the nodes are idle. */
  readonly history: readonly (Event & { readonly gap?: number })[];
}

/** The period of all periodic timers. */
export function periodMsOf({ nightMs }: Pick<Program, "nightMs">): number {
  return nightMs / 2;
}

/** One line that is also an expression of JavaScript. */
export function formatProgram(program: object): string {
  return JSON.stringify(program).replace(/"(\w+)":/g, "$1:");
}
