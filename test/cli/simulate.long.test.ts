/**
 * Goal: `maceken simulate` and `maceken/sim` do for a user what docs/guide/checking.md says. Method: a small world, the guide's and the
 * marketplace, through the command and through a test runner, as separate processes on the bundled package.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { bankWorld } from "./bank-world.ts";
import { Folder } from "../lib/harness.ts";

interface Told {
  readonly figures: { readonly runs: number; readonly turns: number; readonly crashes: number };
  readonly traceHash: string;
  readonly violation: {
    readonly seed: number;
    readonly property: string;
    readonly what: string;
    readonly faults: string[];
    readonly trace: { readonly node: string }[];
  } | null;
}

function bank(): Folder {
  const folder = new Folder();
  for (const [name, text] of Object.entries(bankWorld)) folder.write(name, text);
  return folder;
}

test("a world holds; the same seed gives the same run; --verbose shows it", async () => {
  const folder = bank();
  const first = await folder.run("simulate", "world.ts", "--seeds", "20", "--json");
  assert.equal(first.code, 0, first.stderr);
  const told = JSON.parse(first.stdout) as Told;
  assert.equal(told.violation, null);
  assert.equal(told.figures.runs, 20);
  assert.ok(told.figures.crashes > 0);
  // As on a machine elsewhere.
  const elsewhere = {
    TZ: "Asia/Kathmandu",
    LANG: "tr_TR.UTF-8",
    LC_ALL: "tr_TR.UTF-8",
    NODE_OPTIONS: "--max-old-space-size=512",
  };
  const again = JSON.parse(
    (await folder.start(["simulate", "world.ts", "--seed", "20", "--seeds", "1", "--json"], elsewhere).ended).stdout,
  ) as Told;
  assert.equal(again.traceHash, told.traceHash);
  const { stdout, code } = await folder.run("simulate", "world.ts", "--seed", "3", "--verbose", "--faults", "none");
  assert.equal(code, 0);
  assert.match(stdout, /^ +\d+\.\d{3} {2}bank {2}turn \d+ {2}bank\.take\("ann", 30\), call 2 of c1 -> answers 70$/m);
  assert.match(stdout, /^nothing was violated$/m);
});

test("a simulation that takes long says which seed is running, also while it looks for a smaller run that fails", async () => {
  const folder = new Folder();
  for (const [name, { text }] of modules(readDocument("docs/guide/checking.md"))) folder.write(name, text);
  folder.write("slow.mjs", "const { now } = performance; performance.now = () => 1e6 * now.call(performance);");
  const { stderr, stdout } = await folder.start(["simulate", "hall-world.ts"], {
    NODE_OPTIONS: "--import ./slow.mjs",
  }).ended;
  const [, seed] = /^VIOLATION with seed (\d+)/m.exec(stdout)!;
  assert.match(stderr, /^\d+ s: seed 1 is running; 0 of 100 done$/m);
  assert.match(
    stderr,
    new RegExp(`^\\d+ s: seed ${seed} has failed and runs again; ${seed} of 100 done, [\\d,]+ turns, `, "m"),
  );
});

test("a simulation passes under a test runner", () => {
  const folder = bank();
  const { status, stdout } = spawnSync(process.execPath, ["--import", "maceken/register", "--test", "world.test.ts"], {
    cwd: folder.path,
    encoding: "utf8",
    env: { ...process.env, NODE_TEST_CONTEXT: undefined },
  });
  assert.equal(status, 0, stdout);
});

test("the guide's mistake is found: exit code 1, the seed, what is needed, every event", async () => {
  const folder = new Folder();
  for (const [name, { text }] of modules(readDocument("docs/guide/checking.md"))) folder.write(name, text);
  const { code, stdout } = await folder.ask("simulate", "hall-world.ts");
  assert.equal(code, 1);
  const [, seed] = /^VIOLATION with seed (\d+): no seat is sold twice$/m.exec(stdout)!;
  assert.match(stdout, /^faults needed: \w/m);
  assert.ok(stdout.includes(`\nto repeat it: maceken simulate hall-world.ts --seed ${seed} --seeds 1\n`));
  assert.match(stdout, /first start/);
  const { stdout: json, code: same } = await folder.ask("simulate", "hall-world.ts", "--seed", seed!, "--json");
  assert.equal(same, 1);
  const { violation } = JSON.parse(json) as Told;
  assert.equal(violation?.seed, Number(seed));
  assert.ok(violation.trace.length > 2);
});

test("what is no world is refused", async () => {
  const folder = bank();
  folder.write("empty.ts", "export const nothing = 1;\n");
  for (const [file, what] of [
    ["bank.ts", /is not a world/],
    ["empty.ts", /has no default export/],
  ] as const) {
    const { code, stderr } = await folder.ask("simulate", file);
    assert.notEqual(code, 0);
    assert.match(stderr, /^MK_WORLD_INVALID: /);
    assert.match(stderr, what);
  }
  for (const wrong of [
    ["--seeds", "many"],
    ["--faults", "flood"],
  ]) {
    const { code, stderr } = await folder.ask("simulate", "world.ts", ...wrong);
    assert.equal(code, 2, stderr);
  }
});

for (const first of [1, 6, 11]) {
  test(`the marketplace keeps its money, bids and parcels whatever happens, from seed ${first} on`, async (t) => {
    const folder = new Folder();
    const { code, stdout, stderr } = await folder.run(
      "simulate",
      join(repository, "examples/marketplace/world.ts"),
      "--seed",
      String(first),
      "--seeds",
      "5",
      "--json",
    );
    const { figures, violation } = JSON.parse(stdout) as Told;
    assert.equal(violation, null, `seed ${violation?.seed}: ${violation?.property}: ${violation?.what}`);
    assert.equal(code, 0, stderr);
    t.diagnostic(`${figures.turns} turns, ${figures.crashes} crashes`);
  });
}

test("a handler that uses a timer of the process is named with its own line", async () => {
  const folder = new Folder();
  folder.write(
    "world.ts",
    `import { app, Service } from "maceken";
import { call, world } from "maceken/sim";
class Peeper extends Service {
  static readonly messages = { peep: true } as const;
  peep() { setTimeout(() => {}); }
}
const only = app({ version: 1 }).service("peeper", () => new Peeper());
export default world({ nodes: { only }, clients: { ann: [call<Peeper>("only/peeper").peep()] } });`,
  );
  const { stdout, stderr } = await folder.run("simulate", "world.ts", "--seeds", "1");
  assert.match(stdout + stderr, /a handler used setTimeout, .*\(at Peeper\.peep \(.*world\.ts:5:\d+\)\)/);
});
