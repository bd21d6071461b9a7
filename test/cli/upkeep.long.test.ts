/**
 * Goal: an operator can give up a damaged key and create it again, purge erased data from a running or a stopped node, and restore
 * with paused effects. Method: the command line on real nodes whose keys sleep whenever they are idle, and a search of all files.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { call, Folder, type Started } from "../lib/harness.ts";

const program = `import { appendFileSync } from "node:fs";
import { app, effect, list, ref, Service, type DurableEvent, type Messages } from "maceken";
const effects = { mail: effect(async (_, text: string) => appendFileSync("mails", text)) };
export class Doc extends Service<typeof effects> {
  static readonly messages: Messages<Doc> = { write: { creates: true }, read: { readOnly: true }, send: true, remove: true, ask: true, die: true };
  static readonly lists = { all: list((doc: Doc) => ({ order: doc.id, row: doc.id }), { global: true }) };
  text = "";
  roles: Record<string, boolean> = {};
  readonly id: string;
  constructor(id: string) { super(); this.id = id; }
  write(text: string) { this.text = text; this.roles["role of " + this.id] = true; this.turn.schedule(this.send, "900 d"); }
  read() { return this.roles["role of " + this.id] ? this.text : "the role is lost"; }
  send() { void this.turn.outside("mail", this.id); }
  remove() { this.turn.erase(); }
  die() { process.kill(process.pid, "SIGKILL"); }
  ask() { void this.wait(); }
  private async wait() { await ref<Index>("shop/index").hold(); }
}
export class Index extends Service {
  static readonly messages: Messages<Index> = { count: { readOnly: true }, hold: true, held: { readOnly: true }, release: true };
  readonly waiting: DurableEvent<void>[] = [];
  async hold() { const event = this.turn.event<void>(); this.waiting.push(event); await event; }
  held() { return this.waiting.length; }
  release() { for (const event of this.waiting.splice(0)) event.resolve(); }
  count() { return [Doc.lists.all().count(), Doc.lists.all().page().rows.length]; }
}
export default app({ version: 1 }).service("index", () => new Index()).keyed("docs/:id", Doc).outside(effects);
`;

const ids = Array.from({ length: 8 }, (_, at) => `person${at}`);
const textOf = (id: string): string => `text of ${id};`.repeat(500);

class Docs extends Folder {
  node!: Started;
  url = "";

  async up(data: string, ...more: string[]): Promise<this> {
    this.write("docs.ts", program);
    const args = ["run", "docs.ts", "--name", "shop", "--http", "0", "--data", data, ...more];
    this.node = this.start(args, { NODE_ENV: "development" });
    this.url = await this.node.url();
    return this;
  }

  async fill(): Promise<void> {
    // On a slow machine, a node in parts may answer 503 at first.
    const isWritten = async (id: string) => (await call(this.url, `/docs/${id}/write`, textOf(id))).status === 200;
    for (const id of ids) await until(`${id} is written`, () => isWritten(id));
    await until("all keys sleep", async () => (await this.json("status", "data")).sleep?.asleep === ids.length);
  }

  async read(id: string): Promise<string> {
    const { status, body } = await call(this.url, `/docs/${id}/read`);
    return status === 200 ? body : /MK_[A-Z_]+/.exec(JSON.stringify(body))![0];
  }

  async json(...args: string[]): Promise<any> {
    const { code, stdout, stderr } = await this.ask(...args, "--json");
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout);
  }

  /** Returns the places in which copies may remain. */
  async purge(): Promise<string[]> {
    return (await this.json("purge", "data")).copies.map(({ where }: { where: string }) => where);
  }

  /** Flips a bit in the sleeping key, and leaves the node stopped. */
  async damage(id: string): Promise<void> {
    await this.json("compact", "data");
    await this.node.kill("SIGTERM");
    const path = this.filesWith(`text of ${id}`).find((each) => each.includes("sorted-"))!;
    const bytes = readFileSync(path);
    bytes[bytes.indexOf(`text of ${id}`)]! ^= 1;
    writeFileSync(path, bytes);
  }

  filesWith(text: string): string[] {
    const paths = readdirSync(join(this.path, "data"), { recursive: true, encoding: "utf8" });
    try {
      return paths
        .map((path) => join(this.path, "data", path))
        .filter((path) => statSync(path).isFile() && readFileSync(path).includes(text));
    } catch (error) {
      // A merge has replaced a file meanwhile, and the new one is not in the listing.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
      return this.filesWith(text);
    }
  }
}

test("damage is reported unasked, costs one key in a backup, a restore and a merge, and that key can be created again", async () => {
  const docs = await new Docs().up("data");
  await docs.fill();
  await docs.damage("person3");
  const lost = [{ what: "the key docs/person3", key: "docs/person3" }];
  assert.deepEqual((await docs.json("restore", "data", "restored", "--skip-damaged")).lost, lost);

  await docs.up("data");
  const gauge = async (): Promise<string> =>
    /^maceken_sorted_damaged_files (\d+)$/m.exec(await (await fetch(`${docs.url}/metrics`)).text())![1]!;
  await docs.node.until(/error .*MK_LOG_DAMAGED.*a file of sleeping keys cannot be read whole/, "stderr");
  assert.equal(await gauge(), "1");
  for (const args of [
    ["backup", "data", "backup"],
    ["compact", "data"],
  ]) {
    assert.equal((await docs.ask(...args)).code, 4);
    assert.deepEqual((await docs.json(...args, "--skip-damaged")).lost, lost);
  }
  assert.deepEqual([await gauge(), (await docs.json("verify", "data")).lost], ["0", lost]);
  await docs.node.kill("SIGTERM");
  await docs.json("restore", "backup", "divided", "--parts", "2");

  for (const [data, ...forget] of [
    ["data", "docs/person3"],
    ["restored", "--all"],
    ["divided", "docs/person3"],
  ]) {
    await docs.up(data!, "--parts", data === "divided" ? "2" : "1");
    for (const id of ids) assert.equal(await docs.read(id), id === "person3" ? "MK_LOG_DAMAGED" : textOf(id));
    assert.equal((await docs.ask("forget", data!, "docs/person4")).code, 2);
    const { code, stdout, stderr } = await docs.ask("forget", data!, ...forget, "--json");
    assert.deepEqual([code, JSON.parse(stdout).forgotten], [0, ["docs/person3"]]);
    assert.match(stderr, /may still include forgotten keys/);
    await docs.json("compact", data!);
    assert.equal(await docs.read("person3"), "MK_NO_SUCH_KEY");
    assert.deepEqual((await docs.json("list", data!, "docs.all")).rows.length, 7);
    await call(docs.url, "/docs/person3/write", "new");
    assert.deepEqual([await docs.read("person3"), (await call(docs.url, "/index/count")).body], ["new", [8, 8]]);
    await docs.node.kill("SIGTERM");
  }
});

test("a purge lists lost data and rebuilds until they are over", async () => {
  const docs = await new Docs().up("data");
  await docs.fill();
  await docs.damage("person3");
  await docs.up("data");
  await docs.json("compact", "data", "--skip-damaged");
  for (const id of ["person2", "person4"]) await call(docs.url, `/docs/${id}/remove`);
  assert.ok((await docs.purge()).includes("lost"));
  await docs.json("forget", "data", "--all");
  await docs.node.kill("SIGTERM");
  await docs.json("list", "data", "docs.all", "--rebuild");
  assert.ok((await docs.purge()).includes("scans"));
  await docs.up("data");
  await until("the list is rebuilt", async () => !(await docs.purge()).includes("scans"));
  assert.ok(!(await docs.purge()).includes("lost"));
  for (const id of ["person2", "person3", "person4"]) assert.deepEqual(docs.filesWith(id), [], id);
});

test("a purge lists the notes about crashes until a clean stop", async () => {
  const docs = await new Docs().up("data");
  await call(docs.url, "/docs/person1/write", "");
  // Only a process that follows a crash writes down its inputs.
  await docs.node.kill("SIGKILL");
  await docs.up("data");
  await assert.rejects(call(docs.url, "/docs/person1/die"));
  await docs.node.ended;
  assert.ok((await docs.purge()).includes("crashes"));
  await docs.up("data");
  await call(docs.url, "/docs/person1/remove");
  assert.ok((await docs.purge()).includes("crashes"));
  assert.notDeepEqual(docs.filesWith("person1"), []);
  await docs.node.kill("SIGTERM");
  assert.ok(!(await docs.purge()).includes("crashes"));
  assert.deepEqual(docs.filesWith("person1"), []);
});

for (const [what, isRunning, ...more] of [
  ["a running node with an archive", true, "--archive", "archive"],
  ["a running node in parts", true, "--parts", "2"],
  ["a stopped node with an archive", false, "--archive", "archive"],
  ["a stopped node in parts", false, "--parts", "2"],
] as const)
  test(`a purge leaves nothing of erased keys in ${what}`, async () => {
    const docs = await new Docs().up("data", ...more);
    await docs.fill();
    await docs.json("backup", "data", "backup");
    const erased = ["person2", "person5", "person6"];
    for (const id of erased) await call(docs.url, `/docs/${id}/remove`);
    await until("the list is up to date", async () => (await call(docs.url, "/index/count")).body[0] === 5);
    if (!isRunning) await docs.node.kill("SIGTERM");
    assert.notDeepEqual(
      erased.flatMap((id) => docs.filesWith(id)),
      [],
    );
    const places = await docs.purge();
    assert.deepEqual(
      erased.flatMap((id) => docs.filesWith(id)),
      [],
    );
    assert.equal(places.includes("archive"), !isRunning || more[0] === "--archive");
    if (isRunning) await docs.node.kill("SIGTERM");
    await docs.json("verify", "data");
    await docs.up("data", ...more);
    for (const id of ids) assert.equal(await docs.read(id), erased.includes(id) ? "MK_NO_SUCH_KEY" : textOf(id));
    assert.deepEqual((await call(docs.url, "/index/count")).body, [5, 5]);
    if (more[0] !== "--archive") return;
    const { durable } = await docs.json("status", "data");
    await until(
      "the archive goes on",
      async () => (await docs.json("archive", "archive")).stretches.at(-1)?.to.turn >= durable,
    );
    const { gaps } = await docs.json("archive", "archive", "--verify");
    if (isRunning) assert.deepEqual(gaps, []);
  });

for (const parts of ["1", "2"])
  test(`no effect runs after a restore into ${parts} part(s) until it is resumed, and the operator is told how`, async () => {
    const docs = await new Docs().up("data");
    await docs.fill();
    await docs.json("backup", "data", "backup");
    await docs.node.kill("SIGTERM");
    const { stdout } = await docs.ask("restore", "backup", "restored", "--parts", parts);
    assert.match(stdout, /All effects are paused.*: maceken effects resume restored --all$/m);
    const pause = async (data: string) => /^paused effects +(.*)$/m.exec((await docs.ask("status", data)).stdout)?.[1];
    assert.equal(await pause("restored"), "all, until `maceken effects resume DIR --all`");
    const running = await docs.json("restore", "backup", "running", "--parts", parts, "--run-effects");
    assert.deepEqual([running.pausesEffects, await pause("running")], [undefined, undefined]);
    assert.equal((await docs.ask("restore", "backup", "both", "--run-effects", "--pause-effects")).code, 2);
    assert.match((await docs.ask("effects", "ls", "restored")).stdout, /paused until `effects resume`: every effect/);
    assert.equal((await docs.ask("effects", "resume", "restored", "mail")).code, 2);
    const [admin] = await freePorts(1);
    await docs.up("restored", "--parts", parts, "--admin", `${admin}`);
    assert.match((await pause("restored"))!, /mail.*, until `maceken effects resume DIR --all`/);
    const overview = await (await post(`http://127.0.0.1:${admin}/ask`, { command: "overview" })).text();
    assert.match(overview, /Every effect is paused.*a restore.*maceken effects resume DIR --all/);
    for (const id of ids) await call(docs.url, `/docs/${id}/send`);
    await delay(300);
    const mails = join(docs.path, "mails");
    assert.equal(existsSync(mails), false);
    await docs.json("effects", "resume", "restored", "mail");
    await until("all are sent", () => existsSync(mails) && readFileSync(mails, "utf8").length === ids.join("").length);
  });

test("a move loses nothing, so it pauses no effect unless it is asked to", async () => {
  const docs = await new Docs().up("data");
  await docs.fill();
  await docs.node.kill("SIGTERM");
  for (const [paused, from, to, ...more] of [
    [undefined, "data", "moved"],
    [undefined, "moved", "halves", "--parts", "2"],
    [[""], "halves", "quarters", "--parts", "4", "--pause-effects"],
  ] as const) {
    const { pausesEffects } = await docs.json("restore", from, to, "--retire", from, ...more);
    assert.deepEqual([pausesEffects, (await docs.json("status", to)).pausedEffects], [paused && true, paused]);
    await docs.up(to, ...more.slice(0, 2));
    await docs.node.kill("SIGTERM");
  }
});

test("a node whose lost keys have open calls can be restored into parts, and those parts again", async () => {
  const docs = await new Docs().up("data");
  await docs.fill();
  for (const id of ids) await call(docs.url, `/docs/${id}/ask`);
  await until("all calls wait", async () => (await call(docs.url, "/index/held")).body === ids.length);
  await until("all keys sleep", async () => (await docs.json("status", "data")).sleep?.asleep === ids.length);
  await docs.json("compact", "data");
  await docs.node.kill("SIGTERM");
  for (const path of docs.filesWith("").filter((each) => each.includes("sorted-"))) truncateSync(path, 100);
  const { lost } = await docs.json("restore", "data", "divided", "--parts", "2", "--skip-damaged");
  assert.ok(lost.length > 0);
  await docs.json("restore", "divided", "again");

  for (const data of ["divided", "again"]) {
    await docs.up(data, "--parts", "2");
    await until("the calls are answered", async () => (await call(docs.url, "/index/release")).status === 200);
    for (const id of ids) await until(`${id} is lost`, async () => (await docs.read(id)) === "MK_LOG_DAMAGED");
    await docs.json("forget", data, "docs/person3");
    assert.equal((await call(docs.url, "/docs/person3/write", "new")).status, 200);
    assert.equal((await docs.node.kill("SIGTERM")).code, 0, docs.node.stderr);
  }
});
