/** `npm run bench -- publish`: repeats the runs behind the published figures, one after the other, and writes the pages that quote them. */
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { campaignOptions, wrong } from "../test/lib/campaign-command.ts";
import { type PublishedRun, publishedRuns, type RunName } from "./lib/published.ts";

const command = "npm run bench -- publish";
const allNames = Object.keys(publishedRuns);
const { words } = campaignOptions({
  command,
  about:
    "Measures the published figures again, and writes the pages that quote them. All of them take about four hours.",
  options: {},
  words: `the runs to repeat, of ${allNames.join(", ")}; without a word, all of them`,
  again: "Nothing else should run on the machine meanwhile.",
});
const unknown = words.find((word) => !allNames.includes(word));
if (unknown !== undefined) wrong(command, `There is no run ${JSON.stringify(unknown)}.`);

const repository = new URL("..", import.meta.url);

function bench(args: readonly string[]): boolean {
  console.log(`\nnpm run bench -- ${args.join(" ")}`);
  const options = { cwd: fileURLToPath(repository), stdio: "inherit" } as const;
  return spawnSync(process.execPath, ["scripts/command.mjs", "bench", ...args], options).status === 0;
}

/** Returns whether the run has left new results. A missed target makes some benchmarks fail, but their figures count. */
function repeat(name: RunName): boolean {
  const { args, savesItself }: PublishedRun = publishedRuns[name];
  if (savesItself) return bench(args.split(" "));
  const file = `bench/published/${name}.json`;
  const beganAt = Date.now();
  bench([...args.split(" "), "--save", file]);
  return (statSync(new URL(file, repository), { throwIfNoEntry: false })?.mtimeMs ?? 0) >= beganAt;
}

const failed: string[] = [];
for (const name of words.length > 0 ? words : allNames) if (!repeat(name as RunName)) failed.push(name);
if (!bench(["page"])) failed.push("page");
if (failed.length > 0) console.error(`These have failed: ${failed.join(", ")}`);
process.exitCode = failed.length > 0 ? 1 : 0;
