/**
 * Goal: an operator can also help a node that cannot run if its log is in PostgreSQL, from any machine, and never beside a process that has the node. Method: the
 * real commands, after a kill and a clean stop, and while the node runs elsewhere.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, servicesModule, type Ended, type Started } from "../cli/harness.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

const desk = `import { appOf, EffectUser } from "./services.ts";
export default appOf({ desk: EffectUser }).outside({ hang: () => new Promise<void>(() => {}) });
`;

export function testStopped(servers: () => PostgresPair): void {
  let pair: PostgresPair;
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("desk.ts", desk);
  before(() => {
    pair = servers();
  });
  const on = (machine: string, ...args: string[]): Started => {
    const TMPDIR = join(folder.path, machine);
    mkdirSync(TMPDIR, { recursive: true });
    return folder.start([...args, "--log", pair.url], { TMPDIR });
  };
  const node = (machine: string): Started => on(machine, "run", "desk.ts", "--name", "desk", "--http", "0");
  const drop = (machine: string, ...more: string[]): Promise<Ended> =>
    on(machine, "effects", "drop", "desk", ...more).ended;

  test("an effect is dropped on another machine, after a kill and after a clean stop, but not while the node runs", async () => {
    const seen: string[] = [];
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const first = node("a");
      const url = await first.url();
      await until("the start is over", async () => (await call(url, "/desk/look")).status === 200);
      void call(url, "/desk/attempt", "hang").catch(() => {});
      const waiting = async (): Promise<number> =>
        (JSON.parse((await on("b", "effects", "ls", "desk", "--json").ended).stdout) as unknown[]).length;
      await until("it waits", async () => (await waiting()) === 1);
      const refused = await drop("b", "--all");
      assert.equal(refused.code, exitCode.failure);
      assert.match(
        refused.stderr,
        new RegExp(
          `^MK_NODE_NOT_RUNNING: desk does not run on this machine: .* in use by process ${first.child.pid} on`,
        ),
      );
      await first.kill(signal);

      const dropped = await drop("b", "--all");
      assert.equal(
        dropped.stdout,
        "1 effect is dropped; calls that wait for it get an error when the node starts\n",
        dropped.stderr,
      );
      assert.equal(await waiting(), 0);
      for (const left of readdirSync(join(folder.path, "b")))
        assert.deepEqual(readdirSync(join(folder.path, "b", left)), [], "no copy of the node's state stays");
      const again = node("c");
      const there = await again.url();
      seen.push("MK_CANCELLED");
      await until(
        "the call has its error",
        async () => String((await call(there, "/desk/look")).body) === String(seen),
      );
      await again.kill("SIGTERM");
    }
  });

  test("a database that takes no more writes does not keep the operator waiting for ever", async () => {
    const first = node("a");
    const url = await first.url();
    void call(url, "/desk/attempt", "hang").catch(() => {});
    await until("it waits", async () => (await on("b", "effects", "ls", "desk").ended).stdout.includes("hang"));
    await first.kill("SIGTERM");
    const sleep = "DO $$ BEGIN PERFORM pg_sleep(60); EXCEPTION WHEN query_canceled THEN END $$";
    const locked = pair.primary.run("BEGIN", "LOCK TABLE maceken_pieces IN EXCLUSIVE MODE", sleep, "COMMIT");
    await delay(500);
    const { code, stderr } = await drop("b", "--all");
    assert.equal(code, exitCode.failure);
    assert.match(
      stderr,
      /^MK_DATABASE_UNAVAILABLE: .* does not answer any more; it is not known whether anything was done/,
    );
    await pair.primary.run("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'DO $$%'");
    await locked;
    const again = node("a");
    assert.equal((await call(await again.url(), "/desk/look")).status, 200);
    await again.kill("SIGTERM");
  });
}
