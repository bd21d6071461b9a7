/** What a run consists of: nodes, and what clients and the world around them do. Data; nothing runs here. */
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import type { BankOrder } from "./sleeping/bank-model.ts";
import type { Order } from "./worker.ts";

export type Doing =
  | Order
  /** Goes on when nothing is left to do anywhere. */
  | { readonly kind: "wait" }
  /** Time passes. */
  | { readonly kind: "pass"; readonly ms: number }
  | { readonly kind: "down" | "up"; readonly node: string }
  /** A node loses its disk; its data are copied; go on from the copy in a new incarnation; are put back as they were, which nobody may do. */
  | { readonly kind: "rebirth" | "backup" | "restore" | "old"; readonly node: string }
  | { readonly kind: "forget"; readonly node: string; readonly peer: string }
  /** An operator repairs the code, and retries or drops the calls that are held, until none is left. */
  | { readonly kind: "repair" }
  /** A client asks again what was answered long ago. */
  | { readonly kind: "repeat"; readonly item: string };

export interface ClientScript {
  readonly node: string;
  readonly doings: readonly Doing[];
  /** With a key of its own for each request unless it says otherwise; "none": asks once, and never again. */
  readonly keys?: "each" | "session" | "none";
  /** Asks everything twice at the same time. */
  readonly twice?: boolean;
}

export type TellerStep =
  | BankOrder
  /** `wait` goes on when nothing is left to do anywhere. The others begin their work on the node, and go on at once. */
  | { readonly kind: "wait" | "sweep" | "flush" | "compact" }
  /** Sends an order again with its idempotency key. `back` is 1 for the last order. */
  | { readonly kind: "repeat"; readonly back: number };

/** The only client of one bank. */
export interface TellerScript {
  readonly node: string;
  readonly bank: string;
  readonly steps: readonly TellerStep[];
}

export interface SleepScript {
  /** When all idle keys fall asleep: after every step, or when a teller asks. The limit of memory applies in both cases. */
  readonly sweeps: "always" | "on request";
  /** Turns wait for a prefetch instead of reading a block that is not cached. */
  readonly hasSlowReads?: boolean;
  readonly tellers: readonly TellerScript[];
}

export interface NodeScript {
  readonly name: string;
  readonly dials: readonly string[];
  readonly limits?: Partial<KernelLimits>;
  /** A snapshot begins after this many turns. */
  readonly snapshotEvery?: number;
}

export interface Scenario {
  readonly name: string;
  readonly nodes: readonly NodeScript[];
  readonly clients: readonly ClientScript[];
  /** With this, the nodes have sorted files, and banks whose keys sleep in them. */
  readonly sleep?: SleepScript;
  /** How often an item's handler fails, or ends its process, before it does what it is to do. */
  readonly trouble?: Readonly<Record<string, number>>;
  /** Deferred messages run in the order in which they were sent. */
  readonly lateInOrder?: boolean;
  /** Frames that the transport loses, repeats or makes up; the connection must not survive it, the conversation must. */
  readonly badTransport?: boolean;
  /** The wall clock is set, back or forth, whenever a process starts. */
  readonly badClock?: boolean;
  /** Nodes lose their past: what must hold then is in incarnations.ts. */
  readonly hasNewIncarnations?: boolean;
  /** Disks take their time, so that much is executed that is not durable; or only for files whose names contain this. */
  readonly slowDisk?: "all" | "outbox-" | "snapshot-" | "log-" | "sorted-";
  /** From one slice of a snapshot to the next: turns run meanwhile. */
  readonly sliceEveryMs?: number;
  /** So many blocks of messages find no room at first. */
  readonly scarceBlocks?: number;
  /** Syncs of the turn log fail now and then. */
  readonly badDisk?: boolean;
  /** Longest virtual time that the end may take to become quiet. */
  readonly quietMs?: number;
}

/** Scenarios that a campaign explores and counts together. */
export interface Suite {
  /** What the names of its storms and of its parts of a campaign begin with. */
  readonly prefix: string;
  readonly scenarios: readonly Scenario[];
  /** Those in which the transport or the disk can fail. */
  readonly faulty: readonly Scenario[];
  /** Those in which nodes lose their past. They need the plain disk. */
  readonly ofIncarnations: readonly Scenario[];
  storm(seed: number): Scenario;
}

/** All of these nodes dial each other. */
export function mesh(names: string, options: Omit<NodeScript, "name" | "dials"> = {}): NodeScript[] {
  return [...names].map((name) => ({ name, dials: [...names].filter((other) => other !== name), ...options }));
}

/** Every turn a record of its own, so that there is a boundary between any two. */
export const oneByOne = { turnsPerStep: 1, deathsBeforeParked: 1000, retryDelaysMs: [1, 2, 3] } as const;
