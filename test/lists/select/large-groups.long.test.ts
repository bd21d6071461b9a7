/**
 * Goal: a large group is searched and summed exactly, in a transaction and live, and the next process has its index before it takes over.
 * Method: real processes, beside the same lines in an array.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { client } from "maceken";
import { Folder, runArgs } from "../../lib/harness.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { isAlive } from "../../lib/started.ts";
import { until } from "../../lib/until.ts";

const linesPerBill = 500;
const lineOf = (id: number, edition: number) => ({
  id,
  note: (id + edition) % 9_973 === 0 ? "Taxi in Zürich" : `Paper and pens ${id % 50}`,
  account: ["food", "rent", "travel"][id % 3]!,
  cents: (id * (edition + 1)) % 997,
});

const folder = new Folder();
folder.write(
  "books.js",
  `import { app, direct, list, select, Service } from "maceken";
const lineOf = ${lineOf};
class Bill extends Service {
  static messages = { file: { creates: true }, erase: true };
  static lists = {
    lines: list(({ first, edition }) => Array.from({ length: ${linesPerBill} }, (_, at) => {
      const { id, note, account, cents } = lineOf(first + at, edition);
      return { order: id, text: note, row: { id, account, cents } };
    })),
  };
  edition = 0;
  constructor(_firm, number) { super(); this.first = number * ${linesPerBill}; }
  file(edition) { this.edition = edition; }
  erase() { this.turn.erase(); }
}
class Firm extends Service {
  static messages = { open: { creates: true }, report: { readOnly: true }, pid: { readOnly: true }, refile: true };
  constructor(id) { super(); this.id = id; }
  open() {}
  pid() { return process.pid; }
  report(minCents) {
    const taxis = select(Bill.lists.lines(), { search: "zur tax" });
    const large = select(Bill.lists.lines(), { where: (row) => row.cents >= minCents });
    return {
      best: taxis.best(5).map(({ id }) => id),
      last: taxis.page({ reverse: true, limit: 2 }).rows.map(({ id }) => id),
      papers: select(Bill.lists.lines(), { search: '"and pens"' }).count(),
      totals: large.sumBy((row) => row.account, (row) => row.cents).map(({ sum }) => sum),
    };
  }
  async refile(bill, edition, minCents) {
    await this.turn.sleep(1);
    direct(Bill, this.id, String(bill)).file(edition);
    return select(Bill.lists.lines(), { where: (row) => row.cents >= minCents }).sum((row) => row.cents);
  }
}
export default app({ version: Number(process.env.VERSION ?? 1) }).keyed("firms/:firm", Firm).keyed("firms/:firm/bills/:number", Bill);
`,
);

class Books {
  readonly editions = new Map<number, number>();
  readonly url: string;
  readonly firm: any;

  constructor(url: string) {
    this.url = url;
    this.firm = client(`${url}/firms/acme`, { deadlineMs: 300_000 });
  }

  bill(number: number): any {
    return client(`${this.url}/firms/acme/bills/${number}`, { deadlineMs: 300_000 });
  }

  async file(number: number, edition: number): Promise<void> {
    await this.bill(number).file(edition);
    this.editions.set(number, edition);
  }

  async fill(bills: number): Promise<this> {
    await this.firm.open();
    for (let number = 0; number < bills; number++) await this.file(number, 0);
    return this;
  }

  expected(minCents: number) {
    const taxis: number[] = [];
    const totals = [0, 0, 0];
    for (const [bill, edition] of [...this.editions].sort(([a], [b]) => a - b))
      for (let id = bill * linesPerBill; id < (bill + 1) * linesPerBill; id++) {
        const { note, cents } = lineOf(id, edition);
        if (note.startsWith("Taxi")) taxis.push(id);
        if (cents >= minCents) totals[id % 3]! += cents;
      }
    const papers = this.editions.size * linesPerBill - taxis.length;
    return { best: taxis.slice(0, 5), last: taxis.slice(-2).reverse(), papers, totals };
  }

  async check(minCents = 500): Promise<void> {
    assert.deepEqual(await this.firm.report(minCents), this.expected(minCents));
  }

  /** Enough writes that keys fall asleep and files are merged, and an erasure. */
  async churn(edition: number): Promise<void> {
    for (const number of [...this.editions.keys()].filter((each) => each % 3 === edition % 3))
      await this.file(number, edition);
    await this.bill(edition).erase();
    this.editions.delete(edition);
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.url}/metrics`)).text();
    return Number(new RegExp(`^maceken_${name}\\S* (\\d+)`, "m").exec(text)![1]);
  }

  /** The new process has answered, and its selections had to read only a small part of the rows. */
  async checkPrepared(formerPid: number): Promise<void> {
    await until("another process answers", async () => (await this.firm.pid()) !== formerPid);
    await this.check();
    assert.ok((await this.metric("list_scanned_rows_total")) < (this.editions.size * linesPerBill) / 10);
  }
}

const flags = ["--audit", "off", "--awake-memory", "4MB"];

test("a million rows are answered in a request, in a transaction and in a live query", {
  timeout: 900_000,
}, async () => {
  const node = folder.start(runArgs("books.js", "books", "million", ...flags));
  const books = await new Books(await node.url()).fill(2_000);
  await books.check();
  books.editions.set(7, 3);
  const { totals } = books.expected(900);
  assert.equal(await books.firm.refile(7, 3, 900), totals[0]! + totals[1]! + totals[2]!);

  const listening = new AbortController();
  const headers = { accept: "text/event-stream" };
  const stream = await fetch(`${books.url}/firms/acme/report?args=[700]`, { headers, signal: listening.signal });
  let events = "";
  void (async () => {
    for await (const text of stream.body!.pipeThrough(new TextDecoderStream())) events += text;
  })().catch(() => {});
  for (const edition of [1, 2]) {
    await books.file(1_999, edition);
    const expected = JSON.stringify(books.expected(700));
    await until(
      "the live answer",
      () => events.includes(expected),
      () => events,
    );
  }
  listening.abort();
  await node.kill("SIGTERM");
});

test("a spare and a take-over have the index, with the writes of the process before them", {
  timeout: 600_000,
}, async () => {
  const node = folder.start(runArgs("books.js", "books", "spare", "--spare", ...flags));
  const books = await new Books(await node.url()).fill(240);
  await books.check();
  await books.churn(1);
  let spare: { pid: number; lagMs?: number } | undefined;
  await until("the spare follows", async () => {
    spare = JSON.parse((await folder.ask("status", "spare", "--json")).stdout).spare;
    return spare?.lagMs !== undefined && isAlive(spare.pid);
  });
  await books.churn(2);
  await books.check();
  await books.file(0, 9);
  const killed = await books.firm.pid();
  process.kill(killed, "SIGKILL");
  await until("the spare answers", async () => (await books.firm.pid()) !== killed);
  await books.check();

  const replaced = await books.firm.pid();
  const next = folder.start(runArgs("books.js", "books", "spare", "--take-over", ...flags));
  await books.churn(3);
  await next.url();
  await books.checkPrepared(replaced);
  await next.kill("SIGTERM");
});

test("so has a new version that takes over a log in PostgreSQL", {
  timeout: 600_000,
  skip: findPostgres() === undefined,
}, async (t) => {
  const server = await PostgresServer.create();
  t.after(() => server.remove());
  const args = ["run", "books.js", "--name", "books", "--log", `${server.url}?copies=1`, "--http", "0", ...flags];
  const owner = folder.start(args);
  const books = await new Books(await owner.url()).fill(240);
  await books.check();
  await books.churn(1);
  const next = folder.start([...args, "--take-over"], { VERSION: "2" });
  const moved = new Books(await next.url());
  await until("the owner has ended", () => owner.exit !== undefined);
  for (const [bill, edition] of books.editions) moved.editions.set(bill, edition);
  await moved.checkPrepared(0);
  await next.kill("SIGTERM");
});
