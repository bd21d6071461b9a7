/**
 * Goal: with the real commands, calls go on after a restore wherever a handler will answer them, and fail everywhere else: in parts, after
 * damage, and with the releases. Method: processes from the packed package, and from the packages of the releases.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData } from "../../fixtures/older-data.ts";
import { releasesSince, runnableReleases } from "../../fixtures/releases.ts";
import { eventually, forRelease, Installation, type RunningNode } from "../../lib/installation.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { idsOf } from "./pair.ts";
import { ways } from "../../fixtures/programs/0.8.0/trade.ts";

type Name = "shop" | "depot";

const newest = new Installation("newest", "0.8.0");
// Idle keys then fall asleep at once.
newest.env["NODE_ENV"] = "development";
const ids = idsOf("o", 10);

async function succeed(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await newest.start(...args).ended;
  assert.equal(code, 0, stderr);
  return stdout;
}

class Pair {
  readonly root: string;
  readonly nodes = {} as Record<Name, RunningNode>;
  readonly #addresses: Record<Name, string>;
  #copies = 0;

  constructor([shop, depot]: readonly number[], root = scratchDirectory("kept-calls")) {
    this.root = root;
    this.#addresses = { shop: `127.0.0.1:${shop}`, depot: `127.0.0.1:${depot}` };
  }

  /** Starts both nodes, and places an order of each way. */
  static async open(parts = 1): Promise<Pair> {
    const pair = new Pair(await freePorts(2));
    await Promise.all([pair.start("shop", parts), pair.start("depot", parts)]);
    for (const [at, id] of ids.entries()) await pair.ask("shop", `orders/${id}/place`, "depot", ways[at % ways.length]);
    await eventually("the depot has the calls", async () => {
      const peers = JSON.parse(await succeed("peers", "ls", pair.data("depot"), "--json"));
      return peers.some(({ name, consumed }: any) => name === "shop" && consumed === ids.length);
    });
    return pair;
  }

  data(name: Name): string {
    return join(this.root, name);
  }

  async start(name: Name, parts = 1, build = newest, program = "trade.ts"): Promise<void> {
    const other = name === "shop" ? "depot" : "shop";
    const options = ["--listen", this.#addresses[name], "--peer", `${other}=${this.#addresses[other]}`];
    if (parts > 1) options.push("--parts", String(parts));
    this.nodes[name] = await build.node(program, name, this.data(name), ...options);
  }

  async stop(name: Name): Promise<void> {
    await this.nodes[name].process.kill("SIGTERM");
  }

  async ask(name: Name, path: string, ...args: unknown[]): Promise<any> {
    const { status, body } = await this.nodes[name].post(path, args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  }

  async backUp(name: Name): Promise<string> {
    const path = join(this.root, `backup-${++this.#copies}`);
    await succeed("backup", this.data(name), path);
    return path;
  }

  /** Stops the node, and returns what `restore` prints. */
  async restore(name: Name, backup: string, ...options: string[]): Promise<string> {
    await this.stop(name);
    return succeed(
      "restore",
      backup,
      this.data(name),
      "--keep-old",
      join(this.root, `old-${++this.#copies}`),
      ...options,
    );
  }

  async compared(): Promise<void> {
    const peers = (): Promise<string> => succeed("peers", "ls", this.data("shop"));
    await eventually("the calls are compared", async () => /^depot +(connected|resting) /m.test(await peers()));
  }

  async deliver(some = ids): Promise<void> {
    for (const id of some) await this.ask("depot", `parcels/${id}/deliver`);
  }

  /** Waits until none of these orders waits, and returns the statuses that they have. */
  async outcomes(some = ids): Promise<string[]> {
    const statuses = (): Promise<string[]> => Promise.all(some.map((id) => this.ask("shop", `orders/${id}/show`)));
    await eventually("no order waits", async () => !(await statuses()).includes("waiting") || (await statuses()));
    return [...new Set(await statuses())].sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.stop("shop"), this.stop("depot")]);
  }
}

test("calls go on after restores of both nodes in parts", async () => {
  await using pair = await Pair.open(2);
  for (const name of ["shop", "depot"] as const) {
    await pair.restore(name, await pair.backUp(name));
    await pair.start(name, 2);
  }
  await pair.compared();
  await pair.deliver();
  assert.deepEqual(await pair.outcomes(), ["delivered"]);
});

test("a restore of the callee into more parts fails its calls, and none waits for ever", async () => {
  await using pair = await Pair.open();
  await pair.restore("depot", await pair.backUp("depot"), "--parts", "2");
  await pair.start("depot", 2);
  assert.deepEqual(await pair.outcomes(), ["MK_PEER_LOST"]);
});

test("calls that were kept go on when both nodes then grow", async () => {
  await using pair = await Pair.open();
  await pair.restore("shop", await pair.backUp("shop"));
  await pair.start("shop");
  await pair.compared();
  for (const name of ["depot", "shop"] as const) {
    await pair.stop(name);
    assert.match(await pair.restore(name, await pair.backUp(name), "--parts", "2"), /keeps its data id/);
    await pair.start(name, 2);
  }
  await pair.deliver();
  assert.deepEqual(await pair.outcomes(), ["delivered"]);
});

test("`peers ls` shows that calls wait for an absent peer, and `peers forget` fails them", async () => {
  await using pair = await Pair.open();
  assert.doesNotMatch(await succeed("log", pair.data("depot")), /Set\(|\.open|peerCalls|watermark/);
  await pair.stop("depot");
  assert.match(await pair.restore("shop", await pair.backUp("shop")), /go on if/);
  await pair.start("shop");
  assert.match(await succeed("peers", "ls", pair.data("shop")), /^depot .*, comparing calls /m);
  assert.equal(await pair.ask("shop", "orders/o0/show"), "waiting");
  await succeed("peers", "forget", pair.data("shop"), "depot");
  assert.deepEqual(await pair.outcomes(), ["MK_PEER_LOST"]);
  assert.doesNotMatch(await succeed("peers", "ls", pair.data("shop")), /comparing/);
  assert.doesNotMatch(await succeed("dead", "ls", pair.data("shop")), /compare/);
});

for (const forgets of [false, true])
  test(`no call waits for a key that --skip-damaged has given up${forgets ? ", and an operator has forgotten" : ""}`, async () => {
    await using pair = await Pair.open();
    await eventually("the parcel sleeps", async () => {
      const { sleep } = JSON.parse(await succeed("status", pair.data("depot"), "--json"));
      return sleep?.asleep >= 6 || sleep;
    });
    await succeed("compact", pair.data("depot"));
    await pair.stop("depot");
    const file = readdirSync(pair.data("depot")).findLast((name) => name.startsWith("sorted-"))!;
    const bytes = readFileSync(join(pair.data("depot"), file));
    bytes[bytes.indexOf("o0 0.")]! ^= 1;
    writeFileSync(join(pair.data("depot"), file), bytes);
    const backup = join(pair.root, "damaged");
    assert.match(await succeed("backup", pair.data("depot"), backup, "--skip-damaged"), /^LOST: /m);
    await pair.stop("shop");
    await pair.restore("depot", backup);
    await pair.start("depot");
    if (forgets) await succeed("forget", pair.data("depot"), "--all");
    await pair.start("shop");
    assert.deepEqual(await pair.outcomes(["o0"]), ["MK_PEER_LOST"]);
  });

test("no call waits for an answer that the callee has given while it ran 0.8.0", async () => {
  await using pair = new Pair(await freePorts(2), olderData("open-calls", "0.9.0-then-0.8.0"));
  await pair.start("depot");
  await succeed("restore", join(pair.root, "backup-of-shop"), pair.data("shop"));
  await pair.start("shop");
  assert.deepEqual(await pair.outcomes(["o0"]), ["MK_PEER_LOST"]);
});

const deskProgram = `
import { app, ref, Service } from "maceken";
export class Desk extends Service {
  static messages = { call: true, serve: true, answer: true, look: true };
  status = "new";
  owed = [];
  call(peer) { void this.work(peer); }
  async work(peer) {
    try { await ref(peer + "/desk").serve(); this.status = "served"; } catch (error) { this.status = error.code; }
  }
  serve() { this.owed.push(this.turn.event()); return this.owed.at(-1); }
  answer() { this.owed[0].resolve(); }
  look() { return this.status + " " + this.owed.length; }
}
export default app({ version: 1 }).service("desk", () => new Desk());
`;

for (const [release, keepsCalls] of [
  ...runnableReleases().map((each) => [each, true] as const),
  [releasesSince("0.9.0")[0]!, false] as const,
])
  test(`with a peer of ${release.version}${keepsCalls ? ", the calls of both nodes outlast a restore" : " without `defaults`, a restore fails the calls of both nodes"}, and the peer gets no dead letter`, async () => {
    const old = new Installation(release, "0.1.0");
    writeFileSync(join(old.directory, "desk.ts"), keepsCalls ? forRelease(deskProgram) : deskProgram);
    writeFileSync(join(newest.directory, "desk.ts"), deskProgram);
    await using pair = new Pair(await freePorts(2));
    await Promise.all([pair.start("shop", 1, newest, "desk.ts"), pair.start("depot", 1, old, "desk.ts")]);
    const bothShow = (text: string): Promise<void> =>
      eventually(text, async () => {
        const looks = [await pair.ask("shop", "desk/look"), await pair.ask("depot", "desk/look")];
        return looks.every((look) => look === text) || looks;
      });
    await pair.ask("shop", "desk/call", "depot");
    await pair.ask("depot", "desk/call", "shop");
    await bothShow("new 1");
    await pair.restore("shop", await pair.backUp("shop"));
    await pair.start("shop", 1, newest, "desk.ts");
    if (keepsCalls) for (const name of ["shop", "depot"] as const) await pair.ask(name, "desk/answer");
    await bothShow(keepsCalls ? "served 1" : "MK_PEER_LOST 1");
    assert.doesNotMatch(await succeed("dead", "ls", pair.data("depot")), /#open/);
  });
