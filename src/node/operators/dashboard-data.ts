/** What a node tells its dashboard (src/dashboard), beside the answers to an operator's commands. Only types. */
import type { PeerReport } from "../../observe/state/peers.ts";
import type { TurnInWords } from "../../observe/log/turn-words.ts";

/** Something that an operator should know of. */
export interface Attention {
  /** "bad": work does not go on. */
  readonly level: "bad" | "warn";
  readonly what: string;
  readonly why: string;
  /** What to do about it, in whole sentences. */
  readonly remedy?: string;
  /** Since when, in ms since 1970. */
  readonly sinceMs?: number;
  /** The page that shows more and has the buttons for it. */
  readonly see?: "peers" | "calls" | "effects" | "dead" | "turns";
  /** The peer whose dashboard says more. */
  readonly next?: string;
}

export interface TimesOf {
  readonly name: string;
  /** By class, as in base/histogram.ts. */
  readonly counts: readonly number[];
  /** In seconds. */
  readonly sum: number;
}

export interface Overview {
  readonly name: string;
  readonly version: number;
  readonly services: readonly string[];
  /** When this was read, and how long the process has run. */
  readonly atMs: number;
  readonly uptimeMs: number;
  readonly executed: number;
  readonly durable: number;
  /** Why requests are refused; null if they are not. */
  readonly refuses: string | null;
  readonly attention: readonly Attention[];
  /** These only grow while the process runs. */
  readonly counters: Readonly<
    Record<"turns" | "failures" | "sent" | "received" | "slowTurns" | "logBytes" | "syncs", number>
  >;
  readonly turnTimes: readonly TimesOf[];
  readonly syncTimes: TimesOf;
  readonly waiting: Readonly<Record<"calls" | "timers" | "effects" | "deferred" | "dead" | "messages", number>>;
  readonly heapBytes: number;
  /** Under `maceken dev`: the addresses of the dashboards of all nodes, by name. */
  readonly dashboards?: Readonly<Record<string, string>> | undefined;
}

/** A part of a list of peers, those in trouble first. */
export interface PeersFound {
  readonly peers: readonly PeerReport[];
  /** How many there are with the text that was asked for, and before how many this part begins. */
  readonly count: number;
  readonly skip: number;
}

export interface TurnsFound {
  /** The latest first. */
  readonly turns: readonly TurnInWords[];
  /** Turns up to this one are not in the log any more. */
  readonly snapshotTurn: number;
}

/** Questions that only the dashboard asks. Those about the past are answered from the log. */
export type DashboardRequest =
  | { readonly command: "overview" }
  | { readonly command: "peers find"; readonly text?: string; readonly skip?: number }
  /** The turns up to `upTo`, or the last ones. */
  | { readonly command: "turns"; readonly upTo?: number }
  | { readonly command: "find"; readonly word: unknown }
  | { readonly command: "search"; readonly text: string; readonly turn?: number };
