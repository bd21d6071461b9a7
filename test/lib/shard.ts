/** The tier long divides the longest test files among several processes (`shards` in scripts/tiers.mjs), with MACEKEN_SHARD=2/8 and so on. */
import { test, type TestContext } from "node:test";

const [shard, shardCount] = (process.env["MACEKEN_SHARD"] || "1/1").split("/").map(Number) as [number, number];
let declared = 0;

/** Like `test`, but only one shard runs it. All shards must declare the same tests in the same order, and no test may need another. */
export function testInOneShard(title: string, run: (t: TestContext) => void | Promise<void>): void {
  const index = declared++;
  if (index % shardCount === shard - 1) test(title, run);
}
