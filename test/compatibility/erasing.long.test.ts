/**
 * Goal: in the data of a release, the last effects of erased keys survive a later erasure, and keys that were created without an owner
 * go on. Method: the kept data of releases with and without marks on such effects. They were killed while the provider was down.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { clockOfOlderData, olderData, writersOf } from "../fixtures/older-data.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";

const program = `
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
  .keyed("teams/:team/uploads/:id", Upload)
  .outside(effects);
`;

const newest = new Installation("newest", "0.2.0");
Object.assign(newest.env, clockOfOlderData());
writeFileSync(join(newest.directory, "files.ts"), program);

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

for (const writer of writersOf("last-effects"))
  test(`an erasure leaves the last effects that ${writer} has stored, and its keys without an owner go on`, async () => {
    const data = olderData("last-effects", writer);
    assert.deepEqual(effectsIn(data), { running: ["last", "other"], failed: ["last", "other"] });
    const statusOf = async (node: RunningNode, path: string, ...args: unknown[]): Promise<number> =>
      (await node.post(`teams/${path}`, args)).status;

    const node = await newest.node("files.ts", "files", data);
    assert.equal(await statusOf(node, "red/erase"), 200);
    assert.equal(await statusOf(node, "nobody/uploads/old/create"), 200);
    assert.equal(await statusOf(node, "nobody/uploads/new/create"), 404);
    await node.kill();
    assert.deepEqual(effectsIn(data), { running: ["last"], failed: ["last"] });
  });
