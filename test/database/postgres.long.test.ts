/**
 * Everything that needs a PostgreSQL primary with a synchronous replica, which take longer to start than most tests: what a commit means
 * (commits.ts), what becomes of nodes (nodes.ts, stopped.ts, hand-overs.ts), and what the guide promises about a database that was restored (restored.ts).
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { canSplit } from "../lib/split-machine.ts";
import { createPair, findPostgres, type PostgresPair } from "../lib/postgres.ts";
import { testCommits } from "./commits.ts";
import { testDeadly } from "./deadly.ts";
import { testHandOvers } from "./hand-overs.ts";
import { testNodes } from "./nodes.ts";
import { testRedo } from "./redo.ts";
import { testRestored } from "./restored.ts";
import { testSplits } from "./splits.ts";
import { testStopped } from "./stopped.ts";

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;

describe("a log in PostgreSQL", { skip: !isHere && "PostgreSQL is not installed" }, () => {
  let pair: PostgresPair;
  before(async () => {
    pair = await createPair({ fsync: "off" });
    // The nodes of these tests leave an empty directory each. The servers run as another user, who may not look in there.
    process.env["TMPDIR"] = mkdtempSync(join(tmpdir(), "maceken-database-"));
  });
  after(async () => {
    await Promise.all([pair?.primary.remove(), pair?.replica.remove()]);
    if (process.env["TMPDIR"]?.includes("maceken-database-")) rmSync(process.env["TMPDIR"], { recursive: true });
  });
  describe("nodes", () => testNodes(() => pair));
  describe("what ends its process", () => testDeadly(() => pair));
  describe("nodes that are stopped", () => testStopped(() => pair));
  describe("hand-overs", () => testHandOvers(() => pair));
  describe("a redo", () => testRedo(() => pair));
  describe("a split network", { skip: !canSplit() && "this needs root and network namespaces" }, () =>
    testSplits(() => pair),
  );
  describe("a restored database", () => testRestored(() => pair));
  describe("commits", () => testCommits(() => pair));
});
