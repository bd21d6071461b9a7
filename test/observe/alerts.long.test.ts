/**
 * Goal: what users feel pages somebody, and a calm week with deployments does not. Method: real nodes go through real faults, step by step. Their
 * pages of metrics are recorded after each step, which stands for a minute, and promtool evaluates the shipped rules on them.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import pg from "pg";
import { effect, Rejection, startNode, type NodeOptions } from "maceken";
import { transaction } from "maceken/postgres";
import { call } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import { createPair, findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, EffectUser, FaultyCounter } from "../lib/services.ts";
import { until } from "../lib/until.ts";
import { alertsFile, promtool, skip } from "./promtool.ts";

const root = scratchDirectory("alerts");

/** The pages of one minute, by instance. */
type Minute = Readonly<Record<string, string>>;

/** Says which alerts have fired at any time. Times are left out, unless they are `wanted`: they show how busy the machine of the test is. */
function assertFired(minutes: readonly Minute[], expected: readonly string[], wanted?: RegExp): void {
  const series = new Map<string, string[]>();
  for (const [at, pages] of minutes.entries())
    for (const [instance, page] of Object.entries(pages))
      for (const [, name, labels = "", value] of `up 1\n${page}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        if (/_seconds_|_bytes|^maceken_(?:log|messages)_/.test(name!) && !wanted?.test(name!)) continue;
        const key = `${name}{job="maceken",instance="${instance}",${labels}}`;
        if (!series.has(key)) series.set(key, Array(minutes.length + 1).fill("_"));
        series.get(key)!.splice(at, 2, value!.replace("Infinity", "Inf"), "stale");
      }
  const file = join(root, "history.yml");
  const fired = {
    expr: `group by (alertname, severity) (count_over_time(ALERTS{alertstate="firing"}[2w]))`,
    eval_time: `${minutes.length - 1}m`,
    exp_samples: expected.map((name) => ({ labels: `{alertname="MaceKen${name}",severity="page"}`, value: 1 })),
  };
  const input_series = Array.from(series, ([name, values]) => ({ series: name, values: values.join(" ") }));
  const tests = [{ interval: "1m", input_series, promql_expr_test: [fired] }];
  writeFileSync(file, JSON.stringify({ rule_files: [alertsFile], evaluation_interval: "1m", tests }));
  promtool(["test", "rules", file]);
}

const [closedPort] = await freePorts(1);
let mails = 0;
const shop = appOf({ counter: FaultyCounter, clerk: EffectUser }).outside({
  // One in four needs a second try.
  mail: effect(() => assert.ok(mails++ % 5 > 0, "no mail"), { retryDelayMs: 1 }),
  decline: effect(() => Promise.reject(new Rejection("the card is declined"))),
  broken: effect(() => assert.fail("the password is wrong"), { tries: 1 }),
  book: transaction(new pg.Pool({ host: "127.0.0.1", port: closedPort! }), () => {}),
});

async function start(options: Partial<NodeOptions<never>> = {}) {
  const http = options.http ?? `127.0.0.1:${(await freePorts(1))[0]}`;
  const place = options.log === undefined ? { data: mkdtempSync(join(root, "node-")) } : {};
  const node = await startNode({ ...place, ...options, app: shop, name: "shop", http, onNote() {} });
  const ask = (path: string, ...args: unknown[]) => call(`http://${http}`, path, ...args);
  return { ask, page: () => pageAt(http), [Symbol.asyncDispose]: () => node.stop() };
}

type Shop = Awaited<ReturnType<typeof start>>;

const pageAt = async (http: string): Promise<string> => (await fetch(`http://${http}/metrics`)).text();

/** The usual work, with customers' mistakes, and `more` in each minute. */
async function record(node: Shop, count: number, more: (minute: number) => unknown = () => {}): Promise<string[]> {
  const pages = [];
  for (let minute = 0; minute < count; minute++) {
    await Promise.all([node.ask("/counter/add"), node.ask("/counter/add"), node.ask("/counter/missing")]);
    await Promise.all([node.ask("/clerk/call", "mail"), node.ask("/clerk/call", "decline")]);
    await more(minute);
    pages.push(await node.page());
  }
  return pages;
}

const alone = (pages: readonly string[]): Minute[] => pages.map((a) => ({ a }));

describe("alerts on recorded series", { skip }, () => {
  const faults: [string, (node: Shop) => unknown, string[]][] = [
    [
      "a handler throws",
      (node) => Promise.all([1, 2].map(() => node.ask("/counter/fail"))),
      ["RequestsFail", "HandlersFail"],
    ],
    ["an effect fails that nobody waits for", (node) => node.ask("/clerk/attempt", "broken"), ["EffectsFail"]],
    ["the program's database is down", (node) => node.ask("/clerk/tell", "book"), ["EffectsWait"]],
  ];
  for (const [title, fault, expected] of faults)
    test(title, async () => {
      await using node = await start();
      assertFired(alone([...(await record(node, 5)), ...(await record(node, 12, () => fault(node)))]), expected);
    });

  test("the volume of the archive is gone", async () => {
    const archive = join(root, "archive");
    mkdirSync(archive);
    await using node = await start({ archive });
    await until("a first turn", async () => /^maceken_archive_turn [1-9]/m.test(await node.page()));
    renameSync(archive, `${archive}-away`);
    const before = await record(node, 3);
    await until("a failure", async () => /^maceken_archive_failing 1/m.test(await node.page()));
    assertFired(alone([...before, ...(await record(node, 12))]), ["ArchiveFails"]);
  });

  test("the only process is gone with its target", async () => {
    await using node = await start();
    assertFired([...alone(await record(node, 5)), {}, {}, {}, {}], ["NobodyHasNode"]);
  });

  test("only a standby is left", { skip: findPostgres() === undefined }, async (t) => {
    const server = await PostgresServer.create({ fsync: "off" });
    t.after(() => server.remove());
    const log = `${server.url}?copies=1`;
    await using _owner = await start({ log });
    const http = `127.0.0.1:${(await freePorts(1))[0]}`;
    const ending = new AbortController();
    const standby = start({ log, http, signal: ending.signal }).catch(() => {});
    await until("a standby", async () => /^maceken_standby_age_seconds \d/m.test(await pageAt(http).catch(() => "")));
    const b = await pageAt(http);
    ending.abort();
    await standby;
    const both = (await record(_owner, 5)).map((a) => ({ a, b }));
    assertFired(both, []);
    assertFired([...both, { b }, { b }, { b }, { b }], ["NobodyHasNode"]);
  });

  test("the replica is a second behind, and then gone", { skip: findPostgres() === undefined }, async (t) => {
    const { primary, replica, url } = await createPair({ fsync: "off" });
    t.after(() => Promise.all([primary.remove(), replica.remove()]));
    await using node = await start({ log: url });
    const slow = [];
    for (let minute = 0; minute < 8; minute++) {
      replica.signal("SIGSTOP");
      await Promise.all([node.ask("/counter/add"), delay(1_500).then(() => replica.signal("SIGCONT"))]);
      slow.push(await node.page());
    }
    assertFired(alone(slow), ["SlowCommits"], /log_sync_seconds_(?:sum|count)/);
    await replica.stop();
    await until("a refusal", async () => /^maceken_held_back 1/m.test(await node.page()));
    const gone = await record(node, 8);
    await replica.start();
    assertFired(alone(gone), ["RequestsRefused", "RequestsUnavailable"]);
  });

  test("nothing fires in a calm week, with a deployment every two hours", async () => {
    await using node = await start({ archive: mkdtempSync(join(root, "calm-")) });
    const pages = await record(node, 120, (minute) => minute === 50 && node.ask("/counter/fail"));
    // In place with a missed scrape, or on another machine with an overlap.
    const week = Array.from({ length: 7 * 24 * 60 }, (_, at): Minute => {
      const [run, minute] = [Math.floor(at / 120), at % 120];
      const instanceOf = (run: number): string => `pod-${Math.floor(run / 2) % 3}`;
      if (minute > 0 || run === 0) return { [instanceOf(run)]: pages[minute]! };
      return run % 2 === 1 ? {} : { [instanceOf(run - 1)]: pages.at(-1)!, [instanceOf(run)]: pages[0]! };
    });
    assertFired(week, []);
  });
});
