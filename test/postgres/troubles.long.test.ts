/**
 * Goal: `maceken/postgres` notices a database that has gone silent, and never takes a long statement for one; a try that the program has ruined
 * counts; defaults of the session do not weaken its own statements. Method: a real server, behind a relay that can swallow everything.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { after, before, describe, test, type TestContext } from "node:test";
import pg from "pg";
import { postgresMessages, transaction } from "maceken/postgres";
import { messagesTable } from "#maceken/postgres/messages.js";
import { judge } from "#maceken/postgres/pool.js";
import { effectsTable } from "#maceken/postgres/transaction.js";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;
let server: PostgresServer;
let keys = 0;

const context = (idempotencyKey = `key ${keys++}`) => ({
  idempotencyKey,
  effect: "book",
  signal: new AbortController().signal,
});
const unavailable = { code: "MK_DATABASE_UNAVAILABLE" };

function poolWith(t: TestContext, options: pg.PoolConfig = {}): pg.Pool {
  const pool = new pg.Pool({
    host: "127.0.0.1",
    port: server.port,
    user: "postgres",
    idleTimeoutMillis: 0,
    ...options,
  });
  t.after(() => pool.end());
  return pool;
}

/** `silence` swallows whatever is sent on the connections so far; with "all", on later ones too. */
async function relay(t: TestContext): Promise<{ port: number; silence(which?: "all"): void; open(): void }> {
  const sockets: Socket[] = [];
  let isSilent = false;
  const listener = createServer((near) => {
    sockets.push(near.on("error", () => {}));
    if (isSilent) return;
    const far = connect(server.port, "127.0.0.1").on("error", () => {});
    sockets.push(far);
    near.pipe(far).pipe(near);
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    listener.close();
  });
  return {
    port: (listener.address() as AddressInfo).port,
    silence(which) {
      isSilent = which === "all";
      for (const socket of sockets) socket.unpipe();
    },
    open: () => void (isSilent = false),
  };
}

const one = async (client: pg.PoolClient): Promise<number> => (await client.query("SELECT 1 AS one")).rows[0].one;

describe("a database in trouble", { skip: !isHere && "PostgreSQL is not installed", concurrency: true }, () => {
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
    await server.run(effectsTable, messagesTable);
  });
  after(() => server?.remove());

  test("connections that have gone silent are given up together", { timeout: 120_000 }, async (t) => {
    const { port, silence } = await relay(t);
    const book = transaction(poolWith(t, { port }), one);
    await Promise.all([1, 2, 3, 4].map(() => book([], context())));
    silence();
    await assert.rejects(book([], context()), unavailable);
    assert.equal(await book([], context()), 1);
  });

  test("a machine that accepts no connection is lost, and the note names it", { timeout: 120_000 }, async (t) => {
    // Once the queue of a suspended listener is full, the kernel answers nobody at its address.
    const program = `const s = net.createServer((c) => c.pipe(net.connect(${server.port}, "127.0.0.1")).pipe(c));
      s.listen({ host: "127.0.0.1", port: 0, backlog: 1 }, () => console.log(String(s.address().port)));`;
    const machine = spawn(process.execPath, ["-e", program], { stdio: ["ignore", "pipe", "inherit"] });
    t.after(() => machine.kill("SIGKILL"));
    const port = Number(await once(machine.stdout, "data"));
    const book = transaction(poolWith(t, { port }), one);
    await book([], context());
    machine.kill("SIGSTOP");
    const queued = [1, 2, 3, 4, 5].map(() => connect(port, "127.0.0.1").on("error", () => {}));
    t.after(() => queued.forEach((socket) => socket.destroy()));
    await assert.rejects(book([], context()), { ...unavailable, message: new RegExp(`machine .* port ${port},`) });
  });

  test("the program's own silent connections are given up when they fill the pool", { timeout: 120_000 }, async (t) => {
    const { port, silence } = await relay(t);
    const pool = poolWith(t, { port, max: 1 });
    const book = transaction(pool, one);
    await pool.query("SELECT 1");
    silence();
    const own = assert.rejects(pool.query("SELECT 1"), /is lost/);
    assert.equal(await book([], context()), 1);
    await own;
  });

  test("a server that answers nobody is an outage, for old connections and new", { timeout: 120_000 }, async (t) => {
    const { port, silence, open } = await relay(t);
    const pool = poolWith(t, { port });
    const read = () => postgresMessages(pool).readMessages(["silent", []], context());
    const reading = read();
    await until("a first look", () => pool.idleCount === 1);
    silence("all");
    await assert.rejects(reading, { ...unavailable, message: /does not answer/ });
    await assert.rejects(read(), { ...unavailable, message: /has not accepted a connection/ });
    open();
    await server.run("INSERT INTO maceken_messages (node, service, method) VALUES ('silent', 'a', 'b')");
    assert.equal((await read()).length, 1);
  });

  test("a statement may take long, and so may the program", async (t) => {
    await server.run(
      "CREATE ROLE lonely LOGIN SUPERUSER",
      "CREATE ROLE plain",
      "GRANT ALL ON maceken_effects TO plain",
    );
    const sleep = (client: pg.PoolClient) => client.query("SELECT pg_sleep(16)").then(() => 1);
    const think = (client: pg.PoolClient) => new Promise((done) => setTimeout(done, 16_000)).then(() => one(client));
    const all = [
      transaction(poolWith(t, { max: 1 }), sleep),
      transaction(poolWith(t, { options: "-c track_activities=off" }), sleep),
      transaction(poolWith(t, { user: "lonely", database: "postgres", options: "-c role=plain" }), sleep),
      transaction(poolWith(t), think),
    ];
    assert.deepEqual(await Promise.all(all.map((book) => book([], context()))), [1, 1, 1, 1]);
  });

  test("a try that the program has ruined counts, and its error says how", async (t) => {
    const idle = { options: "-c idle_in_transaction_session_timeout=500" };
    const dawdle = (client: pg.PoolClient) => once(client, "error").then(() => {});
    const ways: [pg.PoolConfig, (client: pg.PoolClient) => Promise<unknown>, RegExp][] = [
      [idle, dawdle, /idle-in-transaction/],
      [idle, (client) => dawdle(client).then(() => one(client)), /idle-in-transaction/],
      [{ query_timeout: 2_000 }, (client) => client.query("SELECT pg_sleep(60)"), /Query read timeout/],
      [{}, (client) => (client as unknown as pg.Client).end(), /Client was closed/],
      [
        { options: "-c temp_file_limit=0 -c work_mem=64" },
        (client) => client.query("SELECT count(*) FROM generate_series(1, 100000)"),
        /temp_file_limit/,
      ],
    ];
    for (const [options, work, message] of ways)
      await assert.rejects(transaction(poolWith(t, options), work)([], context()), (error: Error) => {
        assert.match(error.message, message);
        return judge(error) === undefined;
      });
  });

  test("a commit that the pool has not waited for does not count, because it may have happened", async (t) => {
    await server.run(
      "CREATE TABLE slow (id int)",
      "CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(3); RETURN null; END $$",
      "CREATE CONSTRAINT TRIGGER dawdle AFTER INSERT ON slow INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION dawdle()",
    );
    const insert = (client: pg.PoolClient) => client.query("INSERT INTO slow VALUES (1)").then(() => 1);
    await assert.rejects(transaction(poolWith(t, { query_timeout: 2_000 }), insert)([], context("slow")), unavailable);
    assert.equal(await transaction(poolWith(t), insert)([], context("slow")), 1);
    assert.deepEqual(await server.run("SELECT id FROM slow"), [{ id: 1 }]);
  });

  test("an effect that loses its connection each time is not tried for ever", async (t) => {
    const book = transaction(poolWith(t), (client) => client.query("SELECT pg_terminate_backend(pg_backend_pid())"));
    const verdicts = [];
    for (let i = 0; i < 12; i++) verdicts.push(await book([], context("deadly")).catch(judge));
    assert.deepEqual(verdicts, [...Array(10).fill("outage"), undefined, undefined]);
  });

  test("a connection that has become read-only is given up", async (t) => {
    const pool = poolWith(t, { max: 1 });
    await pool.query("SET default_transaction_read_only = on");
    const book = transaction(pool, () => 1);
    await assert.rejects(book([], context("failed over")), { ...unavailable, message: /read-only/ });
    assert.equal(await book([], context("failed over")), 1);
  });

  test("commits are durable and rows are read alike, whatever the defaults are", async (t) => {
    await server.run(
      "CREATE SCHEMA odd",
      "SET search_path = odd",
      effectsTable,
      messagesTable,
      "CREATE TABLE seen (what text)",
      `CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO seen VALUES (concat_ws(' ', TG_TABLE_NAME, current_setting('synchronous_commit'), current_setting('transaction_isolation')));
        RETURN null; END $$`,
      "CREATE CONSTRAINT TRIGGER see AFTER UPDATE ON maceken_effects INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION see()",
      "CREATE CONSTRAINT TRIGGER see AFTER DELETE ON maceken_messages INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION see()",
      `INSERT INTO maceken_messages (node, service, method, args) SELECT 'odd', 'a', 'b', '["Zoë"]' FROM generate_series(1, 2)`,
    );
    const settings = `search_path=odd synchronous_commit=off default_transaction_isolation=serializable bytea_output=escape
      standard_conforming_strings=off client_encoding=LATIN1 client_min_messages=error array_nulls=off transform_null_equals=on`;
    const pool = poolWith(t, { options: settings.replaceAll(/\s*(\S+)/g, "-c $1 ") });
    const book = transaction(pool, () => "Zoë\\");
    for (let i = 0; i < 2; i++) assert.equal(await book([], context("odd")), "Zoë\\");
    assert.deepEqual(await postgresMessages(pool).readMessages(["odd", ["1"]], context()), [
      { id: "2", service: "a", method: "b", args: ["Zoë"] },
    ]);
    assert.deepEqual(await server.run("SELECT what FROM odd.seen ORDER BY what"), [
      { what: "maceken_effects on serializable" },
      { what: "maceken_messages on read committed" },
    ]);
  });
});
