/** `npm run campaign -- simulate --seeds 10000`: many seeds of the simulator's own worlds. A seed that fails is made smaller and told event by event. */
import { campaignOptions, ProgressLine, wrong } from "../lib/campaign-command.ts";
import { simulate, type SimulateOptions, type SimulationFigures, type WorldDefinition } from "#maceken/sim/sim.js";
import { replicated } from "./database/replicated-logs.ts";
import { talkers } from "./parts-world.ts";
import { shops, tellers } from "./worlds.ts";

const command = "npm run campaign -- simulate";
const {
  seeds,
  seed,
  only,
  "faulty-ms": faultyMs,
} = campaignOptions({
  command,
  about: `Runs whole nodes in the simulator, seed after seed, with faults of every kind in virtual time. Every turn is checked against the guarantees;
the surviving turns are then run again without faults and must have the same result. \`maceken simulate FILE\` does this with your own world.`,
  options: {
    seeds: { default: 2_000, help: "how many, for each world" },
    seed: { default: 1, help: "the first one" },
    only: {
      default: "",
      help: "worlds whose names contain this: three nodes, five nodes, parts or logs in a database",
    },
    "faulty-ms": { default: 0, help: "how long faults happen, in simulated time; 0: the seed decides" },
  },
  again: "A failing seed is reported with a minimal list of faults, its events, and the command that repeats it.",
});

const counts: Record<string, number> = {};
const worlds: Readonly<Record<string, readonly [WorldDefinition, SimulateOptions?]>> = {
  "three nodes": [shops()],
  "five nodes": [shops(["north", "south", "east", "west"], 4)],
  parts: [talkers()],
  "logs in a database": [tellers(), replicated(counts)],
};
const chosen = Object.entries(worlds).filter(([name]) => name.includes(only));
if (chosen.length === 0) wrong(command, `no world is called like ${only}; there are ${Object.keys(worlds).join(", ")}`);
const line = new ProgressLine();
let failed = false;
for (const [name, [world, options]] of chosen) {
  const told = (figures: SimulationFigures): string =>
    `${name}: ${figures.runs} of ${seeds} seeds, ${figures.turns} turns, ${figures.crashes} crashes, ${figures.powerLosses} of power`;
  const { violation, figures } = await simulate(world, {
    ...options,
    seed,
    seeds,
    ...(faultyMs === 0 ? {} : { faultyMs }),
    onProgress: (now) => line.show(told(now)),
  });
  line.end();
  console.log(
    `${told(figures)}, ${Math.round((figures.turns / figures.realMs) * 1000)} turns/s, ${Math.round(figures.simulatedMs / figures.realMs)} simulated seconds a second`,
  );
  console.log(
    `  ${Object.entries(options === undefined ? figures.faults : { ...figures.faults, ...counts })
      .map(([kind, count]) => `${kind} ${count}`)
      .join(", ")}`,
  );
  if (violation === undefined) continue;
  failed = true;
  for (const { atMs, node, what } of violation.trace)
    console.log(`${atMs.toFixed(3).padStart(14)}  ${node.padEnd(6)}  ${what}`);
  console.log(
    `seed ${violation.seed}: ${violation.property}: ${violation.what}\n  needs ${violation.faults.join("; ") || "no fault"}\n  again: npm run campaign -- simulate --only "${name}" --seed ${violation.seed} --seeds 1`,
  );
}
console.log(failed ? "simulate: FAIL" : "simulate: PASS");
process.exitCode = failed ? 1 : 0;
