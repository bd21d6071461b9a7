/**
 * Goal: every option that takes a path chooses the keys that `maceken keys` lists for it, and warns if the path names nothing. Method: each
 * ticket of a help desk has one piece of work of each sort; the commands ask a running node, a stopped one, and one in parts with sleeping keys.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder, runArgs } from "../lib/harness.ts";
import { until } from "../lib/until.ts";
import { Desk } from "./desk-app.ts";

/** With the number of tickets. Acme has two, and the organisation whose name begins like it has one. */
const paths = {
  tickets: 3,
  "tickets/": 3,
  "orgs/acme": 2,
  "orgs/acme/": 2,
  'orgs/"acme"/tickets': 2,
  "orgs/acme/tickets/": 2,
  "orgs/acme/tickets/1": 1,
  "orgs/acme/tickets/1/": 1,
  "orgs.--acme2": 1,
  "orgs/empty/tickets": 0,
  reports: 0,
};
const listings = [
  ["calls", "--service"],
  ["timers", "--service"],
  ["dead", "--service"],
  ["dead", "--owner"],
  ["effects", "--owner"],
] as const;
const warning = /^warning: .* names no service, kind or key .* orgs\/:org, orgs\/:org\/tickets\/:id, notes\/:key\./;

let exportCount = 0;

async function checkPaths(desk: Desk): Promise<void> {
  for (const [command, option] of listings) {
    const each = (await desk.json(command, "ls", "data")).length / 3;
    assert.ok(each >= 1, command);
    for (const [path, count] of Object.entries(paths)) {
      const { code, stdout, stderr } = await desk.ask(command, "ls", "data", option, path, "--json");
      assert.deepEqual(
        [code, stderr, JSON.parse(stdout).length],
        [0, "", count * each],
        `${command} ${option} ${path}`,
      );
    }
    for (const path of ["tikets", "orgs/nobody", ...(option === "--service" ? ["org/acme", "orgs/acme/notes"] : [])]) {
      const { code, stdout, stderr } = await desk.ask(command, "ls", "data", option, path, "--json");
      assert.deepEqual([code, JSON.parse(stdout)], [0, []]);
      assert.match(stderr, warning, `${command} ${option} ${path}`);
    }
  }
  // This is what remains of `orgs/acme/tickets/$ID` without the variable.
  const slip = await desk.ask("calls", "cancel", "data", "--service", "orgs/acme/tickets/");
  assert.match(slip.stderr, /lacks a key/);
  assert.equal((await desk.json("calls", "ls", "data", "--service", "orgs/acme/tickets/")).length > 0, true);
  for (const owner of ["acme", "orgs/acme", "orgs/acme/", "orgs/acme/tickets"])
    assert.equal((await desk.json("list", "data", "tickets.byStatus", "--owner", owner)).rows.length, 2, owner);
  for (const [path, count] of Object.entries(paths).slice(2, -2)) {
    // Every release refuses to export a single key below an owner.
    if (path.includes("/tickets/1")) continue;
    const { files } = await desk.json("export", "data", `out-${exportCount++}`, "--owner", path);
    assert.equal(files.find(({ table }: { table: string }) => table === "tickets").rows, count, path);
  }
  assert.match(
    await desk.text("log", "data", "--service", "tickets"),
    /^(?=.*acme\/tickets\/2)(?=.*acme2\/tickets\/1)/s,
  );
  assert.match(await desk.text("log", "data", "--service", "orgs/acme/tickets"), /^(?=.*acme\/tickets\/2)(?!.*acme2)/s);
  assert.match((await desk.ask("keys", "data", "orgs/nobody")).stderr, warning);
}

for (const more of [[], ["--parts", "4"]])
  test(`paths in a node ${more.length === 0 ? "in one piece" : "with parts and sleeping keys"}`, async () => {
    const desk = new Desk();
    desk.sleeps = more.length > 0;
    await desk.up("data", ...more);
    for (const [org, count] of Object.entries({ acme: 2, acme2: 1, empty: 0 })) {
      await desk.fill(org, count, "help");
      for (let id = 1; id <= count; id++) await desk.post(`/orgs/${org}/tickets/${id}/busy`);
    }
    await until("three dead letters", async () => (await desk.json("dead", "ls", "data")).length === 3);
    await checkPaths(desk);
    assert.match((await desk.ask("effects", "pause", "data", "--owner", "tickets")).stderr, /is a kind, but/);
    assert.match((await desk.ask("dead", "drop", "data", "--owner", "orgs/")).stderr, /^MK_USAGE: .* is no owner/);
    await desk.down();
    await checkPaths(desk);
    for (const action of [
      ["calls", "cancel"],
      ["dead", "drop"],
      ["timers", "cancel", "--method", "explode"],
    ]) {
      const { code, stderr } = await desk.ask(...action, "data", "--service", "tikets");
      assert.equal(code, 0);
      assert.match(stderr, warning);
    }
    assert.equal((await desk.json("dead", "drop", "data", "--service", "orgs/acme/tickets")).done, 2);
    for (const action of ["ls", "cancel"]) {
      const { code, stderr } = await desk.ask("calls", action, "data", "--older-than", "30");
      assert.notEqual(code, 0);
      assert.match(stderr, /has no unit; write 30s for seconds, or 30d for days/);
    }
    for (const age of ["0", "30s"])
      assert.equal((await desk.ask("calls", "ls", "data", "--older-than", age)).stderr, "");
  });

test("timers cancel warns of a method that has no timer because it waits", async () => {
  const folder = new Folder();
  folder.write(
    "poller.ts",
    `import { app, Service } from "maceken";
export class Poller extends Service {
  static messages = { begin: true, go: true };
  opened = this.turn.event();
  begin() { this.turn.schedule(this.poll, 0); }
  go() { this.opened.resolve(); }
  async poll() { await this.opened; this.turn.schedule(this.poll, "1 d"); }
}
export default app({ version: 1 }).service("poller", () => new Poller());`,
  );
  const node = folder.start(runArgs("poller.ts", "poller", "data"));
  await call(await node.url(), "/poller/begin");
  await until("the call waits", async () => (await folder.ask("calls", "ls", "data")).stdout.includes("poll"));
  const cancel = (...more: string[]) => folder.ask("timers", "cancel", "data", "--method", "poll", ...more);
  assert.match((await cancel("--dry-run")).stderr, /has 1 waiting call/);
  const missed = await cancel();
  assert.deepEqual([missed.code, missed.stdout], [0, "cancelled 0 timers\n"]);
  assert.match(missed.stderr, /has 1 waiting call/);
  await call(await node.url(), "/poller/go");
  assert.deepEqual(await cancel(), { code: 0, stdout: "cancelled 1 timer\n", stderr: "" });
  await node.kill("SIGTERM");
});
