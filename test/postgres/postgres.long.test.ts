/**
 * Goal: beside PostgreSQL, an effect writes exactly once and a row becomes a message exactly once, whatever is killed at whichever step. Method: a real
 * server. For a killed node, connections are cut around each statement, and then comes what its restart does: the same call with the same key. One run
 * kills real processes, with the program and the SQL of the guide.
 */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import pg from "pg";
import { app, client, Rejection, startNode, type App, type MaceNode } from "maceken";
import { DatabaseMessages, postgresMessages, transaction } from "maceken/postgres";
import { startSystem } from "maceken/testing";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { nodeInternals } from "#maceken/node/node.js";
import { effectsTable } from "#maceken/postgres/transaction.js";
import { messagesTable } from "#maceken/postgres/messages.js";
import { repository } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { NodeProcess } from "../../examples/lib/node-process.ts";
import { docstringExamples, needsDatabase, writeExamples } from "../lib/docstring-examples.ts";
import { codeBlocks, modules, readDocument } from "../lib/markdown.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { publicEntries } from "../../scripts/reference/public-names.ts";
import { runExample, surroundingsIn } from "../lib/run-example.ts";
import { until } from "../lib/until.ts";
import { appOf, declaring, EffectUser, Recorder } from "../lib/services.ts";

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;
const folder = mkdtempSync(join(tmpdir(), "postgres-"));
const guide = readDocument("docs/guide/postgresql.md");
let server: PostgresServer;
let pool: pg.Pool;

const rowsOf = async (sql: string, ...values: unknown[]): Promise<unknown[]> =>
  (await pool.query<unknown[]>({ text: sql, values, rowMode: "array" })).rows.map((row) =>
    row.length === 1 ? row[0] : row,
  );

const insert = async (database: pg.ClientBase, item: string): Promise<number> => {
  const { rows } = await database.query<{ id: number }>("INSERT INTO orders (item) VALUES ($1) RETURNING id", [item]);
  return rows[0]!.id;
};

const contextOf = (idempotencyKey: string, effect = "book", signal = new AbortController().signal) => ({
  idempotencyKey,
  effect,
  signal,
});

const sqlOf = (markdown: string): string => codeBlocks(markdown).find(({ language }) => language === "sql")!.text;

interface Recipe {
  readonly pool: pg.Pool;
  readonly effects: Readonly<Record<string, (args: readonly unknown[], context: object) => Promise<unknown>>>;
  readonly default: App<any, any>;
}

/** The program of a recipe, for the server of this test. */
async function recipe(page: string, name: string): Promise<Recipe> {
  const place = join(folder, "recipes", name);
  mkdirSync(join(place, "node_modules"), { recursive: true });
  symlinkSync(join(repository, "node_modules/pg"), join(place, "node_modules/pg"));
  writeFileSync(join(place, name), modules(page).get(name)!.text.replace("const pool", "export const pool"));
  process.env["DATABASE_URL"] = server.url;
  return (await import(pathToFileURL(join(place, name)).href)) as Recipe;
}

interface ShopOrders {
  place(item: string, count: number): number;
  paidCount(): number;
}

describe("beside PostgreSQL", { skip: !isHere && "PostgreSQL is not installed" }, () => {
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
    pool = new pg.Pool({ connectionString: server.url }).on("error", () => {});
    const tables = sqlOf(readDocument("docs/errors/MK_DATABASE_TABLE.md"));
    for (const table of [effectsTable, messagesTable])
      assert.ok(tables.includes(table), "the page has the statements that errors name");
    await pool.query(
      `CREATE TABLE orders (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, item text UNIQUE, count int, paid boolean DEFAULT false)`,
    );
    await pool.query(tables + sqlOf(guide));
  });
  after(async () => {
    await pool?.end();
    await server?.remove();
    rmSync(folder, { recursive: true });
  });

  test("a transaction that is cut off at any statement is made once, and its result is kept", async () => {
    for (const lost of ["statement", "answer"] as const) {
      for (const [at, step] of ["connect", "begin", "work", "commit"].entries()) {
        const item = `${step} without its ${lost}`;
        const cut = new pg.Pool({ connectionString: server.url });
        cut.on("connect", (each) => cutAt(each, at, lost));
        await assert.rejects(transaction(cut, insert)([item], contextOf(item)), { code: "MK_DATABASE_UNAVAILABLE" });
        await cut.end();
        const again = transaction(pool, insert);
        const id = await again([item], contextOf(item));
        assert.equal(await again([item], contextOf(item)), id);
        assert.deepEqual(await rowsOf("SELECT id FROM orders WHERE item = $1", item), [id]);
      }
    }
  });

  test("a try that the server still works on is waited for", async () => {
    const steps = new EventEmitter();
    const begun = once(steps, "begun");
    const goOn = once(steps, "go on");
    const slow = transaction(pool, async (database, item: string) => {
      const id = await insert(database, item);
      steps.emit("begun");
      await goOn;
      return id;
    });
    const first = slow(["slow"], contextOf("slow"));
    await begun;
    const second = transaction(pool, insert)(["slow"], contextOf("slow"));
    await until("the second waits", async () => (await rowsOf("SELECT 1 FROM pg_locks WHERE NOT granted")).length > 0);
    steps.emit("go on");
    assert.equal(await second, await first);
  });

  test("a transaction that fails leaves nothing, and what it throws is its outcome", async () => {
    const refuse = transaction(pool, async (database, item: string) => {
      await insert(database, item);
      throw new Rejection("sold out");
    });
    await assert.rejects(refuse(["refused"], contextOf("refused")), (error) => error instanceof Rejection);
    const swallow = transaction(pool, async (database, item: string) => {
      await insert(database, item);
      await insert(database, item).catch(() => {});
    });
    await assert.rejects(swallow(["swallowed"], contextOf("swallowed")), /transaction is aborted/);
    const unsendable = transaction(pool, async (database, item: string) => [await insert(database, item), () => {}]);
    await assert.rejects(unsendable(["function"], contextOf("function")), { code: "MK_VALUE_NOT_SENDABLE" });
    assert.deepEqual(await rowsOf("SELECT item FROM orders WHERE item IN ('refused', 'swallowed', 'function')"), []);
    assert.deepEqual(await rowsOf("SELECT key FROM maceken_effects WHERE key ~ 'refused|swallowed|function'"), []);
  });

  test("a function that ends the transaction itself is not run again, and one that releases its connection does no harm", async () => {
    const careless = transaction(pool, async (database, item: string) => {
      await database.query("BEGIN");
      await insert(database, item);
      await database.query("COMMIT");
      database.release();
    });
    for (let tries = 0; tries < 2; tries++)
      await assert.rejects(careless(["careless"], contextOf("careless")), /has ended the transaction itself/);
    assert.equal((await rowsOf("SELECT id FROM orders WHERE item = 'careless'")).length, 1);
    assert.equal(pool.idleCount, pool.totalCount, "each connection is back, once");
  });

  test("the server soon notices that a machine is lost, so that its transaction does not hold up the repetition", async () => {
    const settings = transaction(pool, async (database) => {
      const { rows } = await database.query(
        "SELECT name, setting FROM pg_settings WHERE name LIKE 'tcp_keepalives%' ORDER BY name",
      );
      return rows.map(({ setting }) => Number(setting));
    });
    const [count, idle, interval] = await settings([], contextOf("settings"));
    assert.ok(idle! + count! * interval! <= 30, `${idle} s, then ${count} times ${interval} s`);
  });

  test("keys are text of any kind, and each effect has its own", async () => {
    const echo = transaction(pool, (_, value: unknown) => ({ value, at: new Date(5), amounts: new Map([["ä", 1n]]) }));
    for (const [at, key] of ["'; DROP TABLE orders; --", "\\'", "%27;", "\0", "Zoë 🎲", "\ud800", "$1"].entries()) {
      for (const effect of ["a", "b'"]) {
        const first = await echo([`${effect} ${at}`], contextOf(key, effect));
        assert.deepEqual(await echo(["other"], contextOf(key, effect)), first);
        assert.equal(first.value, `${effect} ${at}`);
      }
    }
    await assert.rejects(async () => echo([1], contextOf("x".repeat(2_000))), { code: "MK_USAGE" });
  });

  test("calls wait for a missing table and a stopped server, notes say what to do, and done calls leave no key", async () => {
    const notes: Note[] = [];
    const effects = { book: transaction(pool, insert) };
    await using node = await startNode({
      app: appOf({ clerk: EffectUser }).outside(effects),
      name: "office",
      data: join(folder, "office"),
      onNote: (note) => notes.push(note),
    });
    const book = async (item: string, idempotencyKey?: string): Promise<number> =>
      (await node
        .client("clerk")
        .call(idempotencyKey === undefined ? "book" : { effect: "book", idempotencyKey }, item)) as number;
    const noted = (code: string) => notes.find((note) => note.code === code);
    await pool.query("ALTER TABLE maceken_effects RENAME TO hidden");
    const early = book("early");
    await until("a note about the table", () => noted("MK_DATABASE_TABLE"));
    assert.match(noted("MK_DATABASE_TABLE")!.message, /effect book waits: relation "maceken_effects" does not exist/);
    assert.ok((noted("MK_DATABASE_TABLE")!.fields as { remedy: string }).remedy.includes(effectsTable));
    await pool.query("ALTER TABLE hidden RENAME TO maceken_effects");
    await early;

    const many = Array.from({ length: 60 }, (_, at) => book(`many ${at}`));
    await Promise.any(many);
    await server.stop("immediate");
    const late = book("late", "order 17");
    await until("a note about the server", () => noted("MK_DATABASE_UNAVAILABLE"));
    await server.start();
    const ids = [...(await Promise.all(many)), await late];
    assert.equal(await book("whatever", "order 17"), await late);
    assert.deepEqual(
      await rowsOf("SELECT id FROM orders WHERE item ~ 'many|late' ORDER BY id"),
      ids.sort((a, b) => a - b),
    );
    await assert.rejects(async () => book("late"), /failed 1 time: duplicate key value violates/);
    await book("last");
    const left = await rowsOf(
      "SELECT key FROM maceken_effects WHERE key ~ '^book [0-9a-f]+[.]' OR key = 'book order 17'",
    );
    assert.ok(left.includes("book order 17") && left.length <= 3, String(left));
  });

  test("rows become messages once and in order, also those of a slow transaction; wrong ones hold up nothing", async () => {
    const Ledger = declaring(Recorder, { messages: { put: { from: "peers" } } });
    const start = (name: string) =>
      startNode({
        app: app({ version: 1 })
          .service("ledger", () => new Ledger())
          .service("database", () => new DatabaseMessages())
          .outside(postgresMessages(pool, { pollMs: 10 })),
        name,
        data: join(folder, name),
        onNote: () => {},
      });
    const notedBy = (node: MaceNode<unknown>) =>
      (nodeInternals(node).kernel.view.state.services.get("ledger") as Recorder).got;
    const write = (database: pg.ClientBase | pg.Pool, node: string, method: string, args: string) =>
      database.query("INSERT INTO maceken_messages (node, service, method, args) VALUES ($1, 'ledger', $2, $3)", [
        node,
        method,
        args,
      ]);

    await using first = await start("first");
    await using second = await start("second");
    const slow = await pool.connect();
    await slow.query("BEGIN");
    await write(slow, "first", "put", '["slow"]');
    await pool.query(
      `INSERT INTO maceken_messages (node, service, method, args)
        SELECT CASE at % 2 WHEN 0 THEN 'first' ELSE 'second' END, 'ledger', 'put', jsonb_build_array(at) FROM generate_series(1, 500) at`,
    );
    await write(pool, "first", "then", "[]");
    await write(pool, "first", "missing", "[]");
    await pool.query("INSERT INTO maceken_messages (node, service, method) VALUES ('first', 'nobody', 'put')");
    await write(pool, "first", "put", "[12345678901234567890]");
    await write(pool, "first", "put", '[{"at":"the end"}]');
    await until("all but the slow one", () => notedBy(first).length === 251 && notedBy(second).length === 250);
    await slow.query("COMMIT");
    slow.release();
    await until("the slow one", () => notedBy(first).length === 252);
    const numbers = Array.from({ length: 500 }, (_, at) => at + 1);
    assert.deepEqual(notedBy(first), [...numbers.filter((at) => at % 2 === 0), { at: "the end" }, "slow"]);
    assert.deepEqual(
      notedBy(second),
      numbers.filter((at) => at % 2 === 1),
    );
    const { dead } = nodeInternals(first).kernel.view.state;
    await until("dead letters", () => dead.size === 4);
    const reasons = [...dead.values()].map(({ error }) => error).join("\n");
    for (const reason of [/there is no method then/, /missing/, /nobody/, /12345678901234567890 would arrive as/])
      assert.match(reasons, reason);
    await until("an empty table", async () => (await rowsOf("SELECT id FROM maceken_messages")).length === 0);
  });

  test("the examples in docstrings that need a database run", async (t) => {
    const { hostname, port, username, pathname } = new URL(server.url);
    const environment = { PGHOST: hostname, PGPORT: port, PGUSER: username, PGDATABASE: pathname.slice(1) };
    Object.assign(process.env, environment);
    t.after(() => Object.keys(environment).forEach((name) => delete process.env[name]));
    t.mock.method(console, "log", () => {});
    const entries = publicEntries();
    const examples = docstringExamples(entries).filter(needsDatabase);
    assert.ok(examples.length > 0);
    const place = join(folder, "docstrings");
    mkdirSync(join(place, "node_modules"), { recursive: true });
    symlinkSync(join(repository, "node_modules/pg"), join(place, "node_modules/pg"));
    writeExamples(place, examples, entries, "", `${server.url}?copies=1`);
    for (const { module } of examples) await runExample(join(place, module), true);
    await (await surroundingsIn(place)).pool.end();
  });

  test("a copy of keys answers a join with a sum and a search, and a late copy does not bring a customer back", async () => {
    const page = readDocument("docs/recipes/totals-and-sql.md");
    const [tables, question] = codeBlocks(page).filter(({ language }) => language === "sql");
    await pool.query(tables!.text);
    const { effects, pool: own, default: desk } = await recipe(page, "desk.ts");
    const requested: { name: string; args: unknown[] }[] = [];
    const fakes = Object.fromEntries(
      Object.keys(effects).map((name) => [name, (...args: unknown[]) => void requested.push({ name, args })]),
    );
    let runs = 0;
    const run = ({ name, args }: (typeof requested)[number]) => effects[name]!(args, contextOf(`copy ${runs++}`, name));
    // The types of the program are in the page's text.
    await using system: any = await startSystem({ a: desk }, { effects: { a: fakes } });
    const org = system.client("a/orgs");
    const ticket = system.client("a/tickets");
    await org("acme").signUp("gold");
    await org("other").signUp("free");
    for (const effect of requested.splice(0)) await run(effect);

    await org("acme").open("1", "The printer is on fire");
    await org("acme").open("2", "No sound");
    await org("other").open("1", "Two printers");
    await ticket("acme", "1").work(10);
    system.crash("a");
    await system.advance("1 s");
    await ticket("acme", "1").work(5);
    await ticket("acme", "2").work(30);
    const copies = requested.splice(0);
    for (const effect of copies.toReversed()) await run(effect);
    assert.deepEqual(await rowsOf(question!.text), [
      ["free", 0],
      ["gold", 15],
    ]);

    await org("acme").leave();
    for (const effect of requested.splice(0)) await run(effect);
    await assert.rejects(run(copies.at(-1)!), /foreign key/);
    assert.deepEqual(await rowsOf("SELECT org FROM tickets"), ["other"]);
    await own.end();
  });

  test("the recipe moves the rows of an old outbox to the new one in their order", async () => {
    await pool.query("CREATE TABLE outbox (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, payload jsonb)");
    await pool.query(
      `INSERT INTO outbox (payload) SELECT jsonb_build_object('order', at) FROM generate_series(1, 50) at`,
    );
    for (let runs = 0; runs < 2; runs++) await pool.query(sqlOf(readDocument("docs/recipes/from-a-queue.md")));
    const moved = "DELETE FROM maceken_messages WHERE node = 'invoices' RETURNING id, args->>0";
    const rows = (await rowsOf(moved)) as [string, string][];
    rows.sort(([a], [b]) => Number(a) - Number(b));
    assert.deepEqual(
      rows.map(([, order]) => Number(order)),
      Array.from({ length: 50 }, (_, at) => at + 1),
    );
  });

  test("the queue by hand that examples/same-order compares ships what is paid, and else gives the goods back", async () => {
    const page = readDocument("examples/same-order/README.md");
    const place = join(folder, "queue");
    mkdirSync(join(place, "node_modules"), { recursive: true });
    symlinkSync(join(repository, "node_modules/pg"), join(place, "node_modules/pg"));
    writeFileSync(join(place, "postgres.ts"), readDocument("examples/same-order/postgres.ts"));
    writeFileSync(
      join(place, "warehouse.ts"),
      ["reserve", "ship", "release"]
        .map(
          (name) =>
            `export const ${name} = async (id: string) => { if (asked.push("${name} " + id) === 1) throw new Error("down"); };`,
        )
        .join("\n")
        .concat("\nexport const asked: string[] = [];"),
    );
    await pool.query("CREATE SCHEMA queue");
    process.env["DATABASE_URL"] = `${server.url}?options=-csearch_path%3Dqueue`;
    const load = async (name: string): Promise<any> => import(pathToFileURL(join(place, `${name}.ts`)).href);
    const queue = await load("postgres");
    const { asked } = await load("warehouse");
    const workAfterTime = async (id: string) => {
      await queue.pool.query("UPDATE orders SET due = now() WHERE id = $1", [id]);
      await queue.work();
    };
    await queue.pool.query(codeBlocks(page).find(({ language }) => language === "sql")!.text);
    for (const id of ["1", "2"]) await queue.place(id, "tea");
    await assert.rejects(queue.work(), /down/);
    await queue.work();
    await workAfterTime("1");
    await queue.pay("1");
    await queue.work();
    await workAfterTime("2");
    await queue.pay("2");
    await queue.work();
    await queue.pool.end();
    assert.deepEqual(asked, ["reserve 1", "reserve 2", "reserve 1", "ship 1", "release 2"]);
  });

  test("the guide's program writes and reads once, although its node is killed", async () => {
    const packages = join(folder, "node_modules");
    mkdirSync(packages);
    symlinkSync(repository, join(packages, "maceken"));
    symlinkSync(join(repository, "node_modules/pg"), join(packages, "pg"));
    const program = join(folder, "shop.ts");
    writeFileSync(program, modules(guide).get("shop.ts")!.text);
    const http = `127.0.0.1:${(await freePorts(1))[0]}`;
    const options = ["--name", "shop", "--data", join(folder, "shop"), "--http", http, "--audit", "rolling"];
    const node = new NodeProcess({
      name: "shop",
      command: [process.execPath, join(repository, "dist/bundle/maceken.js"), "run", program, ...options],
      environment: { DATABASE_URL: server.url },
      http,
      logFile: join(folder, "shop.log"),
    });
    const orders = client<ShopOrders>(`http://${http}/orders`, { deadlineMs: 60_000 });
    const booked = "SELECT id FROM orders WHERE item ~ 'killed' ORDER BY count";
    const pay = () => pool.query("UPDATE orders SET paid = true WHERE item ~ 'killed' AND NOT paid");
    node.start();
    try {
      const placed = Array.from({ length: 100 }, (_, at) => orders.place(`killed ${at}`, at));
      await until("some rows", async () => (await rowsOf(booked)).length > 20);
      await pay();
      await until("some messages", async () => (await orders.paidCount()) > 0);
      node.kill();
      const ids = await Promise.all(placed);
      await pay();
      assert.deepEqual(await rowsOf(booked), ids);
      await until("all are paid", async () => (await orders.paidCount()) >= ids.length);
      assert.equal(await orders.paidCount(), ids.length);
      assert.deepEqual([node.kills, node.ownExits], [1, []]);
    } finally {
      node.stop();
    }
  });
});

/** Closes the connection at its statement number `at`: before the server gets it, or when it has done it. */
function cutAt(database: pg.PoolClient, at: number, lost: "statement" | "answer"): void {
  const query = database.query.bind(database) as (...args: unknown[]) => Promise<unknown>;
  let count = 0;
  database.query = (async (...args: unknown[]) => {
    const isLast = count++ === at;
    if (isLast && lost === "answer") await query(...args);
    if (isLast) database.connection.stream.destroy();
    return query(...args);
  }) as typeof database.query;
}
