/**
 * Goal: commands tell the truth about the pauses of owners and the timers of cancelled calls. Method: the real commands on a node
 * whose keys sleep whenever they are idle.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const program = `import { app, direct, effect, Service } from "maceken";
export class Org extends Service {
  static messages = { open: { creates: true }, plan: true, leave: true };
  constructor(readonly id: string) { super(); }
  open() {}
  plan() { direct(Visit, this.id, "1").plan(); }
  leave() { this.turn.erase(); }
}
export class Visit extends Service {
  static messages = { plan: true };
  reminder;
  constructor(org: string, id: string) { super(); }
  plan() { if (this.reminder) this.turn.cancel(this.reminder); this.reminder = this.remind(); }
  async remind() { await Promise.race([this.turn.sleep("90 d")]); }
}
export default app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/visits/:id", Visit).outside({ mail: effect(async () => {}) });
`;

test("an operator", async (t) => {
  const folder = new Folder();
  folder.write("orgs.ts", program);
  const node = folder.start(["run", "orgs.ts", "--name", "orgs", "--data", "data", "--http", "0"], {
    NODE_ENV: "development",
  });
  const url = await node.url();
  const text = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await folder.ask(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const status = async () => JSON.parse(await text("status", "data", "--json"));
  const owner = ["--owner", "orgs/o'neil"];
  const remains = `every effect of orgs/o'neil stays paused until: maceken effects resume data --all --owner 'orgs/o'\\''neil'\n`;

  await t.test("learns from `resume` which pauses remain", async () => {
    await call(url, "/orgs/o'neil/open");
    await text("effects", "pause", "data", ...owner);
    for (const args of [["--all"], ["mail"], ["mail", ...owner]])
      assert.equal(await text("effects", "resume", "data", ...args), remains);
    await text("effects", "pause", "data", "mail");
    const ofOther = await text("effects", "resume", "data", "--owner", "orgs/other");
    assert.equal(ofOther, "mail stays paused until: maceken effects resume data mail\n");
    assert.equal(await text("effects", "resume", "data", "--all"), `mail goes on\n${remains}`);
  });

  await t.test("is warned when a new owner takes a paused name", async () => {
    await call(url, "/orgs/o'neil/leave");
    assert.doesNotMatch(node.stderr, /is new/);
    await call(url, "/orgs/o'neil/open");
    await node.until(/warn .*orgs\/o'neil is new, but effects are paused/, "stderr");
    assert.equal(await text("effects", "resume", "data", "--all", ...owner), "every effect of orgs/o'neil goes on\n");
  });

  await t.test("sees one timer for a reminder that was moved while its key slept", async () => {
    for (const path of ["visits/1/plan", "visits/1/plan", "plan"]) {
      assert.equal((await call(url, `/orgs/o'neil/${path}`)).status, 200);
      await until("the keys sleep", async () => (await status()).sleep?.asleep === 2);
      assert.equal((await status()).timers, 1, path);
    }
    assert.match(await text("timers", "ls", "data"), /^Not listed: 1 timer of sleeps/);
    assert.doesNotMatch(node.stderr, /MK_CANCELLED/);
    // The count scans all timers in the heap, so the many pages of sleeping keys must not repeat it.
    const laterPage = await callControl(join(folder.path, "data"), { command: "timers ls", afterKey: "" });
    assert.deepEqual(laterPage, { timers: [], more: false });
  });

  await t.test("cancels the call with its timer, and the warning names it", async () => {
    const [id] = /^\S+/.exec(await text("calls", "ls", "data"))!;
    await text("calls", "cancel", "data", id);
    await node.until(/warn +orgs\/o'neil\/visits\/1\.remind: .*cancelled by an operator/, "stderr");
    assert.equal(await text("timers", "ls", "data"), "no timers\n");
  });
});
