/** Small scenarios in which keys sleep, so that a crash can be tried at every boundary of sweeps, visits, flushes, merges and wakings. */
import { mesh, oneByOne, type Scenario, type TellerScript, type TellerStep } from "../scenario.ts";

export interface SleepingScenario extends Scenario {
  /** The events that its run without a crash must meet, on both disks. */
  readonly meets: readonly string[];
}

const limits = oneByOne;
/** A `wait` lets at most this much time pass, so timers and slow files stay pending over several of them. */
const quietMs = 20;
const hourMs = 3_600_000;
/** A file of this size is in another tier than small files, so that their merge leaves it out. */
const largeBytes = 70_000;

const wait: TellerStep = { kind: "wait" };
const sweep: readonly TellerStep[] = [{ kind: "sweep" }, wait];
const waits = (count: number): TellerStep[] => Array.from({ length: count }, () => wait);
const open = (account: string, amount: number): TellerStep => ({ kind: "open", account, handle: account, amount });
const pay = (account: string, amount: number, ...payees: string[]): TellerStep => ({
  kind: "pay",
  account,
  payees,
  amount,
});
const bill = (account: string, afterMs: number): TellerStep => ({
  kind: "bill",
  account,
  bill: `${account}${afterMs}`,
  afterMs,
});
const teller = (...steps: TellerStep[]): TellerScript[] => [{ node: "a", bank: "first", steps }];

export const sleepingScenarios: readonly SleepingScenario[] = [
  {
    name: "direct calls",
    nodes: mesh("a", { limits }),
    clients: [],
    quietMs,
    sleep: {
      sweeps: "on request",
      tellers: teller(
        open("ann", 100),
        open("bob", 100),
        open("cy", 190),
        // A callee above 16 KiB enters the heap in its caller's turn.
        { kind: "open", account: "large", handle: "large", amount: 1, padding: 17_000 },
        ...sweep,
        open("di", 10),
        pay("ann", 20, "bob", "cy", "nobody", "di"),
        { kind: "repeat", back: 1 },
        pay("cy", 100, "di", "ann"),
        { kind: "rename", account: "bob", handle: "ann" },
        { kind: "rename", account: "ann", handle: "anna" },
        pay("ann", 5, "bob", "large"),
        { kind: "rename", account: "bob", handle: "ann" },
        ...sweep,
      ),
    },
    meets: [
      "direct calls of sleeping keys",
      "direct calls of awake keys",
      "direct calls of absent keys",
      "direct calls that fail and are caught",
      "transactions that are undone",
      "repeated orders",
      "visits",
      "wakings",
      "buffer flushes",
    ],
  },
  {
    name: "timers that await an effect",
    nodes: mesh("a", { limits }),
    clients: [],
    quietMs,
    sleep: {
      sweeps: "on request",
      tellers: teller(
        open("ann", 10),
        open("bob", 20),
        open("cy", 30),
        bill("ann", 25),
        bill("bob", 26),
        bill("cy", 27),
        bill("ann", 90),
        ...sweep,
        // The timers wake their keys, and two of the charges have to wait for the rate.
        wait,
        ...sweep,
        wait,
        ...sweep,
      ),
    },
    meets: ["timers that fall asleep", "effects that fall asleep", "wakings", "buffer flushes"],
  },
  {
    name: "keys that change while their file is written",
    nodes: mesh("a", { limits }),
    clients: [],
    quietMs: 60,
    slowDisk: "sorted-",
    sleep: {
      sweeps: "on request",
      tellers: teller(
        open("ann", 50),
        open("bob", 50),
        open("cy", 50),
        open("di", 50),
        ...sweep,
        { kind: "rename", account: "di", handle: "diana" },
        ...waits(3),
        pay("ann", 10, "bob", "cy"),
        { kind: "flush" },
        wait,
        pay("ann", 5, "di"),
        { kind: "close", account: "bob", how: "end" },
        ...waits(2),
        { kind: "flush" },
        ...waits(2),
      ),
    },
    meets: ["keys that fall asleep", "visits while a file is written", "buffer flushes"],
  },
  {
    name: "merges",
    nodes: mesh("a", { limits }),
    clients: [],
    quietMs,
    sleep: {
      sweeps: "on request",
      tellers: teller(
        { kind: "open", account: "large", handle: "large", amount: 1, padding: largeBytes },
        open("ann", 50),
        open("bob", 50),
        open("cy", 50),
        bill("bob", hourMs),
        ...sweep,
        { kind: "close", account: "ann", how: "end" },
        ...sweep,
        { kind: "close", account: "bob", how: "erase" },
        ...sweep,
        open("bob", 7),
        ...sweep,
        pay("cy", 10, "ann", "bob"),
        { kind: "compact" },
        wait,
      ),
    },
    meets: ["merges that keep tombstones", "merges that drop tombstones"],
  },
  {
    name: "snapshots while files change",
    nodes: mesh("a", { limits, snapshotEvery: 3 }),
    clients: [],
    quietMs,
    sliceEveryMs: 4,
    sleep: {
      sweeps: "on request",
      tellers: teller(
        open("ann", 50),
        open("bob", 50),
        bill("bob", 50),
        ...sweep,
        pay("ann", 10, "bob"),
        wait,
        { kind: "compact" },
        pay("ann", 5, "bob"),
        ...waits(2),
        { kind: "dissolve" },
        open("ann", 1),
        ...sweep,
      ),
    },
    meets: ["snapshots", "files listed during a snapshot", "visits", "merges that drop tombstones"],
  },
  {
    // Only the limit of memory begins sweeps here. With `watchedInputs` at 0, reads also defer right after a crash.
    name: "little memory and slow reads",
    nodes: mesh("a", { limits: { ...limits, awakeBytes: 6_000, watchedInputs: 0 } }),
    clients: [],
    quietMs,
    sleep: {
      sweeps: "on request",
      hasSlowReads: true,
      tellers: teller(
        open("ann", 50),
        open("bob", 50),
        open("cy", 50),
        wait,
        pay("ann", 10, "bob"),
        wait,
        pay("bob", 5, "cy", "ann"),
        wait,
        { kind: "repeat", back: 2 },
        open("di", 10),
        open("ed", 10),
        open("flo", 10),
        pay("flo", 5, "ann"),
      ),
    },
    meets: ["keys that fall asleep", "prefetches", "visits", "buffer flushes", "evictions", "births into the cache"],
  },
];

/** Each sync of the log, of a sorted file and of the manifest is a choice, at which it may fail. */
export const faultySleepingScenarios: readonly Scenario[] = [
  {
    name: "sorted files on a bad disk",
    nodes: mesh("a", { limits }),
    clients: [],
    badDisk: true,
    sleep: {
      sweeps: "on request",
      tellers: teller(open("ann", 50), open("bob", 50), ...sweep, pay("ann", 10, "bob"), { kind: "compact" }, wait),
    },
  },
];
