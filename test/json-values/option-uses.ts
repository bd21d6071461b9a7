/** Functions and options that need no running node: those that start one, clients, effects' options, tests and PostgreSQL. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import {
  client,
  cron,
  duration,
  effect,
  milliseconds,
  partOf,
  sharedNode,
  size,
  startNode,
  Throttled,
} from "#maceken/index.js";
import { DatabaseMessages, postgresMessages, transaction } from "#maceken/postgres/postgres.js";
import { startSystem } from "#maceken/testing/testing.js";
import { anything, chosen } from "./app.ts";
import type { Use, Uses } from "./values.ts";

const byName = <Target>(names: string, owner: string, use: (name: string) => Use<Target>): Uses<Target> =>
  Object.fromEntries(names.split(" ").map((name) => [`${name} of ${owner}`, use(name)]));

/** A node that starts must answer, warn, and start again. `root` is a temporary directory. */
async function startWith(root: string, options: object): Promise<void> {
  const failures: unknown[] = [];
  const usual = { app: anything, name: "here", data: mkdtempSync(join(root, "data-")), onNote() {} };
  const run = async (): Promise<void> => {
    await using node = await startNode({ ...usual, onFatal: (error) => failures.push(error), ...options });
    await (node as any).client("ann", { idempotencyKey: "k" }).warn();
  };
  await run();
  await run().catch((error: unknown) => failures.push(error));
  if (failures.length > 0) throw new Error("the node ends", { cause: failures[0] });
}

const nodeOptions =
  `app name part parts listen http httpKeepAliveMs admin adminToken supportToken keepAnswers peers accept insecurePlaintext durable audit
awakeMemoryBytes outboxQuotaBytes answersQuotaBytes historyQuotaBytes maxMessageBytes slowTurnMs waitForDirectoryMs takeOver takeBackFrom standbyReads
onTakenOver onMoved takeOverGraceMs serverReady signal followEdits drainCalls onNote onFatal keepArchive repeatUpgrade startEmpty`.replaceAll(
    "\n",
    " ",
  );

export const startUses: Uses<string> = {
  "the options of startNode": (value) => startNode(value),
  "the options of sharedNode": (value) => sharedNode(value),
  ...byName<string>(nodeOptions, "startNode", (name) => (value, root) => startWith(root, { [name]: value })),
  // A limit of a few milliseconds would rightly end the process on a busy machine.
  "maxTurnMs of startNode": (value, root) => value === 17 || value === "17" || startWith(root, { maxTurnMs: value }),
  // A string would name a place outside of the test's directory.
  ...byName<string>("data log archive", "startNode", (name) => (value, root) => {
    return typeof value === "string" || startWith(root, { [name]: value });
  }),
  "the name of a directory": (value, root) =>
    typeof value !== "string" || startWith(root, { data: join(root, `d${value}`) }),
  "the address of a peer": (value, root) => startWith(root, { peers: { other: value } }),
  "the name of a peer": (value, root) => typeof value !== "string" || startWith(root, { peers: { [value]: null } }),
};

/** Nothing connects, because no effect runs. */
const pool: any = { connect() {}, on() {} };

const effectOptions = "tries retryDelayMs maxRetryDelayMs timeoutMs concurrency perKey rate markStarts";

export const settingUses: Uses<undefined> = {
  duration: (value) => duration(value),
  milliseconds: (value) => milliseconds(value),
  size: (value) => size(value),
  cron: (value) => cron(value),
  "the key of partOf": (value) => partOf(value, 2),
  "the parts of partOf": (value) => partOf("ann", value),
  "the URL of client": (value) => client(value),
  "the count of a rate": (count) => effect(() => {}, { rate: { count, per: 1 } }),
  "the period of a key's rate": (per) => effect(() => {}, { perKey: { key: () => "", rate: { count: 1, per } } }),
  "the time of Throttled": (value) => new Throttled(value),
  "the options of Throttled": (value) => new Throttled(1, value),
  "`only` of Throttled": (only) => new Throttled(1, { only }),
  "the options of an effect": (value) => effect(() => {}, value),
  ...byName(effectOptions, "an effect", (name) => (value) => effect(() => {}, { [name]: value })),
  ...byName(effectOptions, "a transaction", (name) => (value) => transaction(pool, () => {}, { [name]: value })),
  "the concurrency of perKey": (value) => effect(() => {}, { perKey: { key: () => "", concurrency: value } }),
  "the options of postgresMessages": (value) => postgresMessages(pool, value),
  pollMs: (value) => postgresMessages(pool, { pollMs: value }),
};

async function inSystem(use: (system: any) => unknown, options?: any, apps: any = { here: anything }): Promise<void> {
  const system = await startSystem(apps, options);
  try {
    await use(system);
    await (system as any).client("here/named").keep(1);
  } finally {
    await system.stop();
  }
}

const withSystem =
  (use: (value: any, system: any) => unknown, options?: object): Use<undefined> =>
  (value) =>
    inSystem((system) => use(value, system), options);

const inParts = { parts: { here: 2 } };

async function sleepAndWake(system: any, id: unknown): Promise<void> {
  const item = system.client("here/items")(id, id);
  await item.keep(1);
  system.crash("here");
  await system.advance("2 s");
  await item.keep(2).catch((cause: unknown) => Promise.reject(new Error("the key does not wake", { cause })));
}

/** Lets `DatabaseMessages` read one row, as from the table maceken_messages. */
function withRow(row: (value: any) => object): Use<undefined> {
  return (value) => {
    const rows = [{ id: "1", service: "named", method: "keep", args: [], ...row(value) }];
    const readMessages = () => rows.splice(0);
    const reader = anything.service("database", () => new DatabaseMessages()).outside(postgresMessages(pool));
    const read = async (system: any): Promise<void> => {
      await system.advance("10 s");
      system.deadLetters("here");
    };
    return inSystem(read, { effects: { here: { readMessages } } }, { here: reader });
  };
}

export const systemUses: Uses<undefined> = {
  "the apps of startSystem": (value) => inSystem(() => {}, undefined, value),
  "the options of startSystem": (value) => inSystem(() => {}, value),
  ...byName("effects from parts now seed maxTurnsInARow", "startSystem", (name) => (value) => {
    return inSystem(() => {}, { [name]: value });
  }),
  "the parts of a node": (value) => inSystem(() => {}, { parts: { here: value } }),
  "the fakes of a node": (value) => inSystem(() => {}, { effects: { here: value } }),
  ...byName("read inspect sent deadLetters crash backup", "a system", (name) =>
    withSystem((value, system) => system[name](value)),
  ),
  "the address of a client": withSystem((value, system) => system.client(value).keep(1)),
  "the options of a client": withSystem((value, system) => system.client("here/ann", value).keep(1)),
  "a parameter of a client": withSystem((value, system) => system.client("here/orgs")(value).keep(1)),
  "a parameter of read": withSystem((value, system) => system.read("here/orgs")(value)),
  "an argument of a client": withSystem((value, system) => system.client("here/ann").keep(value)),
  // Keys sleep whenever a test system is idle, so these values go through the sorted files.
  "a parameter of a sleeping key with rows": withSystem((value, system) => sleepAndWake(system, value)),
  "the row of a sleeping key": withSystem(async (value, system) => {
    chosen.listed = () => ({ row: value });
    await sleepAndWake(system, "1").finally(() => delete chosen.listed);
  }),
  "the group and order of a sleeping key": withSystem(async (value, system) => {
    chosen.listed = () => ({ group: [value], order: value, row: 1 });
    await sleepAndWake(system, "1").finally(() => delete chosen.listed);
  }),
  advance: withSystem((value, system) => system.advance(value)),
  waitUntil: withSystem((value, system) => system.waitUntil(value)),
  "the options of crash": withSystem((value, system) => system.crash("here", value)),
  "downMs of crash": withSystem((value, system) => system.crash("here", { downMs: value })),
  "key of crash": withSystem((value, system) => system.crash("here", { key: value }), inParts),
  "the key of move": withSystem((value, system) => system.move("here", value), inParts),
  partition: withSystem((value, system) => system.partition("here", value)),
  upgrade: withSystem((value, system) => system.upgrade("here", value)),
  restore: withSystem((value, system) => system.restore("here", value)),
  "the service of a row": withRow((value) => (typeof value === "string" ? { service: value } : {})),
  "the method of a row": withRow((value) => (typeof value === "string" ? { method: value } : {})),
  "an argument of a row": withRow((value) => ({ args: [value] })),
};
