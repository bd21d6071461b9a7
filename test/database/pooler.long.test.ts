/**
 * Goal: a log refuses a pooler in transaction mode before any setting reaches it, and works in session mode; `maceken/postgres` works in
 * both. Method: a real PgBouncer, through which another program sends queries all the time. Each of them checks its session's settings.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { delimiter, join } from "node:path";
import { pipeline } from "node:stream";
import { after, before, describe, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import pg from "pg";
import { app, startNode } from "maceken";
import { DatabaseMessages, postgresMessages, transaction } from "maceken/postgres";
import { withSession } from "#maceken/database/claim.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { nodeInternals } from "#maceken/node/node.js";
import { messagesTable } from "#maceken/postgres/messages.js";
import { effectsTable } from "#maceken/postgres/transaction.js";
import { freePorts } from "../lib/free-ports.ts";
import { call, Folder } from "../lib/harness.ts";
import { findPostgres, PostgresServer, serverUser } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Recorder } from "../lib/services.ts";
import { until } from "../lib/until.ts";
import { ledger } from "./nodes.ts";

const pgbouncer = ["/usr/sbin", ...(process.env["PATH"] ?? "").split(delimiter)]
  .map((folder) => join(folder, "pgbouncer"))
  .find((path) => existsSync(path));
const isHere = (pgbouncer !== undefined && findPostgres() !== undefined) || process.env["CI"] !== undefined;
const refusal = /is a pooler that shares connections/;
const ofBeats = "FROM pg_stat_activity WHERE application_name = 'maceken beat' AND query LIKE 'UPDATE%'";

/** The settings that statements have changed for the session. The pooler itself sets the name, and each transaction its isolation. */
const changedSettings = `SELECT name FROM pg_settings WHERE source = 'session'
    AND name NOT IN ('application_name', 'transaction_isolation')
  UNION SELECT 'a private one' WHERE current_setting('maceken.pad', true) IS NOT NULL`;

describe("PgBouncer under load", { skip: !isHere && "PostgreSQL or PgBouncer is not installed" }, () => {
  let server: PostgresServer;
  const folder = new Folder();
  folder.write("ledger.ts", ledger);
  const shared = scratchDirectory("pooler");
  chmodSync(shared, 0o755);
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
  });
  after(() => server?.remove());

  const run = (name: string, log: string, ...more: string[]) =>
    folder.start(["run", "ledger.ts", "--name", name, "--log", log, "--http", "0", ...more], { TMPDIR: folder.path });

  /** `clients`: how many connections the other program uses. `changed` gets the settings that it finds changed. */
  async function startPooler(t: TestContext, settings: readonly string[], clients: number) {
    const [port] = await freePorts(1);
    const url = `postgres://postgres@127.0.0.1:${port}/postgres`;
    const pool = new pg.Pool({ connectionString: url }).on("error", () => {});
    let child: ChildProcess | undefined;
    const restart = async (lines: readonly string[]): Promise<void> => {
      if (child?.kill("SIGKILL") === true) await once(child, "exit");
      const file = join(shared, `${port}.ini`);
      const database = `postgres = host=127.0.0.1 port=${server.port} user=postgres`;
      const common = ["listen_addr = 127.0.0.1", `listen_port = ${port}`, "auth_type = any", "unix_socket_dir ="];
      writeFileSync(file, ["[databases]", database, "[pgbouncer]", ...common, ...lines, ""].join("\n"));
      child = spawn(pgbouncer!, [file], { stdio: "ignore", cwd: shared, ...serverUser() });
      const openTwo = () => Promise.all([1, 2].map(() => pool.query("SELECT pg_sleep(0.05)")));
      await until("the pooler answers", () => openTwo().then(Boolean, () => false));
    };
    await restart(settings);
    const changed = new Set<string>();
    const look = async (): Promise<void> => {
      for (const { name } of (await pool.query(changedSettings)).rows) changed.add(name);
    };
    let isOver = false;
    const load = Array.from({ length: clients }, async (_, client) => {
      while (!isOver)
        await look().then(
          () => delay(1 + (client % 9)),
          () => delay(10),
        );
    });
    t.after(async () => {
      isOver = true;
      await Promise.all(load);
      await pool.end();
      child!.kill("SIGKILL");
    });
    const assertUnchanged = async (except = /^$/): Promise<void> => {
      await Promise.all(Array.from({ length: 10 }, look));
      assert.deepEqual(
        [...changed].filter((name) => !except.test(name)),
        [],
      );
    };
    return { log: `${url}?copies=1`, pool, restart, assertUnchanged };
  }

  const inTurn = ["pool_mode = transaction", "server_round_robin = 1", "default_pool_size = 2"];
  const pools: Record<string, readonly string[]> = {
    "by default": ["pool_mode = transaction"],
    "with two connections in turn": inTurn,
    "with one connection": ["pool_mode = transaction", "default_pool_size = 1"],
    "for each statement": ["pool_mode = statement"],
  };
  for (const [what, settings] of Object.entries(pools))
    for (const clients of [0, 4])
      test(`a pooler that shares sessions ${what} is always refused, beside ${clients} other clients`, async (t) => {
        const { log, assertUnchanged } = await startPooler(t, settings, clients);
        for (let count = 0; count < 30; count++)
          await assert.rejects(
            withSession(parseLogUrl(log), 0, async () => {}),
            { message: refusal, remedy: /session mode/ },
          );
        await assertUnchanged();
      });

  test("nodes and commands refuse it, and leave it alone if the URL also names the database itself", async (t) => {
    const { log, assertUnchanged } = await startPooler(t, inTurn, 4);
    const node = run("both", log.replace("/postgres?", `,127.0.0.1:${server.port}/postgres?`));
    assert.equal((await call(await node.url(), "/ledger/add", "a")).body, 1);
    await node.kill("SIGTERM");
    assert.equal((await folder.run("backup", "both", "backup", "--log", `${server.url}?copies=1`)).code, 0);
    assert.match((await run("both", log, "--wait", "60").ended).stderr, refusal);
    for (const command of [
      `status both --log ${log}`,
      `inspect both --log ${log}`,
      `backup both other --log ${log}`,
      `restore backup both --log ${log}`,
      `restore backup moved --retire ${log}`,
      `restore --log ${log}`,
    ])
      assert.match((await folder.run(...command.split(" "))).stderr, refusal, command);
    await assertUnchanged();
  });

  test("a node works in session mode, also after a restart of the pooler, and sends no setting if that returns in transaction mode", async (t) => {
    const { log, restart, assertUnchanged } = await startPooler(t, ["pool_mode = session"], 4);
    const node = run("bank", log);
    const url = await node.url();
    const add = () => until("an answer", async () => (await call(url, "/ledger/add", "a")).status === 200);
    await add();
    await restart(["pool_mode = session"]);
    await add();
    assert.equal((await folder.run("backup", "bank", "of-bank", "--log", log)).code, 0);
    await restart(inTurn);
    await until(
      "the heartbeats have tried again",
      () => refusal.test(node.stderr),
      () => node.stderr,
    );
    await assertUnchanged();
    await node.kill("SIGKILL");
  });

  test("a node checks the pooler again if only its heartbeats have lost their connection", async (t) => {
    const bySession = await startPooler(t, ["pool_mode = session"], 0);
    const sharing = await startPooler(t, inTurn, 0);
    let target = bySession;
    const balancer = createServer((near) => {
      const far = connect({ port: Number(new URL(target.log).port), host: "127.0.0.1" });
      pipeline(near, far, near, () => {});
    });
    await once(balancer.listen(0, "127.0.0.1").unref(), "listening");
    const node = run("balanced", target.log.replace(/:\d+\//, `:${(balancer.address() as AddressInfo).port}/`));
    await node.url();
    await until("the heartbeats have a session", async () => (await server.run(`SELECT ${ofBeats}`)).length > 0);
    target = sharing;
    await server.run(`SELECT pg_terminate_backend(pid) ${ofBeats}`);
    await node.until(refusal, "stderr");
    await node.kill("SIGKILL");
  });

  test("a node that is 100 ms from a pooler keeps its lease while it checks the pooler again", async (t) => {
    const { log } = await startPooler(t, ["pool_mode = session", "default_pool_size = 50"], 0);
    let oneWayMs = 0;
    const network = createServer({ noDelay: true }, (near) => {
      const far = connect({ port: Number(new URL(log).port), host: "127.0.0.1", noDelay: true });
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        from.on("data", (bytes) => setTimeout(() => to.write(bytes), oneWayMs)).on("error", () => {});
        from.on("close", () => setTimeout(() => to.destroy(), oneWayMs));
      }
    });
    await once(network.listen(0, "127.0.0.1").unref(), "listening");
    const distant = log.replace(/:\d+\//, `:${(network.address() as AddressInfo).port}/`);
    const node = run("distant", distant);
    const url = await node.url();
    const standby = run("distant", `${server.url}?copies=1`);
    await standby.until(/this process is a standby/, "stderr");
    oneWayMs = 50;
    for (const ended of [ofBeats, "FROM pg_stat_activity WHERE application_name LIKE 'maceken%'"]) {
      const pids = await server.run(`SELECT pid, pg_terminate_backend(pid) ${ended}`);
      assert.ok(pids.length > 0);
      await until(
        "the heartbeats have a checked session again",
        async () => (await server.run(`SELECT ${ofBeats} AND pid NOT IN (${pids.map(({ pid }) => pid)})`)).length > 0,
        () => node.stderr,
      );
      assert.equal((await call(url, "/ledger/add", "a")).status, 200);
    }
    await standby.kill("SIGTERM");
    assert.equal((await node.kill("SIGTERM")).code, 0, node.stderr);
  });

  for (const mode of ["session", "transaction"])
    test(`maceken/postgres writes and reads exactly once in ${mode} mode`, async (t) => {
      const { pool, assertUnchanged } = await startPooler(t, mode === "session" ? ["pool_mode = session"] : inTurn, 4);
      await server.run("DROP TABLE IF EXISTS maceken_effects, maceken_messages", effectsTable, messagesTable);
      const post = transaction(pool, async (client, number: number) => {
        const text = "INSERT INTO maceken_messages (node, service, method, args) VALUES ($1, 'ledger', 'put', $2)";
        await client.query(text, [mode, `[${number}]`]);
      });
      await using node = await startNode({
        app: app({ version: 1 })
          .service("ledger", () => new Recorder())
          .service("database", () => new DatabaseMessages())
          .outside(postgresMessages(pool, { pollMs: 10 })),
        name: mode,
        data: join(folder.path, mode),
        onNote() {},
      });
      const numbers = Array.from({ length: 50 }, (_, number) => number);
      const { signal } = new AbortController();
      await Promise.all(
        [...numbers, ...numbers].map((number) =>
          post([number], { idempotencyKey: `${number}`, effect: "post", signal } as never),
        ),
      );
      await until("all rows are read", async () => (await server.run("SELECT FROM maceken_messages")).length === 0);
      const { got } = nodeInternals(node).kernel.view.state.services.get("ledger") as Recorder;
      assert.deepEqual(got.toSorted(), numbers.toSorted());
      // These only make the server notice a lost machine.
      await assertUnchanged(/^tcp_keepalives_/);
    });
});
