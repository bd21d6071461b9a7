/**
 * `npm run bench -- lists`: how long a page, a write and the erasure of an organisation take in a node with a
 * synced log. The same page and the same write run on PostgreSQL with an index.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import pg from "pg";
import { MaceKenError, startNode } from "maceken";
import { campaignOptions } from "../test/lib/campaign-command.ts";
import { PostgresServer } from "../test/lib/postgres.ts";
import { continueInInstallation } from "./lib/installation.ts";
import { Readings, saveOption } from "./lib/readings.ts";
import { summarise } from "./lib/statistics.ts";
import { deskApp, pageRows } from "./programs/listed.ts";

const { keys, tickets, awake, save } = campaignOptions({
  command: "npm run bench -- lists",
  about: "Measures writes, pages and erasing in a node with a list, beside PostgreSQL with an index.",
  options: {
    keys: { default: 50_000, help: "the tickets of all organisations together; also try 1000000" },
    tickets: { default: 50_000, help: "the tickets of one organisation" },
    awake: { default: false, help: "no ticket sleeps, however many there are" },
    save: saveOption,
  },
  again: "Each run takes the same keys.",
});
await continueInInstallation(import.meta.url, { args: save === "" ? [] : ["--save", resolve(save)] });

const orgs = Math.ceil(keys / tickets);
const readings = new Readings();
const rounds = 5;
const fillBatch = 5_000;

/** The n-th step goes to this ticket. A large prime spreads the steps over all keys. */
function keyOfStep(step: number): { readonly org: string; readonly n: number } {
  const index = (step * 104_729) % (orgs * tickets);
  return { org: `org${Math.floor(index / tickets)}`, n: index % tickets };
}

type Step = (key: { readonly org: string; readonly n: number }) => Promise<unknown>;
let lastStep = 0;

async function medianOfRounds(round: () => Promise<number>): Promise<number> {
  // The first round lets the engine compile the code.
  await round();
  const figures: number[] = [];
  for (let i = 0; i < rounds; i++) figures.push(await round());
  return summarise(figures).median;
}

/** The time from one call to its answer, µs. */
function latencyOf(step: Step, steps: number): Promise<number> {
  return medianOfRounds(async () => {
    const began = performance.now();
    for (let i = 0; i < steps; i++) await step(keyOfStep(++lastStep));
    return ((performance.now() - began) * 1_000) / steps;
  });
}

async function measureNode(): Promise<void> {
  const data = mkdtempSync(fileURLToPath(new URL("../.maceken-lists-", import.meta.url)));
  const node = await startNode({ app: deskApp(!awake), name: "desk", data, slowTurnMs: 0, onNote() {} });
  try {
    const org = node.client("orgs");
    const ticket = node.client("tickets");
    for (let each = 0; each < orgs; each++)
      for (let from = 0; from < tickets; from += fillBatch)
        await org(`org${each}`).fill(from, Math.min(tickets, from + fillBatch));
    const write: Step = (key) => ticket(key.org, `${key.n}`).toggle();
    const { rows, total } = await org("org0").page(tickets);
    assert.deepEqual([rows.length, total], [pageRows, tickets]);
    const pageTime = await latencyOf((key) => org(key.org).page(key.n), 2_000);
    readings.add("a page of 25 with its count", pageTime, "µs", { limit: { max: orgs === 1 ? 300 : 1_000 } });
    readings.add("a page of 25", await latencyOf((key) => org(key.org).rows(key.n), 2_000), "µs");
    readings.add("one write at a time", await latencyOf(write, 300), "µs");
    await measureErasing(org("org0"));
  } finally {
    await node.stop();
    rmSync(data, { recursive: true });
  }
}

/** A message that makes the organisation again is answered when the erasure is over. */
async function measureErasing(org: {
  leave(): Promise<void>;
  fill(from: number, below: number): Promise<void>;
  page(below: number): Promise<{ readonly total: number }>;
}): Promise<void> {
  const began = performance.now();
  await org.leave();
  await untilAccepted(() => org.fill(0, 1));
  readings.add("erasing one organisation", (performance.now() - began) / 1_000, "s", { limit: { max: 3.6 } });
  assert.equal((await org.page(tickets)).total, 1);
}

/** The node refuses a request that has waited for long. */
async function untilAccepted(call: () => Promise<void>): Promise<void> {
  try {
    await call();
  } catch (error) {
    if (!(error instanceof MaceKenError) || error.code !== "MK_HELD_BACK") throw error;
    await untilAccepted(call);
  }
}

async function measurePostgres(): Promise<void> {
  const server = await PostgresServer.create({ shared_buffers: "1GB" });
  const client = new pg.Client(server.url);
  await client.connect();
  try {
    await client.query(`
      CREATE TABLE tickets (org text, id text, title text, status text, opened_at int, PRIMARY KEY (org, id));
      INSERT INTO tickets SELECT 'org' || o, n, 'The printer on floor ' || n || ' is out of paper', 'open', n
        FROM generate_series(0, ${orgs - 1}) o, generate_series(0, ${tickets - 1}) n;
      CREATE INDEX ON tickets (org, status, opened_at)`);
    await client.query("VACUUM ANALYZE tickets");
    const prepared = (name: string, text: string, values: unknown[]): Promise<unknown> =>
      client.query({ name, text, values });
    const open = "FROM tickets WHERE org = $1 AND status = 'open'";
    const rows = `SELECT id, title ${open} AND opened_at < $2 ORDER BY opened_at DESC LIMIT ${pageRows}`;
    const page: Step = ({ org, n }) => prepared("page", rows, [org, n]);
    const countedPage: Step = ({ org, n }) =>
      prepared("counted", `SELECT *, (SELECT count(*) ${open}) FROM (${rows}) page`, [org, n]);
    const toggle =
      "UPDATE tickets SET status = CASE status WHEN 'open' THEN 'closed' ELSE 'open' END WHERE org = $1 AND id = $2";
    readings.add("a page of 25", await latencyOf(page, 1_000), "µs");
    readings.add("a page of 25 with its count", await latencyOf(countedPage, 100), "µs");
    readings.add(
      "one write at a time",
      await latencyOf(({ org, n }) => prepared("write", toggle, [org, `${n}`]), 300),
      "µs",
    );
  } finally {
    await client.end();
    await server.remove();
  }
}

console.log(`${orgs * tickets} tickets, ${tickets} in each organisation; medians of ${rounds} rounds`);
for (const [system, measure] of Object.entries({ MaceKen: measureNode, PostgreSQL: measurePostgres })) {
  readings.column = system;
  console.log(system);
  await measure();
}
process.exitCode = readings.finish(save);
