/** Goal: `check` without a world creates owners, reaches the keys below them, and erases. Method: the real command on a racy app and its twin. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { Folder } from "../lib/harness.ts";

const folder = new Folder();

function deskWith(claim: string): string {
  return `import { app, effect, list, ref, Rejection, Service } from "maceken";
const effects = { notify: effect(async (_, who: string): Promise<void> => {}) };
export class Org extends Service {
  static readonly messages = { signUp: { creates: true }, open: true, count: { readOnly: true }, leave: true };
  last = 0;
  constructor(readonly org: string) { super(); }
  signUp() {}
  open() { return ref(Ticket, this.org, String(++this.last)).create(); }
  count() { return Ticket.lists.all().count(); }
  leave() { this.turn.erase(); }
}
class Ticket extends Service<typeof effects> {
  static readonly messages = { create: { creates: true, from: "peers" }, claim: true };
  static readonly lists = { all: list((ticket: Ticket) => ({ row: ticket.owner })) };
  owner = "";
  constructor(readonly org: string, readonly id: string) { super(); }
  create() { return this.id; }
  async claim(who: string) { if (this.owner !== "") throw new Rejection("taken"); ${claim} }
}
export default app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket).outside(effects);`;
}

test("a race in a key below an owner is found, replayed, and written as a world", async () => {
  folder.write("racy.ts", deskWith('await this.turn.outside("notify", who); this.owner = who;'));
  const found = await folder.run("check", "racy.ts", "--max-seconds", "600", "--trace", "race.json");
  assert.equal(found.code, exitCode.violated, found.stdout + found.stderr);
  assert.match(found.stdout, /after racy\/orgs\/a\.signUp\(\), racy\/orgs\/a\.open\(\)/);
  assert.match(found.stdout, /ann calls racy\/orgs\/a\/tickets\/1\.claim/);
  assert.doesNotMatch(found.stdout, /\.--/);
  assert.equal((await folder.run("replay", "race.json")).code, exitCode.ok);
  const { stdout: module } = await folder.run("check", "racy.ts", "--max-seconds", "600", "--print-world");
  assert.match(module, /call<typeof Org>\("racy\/orgs"\)\("a"\)\.signUp\(\)/);
  folder.write("kept.ts", module);
  const kept = await folder.run("check", "kept.ts");
  assert.equal(kept.code, exitCode.ok, kept.stdout + kept.stderr);
});

test("the corrected app passes, although its calls overlap with an erasure", async () => {
  folder.write("desk.ts", deskWith('this.owner = who; void this.turn.outside("notify", who);'));
  const { code, stdout, stderr } = await folder.run("check", "desk.ts", "--max-seconds", "600");
  assert.equal(code, exitCode.ok, stdout + stderr);
  assert.match(stdout, /desk\/orgs\/\*\.leave\(\) for the keys "orgs\/a"/);
  assert.match(stdout, /the rows of lists equal their functions/);
});
