/** Many services of two processes, each with its own partner on the other side and one message between them: the same turns, spread over many objects and lanes. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { pause, type Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";

const pairs = 100;
const peer = new URL("../nodes/peer.ts", import.meta.url);

export const pairsCase: Case = {
  name: "pairs",
  title: `two processes, ${pairs} pairs of services, 1 in flight each`,
  async run({ directory, runs, warmUpMs, measureMs, progress, nodeArgs }) {
    const rates: number[] = [];
    for (let run = 0; run < runs; run++) {
      progress(`run ${run + 1} of ${runs}`);
      const data = mkdtempSync(join(directory, "pairs-"));
      const left = await Child.start({
        module: peer,
        published: true,
        args: ["left", join(data, "left"), "right", "-", String(pairs)],
        nodeArgs,
      });
      const right = await Child.start({
        module: peer,
        published: true,
        args: ["right", join(data, "right"), "left", String(await left.call("listening")), String(pairs)],
        nodeArgs,
      });
      try {
        await left.call("begin", 1);
        await pause(warmUpMs);
        const turns = async (): Promise<number> =>
          (await left.call<number>("turns")) + (await right.call<number>("turns"));
        const [before, begunAt] = [await turns(), performance.now()];
        await pause(measureMs);
        rates.push((((await turns()) - before) * 1000) / (performance.now() - begunAt));
      } finally {
        await Promise.all([left.stop(), right.stop()]);
      }
    }
    return [
      figure(rates, {
        name: "pairs.turns",
        unit: "turns/s",
        better: "higher",
        sync: "fdatasync a group",
      }),
    ];
  },
};
