/**
 * Goal: the timers that 0.5.0 has left of cancelled calls are accounted for. Method: the kept data of that release, with three plans.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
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

test("the sleeps that 0.5.0 has cancelled are counted, and later ones leave no timer", async () => {
  const newest = new Installation("newest", "0.5.0");
  Object.assign(newest.env, clockOfOlderData());
  const data = olderData("cancelled-timers", "0.5.0");
  writeFileSync(join(newest.directory, "visits.ts"), program);
  const node = await newest.node("visits.ts", "visits", data);
  for (const count of [4, 5]) assert.equal((await node.post("visits/1/plan", [])).body, count);
  await node.kill();
  const text = async (...args: string[]): Promise<string> => (await newest.start(...args).ended).stdout;
  assert.match(await text("status", data), /^timers +3$/m);
  assert.match(await text("timers", "ls", data), /^Not listed: 3 timers/);
  await text("calls", "cancel", data, /^\S+/.exec(await text("calls", "ls", data))![0]);
  assert.match(await text("timers", "ls", data), /^Not listed: 2 timers/);
});
