/** What async handlers cost beside what they replace, and how soon a node is back whose calls wait. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import type { Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";
import { summarise } from "../lib/statistics.ts";

const nodeModule = new URL("../nodes/await.ts", import.meta.url);
const suspendedCalls = 100_000;
const mustCallsRatio = 1.2;
const mustBytes = 200;

export const awaitCase: Case = {
  name: "await",
  title: `async handlers, and ${suspendedCalls} calls that wait`,
  async run({ directory, runs, full, nodeArgs, progress }) {
    const awaits = full ? 1_000_000 : 200_000;
    const calls = full ? 20_000 : 5000;
    const over: number[] = [];
    const styles: { readonly awaits: number[]; readonly whens: number[] } = { awaits: [], whens: [] };
    for (let run = 0; run < runs; run++) {
      progress(`run ${run + 1} of ${runs}`);
      const child = await Child.start({ module: nodeModule, nodeArgs });
      try {
        for (const list of [[], over])
          list.push((await child.call<number>("durable", awaits)) - (await child.call<number>("native", awaits)));
        // The first ones warm up; then they take turns, so that a busy machine is busy for both.
        for (let round = 0; round < 30; round++) {
          for (const style of ["awaits", "whens"] as const) {
            const us = await child.call<number>("calls", { style, count: calls / 5 });
            if (round >= 15) styles[style].push(us);
          }
        }
      } finally {
        await child.stop();
      }
    }
    const data = mkdtempSync(join(directory, "await-"));
    const filling = await Child.start({ module: nodeModule });
    await filling.call("start", data);
    const bytes = await filling.call<number>("suspend", suspendedCalls);
    await filling.kill();
    const restarts: number[] = [];
    for (let run = 0; run < runs; run++) {
      progress(`restart ${run + 1}`);
      const child = await Child.start({ module: nodeModule });
      await child.call("start", data);
      if ((await child.call<number>("suspended")) !== suspendedCalls)
        throw new Error("the restarted node has not all of its calls");
      restarts.push(await child.call<number>("startNodeMs"));
      await child.kill();
    }
    const sync = "fdatasync a group";
    return [
      figure(over, {
        name: "await.step",
        unit: "ns",
        better: "lower",
        sync: "none",
        note: "extra time of an await within a turn, compared with a native one; no log",
      }),
      figure(styles.awaits, {
        name: "await.calls",
        unit: "us",
        better: "lower",
        sync: "none",
        floor: { what: "with this.turn.when", value: summarise(styles.whens).median },
        must: { of: "ratio", bound: mustCallsRatio },
        note: "processor time of both kernels for three calls, one after the other",
      }),
      figure(styles.whens, {
        name: "await.whens",
        unit: "us",
        better: "lower",
        sync: "none",
        note: "the same with this.turn.when",
      }),
      figure([bytes], {
        name: "await.log",
        unit: "bytes",
        better: "lower",
        sync,
        must: { of: "value", bound: mustBytes },
        note: "the record of a turn that suspends a call",
      }),
      figure(restarts, {
        name: "await.restart",
        unit: "ms",
        better: "lower",
        sync,
        note: `startNode with ${suspendedCalls} suspended calls`,
      }),
    ];
  },
};
