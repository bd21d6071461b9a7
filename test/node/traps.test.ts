/**
 * Goal: operators see jobs that await an event, metrics can count sleeping keys, `takeBackFrom` undoes one version, `exactPaths` leaves one
 * URL, and likely mistakes are named when they are made. Method: real nodes in this process, in development, so that idle keys sleep.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { app, type DurableEvent, list, type Messages, type MetricCounts, Service, watch } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { remainingJobsNote } from "#maceken/observe/state/remaining-jobs.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started, urlOf } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

process.env["NODE_ENV"] = "development";

class Ticket extends Service {
  static readonly messages: Messages<Ticket> = {
    file: true,
    abandon: true,
    tag: true,
    remind: true,
    bill: true,
    remove: true,
    read: { readOnly: true },
  };
  static readonly lists = { asking: list(({ state }: Ticket) => (state === "asking" ? { row: 1 } : undefined)) };
  static readonly aspects = [
    watch(
      (ticket: Ticket) => ticket.tags,
      () => {},
    ),
  ];
  readonly tags: string[] = [];
  approval: DurableEvent<void> | undefined;
  state = "new";

  constructor(_org: string, _id: string) {
    super();
  }
  file(): void {
    void this.review();
  }
  abandon(): void {
    this.approval = undefined;
  }
  tag(): void {
    this.tags.push("new");
  }
  remind(): void {
    setTimeout(() => {}, 0);
  }
  bill(): void {
    void this.charge();
    this.turn.end();
  }
  remove(): void {
    this.turn.erase();
  }
  read(): string {
    return this.state;
  }
  private async review(): Promise<void> {
    const approval = this.turn.event<void>();
    this.approval = approval;
    this.state = "asking";
    await approval;
  }
  private async charge(): Promise<void> {
    await this.turn.sleep("30 d");
  }
}
class Org extends Service {
  static readonly messages: Messages<Org> = { ping: true };
  constructor(_org: string) {
    super();
  }
  ping(): void {}
}
class Inbox extends Ticket {
  static override readonly lists = undefined as never;
}

const desk = (version = 1) =>
  app({ version })
    .service("inbox", () => new Inbox("", ""))
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/tickets/:id", Ticket, { needsOwner: false });
type DeskApp = ReturnType<typeof desk>;

async function start(program: DeskApp, more: object = {}) {
  const warnings: string[] = [];
  const { node } = await started(program, {
    name: "desk",
    http: anyPort,
    followEdits: false,
    onNote: ({ level, message }) => void (level === "warn" && warnings.push(message)),
    ...more,
  });
  const { view } = nodeInternals(node).kernel;
  const sleep = (): Promise<void> => until("all keys sleep", () => view.keys.count().awake === 0);
  return { node, view, warnings, sleep, url: urlOf(node) };
}

test("a job that awaits an event is found, awake and asleep, until the program drops the event", async () => {
  const { node, view, sleep } = await start(desk());
  assert.equal(remainingJobsNote(view), undefined);
  await node.client("inbox").file();
  await node.client("tickets")("acme", "1").file();
  await sleep();
  assert.match(
    remainingJobsNote(view)!.message,
    /: Ticket\.review \(\d+\), Ticket\.review \(orgs\/acme\/tickets\/1@\w+\)$/,
  );
  assert.equal(view.keys.totals().suspended, 0);
  assert.equal(view.keys.asleep.countWork(["unawaitedCall"]), 1);
  await node.client("inbox").abandon();
  await node.client("tickets")("acme", "1").abandon();
  assert.equal(remainingJobsNote(view), undefined);
});

test("metrics count sleeping keys and their rows, and one that lists keys has no value", async () => {
  const program = desk().metrics({
    tickets: (_, counts) => counts.keys("tickets"),
    asking: (_, counts) => counts.rows("tickets.asking"),
    listed: (services) => Object.keys(services).length,
    optional: (_, counts?: MetricCounts) => counts?.keys("tickets") ?? 7,
  });
  const { node, warnings, sleep, url } = await start(program);
  const metrics = async (): Promise<string> => (await fetch(`${url}/metrics`)).text();
  await node.client("tickets")("acme", "1").file();
  await node.client("tickets")("rival", "2").tag();
  await sleep();
  await metrics();
  assert.deepEqual((await metrics()).match(/^(tickets|asking|listed|optional) \d+/gm), [
    "tickets 2",
    "asking 1",
    "optional 2",
  ]);
  assert.equal(warnings.filter((text) => text.startsWith("the metric")).length, 1);
  assert.match(warnings.at(-1)!, /^the metric listed reads keys/);
});

test("each likely mistake is named once, and the turn goes on", async () => {
  const { node, warnings } = await start(desk(), { slowTurnMs: 0 });
  for (const id of ["1", "2"])
    for (const message of ["tag", "remind", "bill", "remove"] as const)
      await node.client("tickets")("acme", id)[message]();
  const expected = [
    /^aspect 1 of Ticket watches a collection/,
    /^a handler has called setTimeout at Ticket\.remind .*this\.turn\.schedule/,
    /^Ticket has called this\.turn\.end\(\), but its call of Ticket\.charge/,
    /^Ticket calls this\.turn\.erase\(\), but none of its messages has `creates/,
  ];
  assert.equal(warnings.length, expected.length, warnings.join("\n"));
  for (const [at, pattern] of expected.entries()) assert.match(warnings[at]!, pattern);
});

test("takeBackFrom undoes only its version", async () => {
  const data = scratchDirectory("traps");
  async function run(version: number, options: object = {}): Promise<string> {
    const { node, warnings } = await start(desk(version), { data, ...options });
    await node.stop();
    return warnings.join("\n");
  }
  await run(2);
  await run(1, { takeBackFrom: 2 });
  assert.equal(await run(1, { takeBackFrom: 2 }), "");
  await run(3);
  for (const takeBackFrom of [2, 4]) await assert.rejects(run(1, { takeBackFrom }), { code: "MK_VERSION_LOWER" });
  await assert.rejects(run(1, { takeBackFrom: "3" }), { code: "MK_USAGE" });
});

test("with exactPaths a message has one URL, which the browser client learns or is given", async (t) => {
  const { url } = await start(desk().http({ exactPaths: true, basePath: "/api" }));
  const statuses = {
    "/api/orgs/acme/tickets/1/read": 200,
    "/api/orgs/a%40b/tickets/1/read": 200,
    "/api/inbox/read": 200,
    "/orgs/acme/tickets/1/read": 404,
    "/api/tickets/acme/1/read": 404,
    "/api/orgs.--acme.--tickets.--1/read": 404,
    "/api/orgs/%61cme/tickets/1/read": 404,
    "/api/orgs/acme/tickets/1/%72ead": 404,
    "/api/%69nbox/read": 404,
  };
  for (const [path, status] of Object.entries(statuses)) assert.equal((await fetch(url + path)).status, status, path);

  const { mock } = t.mock.method(globalThis, "fetch");
  const shortRequests = (): number =>
    mock.calls.filter((call) => `${call.arguments[0]}`.includes("/api/tickets/")).length;
  const told = browserClient<DeskApp>(`${url}/api`, { paths: ["orgs/:org/tickets/:id"] });
  await told.tickets("a@b", "1").file();
  assert.equal(shortRequests(), 0);
  const learning = browserClient<DeskApp>(`${url}/api`);
  for await (const state of learning.tickets("a@b", "1").read.live()) {
    assert.equal(state, "asking");
    break;
  }
  await learning.tickets("a@b", "1").abandon();
  assert.equal(shortRequests(), 1);
});
