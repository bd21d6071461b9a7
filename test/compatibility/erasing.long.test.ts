/**
 * Goal: in the data of a release, the last effects of erased keys survive a later erasure, and keys without an owner go on when their
 * kind gets `needsOwner`. Method: real processes; the release writes the data while the provider is down, and is killed.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { releasesToRun } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("erasing");

const program = (options: string): string => `
import { app, effect, Service } from "maceken";
const effects = {
  hangs: effect(() => new Promise(() => {})),
  fails: effect(async () => { throw new Error("down"); }, { tries: 1 }),
};

export class Team extends Service {
  static readonly messages = { create: { creates: true }, erase: true };
  create() {}
  erase() { this.turn.erase(); }
}

export class Upload extends Service {
  static readonly messages = { create: { creates: true }, ask: true };
  create() {}
  ask(what, erases) {
    this.turn.outside("hangs", what);
    this.turn.outside("fails", what);
    if (erases) this.turn.erase();
  }
}

export default app({ version: 1 })
  .keyed("teams/:team", Team)
  .keyed("teams/:team/uploads/:id", Upload, ${options})
  .outside(effects);
`;

const newest = new Installation("newest", "0.2.0");

/** The arguments of the stored effects, and of those in dead letters. */
function effectsIn(data: string): { running: unknown[]; failed: unknown[] } {
  const { effects, dead } = readDirectory(data).kernel.view.state;
  return {
    running: [...effects.values()].flatMap(({ args }) => args).sort(),
    failed: [...dead.values()]
      .flatMap(({ input }) => (input as unknown as { effect: { args: unknown[] } }).effect.args)
      .sort(),
  };
}

for (const release of releasesToRun("0.4.0"))
  test(`an erasure leaves the last effects that ${release.version} has stored, and needsOwner leaves its keys`, async () => {
    const data = join(root, release.version);
    const start = (build: Installation, options: string): Promise<RunningNode> => {
      writeFileSync(join(build.directory, "files.ts"), program(options));
      return build.node("files.ts", "files", data);
    };
    const statusOf = async (node: RunningNode, path: string, ...args: unknown[]): Promise<number> =>
      (await node.post(`teams/${path}`, args)).status;

    const old = await start(new Installation(release, "0.2.0"), "{}");
    for (const key of ["red", "red/uploads/erased", "red/uploads/alive", "nobody/uploads/old"])
      assert.equal(await statusOf(old, `${key}/create`), 200);
    assert.equal(await statusOf(old, "red/uploads/erased/ask", "last", true), 200);
    assert.equal(await statusOf(old, "red/uploads/alive/ask", "other", false), 200);
    await eventually("the dead letters", async () => effectsIn(data).failed.length === 2);
    await old.kill();

    const node = await start(newest, "{ needsOwner: true }");
    assert.equal(await statusOf(node, "red/erase"), 200);
    assert.equal(await statusOf(node, "nobody/uploads/old/create"), 200);
    assert.equal(await statusOf(node, "nobody/uploads/new/create"), 404);
    await node.kill();
    assert.deepEqual(effectsIn(data), { running: ["last"], failed: ["last"] });
  });
