/**
 * Goal: machines with the same command find each other in the database, and one that stops hands its parts over. Method: the tables
 * alone, and then the published command. machines.long.test.ts has failures and deployments.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { machinesOf, MachinesTable } from "#maceken/node/places/machines-table.js";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { Machines } from "./machines-world.ts";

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
    const state = { version: 1, owns: [1], follows: [0], starts: [], isLeaving: false, takesBack: false };
    await Promise.all(tables.map((table) => table.beat({ ...state, id: table.id })));
    const [own, lost, forgotten] = tables as [MachinesTable, MachinesTable, MachinesTable];
    const age = (id: string, time: string): string =>
      `UPDATE maceken_machines SET beat = beat - interval '${time}' WHERE machine = '${id}'`;
    await server.run(age(lost.id, "5 s"), age(forgotten.id, "1 h"));
    await own.forget(await own.read());
    const { machines } = await own.read();
    assert.equal(machines.length, 3);
    const found = machines.find(({ id }) => id === lost.id)!;
    assert.deepEqual(found, { ...found, ...state, pid: process.pid, isLost: true });

    await own.noteVersion([0, 1], 2, false);
    await own.noteVersion([0], 1, false);
    await own.noteVersion([1], 1, true);
    assert.deepEqual(Object.fromEntries((await own.read()).versions), { 0: 2, 1: 1 });
    assert.equal((await own.signsOf([0, 1])).size, 0, "there are no logs yet");
  });

  test("a machine that gets SIGTERM hands its parts over, and the last one stops", async () => {
    const machines = new Machines(url, "pair", 2);
    const first = await machines.start("1");
    await first.process.url();
    machines.load();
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
