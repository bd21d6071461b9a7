/** What the tests of restoring parts have in common: nodes in this process, and the command line on their directories. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { startNode } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../../lib/harness.ts";
import type { PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import { accountsApp, world } from "./accounts.ts";

export const keys = ["ann", "bob", "cy", "di@example.org", "ed.jr", "flo", "gus", "hal", "ida", "jo", "kim", "lu"];
export const nextKey = (key: string): string => keys[(keys.indexOf(key) + 1) % keys.length]!;

/** What `begin` leads to in each key. */
export const entries = 13;

type Options = Partial<Omit<Parameters<typeof startNode>[0], "app">>;
export type Accounts = Awaited<ReturnType<Site["start"]>>;

export class Site {
  readonly folder = new Folder();
  /** Warnings and errors of all nodes. */
  notes: string[] = [];
  readonly #t: TestContext;

  constructor(t: TestContext) {
    this.#t = t;
  }

  at(name: string): string {
    return join(this.folder.path, name);
  }

  /** `place`: a directory, or the URL of a database. */
  async start(place: string, options: Options = {}, app = accountsApp()) {
    const node = await startNode({
      ...(place.includes("://") ? { log: place } : { data: this.at(place) }),
      audit: "rolling",
      ...(options as object),
      app,
      name: "accounts",
      onNote: ({ level, code, message }) =>
        void (level !== "info" && code !== "MK_TURN_SLOW" && this.notes.push(message)),
    });
    this.#t.after(() => node.stop());
    // On a busy machine, parts may take longer to meet than requests wait.
    const { driver } = nodeInternals(node);
    const others = Array.from({ length: (options.parts ?? 1) - 1 }, (_, index) => index + 1);
    await until("the parts meet", () => others.every((index) => driver.forwarding?.awayMs(index) === undefined));
    return node;
  }

  /** Runs a command that has to succeed, with --json. */
  async json(...args: string[]): Promise<any> {
    // The pending work of these nodes includes effects, which are to go on after a restore.
    const effects = args[0] === "restore" ? ["--run-effects"] : [];
    const { code, stdout, stderr } = await this.folder.run(...args, ...effects, "--json");
    assert.equal(code, 0, stderr + stdout);
    return JSON.parse(stdout);
  }

  /** Runs a command that has to fail, and returns what it says. */
  async refusal(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.folder.run(...args);
    assert.notEqual(code, 0, stdout);
    return stderr;
  }

  /** Starts a command, and kills it when it tries to store this file of this node's log. */
  async interruptAt(server: PostgresServer, node: string, file: string, args: readonly string[]): Promise<void> {
    // The command takes the error for an outage, and tries again until it is killed.
    await server.run(
      "CREATE SEQUENCE tries",
      "CREATE FUNCTION fail() RETURNS trigger AS $$ BEGIN RAISE 'try %', nextval('tries'); END $$ LANGUAGE plpgsql",
      `CREATE TRIGGER fail BEFORE INSERT OR UPDATE ON maceken_files FOR EACH ROW
        WHEN (NEW.node = '${node}' AND NEW.name = '${file}') EXECUTE FUNCTION fail()`,
    );
    const started = this.folder.start(args, { TMPDIR: this.folder.path });
    const hasTried = async (): Promise<boolean> => (await server.run("SELECT FROM tries WHERE is_called")).length > 0;
    await until(`the command writes ${file} of ${node}`, hasTried, () => started.stderr);
    await started.kill("SIGKILL");
    await server.run("DROP FUNCTION fail CASCADE", "DROP SEQUENCE tries");
  }
}

export const lookAtAll = (node: Accounts) =>
  Promise.all(keys.map((key) => node.client("accounts", { idempotencyKey: randomUUID() })(key).look()));

/** Each key sends numbered messages to the next one, without end. */
export async function beginChains(node: Accounts): Promise<void> {
  for (const key of keys)
    await node
      .client("accounts", { idempotencyKey: `chain ${key}` })(key)
      .chain(nextKey(key));
  await demandChains(node);
}

/** Waits until each key has got more messages of its chain, and checks that each came once and in order. */
export async function demandChains(node: Accounts): Promise<void> {
  const last = async (): Promise<number[]> => (await lookAtAll(node)).map(({ taken }) => Object.values(taken)[0] ?? 0);
  const first = await last();
  await until("the chains go on", async () => (await last()).every((number, at) => number > first[at]! + 4));
  assert.deepEqual(
    (await lookAtAll(node)).flatMap(({ journal }) => journal),
    [],
  );
}

/** Requests with keys. The long answers are more than a node keeps in memory. */
function askWithKeys(node: Accounts) {
  const ask = (key: string, what: string) => node.client("accounts", { idempotencyKey: `${what} ${key}` })(key);
  return Promise.all(keys.map(async (key) => [await ask(key, "add").add(5), await ask(key, "long").long(800_000)]));
}

export interface Begun {
  readonly answers: unknown;
  readonly effects: readonly string[];
}

/** Leaves work of every kind pending. */
export async function beginAll(node: Accounts): Promise<Begun> {
  Object.assign(world, { isOpen: false, effects: [] });
  const answers = await askWithKeys(node);
  for (const key of keys) {
    node
      .client("accounts", { idempotencyKey: `slow ${key}` })(key)
      .slow()
      .catch(() => {});
    await node.client("accounts")(key).begin(nextKey(key));
  }
  const { state } = nodeInternals(node).kernel.view;
  await until("held calls and effects", () => state.dead.size === keys.length && world.effects.length === keys.length);
  await until("answers in files", () => state.answers!.files.size > 0);
  return { answers, effects: world.effects.toSorted() };
}

/** Starts the restored node with the next version, lets all pending work end, and returns what came of it. */
export async function finish(site: Site, place: string, parts: number, begun: Begun) {
  Object.assign(world, { isOpen: true, effects: [] });
  site.notes = [];
  const node = await site.start(place, { parts }, accountsApp(2));
  const named = place.includes("://") ? ["accounts", "--log", place] : [place];
  const slow = keys.map((key) =>
    node
      .client("accounts", { idempotencyKey: `slow ${key}` })(key)
      .slow(),
  );
  assert.deepEqual(await askWithKeys(node), begun.answers);
  for (const key of keys)
    await node
      .client("accounts", { idempotencyKey: `release ${key}` })(key)
      .release();
  await site.folder.run("dead", "retry", ...named, "--all");
  // The restore has kept the calls to this peer, which never comes.
  await site.json("peers", "forget", ...named, "absent");
  let accounts = await lookAtAll(node);
  const isDone = async () => (accounts = await lookAtAll(node)).every(({ journal }) => journal.length >= entries);
  await until("the work ends", isDone, () => JSON.stringify([accounts, site.notes]));
  assert.deepEqual(world.effects.toSorted(), begun.effects);
  assert.deepEqual(
    site.notes.filter((note) => /accounts\.\d|\baccounts (restarted|was met)/.test(note)),
    [],
  );
  const letters = await site.json("dead", "ls", ...named);
  const result = { accounts, slow: await Promise.all(slow), letters: letters.length as number };
  await node.stop();
  return result;
}
