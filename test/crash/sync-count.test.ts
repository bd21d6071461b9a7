/**
 * SIGKILL does not prove durability: the page cache outlives the process. So syncs are counted: at the log, at node:fs, and by
 * the operating system; and no answer may come before a sync that covers it has finished. A node whose syncs are only pretended
 * must fail each check, or the checks prove nothing.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { scratchDirectory } from "../lib/scratch.ts";
import type { SyncReport } from "./sync-node.ts";

const root = scratchDirectory("sync");
const program = fileURLToPath(new URL("sync-node.ts", import.meta.url));
const command = [process.execPath, "--import", "#maceken/node/register.js", program];

const strace = spawnSync("strace", ["-f", "--seccomp-bpf", "-e", "trace=fdatasync", "-o", "/dev/null", "true"]);
const noStrace =
  strace.error !== undefined ? "strace is not installed" : strace.status !== 0 ? "strace may not trace here" : false;

/** `calls`: how often the operating system was asked to sync, where it can be seen. */
function run(mode: "real" | "stub"): { readonly report: SyncReport; readonly calls: number } {
  const trace = join(root, `${mode}.trace`);
  const watched = ["strace", "-f", "--seccomp-bpf", "-e", "trace=fdatasync", "-o", trace];
  const [file, ...args] = [...(noStrace === false ? watched : []), ...command, mkdtempSync(join(root, mode)), mode];
  const { status, stdout, stderr } = spawnSync(file!, args, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  const lines = noStrace === false ? readFileSync(trace, "utf8").split("\n") : [];
  return {
    report: JSON.parse(stdout) as SyncReport,
    calls: lines.filter((line) => /fdatasync\(\d+( <unfinished|\))/.test(line)).length,
  };
}

let real: ReturnType<typeof run>;
let stub: ReturnType<typeof run>;
before(() => {
  real = run("real");
  stub = run("stub");
});

/** Throws unless the report is one of a node that syncs every group and answers only behind the sync. */
function checkSyncs({ answers, uncovered, groups, claimedSyncs, observedSyncs }: SyncReport): void {
  assert.equal(answers, 690);
  assert.ok(groups >= 50, "requests one at a time make a group each");
  assert.equal(claimedSyncs, groups, "the log syncs each group once");
  assert.ok(observedSyncs >= groups, `${groups} groups, but only ${observedSyncs} syncs happened`);
  assert.equal(uncovered, 0, "no answer comes before a sync that covers it");
}

test("every group is synced, and every answer comes after its sync", (context) => {
  context.diagnostic(JSON.stringify(real.report));
  checkSyncs(real.report);
});

test("a disk that only pretends to sync fails the check", () => {
  assert.equal(stub.report.answers, 690);
  assert.throws(() => checkSyncs(stub.report));
  assert.ok(stub.report.uncovered > 600, "and it is the answers that show it");
});

test("the operating system saw the syncs", { skip: noStrace }, () => {
  assert.ok(real.calls >= real.report.groups, `${real.report.groups} groups, ${real.calls} calls of fdatasync`);
  assert.ok(stub.calls < stub.report.groups, "pretended syncs are not seen by the system");
});
