/**
 * Goal: the timers that 0.5.0 has left of cancelled calls are accounted for, and that release runs the data after newer cancellations.
 * Method: one directory that the two versions take in turn.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";

const program = `import { app, Service } from "maceken";
export class Visit extends Service {
  static messages = { plan: true };
  reminders = [];
  constructor(id: string) { super(); }
  plan() {
    for (const reminder of this.reminders) this.turn.cancel(reminder);
    return this.reminders.push(this.remind());
  }
  async remind() { await this.turn.sleep("90 d"); }
}
export default app({ version: 1 }).keyed("visits/:id", Visit);
`;

test("cancelled sleeps across an upgrade and a rollback", async () => {
  const old = new Installation(releasesSince("0.5.0").find(({ version }) => version === "0.5.0")!, "0.5.0");
  const newest = new Installation("newest", "0.5.0");
  const data = join(old.directory, "data");
  const plan = async (installation: Installation, ...counts: number[]): Promise<void> => {
    writeFileSync(join(installation.directory, "visits.ts"), program);
    const node = await installation.node("visits.ts", "visits", data);
    for (const count of counts) assert.equal((await node.post("visits/1/plan", [])).body, count);
    await node.kill();
  };
  const text = async (...args: string[]): Promise<string> => (await newest.start(...args).ended).stdout;
  await plan(old, 1, 2, 3);
  await plan(newest, 4, 5);
  assert.match(await text("status", data), /^timers +3$/m);
  assert.match(await text("timers", "ls", data), /^Not listed: 3 timers/);
  await text("calls", "cancel", data, /^\S+/.exec(await text("calls", "ls", data))![0]);
  assert.match(await text("timers", "ls", data), /^Not listed: 2 timers/);
  await plan(old, 6);
});
