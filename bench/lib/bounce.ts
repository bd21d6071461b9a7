/** Two processes, each a node, with messages bouncing between them: started, warmed up, measured over a window, stopped. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { pause, type CaseContext, type Workload } from "./case.ts";
import { Child } from "./child.ts";
import { type Installation, ownInstallation } from "./installation.ts";
import { windowOf, type NodeSample, type NodeWindow } from "./node-sample.ts";
import { sliceOf } from "./slice.ts";

export interface BounceRun {
  /** Durable turns a second, both processes together. */
  readonly turnsPerSecond: number;
  readonly windows: readonly [NodeWindow, NodeWindow];
  readonly hops: { readonly count: number; readonly p50: number; readonly p99: number };
}

const longestMs = 30_000;
const warmTurns = 8_000;
const longestWarmUps = 8;
const pong = new URL("../nodes/pong.ts", import.meta.url);

interface Players {
  /** Of its own. */
  readonly directory: string;
  readonly wire?: "tls" | "plain";
  readonly nodeArgs?: readonly string[];
  readonly installation: Installation;
}

async function startBoth({ directory, wire = "tls", ...options }: Players): Promise<[Child, Child]> {
  const start = (name: string, other: string, port: string): Promise<Child> =>
    Child.start({
      ...options,
      module: pong,
      args: [name, join(directory, name), other, port, wire],
    });
  const left = await start("left", "right", "-");
  try {
    return [left, await start("right", "left", String(await left.call<number>("port")))];
  } catch (error) {
    await left.stop();
    throw error;
  }
}

export async function bounce(
  context: CaseContext,
  inFlight: number,
  bytes: number,
  wire: "tls" | "plain" = "tls",
): Promise<BounceRun> {
  const directory = mkdtempSync(join(context.directory, "bounce-"));
  const both = await startBoth({ directory, wire, installation: ownInstallation(), nodeArgs: context.nodeArgs });
  const [left] = both;
  try {
    await left.call("begin", { inFlight, bytes });
    await pause(context.warmUpMs);
    // With few in flight the engine has compiled little by then.
    const patienceEndsAt = performance.now() + longestWarmUps * context.warmUpMs;
    while ((await left.call<NodeSample>("sample")).turns < warmTurns && performance.now() < patienceEndsAt)
      await pause(context.warmUpMs / 4);
    await Promise.all(both.map((child) => child.call("reset")));
    const before = await Promise.all(both.map((child) => child.call<NodeSample>("sample")));
    let after: NodeSample[];
    // On a machine that is busy with something else, until there is something to measure.
    const until = performance.now() + longestMs;
    do {
      await pause(context.measureMs);
      after = await Promise.all(both.map((child) => child.call<NodeSample>("sample")));
    } while (
      after.some(({ turns, syncs }, at) => turns === before[at]!.turns || syncs === before[at]!.syncs) &&
      performance.now() < until
    );
    const windows = [windowOf(before[0]!, after[0]!), windowOf(before[1]!, after[1]!)] as const;
    const hops = await left.call<BounceRun["hops"]>("hops");
    return { turnsPerSecond: windows[0].turnsPerSecond + windows[1].turnsPerSecond, windows, hops };
  } finally {
    await Promise.all(both.map((child) => child.stop()));
  }
}

/** The same messages, in flight only while they are asked for. */
export function bouncing(
  inFlight: number,
  bytes: number,
): (directory: string, installation: Installation) => Promise<Workload> {
  return async (directory, installation) => {
    const both = await startBoth({ directory, installation });
    const [left] = both;
    return {
      run: (turns) => sliceOf(both, () => left.call("rally", { inFlight, bytes, hits: turns / 2 })),
      stop: async () => void (await Promise.all(both.map((child) => child.stop()))),
    };
  };
}
