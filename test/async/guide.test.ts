/**
 * Goal: what the guide to async handlers says of its examples is so. Method: its code, as it
 * stands there, in worlds of which every order of turns is explored, with a bank that refuses by chance.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { app, Rejection, Service, type MaceKenError, type Messages } from "maceken";
import { always, call, check, world, type ClientCall, type Property } from "maceken/check";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("async-guide");
const blocks = modules(readDocument("docs/guide/await.md"));
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  ...Object.fromEntries([...blocks].map(([name, { text }]) => [name, text])),
});
type Classes = Readonly<Record<string, new () => Service>>;
const load = async (name: string) => (await import(pathToFileURL(join(folder, name)).href)) as Classes;

class Bank extends Service {
  static readonly messages: Messages<Bank> = { hold: true };
  hold(who: string): string {
    if (this.turn.random() < 0.5) throw new Rejection("no money");
    return this.turn.random() < 0.5 ? "somebody" : who;
  }
}

interface Lends {
  lend(who: string): unknown;
}
interface Sells {
  take(who: string): unknown;
}

async function violatedBy(
  Kind: new () => Service,
  clients: Readonly<Record<string, readonly ClientCall[]>>,
  property: Property,
): Promise<string | undefined> {
  const nodes = {
    hall: app({ version: 1 }).service("it", () => new Kind()),
    bank: app({ version: 1 }).service("bank", () => new Bank()),
  };
  const { end, violation } = await check(world({ nodes, clients, properties: [property] }));
  assert.equal(end, violation === undefined ? "complete" : "violated");
  return violation?.property;
}

test("a book that nobody gets is there again, and only then", async () => {
  const { Library } = await load("library.ts");
  const property = always("a book is there, or somebody has it", (view) => {
    const { books, lent } = view.service<{ books: number; lent: number }>("hall/it")!;
    const isLent = view.answers("ann")[0]?.ok === true;
    return !view.isQuiet || (books === (isLent ? 0 : 1) && lent === (isLent ? 1 : 0));
  });
  assert.equal(await violatedBy(Library!, { ann: [call<Lends>("hall/it").lend("ann")] }, property), undefined);
});

test("a seat that is taken after the wait is sold twice, and not when one buyer is let in at a time", async () => {
  const once = "no seat is sold twice";
  const { Seats } = await load("seats.ts");
  class OpenSeats extends (Seats!) {
    static readonly exclusive = [];
  }
  const property = always(once, (view) => view.service<{ free: number }>("hall/it")!.free >= 0);
  const clients = { ann: [call<Sells>("hall/it").take("ann")], bob: [call<Sells>("hall/it").take("bob")] };
  assert.equal(await violatedBy(OpenSeats, clients, property), once);
  assert.equal(await violatedBy(Seats!, clients, property), undefined);
});

/** What the guide and the error pages say is refused, the code of the error, and what they advise instead. */
const rows = [
  [
    'const job = { done: () => 1 }; await this.bank.hold("ann", 1); return job.done();',
    "MK_VALUE_NOT_PERSISTENT",
    'const done = () => 1; await this.bank.hold("ann", 1); return done();',
  ],
  [
    'for (const who of (function* () { yield "ann"; })()) await this.bank.hold(who, 1);',
    "MK_VALUE_NOT_PERSISTENT",
    'for (const who of ["ann"]) await this.bank.hold(who, 1);',
  ],
  [
    'const { by = await this.bank.hold("ann", 1) } = options;',
    "MK_AWAIT_UNSUPPORTED",
    'const held = await this.bank.hold("ann", 1); const { by = held } = options;',
  ],
  [
    'class Parcel { weight = 1; } await this.bank.hold("ann", 1); return new Parcel().weight;',
    "MK_AWAIT_UNSUPPORTED",
    'await this.bank.hold("ann", 1); return new Parcel().weight;',
  ],
  ["return this.ask().then((held) => held.length);", "MK_AWAIT_CALLBACK", "return (await this.ask()).length;"],
  [
    'return await readFile("package.json", "utf8");',
    "MK_AWAIT_FOREIGN",
    'return await this.turn.outside("read", "package.json");',
  ],
  ["for (;;) await null;", "MK_TURN_TOO_LONG", "for (let tries = 0; tries < 3; tries++) await this.turn.sleep(1000);"],
];

/** A service whose handler does what a row of the table says. */
const tried = (body: string): string => `
  import { readFile } from "node:fs/promises";
  import { app, ref, Service } from "maceken";
  const effects = { read: async ([name]) => readFile(name, "utf8") };
  class Parcel { weight = 1; }
  const options = {};
  export class Tried extends Service {
    static messages = { run: true };
    bank = ref("bank/bank");
    async run() { ${body} }
    async ask() { return await this.bank.hold("ann", 1); }
  }
  export default app({ version: 1 }).outside(effects).service("tried", () => new Tried());`;

test("each thing that is refused is, with its code, and what stands beside it works", async () => {
  const run = async (name: string, body: string): Promise<string> => {
    writeFiles(folder, { [name]: tried(body) });
    const { default: hall } = (await import(pathToFileURL(join(folder, name)).href)) as {
      default: Parameters<typeof world>[0]["nodes"][string];
    };
    const nodes = { hall, bank: app({ version: 1 }).service("bank", () => new Bank()) };
    const clients = { ann: [call<{ run(): unknown }>("hall/tried").run()] };
    const { violation } = await check(world({ nodes, clients, properties: [] }));
    return violation === undefined ? "works" : String(violation.what);
  };
  for (const [i, [refused, code, instead]] of rows.entries()) {
    const said = await run(`refused-${i}.ts`, refused!).catch((error: MaceKenError) => error.code);
    assert.ok(said.startsWith(code!), `${refused} gives ${said}`);
    assert.equal(await run(`instead-${i}.ts`, instead!), "works", instead);
  }
});
