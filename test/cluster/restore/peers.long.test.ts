/**
 * Goal: a node that grows after a clean stop keeps its data id, so every message and call between it and a peer arrives once; wherever that
 * cannot be proved, it is a restore, and the command says why. Method: real nodes, with calls of every kind open in both directions, and
 * with messages waiting on both sides.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { app, finalCall, type Messages, partOf, type Reply, startNode } from "maceken";
import { manifestName, unfinishedName } from "#maceken/log/disk/manifest.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { newestDefaults, noDefaults } from "../../lib/defaults.ts";
import { Installation } from "../../lib/installation.ts";
import { releases } from "../../fixtures/releases.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { moduleTextWith } from "../../lib/module-text.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import type { accountsApp } from "./accounts.ts";
import deskApp, { Desk, remote } from "./desk.ts";
import { keys as allKeys, Site } from "./restoring.ts";

/** Those that can be written as an address. */
const keys = allKeys.filter((key) => !key.includes("@"));
const desk = "peer/desk";
const addresses = keys.map((key) => `accounts/${key}`);
const allKeyMethods = ["later", "suspended", "guarded", "passBack"];

class KeyedDesk extends Desk {
  static override readonly messages: Messages<KeyedDesk> = {
    ...Desk.messages,
    suspended: true,
    guarded: { guard: (self) => self.isReleased, otherwise: "defer" },
    passBack: true,
    askAndWait: true,
    restoredAt: true,
  };

  async suspended(text: string): Promise<string> {
    return await finalCall(remote(desk)["later"]!(text));
  }

  guarded(text: string): string {
    return text;
  }

  passBack(text: string): Reply<string> {
    return remote(desk)["later"]!(text);
  }

  askAndWait(): void {
    void this.waitForPeer();
  }

  private async waitForPeer(): Promise<void> {
    this.journal.push(await remote(desk)["later"]!("awaited"));
  }

  restoredAt(): number {
    return this.turn.restoredAt;
  }
}

const keyedDesks = app({ version: 1, defaults: newestDefaults }).keyed(() => new KeyedDesk()) as unknown as ReturnType<
  typeof accountsApp
>;

const sleepingDesks = app({ version: 1, defaults: newestDefaults }).keyed(() => new KeyedDesk(), {
  sleep: true,
}) as unknown as typeof keyedDesks;

type Look = ReturnType<Desk["look"]>;

interface Peer {
  call(method: string, ...args: unknown[]): Promise<unknown>;
  stop(): Promise<unknown>;
}

type StartPeer = (listen: string, accounts: string) => Promise<Peer>;

function peerInProcess(site: Site): StartPeer {
  return async (listen, accounts) => {
    const options = { name: "peer", data: site.at("peer"), listen, peers: { accounts }, onNote() {} };
    const node = await startNode({ app: deskApp, ...options });
    const client = node.client("desk") as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
    return { call: (method, ...args) => client[method]!(...args), stop: () => node.stop() };
  };
}

const named = (place: string): string[] => (place.includes("://") ? ["accounts", "--log", place] : [place]);

interface Plan {
  readonly from: string;
  readonly before: number;
  readonly to: string;
  readonly after: number;
  /** Runs the commands, and returns what the last `restore` has printed. */
  grow(): Promise<{ keepsIncarnation: boolean; incarnation: string }>;
  readonly startPeer?: StartPeer;
  readonly app?: typeof keyedDesks;
  /** What the peer calls in each key. */
  readonly keyMethods?: string[];
}

async function assertOnlyDelay(t: TestContext, site: Site, plan: Plan): Promise<void> {
  const { from, before, to, after, startPeer = peerInProcess(site), app: desks = keyedDesks } = plan;
  const { keyMethods = allKeyMethods } = plan;
  const [own, other] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const options = { listen: own, peers: { peer: other }, audit: "full" } as const;
  let node = await site.start(from, { ...options, parts: before }, desks);
  let peer = await startPeer(other, own);
  t.after(() => peer.stop());
  const inAll = <T>(method: string, args: (key: string) => unknown[] = () => [], some = keys): Promise<T[]> =>
    Promise.all(some.map((key) => (node.client(key, { idempotencyKey: randomUUID() }) as any)[method](...args(key))));
  const lookAtPeer = (): Promise<Look> => peer.call("look") as Promise<Look>;
  const sent = new Map(keys.map((key) => [key, 0]));
  const post = (some = keys) => inAll("post", (key) => [[desk], key, sent.set(key, sent.get(key)! + 1).get(key)], some);

  // Calls that have arrived and wait for their answers.
  await inAll("ask", () => [[desk], ["later"], "first"]);
  await inAll("askAndWait");
  await post();
  await peer.call("ask", addresses, keyMethods, "first");
  await peer.call("post", addresses, "peer", 1);
  await until("the calls wait", async () => (await lookAtPeer()).waiting === 4 * keys.length);
  // Messages that the peer has not got.
  await peer.stop();
  await post();
  await inAll("ask", () => [[desk], ["later"], "second"]);
  const { incarnation } = await site.json("status", ...named(from));
  await node.stop();
  if (before > 1) {
    // Messages that part 0 has not got either.
    node = await site.start(from, { part: `1/${before}` }, desks);
    await post(keys.filter((key) => partOf(key, before) === 1));
    await node.stop();
  }
  // What the peer sends during the stop.
  peer = await startPeer(other, own);
  await peer.call("post", addresses, "peer", 2);
  await peer.call("ask", addresses, keyMethods, "second");

  const report = await plan.grow();
  assert.deepEqual([report.keepsIncarnation, report.incarnation], [true, incarnation]);
  site.notes = [];
  node = await site.start(to, { ...options, parts: after }, desks);
  await post();
  await peer.call("post", addresses, "peer", 3);
  await peer.call("release");
  await inAll("release");

  const answers = addresses.flatMap((address) =>
    keyMethods.flatMap((method) => ["first", "second"].map((tag) => `${address} ${method} ${tag}`)),
  );
  const journal = ["awaited", `${desk} later first`, `${desk} later second`];
  const expected = [answers.sort(), [...sent.values()].sort(), keys.map(() => ({ journal, taken: [3], waiting: 0 }))];
  let seen: unknown;
  const hasAll = async (): Promise<boolean> => {
    const atPeer = await lookAtPeer();
    seen = [atPeer.journal, atPeer.taken.sort(), await inAll("look")];
    return JSON.stringify(seen) === JSON.stringify(expected);
  };
  await until("all messages and answers", hasAll, () => JSON.stringify([seen, site.notes]));
  assert.deepEqual(new Set(await inAll("restoredAt")), new Set([0]));
  assert.deepEqual(await site.json("dead", "ls", ...named(to)), []);
  assert.deepEqual(await site.json("calls", "ls", ...named(to)), []);
  assert.equal((await site.json("status", ...named(to))).incarnation, incarnation);
  await node.stop();
}

/** Makes a backup, and restores it over the same data. */
async function growInPlace(site: Site, place: string, parts: number) {
  await site.json("backup", ...named(place), `backup-${parts}`);
  return site.json("restore", `backup-${parts}`, ...named(place), "--parts", `${parts}`, "--keep-old", `old-${parts}`);
}

test("a node grows from one piece, and its peer sees only a delay", async (t) => {
  const site = new Site(t);
  await assertOnlyDelay(t, site, {
    from: "data",
    before: 1,
    to: "data",
    after: 4,
    grow: () => growInPlace(site, "data", 4),
  });
});

test("a node in parts grows twice without a start in between", async (t) => {
  const site = new Site(t);
  const grow = () => growInPlace(site, "data", 4).then(() => growInPlace(site, "data", 8));
  await assertOnlyDelay(t, site, { from: "data", before: 2, to: "data", after: 8, grow });
});

for (const before of [1, 2])
  test(`a node in ${before} parts grows while the keys with open calls sleep`, async (t) => {
    // In development, keys fall asleep whenever the node is idle.
    process.env["NODE_ENV"] = "development";
    t.after(() => delete process.env["NODE_ENV"]);
    const site = new Site(t);
    const grow = async () => {
      assert.ok(
        readDirectory(site.at(before === 1 ? "data" : "data/part-0")).kernel.view.state.sleep!.counts.has("callers"),
      );
      return await growInPlace(site, "data", 8);
    };
    // A key with a deferred message stays awake.
    const keyMethods = allKeyMethods.filter((method) => method !== "guarded");
    await assertOnlyDelay(t, site, {
      from: "data",
      before,
      to: "data",
      after: 8,
      grow,
      app: sleepingDesks,
      keyMethods,
    });
  });

test("with --retire a node grows into another directory, and the old one does not start any more", async (t) => {
  const site = new Site(t);
  const grow = () => site.json("restore", "data", "new", "--parts", "4", "--retire", "data");
  await assertOnlyDelay(t, site, { from: "data", before: 2, to: "new", after: 4, grow });
  await assert.rejects(site.start("data", { parts: 2 }, keyedDesks), { code: "MK_DIRECTORY_BACKUP" });
  assert.match(
    await site.refusal("restore", "data", "again", "--parts", "4", "--retire", "data"),
    /MK_USAGE: .*no complete data on which the node could start/,
  );
});

for (const release of releases())
  test(`a peer of version ${release.version} sees only a delay`, async (t) => {
    const site = new Site(t);
    const old = new Installation(release, "0.1.0");
    writeFileSync(join(old.directory, "desk.ts"), moduleTextWith(new URL("desk.ts", import.meta.url), noDefaults));
    const startPeer: StartPeer = async (listen, accounts) => {
      const node = await old.node("desk.ts", "peer", "peer", "--listen", listen, "--peer", `accounts=${accounts}`);
      return { call: async (method, ...args) => (await node.post(`desk/${method}`, args)).body, stop: node.kill };
    };
    const grow = () => growInPlace(site, "data", 2);
    await assertOnlyDelay(t, site, { from: "data", before: 1, to: "data", after: 2, grow, startPeer });
  });

test("it is a restore wherever something may be set back, and the command says why", async (t) => {
  const site = new Site(t);
  const assertRestore = async (reason: RegExp, ...args: string[]): Promise<void> => {
    const { stdout, stderr } = await site.folder.run("restore", ...args, "--parts", "4", "--dry-run");
    assert.match(stdout, new RegExp(`This is a restore, and accounts gets a new data id: .*${reason.source}`), stderr);
  };
  const inPlace = ["data", "--keep-old", "old"];
  const node = await site.start("data", { parts: 2 });
  await site.json("backup", "data", "running");
  await node.stop();
  await site.json("backup", "data", "stopped");
  await assertRestore(/does not end with a clean stop/, "running", ...inPlace);
  await assertRestore(/neither DIR nor --retire/, "stopped", "new");
  const { stdout } = await site.folder.run("restore", "stopped", ...inPlace, "--parts", "4", "--dry-run");
  assert.match(stdout, /This is no restore/);
  assert.doesNotMatch(stdout, /is lost\.|MK_PEER_LOST/);

  // Two copies with equally many turns.
  cpSync(site.at("data"), site.at("copy"), { recursive: true });
  await site.json("effects", "pause", "data/part-1", "charge");
  await site.json("effects", "pause", "copy/part-1", "refund");
  await assertRestore(/do not end where the backup ends/, "stopped", ...inPlace);
  await assertRestore(/do not end where the backup ends/, "copy", ...inPlace);
  const manifest = readFileSync(site.at(`data/part-0/${manifestName}`));
  for (const [args, expected] of [
    ["stopped new --parts 4 --retire data", /do not end where the backup ends/],
    ["data copy --parts 4 --retire data --keep-old old", /DIR already has data/],
    ["data new --parts 2 --retire data", /is for a node that grows/],
    ["data new --parts 4 --retire nowhere", /no complete data/],
  ] as const)
    assert.match(await site.refusal("restore", ...args.split(" ")), expected, args);
  assert.deepEqual(readFileSync(site.at(`data/part-0/${manifestName}`)), manifest);

  await site.json("restore", "stopped", "restored");
  await site.json("backup", "restored", "unstarted");
  await assertRestore(/has not run yet/, "unstarted", "restored", "--keep-old", "old");

  // The backup and the kept data can be used only once.
  assert.equal((await growInPlace(site, "data", 4)).keepsIncarnation, true);
  await assert.rejects(site.start("old-4", { parts: 2 }), { code: "MK_DIRECTORY_BACKUP" });
  await (await site.start("data", { parts: 4 })).stop();
  for (const used of ["backup-4", "old-4"]) await assertRestore(/do not end where the backup ends/, used, ...inPlace);
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined;

async function createDatabase(t: TestContext): Promise<{ readonly server: PostgresServer; readonly log: string }> {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  return { server, log: `${server.url}?copies=1` };
}

test("a node grows into a database, within it, and out of it", { skip }, async (t) => {
  const site = new Site(t);
  const { log } = await createDatabase(t);
  const grow = async () => {
    await site.json("restore", "data", ...named(log), "--parts", "2", "--retire", "data");
    await growInPlace(site, log, 4);
    await site.json("backup", ...named(log), "last");
    return site.json("restore", "last", "new", "--parts", "8", "--retire", log);
  };
  await assertOnlyDelay(t, site, { from: "data", before: 1, to: "new", after: 8, grow });
  await assert.rejects(site.start(log, { parts: 4 }, keyedDesks), { code: "MK_DIRECTORY_BACKUP" });
  const again = await site.json("restore", "last", ...named(log), "--parts", "8", "--dry-run");
  assert.equal(again.keepsIncarnation, false);
});

test("growing in a database can be interrupted and repeated, but not after the database has lost commits", {
  skip,
}, async (t) => {
  const site = new Site(t);
  const { server, log } = await createDatabase(t);
  const restore = ["restore", "backup", ...named(log), "--parts", "4", "--keep-old", "old"];
  const grow = async () => {
    await site.json("backup", ...named(log), "backup");
    await server.run("UPDATE maceken_nodes SET lost = 1 WHERE node = 'accounts.1'");
    assert.match((await site.json(...restore, "--dry-run")).whyRestored, /has lost commits/);
    await server.run("UPDATE maceken_nodes SET lost = 0");
    await site.interruptAt(server, "accounts.1", unfinishedName, restore);
    await site.interruptAt(server, "accounts", manifestName, restore);
    return site.json(...restore);
  };
  await assertOnlyDelay(t, site, { from: log, before: 2, to: log, after: 4, grow });

  await using _ = await site.start(log, { parts: 4 }, keyedDesks);
  assert.match(
    await site.refusal(...restore),
    /MK_DIRECTORY_LOCKED.*\n.*Stop the node on all machines, standbys first/,
  );
});
