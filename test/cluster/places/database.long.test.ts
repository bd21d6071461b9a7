/**
 * Goal: nodes and parts whose logs are in one database find each other there, whatever happens to them, to the database and to its hints; and a start that
 * does not fit the stored number of parts changes nothing. Method: real PostgreSQL, with a schema for each test. Nodes run in this process, unless
 * they are suspended or of an older version.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { isIPv4 } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { logTables } from "#maceken/database/tables.js";
import { type MaceKenError, type NodeOptions, startNode } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { nodeInternals } from "#maceken/node/node.js";
import { ownAddresses } from "#maceken/node/discovery/own-addresses.js";
import { claimPartsInDatabase, partsInDatabase } from "#maceken/node/discovery/parts-table.js";
import { call, Folder, servicesModule } from "../../lib/harness.ts";
import { lastRelease } from "../../fixtures/releases.ts";
import { forRelease, Installation } from "../../lib/installation.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { createPair, findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { appOf, Talker, upTo } from "../../lib/services.ts";
import { until } from "../../lib/until.ts";
import { carts, keyIn, outside } from "../carts.ts";

const isHere = findPostgres() !== undefined || process.env["CI"] !== undefined;
const talker = appOf({ talker: Talker });

/** Repeats calls that are refused because the database is away, or the machine is too busy for the beats. */
function patient(client: any): Record<"tell" | "ask" | "look", (...args: unknown[]) => Promise<any>> {
  const repeated =
    (method: string) =>
    async (...args: unknown[]) => {
      for (; ; await delay(20))
        try {
          return await client[method](...args);
        } catch (error) {
          if ((error as MaceKenError).code !== "MK_HELD_BACK") throw error;
        }
    };
  return { tell: repeated("tell"), ask: repeated("ask"), look: repeated("look") };
}

describe("places in PostgreSQL", { skip: !isHere && "PostgreSQL is not installed" }, () => {
  let server: PostgresServer;
  let schemas = 0;
  const folder = new Folder();
  folder.writeApp("talker.ts", { talker: Talker });
  const older = new Installation(lastRelease(), "0.2.0");
  const temporary = scratchDirectory("places");
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
  });
  after(() => server?.remove());

  /** An empty schema. Its nodes end with the test. */
  async function site(t: TestContext, at = server, url = `${at.url}?copies=1`) {
    const schema = `site${++schemas}`;
    await at.run(`CREATE SCHEMA ${schema}`);
    const log = `${url}&options=-csearch_path%3D${schema}`;
    const notes: Note[] = [];
    const running: { stop(): Promise<void> }[] = [];
    const { TMPDIR = tmpdir() } = process.env;
    process.env["TMPDIR"] = temporary;
    const stopAll = () => Promise.all(running.splice(0).map((node) => node.stop()));
    t.after(() => stopAll().finally(() => (process.env["TMPDIR"] = TMPDIR)));
    const start = async (name: string, options: Partial<NodeOptions<any>> = {}) => {
      const node = await startNode<any>({ app: talker, name, log, onNote: (note) => notes.push(note), ...options });
      running.push(node);
      return Object.assign(node, { talker: patient(node.client("talker")) });
    };
    const sql = (...statements: string[]) => at.run(`SET search_path = ${schema}`, ...statements);
    // A busy machine may cause these.
    const warnings = () => notes.filter(({ level, code }) => level !== "info" && !/SLOW|HELD_BACK/.test(code ?? ""));
    return { schema, log, notes, start, stopAll, sql, warnings };
  }

  type Node = Awaited<ReturnType<Awaited<ReturnType<typeof site>>["start"]>>;

  /** Each sends the other a message, and has heard all of the other's. */
  async function talk(one: Node, other: Node): Promise<void> {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      const told: number = await from.talker.tell(to.name);
      await until(`${to.name} hears ${from.name}`, async () => (await to.talker.look()).heard.length >= told);
      assert.deepEqual((await to.talker.look()).heard, upTo(told));
    }
  }

  const both = (start: (name: string, options: Partial<NodeOptions<any>>) => Promise<Node>) =>
    Promise.all([start("a", { peers: { b: null } }), start("b", { peers: { a: null } })]);

  test("two nodes need no address and no key, and both may move at once; they keep no connection for it", async (t) => {
    const { start, stopAll, warnings, sql } = await site(t);
    await talk(...(await both(start)));
    assert.deepEqual(warnings(), []);
    await stopAll();
    await talk(...(await both(start)));
    const open = "SELECT FROM pg_stat_activity WHERE application_name = 'maceken places'";
    await until("the connections are closed", async () => (await sql(open)).length === 0);
  });

  test("a node that only listens is found, at an address that other machines can reach", async (t) => {
    const { start, sql } = await site(t);
    const a = await start("a", { peers: { b: null } });
    const b = await start("b", { listen: "0.0.0.0:0", accept: "any" });
    await talk(a, b);
    const place = {
      host: ownAddresses(undefined).find(isIPv4) ?? "127.0.0.1",
      port: b.address.listen!.port,
      key: b.key,
    };
    assert.deepEqual(await sql("SELECT host, port, key FROM maceken_places WHERE node = 'b'"), [place]);
  });

  test("a given address wins, and a given key rules out a namesake", async (t) => {
    const { start, warnings } = await site(t);
    const namesake = await start("b", { listen: "127.0.0.1:0", accept: "any" });
    const [port] = await freePorts(1);
    const data = join(temporary, "b");
    const peers = { c: `127.0.0.1:${port}` };
    const b = await start("b", { log: undefined, data, listen: "127.0.0.1:0", accept: "any", peers });
    const c = await start("c", { listen: peers.c, peers: { b: `#${b.key}` } });
    await c.talker.tell("b");
    await until("b hears c", async () => (await b.talker.look()).heard.length === 1);
    const a = await start("a", { peers: { b: `127.0.0.1:${b.address.listen!.port}` } });
    await a.talker.tell("b");
    await until("b hears a", async () => (await b.talker.look()).heard.length === 2);
    assert.deepEqual((await namesake.talker.look()).heard, []);
    assert.deepEqual(
      warnings().filter(({ code }) => code !== undefined),
      [],
    );
  });

  test("a node that is neither in the database nor known by its key is told why it is refused", async (t) => {
    const { start, notes } = await site(t);
    const a = await start("a", { peers: { b: null } });
    const peers = { a: `127.0.0.1:${a.address.listen!.port}` };
    await start("b", { log: undefined, data: join(temporary, "stranger"), peers });
    await until("the refusal", () => notes.some(({ code }) => code === "MK_PEER_UNPINNED"));
  });

  const damages: Readonly<Record<string, string>> = {
    "lost rows": "DELETE FROM maceken_places",
    "a lost table": "DROP TABLE maceken_places",
    "wrong ports": "UPDATE maceken_places SET port = 70000",
    "wrong keys": "UPDATE maceken_places SET key = 'wrong'",
  };
  for (const [what, statement] of Object.entries(damages))
    test(`owners repair ${what}`, async (t) => {
      const { start, sql } = await site(t);
      const a = await start("a", { peers: { b: null } });
      await until("a has a place", async () => (await sql("SELECT FROM maceken_places").catch(() => [])).length > 0);
      await sql(statement);
      await talk(a, await start("b", { peers: { a: null } }));
      const own = `SELECT FROM maceken_places WHERE port = ${a.address.listen!.port} AND key = '${a.key}'`;
      await until("the row is right", async () => (await sql(own)).length === 1);
    });

  test("a node that was removed leaves no place, and a new one of its name is refused by its pinned key", async (t) => {
    const { start, sql, notes } = await site(t);
    const [a, b] = await both(start);
    await talk(a, b);
    await b.stop();
    await sql(...["nodes", "files", "pieces"].map((table) => `DELETE FROM maceken_${table} WHERE node = 'b'`));
    const c = await start("c", { peers: { b: null } });
    const again = await start("b", { peers: { a: null, c: null } });
    await talk(c, again);
    await until("the refusal", () => notes.some(({ code }) => code === "MK_PEER_KEY_CHANGED"));
    assert.notEqual(nodeInternals(a).kernel.view.peers.reachOf("b").state, "connected");
  });

  test("nodes go on after `restore --log`", async (t) => {
    const { start, stopAll, log } = await site(t);
    await talk(...(await both(start)));
    await stopAll();
    const { code, stderr } = await folder.run("restore", "--log", log);
    assert.equal(code, 0, stderr);
    const [a] = await both(start);
    await until("they are connected", () => nodeInternals(a).kernel.view.peers.reachOf("b").state === "connected");
  });

  test("a connection to a process that is lost is given up when its standby has taken over", async (t) => {
    const { start, log } = await site(t);
    // It does not dial, so only its new place shows that the connection is dead.
    const args = ["run", "talker.ts", "--name", "b", "--log", log, "--http", "0", "--listen", "127.0.0.1:0"];
    const first = folder.start([...args, "--accept", "any"]);
    const url = await first.url();
    const standby = folder.start([...args, "--accept", "any"]);
    t.after(() => Promise.all([first.kill("SIGKILL"), standby.kill("SIGKILL")]));
    const a = await start("a", { peers: { b: null } });
    await a.talker.ask("b");
    await until("b answers", async () => (await a.talker.look()).answers.length === 1);
    await standby.until(/is a standby/, "stderr");
    assert.equal((await call(url, "/talker/look")).status, 200);
    first.child.kill("SIGSTOP");
    // Nothing waits for b, so a would never ask whether it lives.
    await call(await standby.url(), "/talker/tell", "a");
    await until("a hears the standby", async () => (await a.talker.look()).heard.length === 1);
  });

  test("a node that moves during an outage or after a failover is found", async (t) => {
    const { primary, replica, url } = await createPair({ fsync: "off" });
    const { start, stopAll, sql, notes } = await site(t, primary, `${url}?copies=1`);
    t.after(() => Promise.all([primary.remove(), replica.remove()]));
    const [a, b] = await both(start);
    await talk(a, b);
    await b.stop();
    await primary.stop();
    const starting = start("b", { listen: "127.0.0.1:0", accept: "any", waitForDirectoryMs: 120_000 });
    await primary.start();
    const second = await starting;
    await talk(a, second);
    await sql("DELETE FROM maceken_places");
    await primary.stop();
    replica.promote();
    const rows = `SELECT FROM site${schemas}.maceken_places WHERE node IN ('a', 'b')`;
    await until(
      "both have published again",
      async () => (await replica.run(rows)).length === 2,
      () => notes.map(({ message }) => message).join("\n"),
    );
    await second.stop();
    const third = await start("b", { listen: "127.0.0.1:0", accept: "any" });
    await talk(a, third);
    await stopAll();
  });

  test("a role that may not create tables runs nodes with addresses as before, and is told what others need", async (t) => {
    const { start, sql, schema, log, warnings } = await site(t);
    const grants = [`USAGE ON SCHEMA ${schema}`, `SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema}`];
    await sql(logTables, "CREATE ROLE modest LOGIN", ...grants.map((each) => `GRANT ${each} TO modest`));
    const modest = { log: log.replace("postgres@", "modest@") };
    await assert.rejects(start("carts", { ...modest, app: carts(), part: "0/2" }), { code: "MK_DATABASE_TABLE" });
    const [port] = await freePorts(1);
    const a = await start("a", { ...modest, peers: { b: `127.0.0.1:${port}` } });
    const withKey = { ...modest, listen: `127.0.0.1:${port}`, peers: { a: `#${a.key}` } };
    const b = await start("b", withKey);
    await talk(a, b);
    // Now the tables are there, but not for this role.
    await start("other", { app: carts(), parts: 2 });
    await b.stop();
    await talk(a, await start("b", withKey));
    assert.deepEqual(
      warnings().filter(({ code }) => code !== undefined),
      [],
    );
    await start("c", { ...modest, peers: { d: null } });
    await until("the warning", () => warnings().some(({ code }) => code === "MK_DATABASE_TABLE"));
  });

  test("a node of the last release in the same tables reaches one that seeks it", async (t) => {
    const { start, log } = await site(t);
    writeFileSync(join(older.directory, "services.ts"), forRelease(servicesModule));
    const text = 'import { appOf, Talker } from "./services.ts"; export default appOf({ talker: Talker });';
    writeFileSync(join(older.directory, "talker.ts"), text);
    older.env["TMPDIR"] = temporary;
    const [port] = await freePorts(1);
    const old = await older.node("talker.ts", "old", undefined, "--log", log, "--peer", `a=127.0.0.1:${port}`);
    t.after(() => old.kill());
    const a = await start("a", { listen: `127.0.0.1:${port}`, peers: { old: `#${old.ready["key"]}` } });
    await start("carts", { app: carts(), parts: 2 });
    await a.talker.ask("old");
    await until("the answer", async () => (await a.talker.look()).answers.length === 1);
    assert.equal((await old.post("talker/tell", ["a"])).status, 200);
  });

  test("all parts and another node start at once in an empty database, and find each other", async (t) => {
    const { start, log, warnings } = await site(t);
    const parts = upTo(8).map((at) => start("carts", { app: carts(), part: `${at - 1}/8`, peers: { shop: null } }));
    const [shop] = await Promise.all([start("shop", { app: outside, peers: { carts: null } }), ...parts]);
    for (let index = 0; index < 8; index++)
      assert.equal(
        await (shop.client("cart") as any).ask(`carts/${keyIn(index, 8)}`, "ask", "shop/cart", "add", 1),
        index + 1,
      );
    assert.equal(await partsInDatabase(log, "carts"), 8);
    assert.equal(await partsInDatabase(log, "shop"), undefined);
    assert.deepEqual(
      warnings().filter(({ code }) => code !== undefined),
      [],
    );
  });

  test("a start that does not fit the parts is refused, and changes nothing", async (t) => {
    const { start, stopAll, sql } = await site(t);
    await start("carts", { app: carts(), parts: 4 });
    await Promise.all(["whole", "shop.1", "carts.4"].map((name) => start(name, { app: carts() })));
    await stopAll();
    const tables = () =>
      sql("SELECT node, epoch FROM maceken_nodes UNION SELECT node, parts FROM maceken_parts ORDER BY 1, 2");
    const before = await tables();
    const starts = [
      ["carts", "5/8", /is in 4 parts, not in 8 parts/],
      ["carts", "0/2", /is in 4 parts, not in 2 parts/],
      ["carts", undefined, /is in 4 parts, not in one piece/],
      ["carts.3", undefined, /is one of the 4 parts of carts/],
      ["carts.3", "1/2", /is one of the 4 parts of carts/],
      ["whole", "1/2", /is in one piece, not in 2 parts/],
      ["shop", "0/2", /has a node shop\.1/],
    ] as const;
    for (const [name, part, message] of starts)
      await assert.rejects(start(name, { app: carts(), part }), { code: "MK_PARTS_DIFFER", message });
    assert.deepEqual(await tables(), before);
  });

  test("of two numbers of parts at once one wins; a first start that failed and a removed node leave the name free", async (t) => {
    const { start, stopAll, sql, log } = await site(t);
    const counts = [2, 4, 2, 4, 2, 4];
    const claims = await Promise.allSettled(counts.map((count) => claimPartsInDatabase(log, "carts", count)));
    const stored = await partsInDatabase(log, "carts");
    assert.deepEqual(
      claims.map((claim) => (claim.status === "fulfilled" ? "claimed" : (claim.reason as MaceKenError).code)),
      counts.map((count) => (count === stored ? "claimed" : "MK_PARTS_DIFFER")),
    );
    await sql("DELETE FROM maceken_nodes");
    const { address } = await start("other", { http: "127.0.0.1:0" });
    const http = `127.0.0.1:${address.http!.port}`;
    await assert.rejects(start("carts", { app: carts(), http }), { code: "MK_ADDRESS_IN_USE" });
    await start("carts", { app: carts(), parts: 8 });
    await stopAll();
  });

  test("parts restore the row with their number if it is lost", async (t) => {
    const { start, stopAll, sql, log } = await site(t);
    await start("carts", { app: carts(), parts: 4 });
    await stopAll();
    await sql("DROP TABLE maceken_parts");
    for (const part of [undefined, "1/2", "5/8"] as const)
      await assert.rejects(start("carts", { app: carts(), part }), { code: "MK_PARTS_DIFFER" });
    await start("carts", { app: carts(), parts: 4 });
    await until("the row is back", async () => (await partsInDatabase(log, "carts")) === 4);
  });
});
