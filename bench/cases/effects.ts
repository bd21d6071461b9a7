/** Calls that each wait for an outside effect: how many a second, and the processor time of their turns. */
import { join } from "node:path";
import type { Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import { ownInstallation } from "../lib/installation.ts";
import type { LoadResult } from "../lib/load.ts";
import { windowOf, type NodeSample } from "../lib/node-sample.ts";
import { sliceOf } from "../lib/slice.ts";

const concurrency = 64;
/** For `--against`: so many that the processor counts, and not the disk. */
const comparedConcurrency = 250;
const sync = "fdatasync a group";
const module = new URL("../nodes/effects.ts", import.meta.url);

export const effectsCase: Case = {
  name: "effects",
  title: `calls that wait for an effect, ${concurrency} in flight`,
  async workload(directory, installation) {
    const node = await Child.start({ module, args: [join(directory, "shop")], installation });
    return {
      // A call has two turns: one asks for the effect, and one gets its outcome.
      run: (turns) =>
        sliceOf([node], () => node.call("drive", { inFlight: comparedConcurrency, requests: Math.ceil(turns / 2) })),
      stop: () => node.stop(),
    };
  },
  async run({ directory, runs, warmUpMs, measureMs, nodeArgs, progress }) {
    const calls: number[] = [];
    const cpu: number[] = [];
    for (let run = 0; run < runs; run++) {
      progress(`run ${run + 1} of ${runs}`);
      const node = await Child.start({
        module,
        installation: ownInstallation(),
        args: [join(directory, `shop-${run}`)],
        nodeArgs,
      });
      try {
        await node.call("drive", { inFlight: concurrency, ms: warmUpMs });
        const before = await node.call<NodeSample>("sample");
        const load = await node.call<LoadResult>("drive", { inFlight: concurrency, ms: measureMs });
        calls.push(load.perSecond);
        cpu.push(windowOf(before, await node.call<NodeSample>("sample")).cpuUsPerTurn);
      } finally {
        await node.stop();
      }
    }
    return [
      figure(calls, { name: "effects.calls", unit: "calls/s", better: "higher", sync }),
      figure(cpu, {
        name: "effects.cpu",
        unit: "us/turn",
        better: "lower",
        sync,
        note: "two turns a call; callers and effects are in the same process",
      }),
    ];
  },
};
