/**
 * Goal: a node whose log is in PostgreSQL goes on elsewhere when its process or its machine is lost, without losing an answered request; and
 * one that was shut out answers nothing more (K1, K2, K5). Method: the published command, on a primary with a synchronous replica. Each process
 * has a directory for temporary files of its own, as on a machine of its own. Owners are suspended and killed, and the database is.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { browserClient } from "#maceken/browser/browser.js";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { relay } from "#maceken/node/server/http-server.js";
import { events, hears, listened, serve, shows } from "../browser/live-harness.ts";
import { call, Folder, type Started } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

/** A service that remembers what it was told. */
export const ledger = `import { app, persistent, Service, type Messages } from "maceken";
persistent(URL, { encode: String, decode: (text) => new URL(text) });
export class Ledger extends Service {
  static readonly messages: Messages<Ledger> = { add: true, all: { readOnly: true }, last: { readOnly: true }, busy: true, later: true };
  seen: string[] = [];
  latest = new URL("seen:nothing");
  add(id: string) { this.latest = new URL("seen:" + id); return this.seen.push(id); }
  all() { return this.seen; }
  last() { return this.latest.pathname; }
  busy(ms: number) { for (const end = Date.now() + ms; Date.now() < end; ); return this.seen.push("busy"); }
  later(count: number) { for (let i = 0; i < count; i++) this.turn.schedule(this.add, 10, "later " + i); }
}
export default app({ version: 1 }).service("ledger", () => new Ledger());
`;

const withList = `import { app, list, Service } from "maceken";
export class Org extends Service {
  static readonly messages = { name: { readOnly: true }, tickets: { readOnly: true } };
  name() { return this.turn.self.key; }
  tickets() { return Ticket.lists.all().page().rows; }
}
export class Ticket extends Service {
  static readonly messages = { set: true, get: { readOnly: true } };
  static readonly lists = { all: list((ticket: Ticket) => ({ row: ticket.title })) };
  title = "";
  set(title: string) { this.title = title; }
  get() { return this.title; }
}
export default app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tickets/:id", Ticket, { needsOwner: false });
`;

export function testNodes(servers: () => PostgresPair): void {
  let pair: PostgresPair;
  const folder = new Folder();
  folder.write("ledger.ts", ledger);
  folder.write("newer.ts", ledger.replace("version: 1", "version: 2"));
  before(() => {
    pair = servers();
  });

  const start = (machine: string, name: string, ...more: string[]): Started =>
    startApp("ledger.ts", machine, name, ...more);
  const startApp = (file: string, machine: string, name: string, ...more: string[]): Started => {
    const TMPDIR = join(folder.path, machine);
    mkdirSync(TMPDIR, { recursive: true });
    const args = ["run", file, "--name", name, "--log", pair.url, "--audit", "rolling", ...more];
    if (!more.includes("--http")) args.push("--http", "0");
    return folder.start(args, { TMPDIR });
  };
  /** Repeated while the node refuses it (503), as it may when the machine is too busy for the beats. */
  const ask = async (url: string, path: string, ...args: unknown[]): Promise<unknown> => {
    for (;;) {
      const { status, body } = await call(url, path, ...args);
      if (status === 200) return body;
      assert.equal(status, 503, JSON.stringify(body));
      await delay(20);
    }
  };
  const add = (url: string, id: string): Promise<unknown> => ask(url, "/ledger/add", id);
  /** The answer, or why there is none. */
  const attempt = (url: string, path: string, ...args: unknown[]): Promise<unknown> =>
    call(url, path, ...args).then(
      ({ status, body }) => (status === 200 ? body : status),
      () => "none",
    );

  test("an owner that was suspended while another took over answers neither writes nor reads, and ends", async () => {
    const first = start("a", "bank");
    const one = await first.url();
    await add(one, "1");
    const refused = await start("b", "bank", "--wait", "0").ended;
    assert.equal(refused.code, exitCode.directoryLocked, refused.stderr);
    assert.match(
      refused.stderr,
      new RegExp(`MK_DIRECTORY_LOCKED: the log of bank in \\S+ is in use by process ${first.child.pid} on `),
    );

    const second = start("b", "bank");
    await second.until(new RegExp(`this process is a standby: bank runs as process ${first.child.pid} on `), "stderr");
    // Longer than a lease.
    await ask(one, "/ledger/busy", 1_500);
    assert.deepEqual(await ask(one, "/ledger/all"), ["1", "busy"]);
    assert.equal(second.stdout, "", "nobody takes over for a long turn");

    first.child.kill("SIGSTOP");
    const late = [attempt(one, "/ledger/all"), attempt(one, "/ledger/add", "late"), attempt(one, "/ledger/all")];
    const two = await second.url();
    await add(two, "2");
    first.child.kill("SIGCONT");
    const { code, stderr } = await first.ended;
    assert.equal(code, exitCode.directoryLocked, stderr);
    assert.match(stderr, /^MK_LOG_TAKEN_OVER: /m);
    for (const answer of await Promise.all(late)) assert.ok(answer === "none" || answer === 503, String(answer));
    assert.deepEqual(await ask(two, "/ledger/all"), ["1", "busy", "2"]);
    await second.kill("SIGTERM");
  });

  test("what was answered is there after a kill, on the standby that takes over; thousands of pending timers take few commits", async () => {
    const first = start("a", "shop");
    const one = await first.url();
    const standbys = ["b", "c"].map((machine) => start(machine, "shop", "--standby-reads"));
    const follows = (owner: Started) => new RegExp(`standby: shop runs as process ${owner.child.pid} on `);
    for (const each of standbys) await each.until(follows(first), "stderr");
    const answered: string[] = [];
    await ask(one, "/ledger/later", 3_000);
    const clients = Array.from({ length: 8 }, async (_, client) => {
      for (let at = 0; ; at++) {
        const id = `${client} ${at}`;
        const answer = await attempt(one, "/ledger/add", id);
        if (answer === "none") return;
        if (answer !== 503) answered.push(id);
      }
    });
    await delay(300);
    await first.kill("SIGKILL");
    await Promise.all(clients);
    const commits = async (): Promise<number> =>
      Number((await pair.primary.run("SELECT seq FROM maceken_nodes WHERE node = 'shop'"))[0]!["seq"]);
    const before = await commits();
    const winner = await Promise.race(standbys.map((each) => each.url().then(() => each)));
    const two = await winner.url();
    const all = async (): Promise<string[]> => (await ask(two, "/ledger/all")) as string[];
    while ((await all()).filter((id) => id.startsWith("later")).length < 3_000) await delay(50);
    const took = (await commits()) - before;
    assert.ok(took < 500, `${took} commits for 3,000 timers that may have ended the process`);
    const seen = await all();
    assert.equal(new Set(seen).size, seen.length, "nothing is done twice");
    assert.deepEqual(
      answered.filter((id) => !seen.includes(id)),
      [],
    );

    const other = standbys.find((each) => each !== winner)!;
    await other.until(follows(winner), "stderr");
    await winner.kill("SIGTERM");
    assert.deepEqual(await ask(await other.url(), "/ledger/all"), seen);

    const newer = startApp("newer.ts", "d", "shop", "--take-over");
    assert.equal((await other.ended).code, exitCode.ok, "it stops because the newer version asks for the log");
    assert.deepEqual(await ask(await newer.url(), "/ledger/all"), seen);
    await newer.kill("SIGTERM");
  });

  test("a standby answers what only reads, with the age of its state, and names the node's process for the rest", async () => {
    const port = String((await freePorts(1))[0]);
    const first = start("a", "read");
    const one = await first.url();
    await add(one, "1");
    const standby = start("a", "read", "--standby-reads", "--http", port);
    await standby.until(/standby: read runs/, "stderr");
    const url = `http://127.0.0.1:${port}`;
    await until("the standby is ready", async () => (await fetch(`${url}/readyz?standby`)).status === 200);
    let response = await fetch(`${url}/ledger/all`);
    assert.deepEqual(await response.json(), ["1"]);
    assert.ok(Number(response.headers.get("maceken-age-ms")) > 0);
    const last = async (): Promise<unknown> => (await fetch(`${url}/ledger/last`)).json();
    assert.equal(await last(), "1", "a value of `persistent`");
    await add(one, "2");
    await until("the last value is 2", async () => (await last()) === "2");
    const refused = await call(url, "/ledger/add", "3");
    assert.deepEqual([refused.status, refused.body.code], [503, "MK_HELD_BACK"]);
    assert.match(refused.body.message, new RegExp(`read runs as process ${first.child.pid} on `));
    const pages = ["/livez", "/readyz", "/readyz?standby"].map(async (page) => (await fetch(url + page)).status);
    assert.deepEqual(await Promise.all(pages), [200, 503, 200]);
    response = await fetch(`${url}/metrics`);
    assert.match(await response.text(), /^maceken_standby_age_seconds \d/m);
    const statusOf = async (TMPDIR: string) =>
      (await folder.start(["status", "read", "--log", pair.url], { TMPDIR: join(folder.path, TMPDIR) }).ended).stdout;
    assert.match(
      await statusOf("a"),
      new RegExp(`^pid +${first.child.pid}$`, "m"),
      "the node is asked, and not the standby beside it",
    );
    await standby.kill("SIGTERM");
    await first.kill("SIGTERM");
  });

  test("a standby answers reads of keys, leaves lists to the owner, and reads them once it has taken over", async (t) => {
    folder.write("lists.ts", withList);
    const first = startApp("lists.ts", "a", "lists");
    await ask(await first.url(), "/orgs/acme/tickets/1/set", "printer");
    const [port] = await freePorts(1);
    const standby = startApp("lists.ts", "b", "lists", "--standby-reads", "--http", String(port));
    await standby.until(/standby: lists runs/, "stderr");
    const url = `http://127.0.0.1:${port}`;
    await until("the standby reads", async () => (await fetch(`${url}/readyz?standby`)).ok);
    assert.equal(await ask(url, "/orgs/acme/tickets/1/get"), "printer");
    assert.equal(await ask(url, "/orgs/acme/name"), "acme");
    const refused = await call(url, "/orgs/acme/tickets");
    assert.deepEqual([refused.status, refused.body.code], [503, "MK_HELD_BACK"]);
    await hears(await events(t, `${url}/orgs/acme/tickets/1/get`), "printer");
    const beginMs = performance.now();
    const heard = await events(t, `${url}/orgs/acme/tickets`);
    await until("the listener is sent away", () => heard.isOver);
    assert.ok(performance.now() - beginMs < 40_000, "before the request's lifetime is over");
    const page = listened(t, (browserClient(url) as any).orgs("acme").tickets.live());
    await first.kill("SIGTERM");
    await shows(page, ["printer"]);
    await standby.kill("SIGTERM");
  });

  test("a page listens at a standby, sees its own writes there, and goes on when the standby takes over", async (t) => {
    const first = start("a", "live");
    let writesTo = await first.url();
    const [port] = await freePorts(1);
    const standby = start("b", "live", "--standby-reads", "--http", String(port));
    await standby.until(/standby: live runs/, "stderr");
    // A load balancer that gives the standby nothing but the requests that listen.
    const url = await serve(t, (request, response) =>
      relay(request, response, {
        host: "127.0.0.1",
        port: request.url!.startsWith("/-/") ? port! : Number(new URL(writesTo).port),
      }),
    );
    const api: any = browserClient(url);
    const all = listened<string[]>(t, api.ledger.all.live());
    await shows(all, []);
    for (const id of ["1", "2", "3"]) {
      await api.ledger.add(id);
      assert.equal(all.now().value!.at(-1), id);
    }
    await add(writesTo, "4");
    await shows(all, ["1", "2", "3", "4"]);
    await hears(await events(t, `http://127.0.0.1:${port}/ledger/last`), 'data: "4"');
    await first.kill("SIGKILL");
    writesTo = await standby.url();
    await add(writesTo, "5");
    await shows(all, ["1", "2", "3", "4", "5"]);
    await standby.kill("SIGTERM");
  });

  test("while the database is away requests are refused, and those before are answered when it is back", async (t) => {
    const node = start("a", "away");
    const url = await node.url();
    // The node says the same where the machine was too busy for its beats before: its notes do not tell when this is true.
    const isReady = async (): Promise<boolean> => (await fetch(`${url}/readyz`)).status === 200;
    t.after(() => pair.primary.signal("SIGCONT"));
    await add(url, "before");
    pair.primary.signal("SIGSTOP");
    const under = [attempt(url, "/ledger/add", "meanwhile"), attempt(url, "/ledger/all")];
    await until("the node says that it is held back", async () => !(await isReady()));
    assert.equal(await attempt(url, "/ledger/add", "refused"), 503);
    await node.until(/MK_HELD_BACK.*the database of the log does not answer/, "stderr");
    pair.primary.signal("SIGCONT");
    assert.equal(await under[0], 2);
    await until("the node is ready again", isReady);
    await node.until(/answers again/, "stderr");
    assert.deepEqual(await ask(url, "/ledger/all"), ["before", "meanwhile"]);
    assert.equal((await node.kill("SIGTERM")).code, exitCode.ok);
  });
}
