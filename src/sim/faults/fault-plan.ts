/**
 * What goes wrong in a run, and when. The plan is drawn in advance as a list, so that a failing run can be repeated
 * with fewer faults. Only data; fault-injection.ts carries it out.
 */
import { between, chance, oneOf, type ChoiceSource } from "../time/choices.ts";
import { powerOutcomes, type PowerOutcome } from "../machines/power-outcomes.ts";

/**
 * `operations`: how many more operations the process performs before it dies; default 0. `again`: the same for each of
 * the following recoveries; default: none dies.
 */
interface CrashPoints {
  readonly operations?: number;
  readonly again?: readonly number[];
}

/**
 * A fault at an exact time, for the option `schedule` of `simulate`. In a node with parts it hits one part: `carts` is the first, `carts.1` the next.
 * Only a "restored backup" takes all parts back together.
 * @example
 * await simulate(shop, {
 *   faults: [],
 *   schedule: [{ kind: "crash", node: "bank", atMs: 100, downMs: 2_000 }],
 * });
 */
export type PlannedFault = { readonly atMs: number } & (
  | ({ readonly kind: "crash"; readonly node: string; readonly downMs: number } & CrashPoints)
  | ({
      readonly kind: "power loss";
      readonly node: string;
      readonly outcome: PowerOutcome;
      readonly downMs: number;
    } & CrashPoints)
  | { readonly kind: "move"; readonly node: string; readonly downMs: number }
  | { readonly kind: "pause" | "suspend"; readonly node: string; readonly ms: number }
  | { readonly kind: "clock jump"; readonly node: string; readonly byMs: number }
  | { readonly kind: "partition"; readonly group: readonly string[]; readonly ms: number }
  | { readonly kind: "one-way partition"; readonly from: string; readonly to: string; readonly ms: number }
  | { readonly kind: "reset" | "half-open" | "bit flip"; readonly node: string }
  | {
      readonly kind: "slow link" | "lossy link" | "clogged link" | "small reads";
      readonly from: string;
      readonly to: string;
      /** In the order of the kinds: the latency in ms, the lost writes per thousand, the bytes per ms, or the largest read in bytes. */
      readonly amount: number;
      readonly ms: number;
    }
  // Something that is no node connects to the port for peers, and sends random bytes.
  | { readonly kind: "stranger"; readonly node: string; readonly bytes: number }
  | { readonly kind: "slow disk"; readonly node: string; readonly slowness: number; readonly ms: number }
  | { readonly kind: "failed sync" | "failed write" | "failed read"; readonly node: string }
  | { readonly kind: "no space"; readonly node: string; readonly spareBytes: number; readonly ms: number }
  | { readonly kind: "lost answers"; readonly perMille: number; readonly ms: number }
  | { readonly kind: "departure"; readonly node: string }
  | { readonly kind: "old backup" | "restored backup"; readonly node: string; readonly ageMs: number }
  | { readonly kind: "lost disk"; readonly node: string; readonly downMs: number }
);

/**
 * What can go wrong in a simulation.
 * @group Supporting types
 */
export type FaultKind = PlannedFault["kind"];

/** The faults of connections. They are not drawn in a world with a single node. */
const ofLinks: readonly FaultKind[] = [
  "partition",
  "one-way partition",
  "reset",
  "half-open",
  "bit flip",
  "slow link",
  "lossy link",
  "clogged link",
  "small reads",
];

const diskErrors: readonly FaultKind[] = ["slow disk", "failed sync", "failed write", "failed read", "no space"];
const deaths: readonly FaultKind[] = ["crash", "power loss"];
const ofClocks: readonly FaultKind[] = ["pause", "suspend", "clock jump"];
const losses: readonly FaultKind[] = ["old backup", "restored backup", "lost disk"];

/**
 * Faults that an app cannot notice. In a "move", a process stops cleanly and another one goes on. It is drawn only for the parts of a node.
 * @example
 * await simulate(shop, {
 *   faults: maskedFaults.filter((kind) => kind !== "power loss"),
 * });
 */
export const maskedFaults: readonly FaultKind[] = [
  ...deaths,
  ...ofClocks,
  ...ofLinks,
  "stranger",
  ...diskErrors,
  "lost answers",
  "move",
];

/**
 * Faults that an app can notice: a node that never comes back, a node whose data are older than what other nodes have
 * seen of it (put back by hand, or by `maceken restore`), and a node that starts again with an empty disk.
 * @example
 * await simulate(shop, { faults: [...maskedFaults, ...unmaskedFaults] });
 */
export const unmaskedFaults: readonly FaultKind[] = ["departure", ...losses];

/**
 * Faults that have no meaning without disks. Crashes are among them, because a process restarts from the data on its
 * disk.
 */
export const faultsOfDisks: ReadonlySet<FaultKind> = new Set([...deaths, ...diskErrors, ...losses, "move"]);

/**
 * How often each kind is drawn; default 1. Crashes and power losses are the most frequent, because most can go wrong
 * there.
 */
const weights: Partial<Record<FaultKind, number>> = {
  crash: 6,
  "power loss": 8,
  move: 6,
  partition: 3,
  reset: 3,
  "one-way partition": 2,
};
const maxOperations = 120;

export interface PlanOptions {
  readonly nodes: readonly string[];
  /** The members of `nodes` that are parts of a node. */
  readonly parts?: readonly string[];
  readonly kinds: readonly FaultKind[];
  readonly horizonMs: number;
  readonly maxFaults: number;
}

export function drawPlan(
  choices: ChoiceSource,
  { nodes, parts = [], kinds, horizonMs, maxFaults }: PlanOptions,
): PlannedFault[] {
  const usable = kinds.filter((kind) =>
    kind === "move" ? parts.length > 0 : nodes.length > 1 || !ofLinks.includes(kind),
  );
  const weighted = usable.flatMap((kind) => Array.from({ length: weights[kind] ?? 1 }, () => kind));
  if (weighted.length === 0) return [];
  const count = choices.choose(maxFaults + 1, "plan");
  const plan = Array.from({ length: count }, () => {
    const kind = oneOf(choices, weighted, "plan");
    return drawFault(choices, kind, kind === "move" ? parts : nodes, horizonMs);
  });
  return plan.sort((a, b) => a.atMs - b.atMs);
}

function drawFault(choices: ChoiceSource, kind: FaultKind, nodes: readonly string[], horizonMs: number): PlannedFault {
  const atMs = between(choices, 0, horizonMs, "plan");
  const node = oneOf(choices, nodes, "plan");
  const ms = between(choices, 0, horizonMs / 3, "plan");
  const below = (limit: number): number => choices.choose(limit, "plan");
  const death = {
    operations: below(maxOperations),
    downMs: between(choices, 1, Math.min(5_000, horizonMs / 4), "plan"),
    again: Array.from({ length: chance(choices, 400, "plan") ? 1 + below(3) : 0 }, () => below(80)),
  };
  const others = nodes.filter((other) => other !== node);
  const pair = (): { from: string; to: string } => ({ from: node, to: oneOf(choices, others, "plan") });
  switch (kind) {
    case "crash":
      return { kind, atMs, node, ...death };
    case "power loss":
      return { kind, atMs, node, ...death, outcome: oneOf(choices, powerOutcomes, "plan") };
    case "pause":
    case "suspend":
      return { kind, atMs, node, ms };
    case "clock jump":
      return {
        kind,
        atMs,
        node,
        byMs: Math.round(oneOf(choices, [-1, 1], "plan") * between(choices, 1, 365 * 24 * 3_600_000, "plan")),
      };
    case "partition":
      return { kind, atMs, ms, group: nodes.filter((each) => each === node || choices.choose(2, "plan") === 0) };
    case "one-way partition":
      return { kind, atMs, ms, ...pair() };
    case "reset":
    case "half-open":
    case "bit flip":
    case "failed sync":
    case "failed write":
    case "failed read":
    case "departure":
      return { kind, atMs, node };
    case "slow link":
      return { kind, atMs, ms, ...pair(), amount: between(choices, 1, 10_000, "plan") };
    case "lossy link":
      return { kind, atMs, ms, ...pair(), amount: 50 + below(500) };
    case "clogged link":
      return { kind, atMs, ms, ...pair(), amount: between(choices, 0.05, 20, "plan") };
    case "small reads":
      return { kind, atMs, ms, ...pair(), amount: 1 + below(16) };
    case "stranger":
      return { kind, atMs, node, bytes: 1 + below(5_000) };
    case "slow disk":
      return { kind, atMs, ms, node, slowness: oneOf(choices, [10, 100, 2_000], "plan") };
    case "no space":
      return { kind, atMs, ms, node, spareBytes: below(40_000) };
    case "lost answers":
      return { kind, atMs, ms, perMille: 100 + below(500) };
    case "old backup":
    case "restored backup":
      return { kind, atMs, node, ageMs: ms };
    case "move":
    case "lost disk":
      return { kind, atMs, node, downMs: death.downMs };
  }
}

/** A process that performs no more operations dies after this timeout. */
const crashTimeoutMs = 200;

/** When the fault is over, in simulated ms. */
export function endOfFault(fault: PlannedFault): number {
  const lasts = "ms" in fault ? fault.ms : "downMs" in fault ? fault.downMs : "ageMs" in fault ? fault.ageMs : 0;
  return fault.atMs + lasts + crashTimeoutMs;
}

/** As text for people: `power loss at bank`. */
export function formatFault(fault: PlannedFault): string {
  const words: string[] = [fault.kind];
  if ("node" in fault) words.push(` at ${fault.node}`);
  else if ("from" in fault) words.push(` from ${fault.from} to ${fault.to}`);
  else if ("group" in fault) words.push(` around ${fault.group.join(", ")}`);
  if ("outcome" in fault) words.push(`, keeping ${fault.outcome}`);
  else if ("ms" in fault) words.push(` for ${Math.round(fault.ms)} ms`);
  else if ("byMs" in fault) words.push(` by ${fault.byMs} ms`);
  return words.join("");
}
