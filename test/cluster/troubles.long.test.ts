/**
 * Goal: a hung part, a part without a process, mixed versions and machines that cannot reach each other are each named with their cause in a
 * note, in `maceken status`, on the dashboard and in the metrics, and hold up nothing else. Method: four parts in two processes, with a directory
 * and with PostgreSQL. There, the connections between parts go through a proxy that can drop or refuse them. The alerts on these metrics
 * are tested in test/observe/monitoring.test.ts.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { startNode } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { call, type Started } from "../lib/harness.ts";
import { Carts, seriesOf } from "../cli/parts-app.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { carts, keyIn, scratch } from "./carts.ts";

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";

/** The event loop of a process with this is blocked while the file `blocked` exists. */
const blocker = `setInterval(() => {
  while (require("node:fs").existsSync("blocked")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
}, 50).unref();`;

/** A busy machine can make any turn slow, and the dashboard shows that for ten minutes. */
const warning = /^warn (?!\S+ ran for ).*/gm;
const isOfSlowTurn = ({ why }: { why: string }) => why.startsWith("it ran for ");

/** Parts 0 and 1 run in the process `near`, and parts 2 and 3 in `far`. */
class Site extends Carts {
  where: object = { data: "data" };
  /** The arguments that name the node. */
  node = ["data"];
  near!: Started;
  far!: Started;
  /** The environment in which `maceken status` runs. */
  observer: Record<string, string> = {};
  readonly #envs = new Map<string, Record<string, string>>();

  /** The environment of a process on a machine of this name, which runs `code` first. */
  machine(name: string, code: string): Record<string, string> {
    mkdirSync(join(this.path, name), { recursive: true });
    const rename = this.node.length === 1 ? "" : `require("node:os").hostname = () => "${name}";`;
    const own = `if (require("node:worker_threads").isMainThread) { ${code} }`;
    this.write(`${name}.cjs`, `${rename} ${own} require("node:module").syncBuiltinESMExports();`);
    const env = { TMPDIR: join(this.path, name), NODE_OPTIONS: `--require ./${name}.cjs` };
    this.#envs.set(name, env);
    return env;
  }

  async useDatabase(t: TestContext): Promise<PostgresServer> {
    const server = await PostgresServer.create({ fsync: "off" });
    t.after(() => server.remove());
    const log = `${server.url}?copies=1`;
    this.where = { log };
    this.node = ["carts", "--log", log];
    this.observer = this.machine("third", "");
    return server;
  }

  async begin(nearCode = "", farCode = blocker): Promise<void> {
    const start = readFileSync(join(this.path, "start.mjs"), "utf8");
    const onNote = `onNote: ({ level, message, fields }) => console.error(level, message, fields?.remedy ? "REMEDY" : "")`;
    this.write("start.mjs", start.replace('name: "carts",', `name: "carts", ${onNote},`));
    this.machine("far", farCode);
    [this.near] = await Promise.all([
      this.startParts([0, 1], this.where, this.machine("near", nearCode)),
      this.startFar(),
    ]);
  }

  async startFar(): Promise<void> {
    this.far = await this.startParts([2, 3], this.where, this.#envs.get("far"));
  }

  /** Waits until all parts answer and nothing needs attention, and forgets the notes so far. */
  async settle(): Promise<void> {
    for (const part of [0, 2]) await this.metricsOfAll(part);
    let notices = "";
    const isCalm = async () => {
      notices = (await this.attention(0)) + (await this.attention(2));
      return notices === "";
    };
    await until("nothing needs attention", isCalm, () => notices);
    await until("status is calm", async () => (await this.status()).missingParts.length === 0);
    this.near.stderr = "";
  }

  async status(): Promise<any> {
    return JSON.parse((await this.start(["status", ...this.node, "--json"], this.observer).ended).stdout);
  }

  async statusText(): Promise<string> {
    return (await this.start(["status", ...this.node], this.observer).ended).stdout;
  }

  async attention(part: number): Promise<string> {
    const { attention } = await this.dashboard(part, { command: "overview" });
    const notices = attention.filter((notice: any) => !isOfSlowTurn(notice));
    return notices.map(({ what, why, remedy }: any) => `${what}: ${why} ${remedy}`).join("\n");
  }

  /** Asserts that `near` reports parts 2 and 3 by every means, and that its own parts go on. */
  async assertMissing(cause: string, words: string, evidence: RegExp): Promise<void> {
    for (const part of [2, 3])
      await this.near.until(new RegExp(`^warn part ${part} of carts .* REMEDY`, "m"), "stderr");
    const warnings = this.near.stderr.match(warning)!;
    assert.equal(warnings.length, 2, this.near.stderr);
    for (const each of warnings) assert.match(each, new RegExp(`carts ${words}: .*${evidence.source}`));
    const series = new RegExp(`^maceken_parts_missing\\{part="[01]",name="carts",cause="${cause}"\\} 2$`, "gm");
    await until("the metrics show it", async () => (await this.metrics(0)).match(series)?.length === 2);

    const beginMs = performance.now();
    const [metrics, attention, ready] = await Promise.all([
      this.metrics(0),
      this.attention(1),
      fetch(`${this.admin[0]}/readyz`),
      this.call(this.keys[1]!, "add", 1),
    ]);
    assert.ok(performance.now() - beginMs < 2_900, "nothing waits three seconds for the missing parts");
    assert.equal(ready.status, 200);
    assert.deepEqual(seriesOf(metrics, "maceken_part_up"), { 0: 1, 1: 1, 2: 0, 3: 0 });
    assert.match(attention, new RegExp(`^Part 2 does not answer: part 2 ${words}: .*${evidence.source}`));
    assert.equal(attention.split("\n").length, 2, attention);

    const { missingParts } = await this.status();
    const ofFar = missingParts.filter(({ part }: any) => part > 1);
    assert.deepEqual(
      ofFar.map((each: any) => [each.part, each.cause, each.seenFrom]),
      [2, 3].map((part) => [part, cause, [0, 1]]),
    );
  }

  async assertBack(): Promise<void> {
    for (const part of [2, 3])
      await this.near.until(new RegExp(`^info part ${part} of carts answers again`, "m"), "stderr");
    assert.equal(this.near.stderr.match(warning)!.length, 2, this.near.stderr);
    await this.settle();
  }
}

for (const storage of ["a directory", "--log"])
  test(`with ${storage}, hung parts, ended ones and mixed versions are seen`, {
    skip: storage === "--log" && skip,
  }, async (t) => {
    const site = new Site();
    if (storage === "--log") await site.useDatabase(t);
    await site.begin();
    await site.settle();
    const far = `process ${site.far.child.pid}`;

    site.write("blocked", "");
    await site.assertMissing("hung", "hangs", new RegExp(`the event loop of ${far}`));
    assert.match(
      await site.statusText(),
      /^needs attention +part 2 hangs; part 3 hangs$.*^ +2 +hangs .*^ {2}remedy: /ms,
    );
    const refusal = await call(site.http[0]!, `/${site.keys[2]}/add`, 1);
    assert.equal(refusal.status, 503);
    assert.match(JSON.stringify(refusal.body), /carts\.2 \(part 2 of carts\) hangs.*maceken status/);
    rmSync(join(site.path, "blocked"));
    await site.assertBack();

    // A request without a key waits for the next process, because it is not sent to one that hangs.
    site.far.child.kill("SIGSTOP");
    await site.near.until(/^warn part 2 of carts hangs: .* is suspended/m, "stderr");
    const waiting = call(site.http[0]!, `/${site.keys[2]}/add`, 1);
    await until("it waits", async () => seriesOf(await site.metrics(0), "maceken_requests_unanswered")[0]! > 0);
    await site.near.until(/^warn part 3 of carts hangs/m, "stderr");
    await site.far.kill("SIGKILL");
    await site.startFar();
    const { status, body } = await waiting;
    // On a busy machine the start may take longer than a request waits.
    assert.ok(status === 200 || (body as { code: string }).code === "MK_HELD_BACK", JSON.stringify(body));
    await site.assertBack();

    await site.far.kill("SIGKILL");
    await site.assertMissing("stopped", "has no process", /has ended/);
    const app = readFileSync(join(site.path, "carts.ts"), "utf8");
    const telling = `add: true, tell: true, trouble: true, wait: true };\n  tell(to: string) { ref<any>("carts", to).add(1); }`;
    const newer = app.replace("version: 1", "version: 2").replace("Service,", "ref, Service,");
    site.write("carts.ts", newer.replace("add: true, trouble: true, wait: true };", telling));
    await site.startFar();
    await site.metricsOfAll(0);
    await site.call(site.keys[2]!, "tell", site.keys[0]);
    await site.near.until(
      /^warn the versions of carts are mixed: .*version 1 in parts 0, 1 and version 2 in parts 2, 3.* REMEDY/m,
      "stderr",
    );
    await until("the metrics show it", async () => seriesOf(await site.metrics(2), "maceken_versions_mixed")[2] === 1);
    const metrics = await site.metricsOfAll(2);
    assert.equal(seriesOf(metrics, "maceken_app_version")[2], 2);
    assert.equal(seriesOf(metrics, "maceken_version_held_messages")[2], 1);
    assert.match(await site.attention(0), /^Versions are mixed: .*held back \(1 so far\).*--take-back/);
    assert.equal((await site.status()).versionsMixed, true);
    assert.match(await site.statusText(), /^versions are mixed: the app has version 1 in parts 0, 1 /m);
    assert.equal(site.near.stderr.match(/are mixed/g)!.length, 1);
    await site.near.kill("SIGTERM");
    site.near = await site.startParts([0, 1], site.where, site.machine("near", ""));
    await site.far.until(/^info all parts of carts run version 2 of the app again/m, "stderr");
    await site.settle();
    assert.equal((await site.status()).versionsMixed, false);
  });

/** Each machine dials the parts at a loopback address of its own, where this listens on their ports. */
class PartsProxy {
  static readonly hosts = { near: "127.0.0.2", far: "127.0.0.3" };
  /** What happens between the two machines. "drop to far" lets the other direction through. */
  #fault: "none" | "drop" | "drop to far" | "refuse" = "none";
  readonly #crossing = new Set<Socket>();

  static dialCode(machine: "near" | "far"): string {
    return `const tls = require("node:tls"); const { connect } = tls;
      tls.connect = (options) => connect({ ...options, host: "${PartsProxy.hosts[machine]}" });`;
  }

  /** Connections from which bytes were dropped are of no use afterwards. */
  set(fault: "none" | "drop" | "drop to far" | "refuse"): void {
    this.#fault = fault;
    if (fault === "none" || fault === "refuse") for (const socket of this.#crossing) socket.destroy();
  }

  listen(t: TestContext, port: number, to: "near" | "far"): void {
    for (const [from, host] of Object.entries(PartsProxy.hosts)) {
      const server = createServer((client) => {
        if (from !== to && this.#fault === "refuse") return void client.resetAndDestroy();
        const target = connect(port, "127.0.0.1");
        this.#forward(client, target, from === to ? undefined : to);
        this.#forward(target, client, from === to ? undefined : from);
      });
      server.listen(port, host);
      t.after(() => void server.close());
    }
  }

  #forward(source: Socket, target: Socket, towards: string | undefined): void {
    const isDropped = (): boolean => towards !== undefined && ["drop", `drop to ${towards}`].includes(this.#fault);
    if (towards !== undefined) this.#crossing.add(source);
    source.unref().on("error", () => {});
    source.on("data", (bytes) => isDropped() || target.write(bytes));
    source.on("close", () => isDropped() || target.destroy());
  }
}

test("machines that cannot reach each other are seen from both, and from a third", {
  skip: skip || process.platform !== "linux",
}, async (t) => {
  const site = new Site();
  const server = await site.useDatabase(t);
  await site.begin(PartsProxy.dialCode("near"), PartsProxy.dialCode("far"));
  const proxy = new PartsProxy();
  const places = () => server.run("SELECT port FROM maceken_places WHERE port > 0 ORDER BY node");
  await until("all parts have a place", async () => (await places()).length === 4);
  for (const [part, { port }] of (await places()).entries()) proxy.listen(t, port as number, part < 2 ? "near" : "far");
  await site.settle();
  for (const fault of ["drop", "drop to far", "refuse"] as const) {
    site.far.stderr = "";
    proxy.set(fault);
    await site.assertMissing("unreachable", "cannot be reached", /on far is running, but/);
    await site.far.until(/^warn part 0 of carts cannot be reached: process \d+ on near is running/m, "stderr");
    const text = await site.statusText();
    assert.match(
      text,
      /^part 1 cannot be reached: .* seen from parts 2, 3 for .*\n {2}remedy: Check the network/m,
      fault,
    );
    proxy.set("none");
    await site.assertBack();
  }
});

test("the requests that wait for one part do not crowd out those for another", async (t) => {
  const { data, keep } = scratch(t);
  const start = async (part: "0/4" | "1/4") =>
    keep(await startNode({ app: carts(), name: "carts", part, data, onNote() {} }));
  const [front] = [await start("0/4"), await start("1/4")];
  const { kernel, driver } = nodeInternals(front);
  Object.assign(kernel.view.limits, { maxWaitingRequests: 8 });
  const ask = (part: number) => front.client("carts")(keyIn(part, 4)).list();
  await ask(1);
  for (let i = 0; i < 8; i++) ask(2).catch(() => {});
  await assert.rejects(ask(2), { code: "MK_HELD_BACK", message: /8 requests wait for carts\.2/ });
  assert.deepEqual([await ask(1), driver.forwarding!.size], [[], 8]);
});

test("a part that freezes while it connects is not reported as a stranger", async (t) => {
  const { data, keep } = scratch(t);
  const codes: unknown[] = [];
  const onNote = ({ code }: { readonly code?: string | undefined }): void => void codes.push(code);
  const { address } = keep(await startNode({ app: carts(), name: "carts", part: "0/2", data, onNote }));
  await once(connect(address.listen!.port, "127.0.0.1").resume(), "close");
  assert.ok(!codes.includes("MK_FRAME_MALFORMED"));
});
