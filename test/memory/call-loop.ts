/** Asks a node in this process for many large answers in one loop, and prints their total length. Run by bursts.long.test.ts. */
import { startNode } from "maceken";
import app from "./reports.ts";

const [data, loop, count, length] = process.argv.slice(2) as [string, string, string, string];
const node = await startNode({ app, name: "office", data });
const times = <T>(call: () => Promise<T>): Promise<T[]> => Promise.all(Array.from({ length: Number(count) }, call));
const reports = node.client("reports");
const repeating = node.client("reports", { idempotencyKey: "same" });

/** Reads no body before all responses are there. */
async function fetchAll(): Promise<number[]> {
  const headers = { "content-type": "application/json", "idempotency-key": "same" };
  const request = { method: "POST", headers, body: `[${length}]` };
  const responses = await times(() => node.fetch(new Request("http://localhost/reports/later", request)));
  const lengths: number[] = [];
  for (const response of responses) lengths.push(((await response.json()) as string).length);
  return lengths;
}

const loops: Record<string, () => Promise<number[]>> = {
  reads: () => times(async () => (await reports.read(Number(length))).length),
  "repetitions of a suspended call": () => times(async () => (await repeating.figures(Number(length))).length),
  "unread responses": fetchAll,
};
console.log((await loops[loop]!()).reduce((sum, one) => sum + one));
await node.stop();
