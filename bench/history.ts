/** `npm run bench -- history`: what the option `history` costs in processor time and files, and how long a read takes. */
import { join } from "node:path";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { buildCommit } from "./lib/build-commit.ts";
import { Child } from "./lib/child.ts";
import { temporaryFolder } from "./lib/harness.ts";
import { describeMachine } from "./lib/machine.ts";
import { inWords, round } from "./lib/report.ts";
import { quantile } from "./lib/statistics.ts";

const { words, orders, rounds, keys } = campaignOptions({
  command: "npm run bench -- history",
  about: "Runs orders of three steps with and without histories, in alternating rounds on nodes with a synced log.",
  words: "a commit, with which the orders without a history are compared too",
  options: {
    orders: { default: 1_000, help: "in one round" },
    rounds: { default: 10, help: "after three that do not count" },
    keys: { default: 1_000_000, help: "the keys among which histories are read" },
  },
  again: "",
});

const warmUpRounds = 3;
const readCount = 200;
const [directory, remove] = temporaryFolder(".maceken-bench");
const module = new URL("nodes/history-orders.ts", import.meta.url);
const nodes: Child[] = [];

async function start(mode: "history" | "plain", tree?: URL): Promise<Child> {
  const args = [join(directory, String(nodes.length)), mode];
  nodes.push(await Child.start({ module, args, tree, startTimeoutMs: 120_000 }));
  return nodes.at(-1)!;
}

/** Adds up all rounds, because only some of them pay for a flush or a merge. */
async function compare(title: string, target: number, pair: readonly Child[], sleeps: boolean): Promise<void> {
  const ms: [number, number] = [0, 0];
  for (let count = -warmUpRounds; count < rounds; count++)
    for (const side of count % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const)) {
      const orderMs = await pair[side]!.call<number>("orders", { count: orders, sleeps });
      if (count >= 0) ms[side] += orderMs / rounds;
    }
  console.log(`${title}: ${(ms[0] / ms[1]).toFixed(2)} (${round(ms[0])} to ${round(ms[1])} ms), target ${target}`);
}

async function measureReads(node: Child, orderCount: number): Promise<void> {
  await node.call("drafts", Math.max(0, keys - orderCount), 3_600_000);
  const times: number[] = [];
  for (let at = 0; at < readCount; at++) times.push(await node.call("read", Math.floor((at * orderCount) / readCount)));
  const figures = `first ${round(times[0]!)}, median ${round(quantile(times, 0.5))}, max ${round(Math.max(...times))}`;
  console.log(`a history among ${Math.max(keys, orderCount)} keys: ${figures} ms, target 50`);
}

try {
  console.log(inWords(describeMachine(directory)));
  await compare("with a history to without, awake", 1.5, [await start("history"), await start("plain")], false);
  const [recording, plain] = [await start("history"), await start("plain")];
  await compare("with a history to without, asleep", 1.25, [recording, plain], true);
  const bytes = (await recording.call<number>("fileBytes")) - (await plain.call<number>("fileBytes"));
  console.log(`a history in the files: ${Math.round(bytes)} bytes, target 1200`);
  for (const commit of words) {
    const { tree } = await buildCommit(commit, () => {});
    await compare(`without a history, to ${commit}`, 1.02, [await start("plain"), await start("plain", tree)], false);
  }
  await measureReads(recording, (warmUpRounds + rounds) * orders);
} finally {
  for (const node of nodes) await node.stop();
  remove();
}
