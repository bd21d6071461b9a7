/** `npm run campaign -- mutants`: every seeded fault must be found, by the exhaustive crashes of small scenarios, by storms, or by both. Prints the table. */
import { availableParallelism } from "node:os";
import { campaignOptions, ProgressLine, randomSeed, wrong } from "../lib/campaign-command.ts";
import { counts, detectors, hunt } from "./hunting.ts";
import { mutants } from "./mutants.ts";
import { row, tableHead } from "./table.ts";

const command = "npm run campaign -- mutants";
const { seconds, only, seed, workers } = campaignOptions({
  command,
  about: `Plants faults into copies of the built code, one at a time, and looks for each with crash points and with simulated nodes. Prints a table of
what found which fault, and fails if one was not found.`,
  options: {
    seconds: { default: 60, help: "processor time that each of the two may take for a fault" },
    only: { default: "", help: "faults whose names contain this; several texts are separated by commas" },
    seed: { default: randomSeed() % 1_000_000, help: "of the random part of the search" },
    workers: { default: availableParallelism(), help: "faults at the same time" },
  },
  again: "To look for one fault again: npm run campaign -- mutants --only NAME --seed SEED.",
});
const wanted = mutants.filter(({ name }) => only.split(",").some((part) => name.includes(part)));
if (wanted.length === 0) wrong(command, `no fault is called like ${only}`);
const startedAt = performance.now();
console.log(`mutants: ${wanted.length}, seed ${seed}\n\n${tableHead}`);
const survivors: string[] = [];
const found = new Map<string, number>();
let both = 0;
let next = 0;
const line = new ProgressLine();
const lane = async (): Promise<void> => {
  for (let mutant = wanted[next++]; mutant !== undefined; mutant = wanted[next++]) {
    line.show(`${next} of ${wanted.length}: ${mutant.name}`);
    const hunted = await hunt(mutant, { ms: seconds * 1000, points: Infinity }, seed);
    line.end();
    console.log(row(mutant, hunted));
    const by = detectors.filter((detector) => hunted[detector]?.found);
    for (const detector of by) found.set(detector, (found.get(detector) ?? 0) + 1);
    if (by.includes("checker") && by.includes("storms")) both++;
    if (!by.some(counts)) survivors.push(mutant.name);
    if (only !== "")
      for (const [detector, { found: isFound, what }] of Object.entries(hunted))
        if (isFound) console.log(`  ${detector}: ${what.split("\n")[0]}`);
  }
};
await Promise.all(Array.from({ length: workers }, lane));
const by = detectors.map((detector) => `${found.get(detector) ?? 0} by ${detector}`).join(", ");
const minutes = ((performance.now() - startedAt) / 60_000).toFixed(1);
console.log(
  `\nmutants: ${survivors.length === 0 ? "PASS" : "FAIL"} ${wanted.length - survivors.length} of ${wanted.length} found, ${by}, ${both} by checker and storms, ${minutes} minutes, seed ${seed}${survivors.length === 0 ? "" : `; survived: ${survivors.join(", ")}`}`,
);
process.exitCode = survivors.length === 0 ? 0 : 1;
