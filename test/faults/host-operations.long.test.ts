/**
 * Goal: a real node whose disk fails at any operation, once or for ever, goes on or stops as documented, and has lost and doubled nothing
 * when the disk is well again (faults 7, 8, 9, 14). Method: real processes, node:fs wrapped before they begin (`npm run campaign -- faults` tries
 * all of it); where strace may, the system calls themselves fail.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { generator } from "../lib/random.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { seed } from "../lib/seed.ts";
import { runPlans } from "./host-operations/campaign-run.ts";
import { mayStop, unknownRows } from "./host-operations/outcomes.ts";
import { allPlans, drawnPlans, inWords, samplePlans } from "./host-operations/plans.ts";
import { enter, runTrial, start } from "./host-operations/trial.ts";

/** Of the kinds of operations, drawn by lot each time. */
const tried = 6;

test("F07, F08, F09: operations of a real node fail, once or for ever: it stops or goes on as documented, nothing is lost", async (context) => {
  context.diagnostic(`seed ${seed}`);
  const rehearsal = await runTrial(undefined);
  assert.deepEqual(rehearsal.violations, []);
  assert.deepEqual(rehearsal.exits, [0, 0]);
  const random = generator(seed);
  const kinds = samplePlans(allPlans(rehearsal), random);
  assert.ok(kinds.length >= 15, `${kinds.length} kinds of operations`);
  const plans = drawnPlans(kinds, tried, random);
  const { violations, missed } = await runPlans(plans, 3);
  for (const plan of plans) context.diagnostic(inWords(plan));
  assert.deepEqual(violations, []);
  // How much there is to do varies with time; most of it comes to pass.
  assert.ok(missed <= 3, `${missed} operations did not come to pass`);
});

test("the table of what the machine may refuse speaks of all that a node does, and of what may end it", () => {
  assert.deepEqual(unknownRows(), []);
  assert.deepEqual(
    ["create log", "write log", "sync log", "write snapshot.tmp", "unlink snapshot"].map((operation) => [
      mayStop(operation, "EMFILE"),
      mayStop(operation, "EIO"),
    ]),
    [
      [false, false],
      [false, true],
      [true, true],
      [false, false],
      [false, false],
    ],
  );
});

test("an answer after a failed sync would be found", async () => {
  const { violations } = await runTrial({
    run: 1,
    operation: "sync log",
    at: 1,
    forever: true,
    error: "EIO",
    silent: true,
  });
  assert.ok(
    violations.some((text) => text.includes("answered 200 after a failed sync")),
    violations.join("\n"),
  );
});

const strace = spawnSync("strace", ["-f", "-o", "/dev/null", "-e", "inject=fdatasync:error=EIO", "true"]);
const noStrace =
  strace.error !== undefined ? "strace is not installed" : strace.status !== 0 ? "strace may not trace here" : false;

test("F07, F08: system calls themselves fail, from the second on", { skip: noStrace }, async () => {
  const calls = [
    ["fdatasync", "EIO"],
    ["pwrite64", "ENOSPC"],
    ["rename", "EIO"],
  ] as const;
  await Promise.all(
    calls.map(async ([call, error]) => {
      // With -D the node, not the tracer, is the child that is told to stop.
      const prefix = (run: number): string[] =>
        run === 2
          ? [
              "strace",
              "-D",
              "-f",
              "-q",
              "-o",
              "/dev/null",
              "-e",
              `trace=${call}`,
              "-e",
              `inject=${call}:error=${error}:when=2+`,
            ]
          : [];
      const { violations, exits } = await runTrial(undefined, prefix);
      assert.deepEqual(violations, [], call);
      if (call === "fdatasync") assert.equal(exits[1], 5, "the node stopped");
    }),
  );
});

test("F14: a process whose syncs take 2 s: turns run and it can be asked meanwhile, answers wait, memory does not grow", async () => {
  const directory = scratchDirectory("slow");
  const slowWhile = join(directory, "slow");
  const node = start(join(directory, "data"), {
    directory: join(directory, "data"),
    report: join(directory, "report"),
    syncDelayMs: 2_000,
    slowWhile,
  });
  after(() => node.child.kill("SIGKILL"));
  const url = await node.url();
  const metric = async (name: string): Promise<number> =>
    Number(new RegExp(`^maceken_${name} (\\S+)$`, "m").exec(await (await fetch(`${url}/metrics`)).text())![1]);
  assert.equal(await enter(url, "before", 60_000), 1);
  const residentBefore = await metric("resident_bytes");
  const executedBefore = await metric("turn_executed");
  writeFileSync(slowWhile, "");
  const began = performance.now();
  let answered = 0;
  const asked = Array.from({ length: 100 }, (_, i) =>
    enter(url, `slow ${i}`, 60_000).then((number) => (answered++, number)),
  );
  // One sync may block, by which the node learns that the disk is slow; from then on it waits elsewhere.
  let ranAhead = false;
  while (answered < asked.length) {
    ranAhead ||=
      (await metric("turn_executed")) >= executedBefore + 100 && (await metric("turn_durable")) < executedBefore + 100;
    await delay(50);
  }
  assert.ok(ranAhead, "all turns had run before they were durable, and the node said so");
  assert.ok(performance.now() - began >= 1_900, "answers waited for the sync");
  assert.deepEqual(
    (await Promise.all(asked)).sort((a, b) => a! - b!),
    Array.from({ length: 100 }, (_, i) => i + 2),
  );
  assert.ok((await metric("resident_bytes")) < residentBefore + 2 ** 27);
  rmSync(slowWhile);
  assert.equal(await enter(url, "after", 60_000), 102);
  assert.equal((await node.kill("SIGTERM")).code, 0);
});
