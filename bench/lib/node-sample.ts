/**
 * What a node says of itself at an instant, and the difference of two such samples: turns, processor time, syncs and bytes of
 * the log. A difference without real syncs is an error: nobody shall publish figures of a node that did not sync.
 */
import { performance } from "node:perf_hooks";
import type { MaceNode } from "maceken";
import { syncs } from "./count-syncs.ts";
import { metricsIn } from "./metrics.ts";

export interface NodeSample {
  readonly atMs: number;
  readonly turns: number;
  readonly cpuMs: number;
  /** Seen at node:fs, not claimed by the log. */
  readonly syncs: number;
  readonly groups: number;
  readonly logBytes: number;
}

/** Runs in the node's process. */
export async function sampleNode(node: MaceNode<unknown>): Promise<NodeSample> {
  const metrics = await metricsIn(await node.admin(new Request("http://localhost/metrics")));
  const { user, system } = process.cpuUsage();
  return {
    atMs: performance.now(),
    turns: node.turn,
    cpuMs: (user + system) / 1000,
    syncs: syncs.count,
    groups: metrics.get("log_syncs_total")!,
    logBytes: metrics.get("log_bytes_total")!,
  };
}

export interface NodeWindow {
  readonly turns: number;
  readonly turnsPerSecond: number;
  readonly cpuUsPerTurn: number;
  readonly syncsPerTurn: number;
  readonly logBytesPerTurn: number;
}

export function windowOf(before: NodeSample, after: NodeSample): NodeWindow {
  const turns = after.turns - before.turns;
  const groups = after.groups - before.groups;
  const synced = after.syncs - before.syncs;
  if (turns <= 0) throw new Error("no turn ran while it was measured");
  // One group may be in flight at either end.
  if (synced < groups - 1 || synced === 0)
    throw new Error(`${groups} groups were written but only ${synced} syncs seen: these would not be durable turns`);
  return {
    turns,
    turnsPerSecond: (turns * 1000) / (after.atMs - before.atMs),
    cpuUsPerTurn: ((after.cpuMs - before.cpuMs) * 1000) / turns,
    syncsPerTurn: synced / turns,
    logBytesPerTurn: (after.logBytes - before.logBytes) / turns,
  };
}
