/** `npm run campaign -- memory`: all loads of growth.ts and own-work.ts, or those that are named. */
import { campaignOptions, ProgressLine, wrong } from "../lib/campaign-command.ts";
import { grow, growths } from "./growth.ts";
import { ownWorks, work } from "./own-work.ts";

const loads = [
  ...growths.map((growth) => ({ name: growth.name, run: () => grow(growth) })),
  ...ownWorks.map((own) => ({ name: own.name, run: () => work(own) })),
];

const command = "npm run campaign -- memory";
const { words } = campaignOptions({
  command,
  about: `Starts a node with a heap of 128 MB, and lets clients or its own work fill it with one kind of data at a time. The node must refuse
or wait in time, take operators' commands, and start again in the same heap after SIGKILL.\n\n${loads.map(({ name }) => `  ${name}`).join("\n")}`,
  words: "only the kinds whose names contain one of the words",
  options: {},
  again: "To repeat a failure, name it: npm run campaign -- memory timers.",
});
const wanted = loads.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)));
if (wanted.length === 0) wrong(command, `nothing is called like ${words.join(" or ")}`);
const line = new ProgressLine();
for (const [at, load] of wanted.entries()) {
  const begun = performance.now();
  const showing = setInterval(() => line.show(`${at + 1} of ${wanted.length}: ${load.name}, ${since(begun)} s`), 1000);
  const result = await load.run().catch((error: Error) => {
    process.exitCode = 1;
    return `FAILED: ${error.message}`;
  });
  clearInterval(showing);
  line.end();
  console.log(`${load.name} (${since(begun)} s): ${result}`);
}

function since(begun: number): number {
  return Math.round((performance.now() - begun) / 1000);
}
