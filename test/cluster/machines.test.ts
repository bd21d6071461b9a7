/**
 * Goal: machines with the same command find each other in the database, and one that stops hands its parts over. Method: the tables
 * alone, and then the published command. machines.long.test.ts has failures and deployments.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { MachineNotes } from "#maceken/cluster/machines/machines-notes.js";
import { Stepper } from "#maceken/cluster/rules/stepper.js";
import { lostMs, machinesOf, MachinesTable } from "#maceken/node/discovery/machines-table.js";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { Machines } from "./machines-world.ts";

const state = { version: 1, owns: [1], follows: [0], starts: [], isLeaving: false, takesBack: false };

test("after an outage of the database, a machine is lost only if it stays silent", () => {
  const own = { ...state, id: "1@here", owns: [0], follows: [1] };
  const rowOf = (machine: typeof own, silentMs: number) => ({
    ...machine,
    host: "",
    pid: 0,
    silentMs,
    isLost: silentMs > lostMs,
  });
  /** `silences`: of the other machine, in one view after another; undefined if it has no row. */
  const notesAfterOutage = (...silences: (number | undefined)[]): string[] => {
    const said: string[] = [];
    const [stepper, notes] = [new Stepper(2), new MachineNotes("n", ({ message }) => said.push(message))];
    for (const [at, silentMs] of [0, ...silences].entries()) {
      const other = silentMs === undefined ? [] : [rowOf({ ...state, id: "2@there" }, silentMs)];
      const view = { machines: [rowOf(own, 0), ...other], versions: new Map(), signs: new Map(), own, stopping: [] };
      const steps = stepper.next(view, at === 0 ? 0 : 9_000 + at * 1_500);
      if (steps !== undefined) notes.note(view, steps);
    }
    return said.slice(1);
  };
  assert.deepEqual(notesAfterOutage(10_000, 11_500, 0, 0), []);
  assert.deepEqual(notesAfterOutage(10_000, undefined), ["a machine has left n: process 2 on there"]);
  assert.deepEqual(notesAfterOutage(10_000, 11_500, 13_000, 14_500), ["a machine of n is lost: process 2 on there"]);
});

describe("several machines", { skip: findPostgres() === undefined && process.env["CI"] === undefined }, () => {
  let server: PostgresServer;
  let url: string;
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
    url = `${server.url}?copies=1`;
  });
  after(() => server.remove());

  test("machines make the tables together, see who is lost, and forget it later", async (t) => {
    assert.deepEqual(await machinesOf(url, "rows"), []);
    const tables = Array.from({ length: 4 }, () => new MachinesTable(url, "rows"));
    t.after(() => tables.map((table) => table.close()));
    await Promise.all(tables.map((table) => table.heartbeat({ ...state, id: table.id })));
    const [own, lost, forgotten] = tables as [MachinesTable, MachinesTable, MachinesTable];
    const age = (id: string, time: string): string =>
      `UPDATE maceken_machines SET beat = beat - interval '${time}' WHERE machine = '${id}'`;
    await server.run(age(lost.id, "5 s"), age(forgotten.id, "1 h"));
    await own.forget(await own.read());
    const { machines } = await own.read();
    assert.equal(machines.length, 3);
    const found = machines.find(({ id }) => id === lost.id)!;
    assert.deepEqual(found, { ...found, ...state, pid: process.pid, isLost: true });
    await own.markLost(own.id);
    assert.equal((await own.read()).machines.find(({ id }) => id === own.id)?.isLost, true);

    await own.noteVersion([0, 1], 2, false);
    await own.noteVersion([0], 1, false);
    await own.noteVersion([1], 1, true);
    assert.deepEqual(Object.fromEntries((await own.read()).versions), { 0: 2, 1: 1 });
    assert.equal((await own.signsOf([0, 1])).size, 0, "there are no logs yet");
  });

  test("operators do not see a machine as lost whose beat waits for a replica", async (t) => {
    const [living, dead] = [new MachinesTable(url, "waiting"), new MachinesTable(url, "waiting")];
    await dead.heartbeat({ ...state, id: dead.id });
    await server.run("UPDATE maceken_machines SET beat = beat - interval '10 s' WHERE node = 'waiting'");
    await living.heartbeat({ ...state, id: living.id });
    await server.run("UPDATE maceken_machines SET beat = beat - interval '10 s' WHERE node = 'waiting'");
    const lost = async (): Promise<string[]> =>
      (await machinesOf(url, "waiting")).filter(({ isLost }) => isLost).map(({ id }) => id);
    assert.equal((await lost()).length, 2);
    const waitFor = (replica: string): Promise<unknown> =>
      server.run(`ALTER SYSTEM SET synchronous_standby_names = '${replica}'`, "SELECT pg_reload_conf()");
    t.after(() => waitFor("").then(() => [living.close(), dead.close()]));
    await waitFor("absent");
    // The setting takes a moment, and until then another node's beats get through.
    const other = new MachinesTable(url, "other");
    t.after(() => other.close());
    let beat: Promise<unknown> | undefined;
    await until("a beat waits", async () => {
      beat ??= other.heartbeat({ ...state, id: other.id }).then(
        () => (beat = undefined),
        () => {},
      );
      return (await server.run("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).length > 0;
    });
    assert.deepEqual(await lost(), [dead.id]);
  });

  test("a machine that gets SIGTERM hands its parts over, and the last one stops", async (t) => {
    const machines = new Machines(t, url, "pair", 2);
    const first = await machines.start("1");
    await first.process.url();
    machines.load();
    const wrong = await (await new Machines(t, url, "pair", 4).start("1")).process.ended;
    assert.match(wrong.stderr, /^MK_PARTS_DIFFER: /, "it is refused before it joins");
    const second = await machines.start("1");
    await first.process.until(/a machine has joined pair/, "stderr");
    await until("the second machine has loaded a part", async () => (await machines.rowOf(second))?.follows.length);
    const { code, stderr } = await first.process.kill("SIGTERM");
    assert.equal(code, 0, stderr);
    assert.match(stderr, new RegExp(`part \\d of pair moves to process ${second.process.child.pid} on `));
    await machines.shared(second);
    await machines.end();
    assert.deepEqual(await machinesOf(url, "pair"), []);
  });
});
