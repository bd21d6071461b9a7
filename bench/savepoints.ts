/**
 * `npm run bench -- savepoints`: what a turn of many direct calls costs beside a collection, and beside one with ten times the entries.
 * It fails where that takes more than twice the processor time, unless the workload names the reason.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { startNode } from "maceken";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { continueInInstallation } from "./lib/installation.ts";
import { batchesApp, workloads } from "./programs/batches.ts";

const factor = 10;
const maxRatio = 2;

const { words, size, calls, rounds } = campaignOptions({
  command: "npm run bench -- savepoints",
  about: `Measures a turn of direct calls that each change one entry of a collection, at one size and at ${factor} times that, in a node with a
synced log. The time of the same changes on a collection outside of the node is subtracted.`,
  words: "only the workloads whose names contain one of the words",
  options: {
    size: { default: 3_000, help: "the smaller number of entries" },
    calls: { default: 2_000, help: "in one turn" },
    rounds: { default: 5, help: "the cheapest counts" },
  },
  again: "To repeat a failure, name it: npm run bench -- savepoints record.",
});
await continueInInstallation(import.meta.url);

const data = mkdtempSync(fileURLToPath(new URL("../.maceken-savepoints-", import.meta.url)));
const node = await startNode({ app: batchesApp, name: "n", data, slowTurnMs: 0, maxTurnMs: 0, onNote() {} });
const batch = node.client("batches")("a");

async function processorMs(run: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function ownMs(name: string, count: number, fails: boolean): Promise<number> {
  const { make, change } = workloads[name]!;
  const store = { data: make(count) };
  return processorMs(() => {
    // A call that fails does not keep a copy that it has made.
    for (let at = 0; at < calls; at++) change(fails ? { ...store } : store, at);
  });
}

/** The two sizes take turns, so that neither pays alone for the engine's compiling. */
async function costsMs(name: string, fails: boolean): Promise<number[]> {
  const least = [size, size * factor].map((count) => ({ count, inNode: Infinity, own: Infinity }));
  for (let round = 0; round < rounds; round++) {
    for (const each of least) {
      await batch.fill(name, each.count);
      each.inNode = Math.min(each.inNode, await processorMs(() => batch.run(name, calls, fails)));
      each.own = Math.min(each.own, await ownMs(name, each.count, fails));
    }
    // A round of several seconds is exact enough.
    if (least.some(({ inNode }) => inNode > 2_000)) break;
  }
  return least.map(({ inNode, own }) => inNode - own);
}

function printRow(label: string, cells: readonly (string | number)[], verdict = ""): void {
  console.log(`${label.padEnd(36)}${cells.map((cell) => String(cell).padStart(9)).join("")}  ${verdict}`);
}

try {
  printRow(`ms for ${calls} calls, by entries`, [size, size * factor, "ratio"]);
  for (const [name, { needsTime, failureNeedsTime }] of Object.entries(workloads)) {
    if (words.length > 0 && !words.some((word) => name.includes(word))) continue;
    for (const fails of [false, true]) {
      const [small, large] = (await costsMs(name, fails)) as [number, number];
      const reason = needsTime ?? (fails ? failureNeedsTime : undefined);
      const grows = large > maxRatio * small;
      if (grows && reason === undefined) process.exitCode = 1;
      const cells = [small, large, large / small].map((figure) => figure.toFixed(1));
      printRow(`${name}, ${fails ? "failing" : "succeeding"}`, cells, grows ? (reason ?? "FAILS") : "");
    }
  }
} finally {
  await node.stop();
  rmSync(data, { recursive: true });
}
