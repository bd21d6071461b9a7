/**
 * Goal: an operator can also help a node that cannot run if its log is in PostgreSQL, from any machine, and never beside a process that has the node. Method: the
 * real commands, after a kill and a clean stop, and while the node runs elsewhere.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { before, test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, servicesModule, type Ended, type Started } from "../lib/harness.ts";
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
  // Another machine has another name, and a temporary directory that /proc does not show.
  folder.write(
    "host.mjs",
    `import os from "node:os";
import { syncBuiltinESMExports } from "node:module";
os.hostname = () => process.env.MACHINE;
process.env.TMPDIR = process.env.MACHINE_TMPDIR;
syncBuiltinESMExports();`,
  );
  before(() => {
    pair = servers();
  });
  const on = (machine: string, ...args: string[]): Started => {
    const TMPDIR = join(folder.path, machine);
    mkdirSync(TMPDIR, { recursive: true });
    const NODE_OPTIONS = `--import ${join(folder.path, "host.mjs")}`;
    const log = args.includes("--log") ? [] : ["--log", pair.url];
    return folder.start([...args, ...log], { NODE_OPTIONS, MACHINE: machine, MACHINE_TMPDIR: TMPDIR });
  };
  const node = (machine: string): Started => on(machine, "run", "desk.ts", "--name", "desk", "--http", "0");
  const drop = (machine: string, ...more: string[]): Promise<Ended> =>
    on(machine, "effects", "drop", "desk", ...more).ended;

  const alone = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs maceken-test "$TMPDIR" && exec "$0" "$@"'];
  const canBeAlone = spawnSync("unshare", ["--mount", "true"]).status === 0;
  const places = [
    ["another one", join(folder.path, "other"), []],
    ["a relative one", "relative", []],
    ["a long one", join(folder.path, "long".repeat(40)), []],
    ["a private one", join(folder.path, "private"), alone],
    ["a long private one", join(folder.path, "p".repeat(Math.max(1, 66 - folder.path.length))), alone],
  ] as const;
  for (const [index, [what, TMPDIR, prefix]] of places.entries())
    test(`commands find a node and its standby whose TMPDIR is ${what}`, {
      skip: process.platform !== "linux" || (prefix.length > 0 && !canBeAlone),
    }, async () => {
      mkdirSync(resolve(folder.path, TMPDIR));
      const log = [`found${index}`, "--log", pair.url];
      const run = ["run", "desk.ts", "--http", "0", "--name", ...log];
      const ask = (...args: string[]): Promise<Ended> =>
        folder.start([...args, ...log], {}, ["sh", "-c", 'cd / && exec "$0" "$@"']).ended;
      const found = folder.start(run, { TMPDIR }, prefix);
      await found.url();
      await until("it is found", async () => /^running +yes/.test((await ask("status")).stdout));
      const dropped = await ask("dead", "drop", "--all");
      assert.equal(dropped.stdout, "no dead letter is dropped\n", dropped.stderr);
      const read = await ask("log");
      assert.equal(read.code, exitCode.ok, read.stderr);
      await found.kill("SIGTERM");

      const elsewhere = on("a", "run", "desk.ts", "--http", "0", "--name", log[0]!);
      await elsewhere.url();
      const standby = folder.start(run, { TMPDIR }, prefix);
      await until("the standby is found", async () => /standby/.test((await ask("status")).stdout));
      await standby.kill("SIGKILL");
      await elsewhere.kill("SIGKILL");
    });

  test("an effect is dropped on another machine, after a kill and after a clean stop", async () => {
    const seen: string[] = [];
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const first = node("a");
      const url = await first.url();
      await until("the start is over", async () => (await call(url, "/desk/look")).status === 200);
      void call(url, "/desk/attempt", "hang").catch(() => {});
      const waiting = async (): Promise<number> =>
        (JSON.parse((await on("b", "effects", "ls", "desk", "--json").ended).stdout) as unknown[]).length;
      await until("it waits", async () => (await waiting()) === 1);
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

  test("a node that runs on another machine takes commands through the database, from roles that may write there", async () => {
    const running = on("a", "run", "desk.ts", "--name", "far", "--http", "0");
    const url = await running.url();
    await until("the start is over", async () => (await call(url, "/desk/look")).status === 200);
    const effects = (...args: string[]): Promise<Ended> => on("b", "effects", args[0]!, "far", ...args.slice(1)).ended;
    const waiting = async (): Promise<number> =>
      (JSON.parse((await effects("ls", "--json")).stdout) as unknown[]).length;
    void call(url, "/desk/attempt", "hang").catch(() => {});
    await until("it waits", async () => (await waiting()) === 1);

    const paused = await effects("pause", "hang", "--json");
    assert.equal(paused.code, exitCode.ok, paused.stderr);
    assert.equal(JSON.parse(paused.stdout).running, undefined, "the running node has done it");
    assert.match((await effects("drop", "999")).stderr, /^MK_USAGE: .*999/);

    await pair.primary.run("CREATE ROLE reader LOGIN", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader");
    const refused = await effects("drop", "--all", "--log", pair.url.replace("postgres@", "reader@"));
    assert.equal(refused.code, exitCode.failure);
    assert.match(
      refused.stderr,
      /^MK_NODE_NOT_RUNNING: far does not run on this machine: .*permission denied[^]*the same command on a,/,
    );

    // The table counts for nothing if such a role has made it. The request is then withdrawn, and stays undone.
    await pair.primary.run("ALTER TABLE maceken_commands OWNER TO reader");
    const ignored = await effects("drop", "--all", "--log", pair.url.replace("postgres@", "reader@"));
    assert.match(ignored.stderr, /^MK_NODE_NOT_RUNNING: .*it has not taken the command/);
    await pair.primary.run("ALTER TABLE maceken_commands OWNER TO postgres");
    assert.deepEqual(await pair.primary.run("SELECT FROM maceken_commands"), []);
    assert.equal(await waiting(), 1);

    const dropped = await effects("drop", "--all");
    assert.equal(dropped.code, exitCode.ok, dropped.stderr);
    await until("the call has its error", async () => String((await call(url, "/desk/look")).body) === "MK_CANCELLED");
    assert.deepEqual(await pair.primary.run("SELECT FROM maceken_commands"), []);
    await running.kill("SIGTERM");
  });

  test("a database that takes no more writes does not keep the operator waiting for ever", async () => {
    const first = node("a");
    const url = await first.url();
    void call(url, "/desk/attempt", "hang").catch(() => {});
    await until("it waits", async () => (await on("b", "effects", "ls", "desk").ended).stdout.includes("hang"));
    await first.kill("SIGTERM");
    const sleep = "DO $$ BEGIN PERFORM pg_sleep(60); EXCEPTION WHEN query_canceled THEN END $$";
    const locked = pair.primary.run("BEGIN", "LOCK TABLE maceken_pieces IN EXCLUSIVE MODE", sleep, "COMMIT");
    const sleeping = "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'DO $$%' AND wait_event = 'PgSleep'";
    await until("the table is locked", async () => (await pair.primary.run(sleeping)).length > 0);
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
