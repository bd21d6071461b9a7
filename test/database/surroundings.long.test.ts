/**
 * Goal: no default of a server, a database, a role or the package `pg` changes what a log does; each answer is bounded; and whatever keeps a node
 * from working is named. Method: a primary with a synchronous replica, roles without privileges, and a proxy that can fall silent.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, chownSync, mkdtempSync, writeFileSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import pg from "pg";
import type { MaceKenError } from "#maceken/base/error.js";
import { findLogId, withSession } from "#maceken/database/claim.js";
import { cautions } from "#maceken/database/diagnosis.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { DatabaseSession } from "#maceken/database/session.js";
import { layOut } from "#maceken/database/working-copy.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { createPair, findPostgres, type PostgresPair, PostgresServer, replicate, serverUser } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { ledger } from "./nodes.ts";

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;

describe("the surroundings of a log in PostgreSQL", { skip: !isHere && "PostgreSQL is not installed" }, () => {
  let pair: PostgresPair;
  const folder = new Folder();
  folder.write("ledger.ts", ledger);
  const shared = scratchDirectory("surroundings");
  chmodSync(shared, 0o777);
  before(async () => {
    pair = await createPair({ fsync: "off" });
  });
  after(() => Promise.all([pair?.primary.remove(), pair?.replica.remove()]));

  const start = (url: string, env: Record<string, string> = {}): Started =>
    folder.start(["run", "ledger.ts", "--name", "bank", "--log", url, "--http", "0"], { TMPDIR: folder.path, ...env });
  /** Repeated while the node refuses it, as it may on a busy machine. */
  const add = async (node: Started): Promise<unknown> => {
    for (;;) {
      const { status, body } = await call(await node.url(), "/ledger/add", "ä");
      if (status !== 503) return body;
    }
  };
  /** Runs the node for one request, and returns how many it has had. */
  const once = async (url: string, env?: Record<string, string>): Promise<unknown> => {
    const node = start(url, env);
    const count = await add(node);
    await node.kill("SIGTERM");
    return count;
  };
  /** Makes a role with a schema of its own, and returns its URL. */
  const newRole = async (name: string): Promise<string> => {
    await pair.primary.run(`CREATE ROLE ${name} LOGIN`, `CREATE SCHEMA AUTHORIZATION ${name}`);
    return pair.url.replace("postgres@", `${name}@`);
  };
  const inSession = <T>(url: string, action: (session: DatabaseSession) => Promise<T>): Promise<T> =>
    withSession(parseLogUrl(url), 0, action);
  const makeLog = (url: string): Promise<string> => inSession(url, (each) => findLogId(each, parseLogUrl(url), "bank"));

  test("a node continues when every switch of its role is turned over, and the other settings are at their worst", async () => {
    const url = await newRole("odd");
    assert.equal(await once(url), 1);
    await pair.primary.run("CREATE ROLE nobody ROLE odd");
    const switches = await pair.primary.run(
      "SELECT name, setting FROM pg_settings WHERE vartype = 'bool' AND context = 'user' AND name !~ '^transaction_|read_only'",
    );
    const worst = {
      ...Object.fromEntries(switches.map(({ name, setting }) => [name, setting === "on" ? "off" : "on"])),
      bytea_output: "escape",
      client_encoding: "LATIN1",
      client_min_messages: "error",
      DateStyle: "German",
      default_transaction_isolation: "serializable",
      extra_float_digits: "-15",
      idle_in_transaction_session_timeout: "1",
      IntervalStyle: "sql_standard",
      jit_above_cost: "0",
      lock_timeout: "1",
      plan_cache_mode: "force_generic_plan",
      role: "nobody",
      search_path: "pg_catalog",
      statement_timeout: "50",
      synchronous_commit: "off",
      TimeZone: "Pacific/Chatham",
      work_mem: "64kB",
    };
    await pair.primary.run(...Object.entries(worst).map(([name, value]) => `ALTER ROLE odd SET ${name} = '${value}'`));
    const node = start(`${url}?application_name=mine&binary=true&query_timeout=1`, {
      PGOPTIONS: "-c bytea_output=escape",
    });
    assert.equal(await add(node), 2);
    const standby = start(url);
    await standby.until(/is a standby/, "stderr");
    await node.kill("SIGKILL");
    assert.equal(await add(standby), 3);
    await standby.kill("SIGTERM");
    const read = await folder.start(["verify", "bank", "--log", url], { TMPDIR: folder.path }).ended;
    assert.equal(read.code, 0, read.stderr);
  });

  test("a cancelled wait for the replica is noticed, though the role hides warnings", async (t) => {
    const url = await newRole("quiet");
    await makeLog(url);
    await pair.primary.run("ALTER ROLE quiet SET client_min_messages = error");
    t.after(() => pair.replica.signal("SIGCONT"));
    pair.replica.signal("SIGSTOP");
    const written = inSession(url, (session) => session.write("UPDATE maceken_nodes SET seq = 1", [], 60_000));
    const cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    await until("it waits for the replica", async () => (await pair.primary.run(cancel)).length > 0);
    assert.equal((await written).isCertain, false);
  });

  test("a node that was suspended does not blame the database, and refuses nothing", async () => {
    const node = start(await newRole("suspended"));
    await add(node);
    node.stderr = "";
    node.child.kill("SIGSTOP");
    await delay(3_000);
    const waiting = call(await node.url(), "/ledger/add", "meanwhile");
    await delay(100);
    node.child.kill("SIGCONT");
    assert.deepEqual(await waiting, { status: 200, body: 2 });
    assert.doesNotMatch((await node.kill("SIGTERM")).stderr, /the database of the log/);
  });

  test("a heartbeat whose thread starts late is named as the cause, in notes and in answers", async () => {
    const gate = join(folder.path, "gate");
    const wait = `while (!require("node:fs").existsSync(${JSON.stringify(gate)})) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);`;
    folder.write(
      "slow-threads.cjs",
      `const threads = require("node:worker_threads");
      threads.Worker = class extends threads.Worker {
        constructor(program, options) {
          super(options?.workerData?.beat === undefined ? program : ${JSON.stringify(wait)} + program, options);
        }
      };
      require("node:module").syncBuiltinESMExports();`,
    );
    const node = start(await newRole("slow_threads"), { NODE_OPTIONS: "--require ./slow-threads.cjs" });
    await node.until(
      /MK_HELD_BACK.*the heartbeat of this process is late, because its thread is slow to start/,
      "stderr",
    );
    const refused = await call(await node.url(), "/ledger/add", "refused");
    assert.equal(refused.status, 503);
    assert.match(JSON.stringify(refused.body), /the heartbeat of this process is late/);
    writeFileSync(gate, "");
    await node.until(/the heartbeat of this process is on time again/, "stderr");
    assert.equal(await add(node), 1);
    assert.doesNotMatch((await node.kill("SIGTERM")).stderr, /the database of the log/);
  });

  test("a role that cannot read timelines may name one primary twice, but not two primaries", async (t) => {
    const other = await PostgresServer.create({ fsync: "off" });
    t.after(() => other.remove());
    await newRole("blind");
    await other.run("CREATE ROLE blind LOGIN");
    for (const server of [pair.primary, other])
      await server.run("REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn() FROM PUBLIC");
    t.after(() => pair.primary.run("GRANT EXECUTE ON FUNCTION pg_current_wal_lsn() TO PUBLIC"));
    const urlOf = (...servers: readonly PostgresServer[]): string =>
      `postgres://blind@${servers.map(({ port }) => `127.0.0.1:${port}`).join(",")}/postgres`;
    assert.equal(await once(urlOf(pair.primary, pair.primary, pair.replica)), 1);
    // A server that answers much later than the first is not waited for.
    let refusal: MaceKenError | undefined;
    const connect = (): Promise<void> => inSession(urlOf(pair.primary, other), async () => {});
    await until("both primaries answer", async () => (refusal = await connect().catch((error) => error)));
    assert.match(
      refusal!.message,
      /several servers may be the primary.*permission denied for function pg_current_wal_lsn/,
    );
    assert.match(refusal!.remedy, /EXECUTE on pg_current_wal_lsn\(\)/);
  });

  test("another role, and a search path in the URL, get tables of their own", async () => {
    const url = await newRole("one");
    const id = await makeLog(url);
    assert.notEqual(await makeLog(await newRole("two")), id);
    await pair.primary.run("CREATE SCHEMA staging AUTHORIZATION one");
    assert.notEqual(await makeLog(`${url}?options=-csearch_path=staging`), id);
    await pair.primary.run("ALTER ROLE one SET search_path = public");
    await assert.rejects(makeLog(url), { code: "MK_DATABASE_TABLE", message: /schemas one, staging/ });
  });

  test("two users that take the same role have the same log", async () => {
    const url = await newRole("team");
    for (const user of ["blue", "green"])
      await pair.primary.run(`CREATE ROLE ${user} LOGIN NOINHERIT IN ROLE team`, `ALTER ROLE ${user} SET role = team`);
    assert.equal(await makeLog(url.replace("team@", "blue@")), await makeLog(url.replace("team@", "green@")));
  });

  test("what the program has told pg does not matter", async (t) => {
    const parser = pg.types.getTypeParser(16);
    t.after(() => {
      Object.assign(pg.defaults, { binary: false, query_timeout: false });
      pg.types.setTypeParser(16, parser);
    });
    Object.assign(pg.defaults, { binary: true, query_timeout: 1 });
    pg.types.setTypeParser(16, String);
    const text = "SELECT $1::bytea AS bytes, true AS yes FROM pg_sleep(0.02)";
    const { rows } = await inSession(pair.url, (session) => session.query(text, [Buffer.of(255)], 60_000));
    assert.deepEqual(rows, [{ bytes: Buffer.of(255), yes: true }]);
  });

  test("large pieces after many small ones come in small answers", async () => {
    const url = await newRole("large");
    await makeLog(url);
    await pair.primary.run(
      "INSERT INTO large.maceken_files VALUES ('bank', 'a', '1.0'), ('bank', 'b', '2.0')",
      "INSERT INTO large.maceken_pieces SELECT 'bank', '1.0', i, 0, i - 1, 'x' FROM generate_series(1, 1000) i",
      "INSERT INTO large.maceken_pieces SELECT 'bank', '2.0', 2000, i, i * 262144, repeat('y', 262144)::bytea FROM generate_series(0, 99) i",
    );
    let most = 0;
    const { sizes } = await inSession(url, (session) => {
      const query = session.query.bind(session);
      session.query = async (...args) => {
        const answer = await query(...args);
        const lengths = answer.rows.map(({ bytes }) => (bytes as Buffer | null)?.length ?? 0);
        most = Math.max(
          most,
          lengths.reduce((sum, each) => sum + each, 0),
        );
        return answer;
      };
      return layOut(session, "bank", mkdtempSync(join(shared, "files-")));
    });
    assert.deepEqual(Object.fromEntries(sizes), { a: 1000, b: 100 * 262144 });
    assert.ok(most < 5 * 2 ** 20, `${most} bytes`);
  });

  test("a statement may be slow, but a lost machine is noticed, also if its address leads to another", async (t) => {
    const sockets: Socket[] = [];
    let port: number | undefined;
    const proxy = createServer((socket) => {
      sockets.push(socket.on("error", () => {}));
      if (port === undefined) return;
      const server = connect(port, "127.0.0.1").on("error", () => {});
      sockets.push(server);
      socket.pipe(server).pipe(socket);
    });
    await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
    t.after(() => {
      proxy.close();
      for (const socket of sockets) socket.destroy();
    });
    const url = parseLogUrl(`postgres://postgres@127.0.0.1:${(proxy.address() as AddressInfo).port}/postgres`);
    for (const [next, why] of [
      [pair.replica.port, /does not know this connection/],
      [undefined, /machine does not answer/],
    ] as const) {
      port = pair.primary.port;
      const session = await DatabaseSession.open(url, "maceken");
      await session.query("SELECT pg_sleep(1.5)", [], 60_000);
      port = next;
      for (const socket of sockets) socket.unpipe();
      await assert.rejects(session.query("SELECT 1", [], 600_000), why);
      session.close();
    }
  });

  test("a node that is held back says why", async (t) => {
    const node = start(await newRole("held"));
    await add(node);
    const isReady = async (): Promise<boolean> => (await fetch(`${await node.url()}/readyz`)).ok;
    const other = new pg.Client({ connectionString: pair.primary.url });
    await other.connect();
    t.after(() => other.end());
    for (const [lock, table] of [
      ["LOCK held.maceken_pieces", "maceken_pieces"],
      ["SELECT FROM held.maceken_nodes FOR UPDATE", "maceken_nodes"],
    ]) {
      await other.query(`BEGIN; ${lock}`);
      const added = add(node);
      await node.until(new RegExp(`MK_HELD_BACK.*PostgreSQL: process \\d+ has locked ${table}`), "stderr");
      await other.query("ROLLBACK");
      await added;
      await until("the node is ready again", isReady);
    }
    t.after(() => pair.replica.signal("SIGCONT"));
    pair.replica.signal("SIGSTOP");
    await node.until(/MK_HELD_BACK.*PostgreSQL: commits wait for a replica/, "stderr");
    pair.replica.signal("SIGCONT");
    await node.kill("SIGTERM");
  });

  test("a transaction that keeps old versions of the node's row is named", async (t) => {
    const url = await newRole("slow");
    await makeLog(url);
    const report = new pg.Client({ connectionString: pair.primary.url });
    await report.connect();
    t.after(() => report.end());
    await report.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");
    assert.deepEqual(await inSession(url, cautions), []);
    await pair.primary.run(
      "SET synchronous_commit = off",
      "INSERT INTO slow.maceken_nodes (node, format) SELECT i, 1 FROM generate_series(1, 21000) i",
      "UPDATE slow.maceken_nodes SET seq = 1",
      "DO $$ BEGIN FOR i IN 1..21000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$",
    );
    await until("it is named", async () =>
      /transaction of process \d+/.test((await inSession(url, cautions))[0]?.message ?? ""),
    );
  });

  test("a server that insists on TLS gets it, and its log does not get the key", async (t) => {
    const [key, certificate, hba] = ["key", "certificate", "hba"].map((name) => join(shared, name)) as [
      string,
      string,
      string,
    ];
    const request = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost"];
    assert.equal(spawnSync("openssl", [...request, "-keyout", key, "-out", certificate]).status, 0);
    const user = serverUser();
    if (user !== undefined) chownSync(key, user.uid, user.gid);
    writeFileSync(
      hba,
      "host all postgres all trust\nhostssl all secret all scram-sha-256\nhostssl all all all trust\n",
    );
    const server = await PostgresServer.create({
      ssl: "on",
      ssl_key_file: key,
      ssl_cert_file: certificate,
      hba_file: hba,
      log_statement: "all",
    });
    t.after(() => server.remove());
    await server.run("CREATE ROLE app LOGIN", "CREATE SCHEMA AUTHORIZATION app");
    // The node does not recognise this spelling of 127.0.0.1, so it treats the server as remote.
    const url = `postgres://app@127.1:${server.port}/postgres?copies=1`;
    let log = "";
    server.onOutput((text) => (log += text));
    const node = start(url);
    assert.equal(await add(node), 1);
    await node.until(/certificate is not checked[^]*log_parameter_max_length/, "stderr");
    await node.kill("SIGTERM");
    assert.equal(await once(url), 2);
    const pem = Buffer.from("-----BEGIN PRIVATE KEY").toString("hex");
    assert.equal(
      (await server.run(`SELECT FROM app.maceken_pieces WHERE encode(bytes, 'escape') LIKE '%PRIVATE KEY%'`)).length,
      1,
    );
    assert.ok(log.includes("$1 = 'bank'") && !log.includes(pem));

    for (const [wrong, remedy] of [
      [`${url}&sslmode=verify-full`, /sslrootcert=FILE/],
      [`${url}&sslmode=verify-full&sslrootcert=${certificate}`, /as its certificate does/],
      [`${url}&sslrootcert=${shared}/none`, /Correct the file/],
      [`${url}&sslmode=disable`, /pg_hba/],
      [url.replace("app@", "secret:wrong@"), /password/],
      [url.replace("/postgres?", "/none?"), /Create the database/],
      [`${url}&options=-csearch_path=none`, /Create the schema/],
      [pair.replica.url, /promote a replica/],
    ] as const)
      await assert.rejects(makeLog(wrong), { code: "MK_DATABASE_UNAVAILABLE", remedy }, wrong);
  });

  // Last, because it leaves no replica.
  test("a standby outlasts a failover, and the time until the new primary knows its replicas", async () => {
    const url = await newRole("patient");
    const node = start(url);
    await add(node);
    const standby = start(url);
    await standby.until(/is a standby/, "stderr");
    await pair.primary.stop();
    await node.kill("SIGKILL");
    pair.replica.promote();
    await standby.until(/synchronous_standby_names is empty/, "stderr");
    const third = await replicate(pair.replica, { fsync: "off" });
    assert.equal(await add(standby), 2);
    await standby.kill("SIGTERM");
    await third.remove();
  });
});
