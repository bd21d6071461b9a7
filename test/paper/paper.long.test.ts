/** Goal: the paper's experiments can be done again, and show what they must. Method: the smallest run of all of them, and results that are planted. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { requestsExperiment } from "../../bench/paper/requests.ts";
import { repository } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const out = scratchDirectory("paper");

const committed = join(repository, "docs/paper");

test("the experiments run, and their tables and plots are there", () => {
  const tried = ["messages", "graph", "marketplace", "requests"];
  // The page shows the others as they are committed.
  cpSync(committed, out, { recursive: true });
  const args = ["--import", "./scripts/register.mjs", "bench/paper/main.ts", "--sample", "--out", out];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...args, ...tried.flatMap((name) => ["--only", name])],
    { cwd: repository, encoding: "utf8" },
  );
  assert.equal(status, 0, `${stdout}\n${stderr}`);
  const page = readFileSync(join(out, "results.md"), "utf8");
  const plots = [...page.matchAll(/!\[.*?\]\((.*?)\)/g)].map(([, file]) => file!);
  assert.ok(plots.length >= 5);
  for (const plot of plots) assert.match(readFileSync(join(out, plot), "utf8"), /^<svg /);
  for (const name of tried) {
    const { effort } = JSON.parse(readFileSync(join(out, `${name}.json`), "utf8")) as { readonly effort: string };
    assert.equal(effort, "sample");
  }
});

test("the committed page of results is what its data say", () => {
  const drawn = join(out, "drawn");
  cpSync(committed, drawn, { recursive: true, filter: (path) => !/\.(?:md|svg)$/.test(path) });
  const args = ["--import", "#maceken/node/register.js", "bench/paper/main.ts", "--draw", "--out", drawn];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: repository, encoding: "utf8" });
  assert.equal(status, 0, `${stdout}\n${stderr}`);
  const [written, expected] = [drawn, committed].map((folder) => readFileSync(join(folder, "results.md"), "utf8"));
  assert.equal(written, expected);
});

test("a request that is lost under Ken is complained about", () => {
  const row = {
    where: "simulated",
    nodes: 8,
    failure: "all at once",
    mode: "with Ken",
    fromSeconds: 0,
    requests: 10,
    right: 10,
    p50Ms: 1,
    p99Ms: 2,
  };
  assert.deepEqual(requestsExperiment.complaints([row, { ...row, mode: "plain", right: 3 }]), []);
  assert.equal(requestsExperiment.complaints([row, { ...row, fromSeconds: 1, right: 9 }]).length, 1);
});
