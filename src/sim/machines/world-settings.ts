/**
 * Settings that stay the same during a run and differ from seed to seed: how fast disks, links and clocks are, and how
 * large the files of a log are.
 */
import type { ChooseOwner } from "../../kernel/contract/kernel-observer.ts";
import type { KernelLimits } from "../../kernel/contract/kernel-options.ts";
import type { SnapshotPolicy } from "../../log/writing/snapshot-policy.ts";
import { between, oneOf, type ChoiceSource } from "../time/choices.ts";
import type { LogSizes } from "./simulated-process.ts";
import type { ClockSetting } from "../time/simulated-clock.ts";

export interface WorldSettings {
  /** For how long faults happen and clients make their calls. */
  readonly horizonMs: number;
  readonly linkLatencyMs: number;
  readonly linkJitterMs: number;
  readonly minSyncMs: number;
  readonly maxSyncMs: number;
  /** How many bytes may be on their way in a connection before the writer has to wait. */
  readonly windowBytes: number;
  readonly log: LogSizes;
  readonly snapshots: SnapshotPolicy;
  readonly limits: Partial<KernelLimits>;
  /**
   * The configuration of every node has the keys of its peers. Otherwise a node learns the keys of the nodes that it
   * dials.
   */
  readonly areKeysKnown: boolean;
  /** Nodes connect only when they have a message to send. */
  readonly idlesFirst?: boolean;
  /** False if no process ever ends, so that no log is ever read. Default true. */
  readonly areLogsRead?: boolean;
  /** Some effects take longer than the next timer of their node. */
  readonly slowsEffects?: boolean;
  /** If false, every turn is durable at once. Default true. */
  readonly haveDisks?: boolean;
  /**
   * "full": the whole heap is checked after every turn. This takes as long as everything else together, so only one
   * seed in four does it.
   */
  readonly audit: "full" | "off";
}

/** Small logs and early snapshots, so that things happen here that take gigabytes in production. */
const segmentSizes = [32 * 1024, 128 * 1024];

export function drawSettings(choices: ChoiceSource, horizonMs: number | undefined): WorldSettings {
  const what = "settings";
  const segmentBytes = oneOf(choices, segmentSizes, what);
  const maxSyncMs = oneOf(choices, [0.05, 0.5, 5], what);
  return {
    horizonMs: horizonMs ?? oneOf(choices, [300, 3_000, 30_000], what),
    linkLatencyMs: oneOf(choices, [0.02, 0.5, 20], what),
    linkJitterMs: oneOf(choices, [0.01, 1, 50], what),
    minSyncMs: maxSyncMs / 5,
    maxSyncMs,
    windowBytes: oneOf(choices, [200, 64 * 1024], what),
    log: { segmentBytes, firstSegmentBytes: segmentBytes / 4, sliceBytes: 8 * 1024 },
    snapshots: {
      minLogBytes: oneOf(choices, [24 * 1024, 200 * 1024], what),
      spareSegments: 6,
      aheadBytes: 64 * 1024,
      droppedBytes: 64 * 1024,
    },
    limits: {
      turnsPerStep: oneOf(choices, [1, 5, 250], what),
      watchedInputs: oneOf(choices, [0, 3, 100], what),
      limitsEffects: false,
      // The reference run stores no histories, and its erasures must take as many turns.
      maxErasedTurns: Infinity,
    },
    areKeysKnown: choices.choose(2, what) === 0,
    audit: choices.choose(4, what) === 0 ? "full" : "off",
  };
}

/** No clock is faster or slower than true time by this share. */
export const maxDrift = 0.011;

export function drawClock(choices: ChoiceSource): ClockSetting {
  return {
    rate: 1 + between(choices, -0.01, 0.01, "clock"),
    offsetMs: between(choices, -3_600_000, 3_600_000, "clock"),
  };
}

/**
 * Decides when the keys of one node are moved to disk. Nothing is drawn for a node whose keys never sleep, so that its
 * runs stay the same for each seed. Sleep is like a restart, so busy keys stay awake where no process ever ends.
 */
export function sleepAtRandom(choices: ChoiceSource, { areLogsRead }: WorldSettings): () => boolean | "unlessBusy" {
  const which = areLogsRead === false ? "unlessBusy" : true;
  let oneIn: number | undefined;
  return () => {
    oneIn ??= oneOf(choices, [30, 5, 2], "sleep");
    return choices.choose(oneIn, "sleep") === oneIn - 1 ? which : false;
  };
}

/**
 * Decides whose turn it is among the owners of one node. A run has the rotation of production, or draws each turn, or mostly follows drawn
 * priorities, so that one owner falls far behind.
 */
export function ownersAtRandom(choices: ChoiceSource): ChooseOwner {
  const what = "owner";
  const priorities = new Map<string, number>();
  const priorityOf = (owner: string): number =>
    priorities.getOrInsertComputed(owner, () => choices.choose(1 << 20, what));
  let way: "rotation" | "lot" | "priorities" | undefined;
  return (owners) => {
    way ??= oneOf(choices, ["rotation", "lot", "priorities", "priorities"], what);
    if (way === "rotation") return 0;
    if (way === "lot" || choices.choose(64, what) === 0) return choices.choose(owners.length, what);
    const ranks = owners.map(priorityOf);
    return ranks.indexOf(Math.max(...ranks));
  };
}
