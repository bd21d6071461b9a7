/** How fast the simulator is: whole nodes with log, gate and frames, in one process on one core. */
import type { Case } from "../lib/case.ts";
import { Child } from "../lib/child.ts";
import { figure } from "../lib/figure.ts";

/** The library imports `maceken` by its name: it has to be the build that the simulator is of. */
const ownBuild = new URL("../../scripts/register.mjs", import.meta.url).href;

export const simulationCase: Case = {
  name: "simulation",
  title: "simulation: turns and simulated time a second",
  async run({ runs, full, nodeArgs, progress }) {
    const seeds = full ? 12 : 4;
    const tickingMs = full ? 300_000 : 60_000;
    const turns: number[] = [];
    const checked: number[] = [];
    const seconds: number[] = [];
    for (let run = 0; run < runs; run++) {
      progress(`run ${run + 1} of ${runs}`);
      const child = await Child.start({ module: new URL("../nodes/simulation.ts", import.meta.url), nodeArgs });
      try {
        // Once to warm up, once to count.
        for (const list of [[], turns]) list.push(await child.call("turns", seeds));
        for (const list of [[], seconds]) list.push(await child.call("seconds", tickingMs));
        checked.push(await child.call("checked", seeds));
      } finally {
        await child.stop();
      }
    }
    const tables: Record<"simulated" | "none", number[]> = { simulated: [], none: [] };
    for (const disks of ["simulated", "none"] as const) {
      progress(`a hash table on 1,000 nodes, disks ${disks}`);
      const child = await Child.start({
        module: new URL("../nodes/simulation.ts", import.meta.url),
        nodeArgs: ["--max-semi-space-size=64", "--import", ownBuild, ...nodeArgs],
      });
      try {
        tables[disks].push(
          await child.call("table", { nodes: 1_000, faultyMs: full ? 600_000 : 120_000, disks }, 1_200_000),
        );
      } finally {
        await child.stop();
      }
    }
    const simulated = { better: "higher", sync: "simulated" } as const;
    return [
      figure(turns, {
        name: "simulation.turns",
        unit: "turns/s",
        ...simulated,
        note: "two nodes, 100 in flight; no faults, no audit, no run without failures to compare with",
      }),
      figure(checked, {
        name: "simulation.turns-checked",
        unit: "turns/s",
        ...simulated,
        note: "the same with faults, the audit in one seed of four, and the run without failures",
      }),
      figure(seconds, {
        name: "simulation.seconds",
        unit: "s/s",
        ...simulated,
        note: "five nodes, each with a timer that fires ten times a second",
      }),
      figure(tables.simulated, {
        name: "simulation.table",
        unit: "s/s",
        ...simulated,
        note: "1,000 nodes with Chord and the hash table; each stores a value and reads another's; one run",
      }),
      figure(tables.none, {
        name: "simulation.table-no-disks",
        unit: "s/s",
        ...simulated,
        note: "the same with turns that are durable at once",
      }),
    ];
  },
};
