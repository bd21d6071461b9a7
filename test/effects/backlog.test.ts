/** Goal: queued effects across restarts, under an operator's pause, and in nested loops. Method: a node in this process. */
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { test } from "node:test";
import { app, effect, type EffectContext, type Messages, Service } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../lib/harness.ts";
import { started, type StartedNode } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

/** The tries, as `id` or `id?` if they may have run before. */
let tries: string[] = [];
let hangs = false;

async function send({ mayHaveRun }: EffectContext, id: string): Promise<void> {
  tries.push(mayHaveRun ? `${id}?` : id);
  if (hangs) await new Promise(() => {});
}

const effects = {
  marked: effect(send, { concurrency: 2, markStarts: true }),
  unmarked: effect(send, { concurrency: 2 }),
  count: effect(async function* ({ last = 0 }: EffectContext<number>, to: number) {
    for (let value = last + 1; value <= to; value++) yield value;
  }),
};

class Org extends Service<typeof effects> {
  static readonly messages: Messages<Org> = { send: true, importAll: true, countTo: true };
  constructor(_org: string) {
    super();
  }
  send(name: "marked" | "unmarked", ids: string): void {
    for (const id of ids) void this.turn.outside(name, id);
  }
  async importAll(count: number, isDirect: boolean): Promise<number[]> {
    return Promise.all(Array.from({ length: count }, () => this.importOne(isDirect)));
  }
  async countTo(to: number): Promise<number> {
    let last = 0;
    for await (const value of this.turn.outside("count", to)) last = value;
    return last;
  }
  private async importOne(isDirect: boolean): Promise<number> {
    let sum = 0;
    for await (const value of this.turn.outside("count", 600))
      if (value === 1) sum += await (isDirect ? this.countTo(2) : this.turn.send(this.countTo, 2));
    return sum;
  }
}

const orgs = app({ version: 1 }).keyed("orgs/:org", Org).outside(effects);
type Run = StartedNode<any>;
const orgOf = (run: Run, org: string): any => (run.node as any).client("orgs")(org);

/** Asks for five effects, of which two begin and hang. Returns the tries of all five after the restart. */
async function triesAfterRestart(run: Run, name: string, meanwhile?: () => unknown): Promise<string> {
  [tries, hangs] = [[], true];
  await orgOf(run, "acme").send(name, "abcde");
  await until("two tries", () => tries.length === 2);
  assert.deepEqual(tries, ["a", "b"]);
  [tries, hangs] = [[], false];
  await run.restart(meanwhile);
  await until("all effects have ended", async () => (await run.effects()).length === 0);
  return tries.sort().join(" ");
}

test("after a restart, only the effects that had a slot may have run, if their starts are marked", async () => {
  const run = await started(orgs);
  assert.equal(await triesAfterRestart(run, "marked"), "a? b? c d e");
  assert.equal(await triesAfterRestart(run, "marked"), "a? b? c d e");
  assert.equal(await triesAfterRestart(run, "unmarked"), "a? b? c? d? e?");
});

test("after a restore, all pending effects may have run, and later ones are exact again", async () => {
  const run = await started(orgs);
  const restore = async (): Promise<void> => {
    renameSync(run.data, `${run.data}-copy`);
    const { stderr, code } = await new Folder().run("restore", `${run.data}-copy`, run.data, "--run-effects");
    assert.equal(code, 0, stderr);
  };
  assert.equal(await triesAfterRestart(run, "marked", restore), "a? b? c? d? e?");
  assert.equal(await triesAfterRestart(run, "marked"), "a? b? c d e");
});

test("the mark of an effect shares the sync of the turn that asks for it", async () => {
  const run = await started(orgs);
  [tries, hangs] = [[], true];
  await orgOf(run, "acme").send("marked", "a");
  const { executed, durable } = nodeInternals(run.node).kernel.view;
  assert.deepEqual([tries, durable], [["a"], executed]);
});

test("an operator pauses the effects of one owner, also across a restart", async () => {
  const run = await started(orgs);
  [tries, hangs] = [[], false];
  const command = (action: string, names: string[], owner: string) =>
    run.command({ command: `effects ${action}`, names, owner });
  assert.deepEqual(await command("pause", [], "orgs/acme"), { changed: [""] });
  assert.deepEqual(await command("pause", ["marked"], "orgs/beta"), { changed: ["marked"] });
  for (const owner of ["firms/acme", "orgs/acme/users/ann", "orgs/"])
    await assert.rejects(command("pause", [], owner), { code: "MK_USAGE" });
  await orgOf(run, "acme").send("unmarked", "a");
  await orgOf(run, "beta").send("marked", "b");
  await run.restart();
  await orgOf(run, "beta").send("unmarked", "c");
  await orgOf(run, "other").send("marked", "d");
  await until("only the paused effects are left", async () => (await run.effects()).length === 2);
  assert.deepEqual(tries, ["c", "d"]);
  assert.ok((await run.effects()).every(({ paused }) => paused));
  for (const owner of ["orgs/acme", "orgs/beta"]) await command("resume", [], owner);
  assert.deepEqual(tries, ["c", "d", "a?", "b"]);
});

for (const isDirect of [true, false])
  test(`more loops than there are slots use their own effect ${isDirect ? "in their bodies" : "through a message"}`, async () => {
    const run = await started(orgs);
    assert.deepEqual(await orgOf(run, "acme").importAll(20, isDirect), Array(20).fill(2));
  });
