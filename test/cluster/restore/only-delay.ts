/** Opens calls of every kind between a node and a peer, lets a test move or grow the node, and checks that all of them get their answers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";
import { app, finalCall, type Messages, partOf, type Reply, startNode } from "maceken";
import { freePorts } from "../../lib/free-ports.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import type { accountsApp } from "./accounts.ts";
import deskApp, { Desk, remote } from "./desk.ts";
import { keys as allKeys, type Site } from "./restoring.ts";

/** Those that can be written as an address. */
const keys = allKeys.filter((key) => !key.includes("@"));
const desk = "peer/desk";
const addresses = keys.map((key) => `accounts/${key}`);
export const allKeyMethods = ["later", "suspended", "guarded", "passBack"];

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

export const keyedDesks = app({ version: 1 })
  .keyed("accounts/:key", KeyedDesk as new (key: string) => KeyedDesk, { wasUnnamed: true })
  .http({ exactPaths: false }) as unknown as ReturnType<typeof accountsApp>;

export const sleepingDesks = app({ version: 1 })
  .keyed("accounts/:key", KeyedDesk as new (key: string) => KeyedDesk, { wasUnnamed: true, sleep: true })
  .http({ exactPaths: false }) as unknown as typeof keyedDesks;

type Look = ReturnType<Desk["look"]>;

interface Peer {
  call(method: string, ...args: unknown[]): Promise<unknown>;
  stop(): Promise<unknown>;
}

export type StartPeer = (listen: string, accounts: string) => Promise<Peer>;

function peerInProcess(site: Site): StartPeer {
  return async (listen, accounts) => {
    const options = { name: "peer", data: site.at("peer"), listen, peers: { accounts }, onNote() {} };
    const node = await startNode({ app: deskApp, ...options });
    const client = node.client("desk") as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
    return { call: (method, ...args) => client[method]!(...args), stop: () => node.stop() };
  };
}

export const named = (place: string): string[] => (place.includes("://") ? ["accounts", "--log", place] : [place]);

interface Plan {
  readonly from: string;
  readonly before: number;
  readonly to: string;
  readonly after: number;
  /** Runs the commands, and returns what the last `restore` has printed. */
  grow(): Promise<{ keepsIncarnation: boolean; incarnation: string }>;
  readonly archive?: string;
  readonly startPeer?: StartPeer;
  readonly app?: typeof keyedDesks;
  /** What the peer calls in each key. */
  readonly keyMethods?: string[];
}

export async function assertOnlyDelay(t: TestContext, site: Site, plan: Plan): Promise<void> {
  const { from, before, to, after, startPeer = peerInProcess(site), app: desks = keyedDesks } = plan;
  const { keyMethods = allKeyMethods } = plan;
  const archive = plan.archive === undefined ? {} : { archive: site.at(plan.archive) };
  const [own, other] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const options = { listen: own, peers: { peer: other }, audit: "full", ...archive } as const;
  let node = await site.start(from, { ...options, parts: before }, desks);
  let peer = await startPeer(other, own);
  t.after(() => peer.stop());
  const inAll = <T>(method: string, args: (key: string) => unknown[] = () => [], some = keys): Promise<T[]> =>
    Promise.all(
      some.map((key) => (node.client("accounts", { idempotencyKey: randomUUID() })(key) as any)[method](...args(key))),
    );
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
    node = await site.start(from, { part: `1/${before}`, ...archive }, desks);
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

export const skip = findPostgres() === undefined && process.env["CI"] === undefined;

export async function createDatabase(
  t: TestContext,
): Promise<{ readonly server: PostgresServer; readonly log: string }> {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  return { server, log: `${server.url}?copies=1` };
}
