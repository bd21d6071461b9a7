/**
 * `npm run bench -- growth`: what one step costs beside each thing that can grow, at one size and at a hundred times that. It
 * fails where a step takes more than three times the processor time or the log, unless the thing names the reason.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { startNode } from "maceken";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { continueInInstallation } from "./lib/installation.ts";
import { growingApp, metricOf, type Thing, things } from "./programs/growing.ts";

const factor = 100;
const maxRatio = 3;
const rounds = 3;

const { words, size } = campaignOptions({
  command: "npm run bench -- growth",
  about: `Measures a step beside each thing that can grow, at one size and at ${factor} times that, in a node with a synced log.\n\n${things.map(({ name }) => `  ${name}`).join("\n")}`,
  words: "only the things whose names contain one of the words",
  options: { size: { default: 500, help: "the smaller size" } },
  again: "To repeat a failure, name it: npm run bench -- growth timers.",
});
await continueInInstallation(import.meta.url);

interface Cost {
  readonly microseconds: number;
  readonly logBytes: number;
}

/** The cheapest of several rounds counts, because snapshots and garbage collections belong to the filling. */
async function costOf(thing: Thing, count: number): Promise<Cost> {
  const data = mkdtempSync(fileURLToPath(new URL("../.maceken-growth-", import.meta.url)));
  const node = await startNode({ app: growingApp, name: "n", data, slowTurnMs: 0, onNote() {} });
  const costs: Cost[] = [];
  try {
    await thing.fill(node, count);
    for (let round = 0; round <= rounds; round++) {
      const bytesBefore = await metricOf(node, "maceken_log_bytes_total");
      const cpuBefore = process.cpuUsage();
      const steps = await thing.run(node, count, round);
      const { user, system } = process.cpuUsage(cpuBefore);
      costs.push({
        microseconds: (user + system) / steps,
        logBytes: ((await metricOf(node, "maceken_log_bytes_total")) - bytesBefore) / steps,
      });
    }
  } finally {
    await node.stop();
    rmSync(data, { recursive: true });
  }
  const least = (key: keyof Cost): number => Math.min(...costs.slice(1).map((cost) => cost[key]));
  return { microseconds: least("microseconds"), logBytes: least("logBytes") };
}

const cell = (small: number, large: number): string =>
  `${small.toFixed(0).padStart(6)} ${large.toFixed(0).padStart(7)}`;
console.log(`${"one step beside".padEnd(40)}µs: small, large   log bytes: small, large`);
for (const thing of things.filter(({ name }) => words.length === 0 || words.some((word) => name.includes(word)))) {
  const small = Math.ceil(size * (thing.scale ?? 1));
  // The large size comes first, so that the engine has compiled the code when the small one is measured.
  const dear = await costOf(thing, small * factor);
  const cheap = await costOf(thing, small);
  const growsInTime = dear.microseconds > maxRatio * cheap.microseconds;
  const growsInLog = dear.logBytes > maxRatio * cheap.logBytes;
  const fails = (growsInTime && thing.needsTime === undefined) || (growsInLog && thing.needsLog !== true);
  if (fails) process.exitCode = 1;
  const verdict = fails ? "FAILS" : growsInTime || growsInLog ? thing.needsTime : "";
  const figures = `${cell(cheap.microseconds, dear.microseconds)}   ${cell(cheap.logBytes, dear.logBytes)}`;
  console.log(`${thing.name.padEnd(42)}${figures}  ${verdict ?? ""}`);
}
