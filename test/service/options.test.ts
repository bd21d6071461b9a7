/**
 * Goal: every function that takes options refuses an unknown name and a wrong type at the call, and takes `undefined` as absent.
 * Method: a table with a row for each of them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, client, effect, list, persistent, select, Service, sharedNode, startNode, Throttled } from "maceken";
import { macekenAdapter, tenantLogin } from "maceken/better-auth";
import { browserClient } from "maceken/browser";
import { check } from "maceken/check";
import { maceken as esbuildPlugin } from "maceken/esbuild";
import { createTransformer } from "maceken/jest";
import { postgresMessages, transaction } from "maceken/postgres";
import { useLive } from "maceken/react";
import * as services from "maceken/services";
import { simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { maceken as vitePlugin } from "maceken/vite";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { client as pageClient } from "#maceken/node/clients/page-client.js";
import { scratchDirectory } from "../lib/scratch.ts";

type Use = (options: any) => unknown;

class Item extends Service {
  static readonly lists = { all: list((_: Item) => ({ row: 1 })) };
  constructor(_id: string) {
    super();
  }
}

const inTurnUses: Record<string, (turn: any, options: any) => unknown> = {
  every: (turn, options) => turn.every(Runner.prototype.tick, { cron: "0 2 * * *", ...options }),
  outside: (turn, options) => turn.outside({ effect: "mail", ...options }),
  page: (_, options) => Item.lists.all().page(options),
  pages: (_, options) => Item.lists.all().pages(options),
  select: (_, options) => select(Item.lists.all(), options),
  selectedPage: (_, options) => select(Item.lists.all(), {}).page(options),
};

class Runner extends Service<any> {
  static readonly messages = { run: true } as const;
  /** Returns the message of the error, if there is one. */
  run(use: string, options: object): string | undefined {
    try {
      inTurnUses[use]!(this.turn, options);
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  }
  tick(): void {}
}

const empty = app({ version: 1 });
const shop = empty
  .keyed("items/:id", Item)
  .service("runner", () => new Runner())
  .outside({ mail: async () => 1 });
const idle = world({ nodes: { empty } });
const pool: any = { connect() {}, on() {} };
const nothing = (): any => {};
const usualNode = () => ({ app: shop, name: "shop", data: scratchDirectory("options") });

async function inSystem(use: (system: any) => unknown, apps: any = { shop }, options?: object): Promise<void> {
  await using system = await startSystem(apps, options);
  await use(system);
}

async function inNode(use: (node: any) => unknown, options?: object): Promise<void> {
  await using node = await startNode({ ...usualNode(), ...options });
  use(node);
}

function inTurn(use: string): Use {
  return (options) =>
    inSystem(
      async (system) => {
        const message = await system.client("shop/runner").run(use, options);
        if (message !== undefined) throw new Error(message);
      },
      { shop },
      { effects: { shop: { mail: () => 1 } } },
    );
}

const startService = (make: () => any) => inSystem(nothing, { shop: empty.service("one", make) });

function withStatics(statics: object): Promise<void> {
  class Declaring extends Service {
    static readonly messages = { read: true } as const;
    read(): void {}
  }
  Object.assign(Declaring, statics);
  return startService(() => new Declaring());
}

function declareCodec(options: object): void {
  class Amount {}
  persistent(Amount, { ...options, encode: String, decode: () => new Amount(), ...definedIn(options) });
}

const definedIn = (options: object): object =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));

const login = { name: "shop", siteUrl: "http://localhost", secret: "s".repeat(32), roles: ["admin"], rights: {} };

/** Each row has an option that takes no string, or else names a wrong value for it. */
const rows: readonly (readonly [what: string, option: string, use: Use, wrong?: unknown])[] = [
  ["app", "removed", (o) => app({ version: 1, ...o })],
  ["keyed", "sleep", (o) => empty.keyed("items/:id", Item, o)],
  ["history", "hide", (o) => empty.keyed("items/:id", Item, { history: { keep: "1 d", ...o } })],
  ["http", "exactPaths", (o) => empty.http(o)],
  ["openapi", "public", (openapi) => empty.http({ openapi })],
  ["effect", "tries", (o) => effect(nothing, o)],
  ["perKey", "rate", (o) => effect(nothing, { perKey: { key: String, concurrency: 1, ...o } })],
  ["rate", "count", (o) => effect(nothing, { rate: { ...o, count: 1, per: 1, ...definedIn(o) } })],
  ["messages", "readOnly", (read) => withStatics({ messages: { read } })],
  ["exclusive", "maxMs", (o) => withStatics({ exclusive: { ...o, messages: true, maxMs: 5, ...definedIn(o) } }), []],
  ["list", "global", (o) => list(nothing, o)],
  ["page", "limit", inTurn("page")],
  ["pages", "fixedEnd", inTurn("pages")],
  ["select", "anyTerm", inTurn("select")],
  ["a page of select", "offset", inTurn("selectedPage")],
  ["every", "timeZone", inTurn("every"), 2],
  ["outside", "idempotencyKey", inTurn("outside"), 2],
  ["persistent", "encode", declareCodec],
  ["Throttled", "only", (o) => new Throttled(1, o)],
  ["startNode", "takeOver", (o) => inNode(nothing, o)],
  ["sharedNode", "takeOver", (o) => sharedNode({ ...usualNode(), ...o }).stop()],
  ["node.client", "idempotencyKey", (o) => inNode((node) => node.client("items", o)), 2],
  ["a shared node's client", "idempotencyKey", (o) => sharedNode(usualNode()).client("runner", o), 2],
  ["client", "reportWaiting", (o) => client("http://127.0.0.1:1/shop", o)],
  ["client in a page", "reportWaiting", (o) => pageClient("/shop", o)],
  ["browserClient", "paths", (o) => browserClient("/", o)],
  ["useLive", "keepPrevious", (o) => renderToString(createElement(() => String(useLive(undefined, o).isFresh)))],
  ["startSystem", "parts", (o) => inSystem(nothing, { shop }, o)],
  ["system.client", "idempotencyKey", (o) => inSystem((system) => system.client("shop/items", o)), 2],
  ["system.crash", "downMs", (o) => inSystem((system) => system.crash("shop", o)), true],
  ["world", "mayWaitForever", (o) => world({ nodes: { empty }, ...o })],
  ["a node of a world", "dials", (o) => world({ nodes: { one: { app: empty, ...o } } })],
  ["check", "closely", (o) => check(idle, o)],
  ["walk", "shrink", (o) => check(idle, { walk: { steps: 1, seed: 1, ...o } })],
  ["simulate", "shrink", (o) => simulate(idle, { seeds: 0, ...o })],
  ["transaction", "markStarts", (o) => transaction(pool, nothing, o)],
  ["postgresMessages", "pollMs", (o) => postgresMessages(pool, o), true],
  ["macekenAdapter", "expireUnused", (o) => macekenAdapter(nothing, o)],
  ["jest", "after", (o) => createTransformer({ ...o, after: "ts-jest", ...definedIn(o) }), 2],
  ["Silence", "timeoutMs", (o) => new services.Silence({ ...o, intervalMs: 1, timeoutMs: 2, ...definedIn(o) }), true],
  ["Swim", "known", (o) => startService(() => new services.Swim(o))],
  ["HyParView", "active", (o) => startService(() => new services.HyParView(o))],
  ["Sagas", "giveUpAfterMs", (o) => startService(() => new services.Sagas(o)), true],
  ["TwoPhaseCommit", "detector", (o) => startService(() => new services.TwoPhaseCommit(o))],
];

/** A valid call of these needs further services. They check their options first. */
const refusingRows: typeof rows = [
  ["tenantLogin", "expireUnused", (o) => tenantLogin({ ...login, ...o })],
  ["Chord", "successors", (o) => new services.Chord(o)],
  ["Pastry", "side", (o) => new services.Pastry(o)],
  ["Plumtree", "keep", (o) => new services.Plumtree(o)],
  ["Dht", "replicas", (o) => new services.Dht(nothing(), o)],
  ["RandTree", "maxChildren", (o) => new services.RandTree(o)],
  ["Scribe", "kept", (o) => new services.Scribe(o)],
  ["Summaries", "tree", (o) => new services.Summaries(o)],
];

async function refusalOf(use: Use, options: object): Promise<string> {
  try {
    await use(options);
  } catch (error) {
    return (error as Error).message;
  }
  return assert.fail("it was accepted");
}

for (const row of [...rows, ...refusingRows]) {
  const [what, option, use, wrong = "a secret"] = row;
  test(`the options of ${what}`, async () => {
    const unknown = await refusalOf(use, { [`${option}x`]: "a secret" });
    assert.match(unknown, new RegExp(`has no option "[\\w.]*${option}x"(?:; did you mean |, only ).*${option}`));
    const mistyped = await refusalOf(use, { [option]: wrong });
    assert.match(mistyped, new RegExp(`${option}\` of .* must `));
    assert.doesNotMatch(unknown + mistyped, /secret/);
    if (rows.includes(row)) await use({ [option]: undefined, other: undefined });
  });
}

test("the plugins of bundlers take no options", () => {
  for (const plugin of [esbuildPlugin, vitePlugin] as Use[]) {
    assert.throws(() => plugin({ include: "src" }), { code: "MK_USAGE", message: /has no option "include"/ });
    plugin({ include: undefined });
  }
});

test("a schedule refuses options that it would not use", async () => {
  assert.match(await refusalOf(inTurn("every"), { tz: "Europe/Berlin" }), /has no option "tz"/);
  assert.match(await refusalOf(inTurn("every"), { periodMs: 5 }), /either `periodMs`, or `cron`/);
  await inTurn("every")({ cron: undefined, periodMs: 5 });
});

test("a removed option is refused with its successor, unless it is undefined", async () => {
  for (const [use, name, successor] of [
    [(o) => inNode(nothing, o), "drainFrames", /drainCalls/],
    [(o) => inNode(nothing, o), "takeBack", /takeBackFrom/],
    [(o) => effect(nothing, o), "spacingMs", /rate: \{ count: 1, per \}/],
    [(o) => app({ version: 1, ...o }), "fair", /always take turns/],
    [(openapi) => empty.http({ openapi }), "exampleKey", /need no example/],
    [(o) => check(idle, o), "cores", /one core/],
  ] satisfies [Use, string, RegExp][]) {
    assert.match(await refusalOf(use, { [name]: false }), successor);
    await use({ [name]: undefined });
  }
});
