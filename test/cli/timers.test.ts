/** Goal: an operator sees the timers of a node, running or not. Method: the real command on a node with one timer of each kind. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Clock } from "../lib/services.ts";
import { call, Folder } from "../lib/harness.ts";

test("timers ls shows when timers are due and how they repeat, running or not", async () => {
  const folder = new Folder();
  folder.writeApp("clock.ts", { clock: Clock });
  const node = folder.start(["run", "clock.ts", "--name", "clock", "--data", "data", "--http", "0"]);
  const url = await node.url();
  // The list is in the order of the times, so the daily one must not come within the next hour.
  const hour = (new Date().getUTCHours() + 12) % 24;
  await call(url, "/clock/schedule", "9 d", "once");
  await call(url, "/clock/every", { periodMs: "1 h", name: "hourly" });
  await call(url, "/clock/every", { cron: `0 ${hour} * * *`, timeZone: "Europe/Berlin" }, "at night");
  const running = await folder.run("timers", "ls", "data");
  assert.match(
    running.stdout,
    /^ID +DUE +WHAT +NAME +AGAIN\n *\d+ +\S+Z +clock\.fire\("tick"\) +hourly +every 1 h\n *\d+ +\S+Z +clock\.fire\("at night"\) +- +0 \d+ \* \* \* in Europe\/Berlin\n *\d+ +\S+Z +clock\.fire\("once"\) +- +-\n$/,
  );
  node.child.kill("SIGTERM");
  await node.ended;
  assert.equal((await folder.run("timers", "ls", "data")).stdout, running.stdout);
  const [hourly] = JSON.parse((await folder.run("timers", "ls", "data", "--json")).stdout) as Record<string, unknown>[];
  assert.deepEqual([hourly!["name"], hourly!["periodMs"]], ["hourly", 3_600_000]);
});
