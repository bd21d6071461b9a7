/** Asks a node in this process for many large answers in one loop, and prints their total length. Run by bursts.long.test.ts. */
import { startNode } from "maceken";
import app from "./reports.ts";

const node = await startNode({ app, name: "office", data: process.argv[2]! });
const reports = node.client("reports");
const calls = Array.from({ length: 400 }, async () => (await reports.read(2_000_000)).length);
console.log((await Promise.all(calls)).reduce((sum, length) => sum + length));
await node.stop();
