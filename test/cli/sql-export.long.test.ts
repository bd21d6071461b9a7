/**
 * Goal: `sql`, `export` and the kinds of `query` show the same keys wherever these are, and none that is being erased; they change nothing.
 * Method: real nodes whose keys sleep whenever they are idle, in one piece, in parts and in PostgreSQL, and commands as processes.
 */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { createPair, findPostgres } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { call, Folder, type Started } from "../lib/harness.ts";

const program = `import { app, list, persistent, ref, Service, type Messages } from "maceken";
class Money { constructor(readonly text: string) {} }
persistent(Money, { encode: (money) => money.text, decode: (text) => new Money(text) });
export class Org extends Service {
  static readonly messages: Messages<Org> = { fill: true, leave: true };
  plan = "";
  price = new Money("9.90");
  #secret = 7;
  constructor(readonly org: string) { super(); }
  async fill(plan: string, count: number) {
    this.plan = plan;
    await Promise.all(Array.from({ length: count }, (_, i) => ref(Ticket, this.org, String(i + 1)).open(i + 1)));
  }
  leave() { this.turn.erase(); }
}
export class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { open: true };
  static readonly lists = { all: list((t: Ticket) => ({ row: t.id })) };
  title = "=1+1 ü";
  minutes = 0;
  openedAt = new Date(0);
  closedAt: Date | undefined = undefined;
  tags = new Set(["a"]);
  timer: unknown;
  constructor(readonly org: string, readonly id: string) { super(); }
  open(minutes: number) { this.minutes = minutes; this.timer = this.turn.schedule(this.open, "1 d", 0); }
}
export class Plain extends Service {
  static readonly messages: Messages<Plain> = { set: true };
  value = 0;
  constructor(_key?: string) { super(); }
  set(value: number) { this.value = value; }
}
export default app({ version: 1 })
  .service("kinds", () => new Plain())
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket)
  .keyed("process/:id", Plain)
  .keyed("plains/:key", Plain, { wasUnnamed: true, sleep: true }).http({ exactPaths: false });
`;

const folder = new Folder();
folder.write("desk.ts", program);
const sum = "SELECT plan, sum(minutes) AS minutes FROM tickets JOIN orgs USING (org) GROUP BY 1 ORDER BY 1";
const sums = [
  { plan: "free", minutes: 3 },
  { plan: "pro", minutes: 6 },
];

async function text(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await folder.run(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}
const json = async (...args: string[]): Promise<any> => JSON.parse(await text(...args, "--json"));
const read = (path: string): string => readFileSync(join(folder.path, path), "utf8");
const linesIn = (path: string): any[] =>
  read(path)
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
const filesIn = (path: string): string[] => readdirSync(join(folder.path, path)).sort();

async function refusal(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await folder.run(...args);
  assert.deepEqual([code !== 0, stdout], [true, ""]);
  return stderr;
}

function start(file: string, ...place: string[]): Started {
  return folder.start(["run", file, "--name", "desk", "--http", "0", ...place], { NODE_ENV: "development" });
}

async function filled(...place: string[]): Promise<Started> {
  const node = start("desk.ts", ...place);
  const url = await node.url();
  for (const [path, ...args] of [
    ["/orgs/acme/fill", "pro", 3],
    ["/orgs/acme.com%2F%C3%BC/fill", "free", 2],
    ["/process/1/set", 5],
    ["/ann%40example.org/set", 6],
    ["/kinds/set", 8],
  ] as const)
    assert.equal((await call(url, path, ...args)).status, 200);
  return node;
}

before(async () => {
  const node = await filled("--data", "data");
  await until("the tickets sleep", async () => (await json("status", "data")).kinds[1].asleep === 5);
  assert.deepEqual(await json("sql", "data", sum), sums);
  await text("backup", "data", "backup");
  await node.kill("SIGTERM");
});

test("sql has a table for each kind and service, prints three formats, and reads a backup", async () => {
  const tables = await json("sql", "data");
  assert.deepEqual(
    tables.map(
      ({ name, rows, columns }: any) =>
        `${name} ${rows}: ${columns.map((each: any) => `${each.name} ${each.type}`).join(", ")}`,
    ),
    [
      "orgs 2: org VARCHAR, plan VARCHAR, price VARCHAR, #secret BIGINT",
      "tickets 5: org VARCHAR, id VARCHAR, title VARCHAR, minutes BIGINT, openedAt TIMESTAMP, closedAt VARCHAR, tags VARCHAR[], timer JSON",
      "process 1: id VARCHAR, value BIGINT",
      "plains 1: key VARCHAR, value BIGINT",
      "kinds 1: service VARCHAR, value BIGINT",
    ],
  );
  assert.equal(await text("sql", "backup", sum), "plan  minutes\nfree        3\npro         6\n2 rows\n");
  const open =
    "SELECT title, tags, timer->>'method' AS m FROM Tickets WHERE closedAt > now() OR openedAt < now() LIMIT 1";
  assert.equal(await text("sql", "data", open, "--csv"), `title,tags,m\n'=1+1 ü,"[""a""]",open\n`);
  assert.deepEqual(await json("sql", "data", "PIVOT orgs ON plan USING count(*) GROUP BY price"), [
    { price: "9.90", free: 1, pro: 1 },
  ]);
});

test("some columns are as in the whole table, also after an upgrade, and its note is printed once", async () => {
  await text("restore", "backup", "upgraded");
  folder.write(
    "desk.ts",
    program.replace("version: 1", "version: 2").replace("minutes = 0;", "minutes = 0; rank = 3;"),
  );
  const node = start("desk.ts", "--data", "upgraded");
  await node.url();
  await node.kill("SIGTERM");
  folder.write("desk.ts", program);
  const some = 'SELECT id, "#secret", price, rank, tags, timer FROM tickets JOIN orgs USING (org) ORDER BY org, id';
  const rows = await json("sql", "upgraded", some);
  assert.deepEqual([rows.length, rows[0]["#secret"], rows[0].rank], [5, 7, 3]);
  assert.deepEqual(rows, await json("sql", "upgraded", `SELECT * FROM (${some})`));
  assert.match(
    await refusal("sql", "upgraded", "SELECT minuts FROM tickets"),
    /^sleeping keys that are read as an earlier version .*: 5\nMK_QUERY_FAILED: [^]*"minutes"/,
  );
});

test("a statement changes nothing, reaches no file and loads no extension", async () => {
  const state = (): string[] =>
    filesIn("data").map((name) => `${name} ${statSync(join(folder.path, "data", name)).mtimeMs}`);
  const earlier = state();
  assert.match(await refusal("sql", "data", "DELETE FROM orgs"), /^MK_QUERY_FAILED: .*changes nothing/);
  assert.match(await refusal("sql", "data", "SELECT 1; SELECT 2"), /^MK_QUERY_FAILED: .*one query/);
  assert.match(await refusal("sql", "data", "COPY orgs TO 'data/orgs.csv'"), /^MK_QUERY_FAILED/);
  assert.match(await refusal("sql", "data", "FROM read_text('desk.ts')"), /^MK_QUERY_FAILED: Permission/);
  assert.match(await refusal("sql", "data", "FROM tikets"), /The tables are: orgs, tickets/);
  assert.match(await refusal("sql", "data", "SELEC 1"), /^MK_QUERY_FAILED: Parser Error/);
  assert.match(await refusal("sql", "data", " "), /^MK_USAGE: .*empty/);
  const settings = "SELECT DISTINCT value FROM duckdb_settings() WHERE name LIKE 'auto%_known_extensions'";
  assert.deepEqual(await json("sql", "data", settings), [{ value: "false" }]);
  symlinkSync(join(folder.path, "data"), join(folder.path, "link"));
  assert.match(await refusal("export", "data", "link/a/b"), /^MK_USAGE: .*lies in the data directory/);
  assert.deepEqual(state(), earlier);
});

test("an export has the rows of sql in each format, or those of one owner", async () => {
  await text("export", "data", "all");
  assert.deepEqual(filesIn("all"), ["kinds.jsonl", "orgs.jsonl", "plains.jsonl", "process.jsonl", "tickets.jsonl"]);
  const tickets = await json("sql", "data", "FROM tickets");
  assert.deepEqual(linesIn("all/tickets.jsonl"), tickets);
  assert.deepEqual(linesIn("all/plains.jsonl"), [{ key: "ann@example.org", value: 6 }]);
  assert.match(await refusal("export", "data", "all"), /^MK_DIRECTORY_NOT_EMPTY/);

  await text("export", "data", "acme", "--owner", "orgs/acme", "--format", "csv");
  assert.deepEqual(filesIn("acme"), ["orgs.csv", "tickets.csv"]);
  assert.equal(read("acme/orgs.csv"), 'org,plan,price,#secret\nacme,pro,"9.90",7\n');
  assert.match(read("acme/tickets.csv"), /^\ufefforg,id,title,.*\n(acme,"\d",'=1\+1 ü,\d,1970-.*\n){3}$/);
  for (const owner of ["orgs/acm", "orgs", "orgs/", "teams/acme", "orgs/acme/tickets/1", ""])
    assert.match(await refusal("export", "data", "nobody", "--owner", owner), /^MK_USAGE: .*owner/);
  assert.ok(!existsSync(join(folder.path, "nobody")));

  await text("export", "data", "it's", "--format", "parquet");
  const { DuckDBConnection } = await import("@duckdb/node-api");
  const parquet = await (await DuckDBConnection.create()).runAndReadAll(
    "SELECT sum(minutes)::INT, typeof(min(openedAt)), typeof(min(tags)) FROM read_parquet($1)",
    [join(folder.path, "it's/tickets.parquet")],
  );
  assert.deepEqual(parquet.getRows(), [[9, "TIMESTAMP", "VARCHAR[]"]]);
  assert.equal(filesIn("it's").length, 5);
});

/** Runs the command with a module that changes Node first. */
function runWith(patch: string, ...args: string[]) {
  folder.write(
    "patch.cjs",
    `const fs = require("fs"), Module = require("module"); ${patch}; Module.syncBuiltinESMExports();`,
  );
  return folder.start(args, { NODE_OPTIONS: "--require ./patch.cjs" }).ended;
}

test("an export that is killed or runs out of space does not look complete, and can be repeated", async () => {
  await runWith('fs.fsyncSync = () => process.kill(process.pid, "SIGKILL")', "export", "data", "cut");
  assert.match(filesIn("cut").join(), /^UNFINISHED-\w+$/);
  const full = 'fs.fsyncSync = () => { throw Object.assign(new Error("no space"), { syscall: "fsync" }) }';
  assert.match((await runWith(full, "export", "data", "cut")).stderr, /^MK_DIRECTORY_UNUSABLE: .*no space/);
  assert.deepEqual(filesIn("cut"), []);
  await text("export", "data", "cut");
  assert.equal(linesIn("cut/tickets.jsonl").length, 5);
});

test("without DuckDB, only a statement and Parquet fail, and say how to install it", async () => {
  const hide = `const find = Module._resolveFilename;
    Module._resolveFilename = (name, ...rest) => { if (name.includes("@duckdb")) throw new Error("Cannot find module '" + name + "'"); return find(name, ...rest); }`;
  for (const args of [
    ["sql", "data", "SELECT 1"],
    ["export", "data", "bare", "--format", "parquet"],
  ])
    assert.match((await runWith(hide, ...args)).stderr, /^MK_PACKAGE_MISSING: .*\n.*npm install @duckdb\/node-api\n$/);
  assert.equal((await runWith(hide, "sql", "data")).code, 0);
  assert.equal((await runWith(hide, "export", "data", "bare", "--format", "csv")).code, 0);
});

test("query knows paths and kinds, and a kind hides no service and no global", async () => {
  const expression = `[tickets.size, [...orgs.keys()], tickets.get("orgs/acme/tickets/2").minutes, tickets.has("orgs/acme"),
    services.get('orgs/"acme.com/ü"').plan, services.has("orgs/nobody"), services.get("ann@example.org").value,
    typeof process.pid, kinds.process.get("process/1").value, kinds.value, [...services.keys()].includes("orgs.--acme")]`;
  const paths = ["orgs/acme", 'orgs/"acme.com/ü"'];
  assert.deepEqual(await json("query", "data", expression), [
    5,
    paths,
    2,
    false,
    "free",
    false,
    6,
    "number",
    5,
    8,
    true,
  ]);
});

test("decimals and line ends reach a CSV file as they are, and a comparison without the class is pointed out", async () => {
  folder.write("desk.ts", program.replace("9.90", "-9.90").replace('plan = "";', 'plan = ""; code = "-5";'));
  await (await filled("--data", "refunds")).kill("SIGTERM");
  folder.write("desk.ts", program);
  await text("export", "refunds", "refunded", "--format", "csv");
  assert.match(read("refunded/orgs.csv"), /^acme,pro,'-5,-9\.90,7$/m);
  assert.equal(
    await text("sql", "refunds", "SELECT code, price AS p FROM orgs LIMIT 1", "--csv"),
    "code,p\n'-5,-9.90\n",
  );
  const rows = 'orgs.values().take(1).map(({ price }) => ({ price, all: [price], note: "a\\r\\nb" }))';
  for (const more of [[], ["--app", "desk.ts"]])
    assert.equal(
      await text("query", "refunds", rows, "--csv", ...more),
      'price,all,note\n-9.90,"[""-9.90""]","a\r\nb"\n',
    );
  const { stderr } = await folder.run("query", "refunds", "orgs.values().filter(({ price }) => price < 0)");
  assert.match(stderr, /^the query converts an instance of Money .* --app FILE\n$/);
});

test("nothing of an owner shows while it is being erased, and --at shows it before", async () => {
  const node = await filled("--data", "erasing");
  const url = await node.url();
  await call(url, "/orgs/gone/fill", "big", 1_500);
  await until("the tickets sleep", async () => (await json("status", "erasing")).kinds[1].asleep === 1_505);
  await call(url, "/orgs/gone/leave");
  await node.kill("SIGTERM");
  const log = await text("log", "erasing", "--last", "1000");
  const turn = Number(/^ *(\d+) .*orgs\/gone\.leave/m.exec(log)![1]);
  const at = ["--at", String(turn)];
  const expression = '[services.size > 100, tickets.size, tickets.has("orgs/gone/tickets/999")]';
  assert.deepEqual(await json("query", "erasing", expression, ...at), [true, 5, false]);
  assert.deepEqual(await json("sql", "erasing", "SELECT count(*) AS n FROM tickets", ...at), [{ n: 5 }]);
  assert.match(await refusal("export", "erasing", "gone", "--owner", "orgs/gone", ...at), /is erasing it/);
  await text("export", "erasing", "gone", "--owner", "orgs/gone", "--at", String(turn - 1));
  assert.equal(linesIn("gone/tickets.jsonl").length, 1_500);
});

test("parts are one node, also after its kinds were renamed", async () => {
  const place = ["--data", "parts", "--parts", "2"];
  await (await filled(...place)).kill("SIGTERM");
  assert.deepEqual(await json("sql", "parts", sum), sums);
  const renamed = program
    .replace('"orgs/:org", Org', '"teams/:team", Org, { was: "orgs/:org" }')
    .replace('"orgs/:org/tickets/:id", Ticket', '"teams/:team/cases/:id", Ticket, { was: "orgs/:org/tickets/:id" }');
  folder.write("desk.ts", renamed);
  const node = start("desk.ts", ...place);
  assert.equal((await call(await node.url(), "/teams/acme/cases/1/open", 11)).status, 200);
  await node.kill("SIGTERM");
  folder.write("desk.ts", program);
  assert.deepEqual(await json("sql", "parts", "SELECT sum(minutes) AS n FROM cases JOIN teams USING (team)"), [
    { n: 19 },
  ]);
  for (const [owner, rows] of [
    ["teams/acme", 3],
    ['orgs/"acme.com/ü"', 2],
  ] as const) {
    await text("export", "parts", `owner-${rows}`, "--owner", owner);
    assert.equal(linesIn(`owner-${rows}/cases.jsonl`).length, rows);
  }
  assert.match(await text("keys", "parts", "orgs/acme/tickets"), /^teams\/acme\/cases\/1 +cases/m);
  assert.match(await text("inspect", "parts", "teams/acme/cases/1.minutes"), /^11$/m);
  assert.equal((await json("list", "parts", "cases.all")).rows.length, 5);
  assert.deepEqual(
    await json("query", "parts", '[cases.size, kinds.tickets.get("teams/acme/cases/1").minutes]'),
    [5, 11],
  );
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";

test("sql and export read a log in a database", { skip }, async () => {
  const { primary, replica, url } = await createPair();
  after(() => Promise.all([primary.remove(), replica.remove()]));
  await (await filled("--log", url)).kill("SIGTERM");
  mkdirSync(join(folder.path, "elsewhere"));
  const elsewhere = (...args: string[]) =>
    folder.start([...args, "--log", url], { TMPDIR: join(folder.path, "elsewhere") }).ended;
  assert.deepEqual(JSON.parse((await elsewhere("sql", "desk", sum, "--json")).stdout), sums);
  assert.equal((await elsewhere("export", "desk", "from-log")).code, 0);
  assert.equal(linesIn("from-log/tickets.jsonl").length, 5);
});
