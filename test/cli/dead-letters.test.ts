/**
 * Goal: an operator reads dead letters of every kind in words and retries or drops some, those of a peer, or all. Method: the real command
 * on a node whose handlers throw and whose peers are forgotten.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { listText } from "#maceken/cli/operate/dead.js";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { type DeadLetterReport, describeLetter } from "#maceken/node/operators/dead-letters.js";
import { firstScript } from "../lib/services.ts";
import { until } from "../lib/until.ts";
import { VersionedNode } from "../keys/sleep/versions.ts";
import { call, Folder, servicesModule, type Started, runArgs } from "../lib/harness.ts";

const shop = `import { appOf, Relay, script, Scripted } from "./services.ts";
script((self, what) => {
  if (!process.env["MENDED"]) throw new Error(\`cannot swallow \${what}\`);
  self.kept = [...(self.kept ?? []), what];
});
script(({ kept }) => kept);
export default appOf({ relay: Relay, shop: Scripted }, 1, "answer");
`;
const [swallow, swallowed] = [firstScript, firstScript + 1];
const run = runArgs("shop.ts", "shop", "data", "--peer", "auction", "--peer", "bank");

interface Letter {
  readonly id: number;
  readonly what: string;
  readonly args?: string;
  readonly peer?: string;
  readonly caller?: string;
  readonly error: string;
  readonly input: unknown;
}

async function shopIn(
  folder: Folder,
  env: Record<string, string> = {},
): Promise<{ readonly node: Started; readonly url: string }> {
  folder.write("services.ts", servicesModule);
  folder.write("shop.ts", shop);
  const node = folder.start(run, env);
  return { node, url: await node.url() };
}

async function letters(folder: Folder, ...options: string[]): Promise<Letter[]> {
  return JSON.parse((await folder.run("dead", "ls", "data", "--json", ...options)).stdout) as Letter[];
}

const again = "whatever fails again is a new dead letter after a few seconds\n";

test("what never left for a forgotten peer is told with its target, method and arguments, running or not", async () => {
  const folder = new Folder();
  const { node, url } = await shopIn(folder);
  await call(url, "/relay/tell", "auction/shop.hear", "hello", { amount: 3 });
  await call(url, "/relay/tell", "bank/shop.hear", "money");
  assert.equal((await folder.run("peers", "forget", "data", "auction")).code, 0);
  const [letter] = await letters(folder);
  assert.deepEqual(
    [letter!.what, letter!.peer, letter!.error],
    ["auction/shop.hear", "auction", "MK_PEER_LOST: not known to have reached auction"],
  );
  const table = (await folder.run("dead", "ls", "data")).stdout;
  assert.match(
    table,
    /auction\/shop\.hear\("hello", \{ amount: 3 \}\) +0 +- +MK_PEER_LOST: not known to have reached auction/,
  );
  const one = (await folder.run("dead", "ls", "data", String(letter!.id))).stdout;
  assert.match(
    one,
    /what {3}auction\/shop\.hear\n[^]*input {2}\{\n {2}kind: "undelivered",\n {2}node: "auction",\n {2}service: "shop",\n {2}method: "hear",\n {2}args: \[ "hello", \{ amount: 3 \} \]\n\}/,
  );
  assert.doesNotMatch(one, /payload/);
  assert.equal((await call(url, "/relay/forward", "shop/shop.run", swallow, "it")).body.code, "MK_PARKED");
  const told = (await letters(folder)).at(-1)!;
  assert.match(
    (await folder.run("dead", "ls", "data", String(told.id))).stdout,
    /^error {2}Error: .+\n {9}at .+shop\.ts:\d+/m,
    "with the line of the program",
  );
  assert.equal(
    (await folder.run("dead", "retry", "data", String(told.id))).stdout,
    `dead letter ${told.id} runs again\nwarning: its caller has got an error already, may have asked again, and will not learn of this\n${again}`,
  );
  await node.kill("SIGKILL");
  assert.equal((await folder.run("dead", "ls", "data", String(letter!.id))).stdout, one);
});

test("retry and drop take several IDs, all of a peer, or all; what cannot run again stays and is told", async () => {
  const folder = new Folder();
  let { node, url } = await shopIn(folder);
  for (const what of ["a", "b", "c", "d"]) await call(url, "/relay/tell", "shop/shop.run", swallow, what);
  for (const peer of ["auction", "bank", "auction"]) await call(url, "/relay/tell", `${peer}/shop.hear`, "hello");
  for (let i = 0; i < 4; i++) await node.until(new RegExp(`(?:try 4[^]*){${i + 1}}`), "stderr");
  for (const peer of ["auction", "bank"]) assert.equal((await folder.run("peers", "forget", "data", peer)).code, 0);
  await node.kill("SIGTERM");
  ({ node, url } = await shopIn(folder, { MENDED: "1" }));

  const all = await letters(folder);
  assert.deepEqual(
    all.map(({ what }) => what),
    [...Array<string>(4).fill("shop.run"), "auction/shop.hear", "auction/shop.hear", "bank/shop.hear"],
  );
  assert.deepEqual(
    (await letters(folder, "--peer", "auction")).map(({ peer }) => peer),
    ["auction", "auction"],
  );
  assert.equal((await folder.run("dead", "ls", "data", "--peer", "nobody")).stdout, "no dead letters of nobody\n");

  const ids = all.map(({ id }) => String(id)) as [string, string, string, string, string, string, string];
  for (const [args, exit, message] of [
    [
      ["drop", "data", ids[0], "424242"],
      exitCode.usage,
      /^MK_USAGE: there is no dead letter 424242\n {2}remedy: `maceken dead ls DIR` shows/,
    ],
    [["retry", "data", ids[0], ids[5]], exitCode.usage, /^MK_USAGE: dead letter \d+ cannot run again/],
    [["drop", "data", ids[0], "--all"], exitCode.usage, /exclude each other/],
    [["drop", "data"], exitCode.usage, /needs the ID of a letter, --peer NAME or --all/],
    [
      ["ls", "data", "424242"],
      exitCode.usage,
      /^MK_USAGE: there is no dead letter 424242\n {2}remedy: `maceken dead ls DIR` shows/,
    ],
  ] as [string[], number, RegExp][]) {
    const refused = await folder.run("dead", ...args);
    assert.equal(refused.code, exit, args.join(" "));
    assert.match(refused.stderr, message);
  }
  assert.equal((await letters(folder)).length, 7, "nothing was done by halves");

  assert.equal(
    (await folder.run("dead", "drop", "data", ids[0], ids[1])).stdout,
    `dead letters ${ids[0]}, ${ids[1]} are dropped\n`,
  );
  assert.equal(
    (await folder.run("dead", "retry", "data", "--all")).stdout,
    `2 dead letters run again; 3 dead letters cannot run again and remain: \`dead drop\` deletes them\n${again}`,
  );
  assert.deepEqual((await call(url, "/shop/run", swallowed)).body, ["c", "d"]);
  assert.deepEqual(JSON.parse((await folder.run("dead", "drop", "data", "--peer", "auction", "--json")).stdout), {
    action: "drop",
    done: 2,
    cannotRun: 0,
  });
  assert.equal((await folder.run("dead", "drop", "data", "--all")).stdout, "1 dead letter is dropped\n");
  assert.equal((await folder.run("dead", "drop", "data", "--all")).stdout, "no dead letter is dropped\n");
  await node.kill("SIGKILL");
  assert.deepEqual(await letters(folder), []);
});

test("the list shows arguments as far as the terminal is wide, one letter shows them whole, and neither controls it", async () => {
  const folder = new Folder();
  const { node, url } = await shopIn(folder);
  const note = `${"very ".repeat(300)}long`;
  await call(url, "/relay/forward", "shop/shop.run", swallow, {
    order: { id: "order-17", lines: [[{ sku: "a-1", count: 2 }]] },
    note,
  });
  await call(url, "/relay/forward", "shop/shop.run", swallow, "\u001b]0;taken\u0007\u202e\u009b2J\nline 2");
  const list = (await folder.run("dead", "ls", "data")).stdout;
  const json = (await folder.run("dead", "ls", "data", "--json")).stdout;
  const [order, hostile] = JSON.parse(json) as [Letter, Letter];
  assert.match(list, /shop\.run\(0, \{ order: \{ id: "order-17", .*…\) +\d+ +told +Error: cannot swallow/);
  assert.match(list, /shop\.run\(0, "\\u001b\]0;taken\\u0007\\u202e\\u009b2J\\nline 2"\) /);
  assert.equal(hostile.args, `${swallow}, ${JSON.stringify("\u001b]0;taken\u0007\u202e\u009b2J\nline 2")}`);

  const one = (await folder.run("dead", "ls", "data", String(order.id))).stdout;
  assert.match(one, /\{ sku: "a-1", count: 2 \}/);
  assert.ok(one.includes(note));
  const other = (await folder.run("dead", "ls", "data", String(hostile.id))).stdout;
  for (const text of [list, json, one, other])
    assert.doesNotMatch(text, /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/);
  await node.kill("SIGKILL");
});

test("the arguments take the room that a terminal has beside the other columns", () => {
  const letter = { id: 17, at: "2026-01-01T00:00:00.000Z", attempts: 4, error: "Error: no", input: null };
  const widthOf = (args: string, columns?: number): number => {
    const [, row] = listText([{ ...letter, what: "orders.ship", args } satisfies DeadLetterReport], columns).split(
      "\n",
    );
    return /orders\.ship\(.*?\)(?= )/.exec(row!)![0].length;
  };
  assert.deepEqual(
    [20, 80, 140, undefined].map((columns) => widthOf("x".repeat(500), columns)),
    [40, 40, 60, 120],
  );
  assert.equal(widthOf('"order-17"', 80), 'orders.ship("order-17")'.length);
});

const tenants = `import { app, ref, Service } from "maceken";
class Plan extends Service {
  static messages = { renew: true };
  renew() { if (!process.env["MENDED"]) throw new Error("no price"); }
}
class Org extends Plan {
  static messages = { renew: true, renewAll: true };
  renewAll() {
    const { org } = this.turn.self.params;
    for (const each of [ref(Org, org), ref(Plan, org, "1"), ref(Plan, org, "2")]) void each.renew();
  }
}
export default app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/plans/:id", Plan);
`;

test("--owner chooses the letters of an owner and of the keys below it, running or not", async () => {
  const folder = new Folder();
  folder.write("shop.ts", tenants);
  const node = folder.start(run);
  const url = await node.url();
  for (const org of ["acme", "acme.com", "a%20b"]) await call(url, `/orgs/${org}/renewAll`);
  await until("all letters", async () => (await letters(folder)).length === 9);
  const dead = async (action: string, owner: string): Promise<string> => {
    const { stdout, stderr } = await folder.run("dead", action, "data", "--owner", owner);
    return stdout + stderr;
  };
  assert.equal(await dead("drop", "orgs/acme"), "3 dead letters of orgs/acme are dropped\n");
  assert.match(await dead("drop", "orgs/acme.com/plans/1"), /MK_USAGE: .* is no owner/);
  assert.match(await dead("drop", "org/acme.com"), /MK_USAGE: .* is no owner.*kinds are orgs\/:org/s);
  await node.kill("SIGTERM");
  assert.match(await dead("retry", 'orgs/"a b"'), /^3 dead letters of .* run again when the node starts/);
  assert.equal((await letters(folder, "--owner", "orgs/acme.com")).length, 3);
  assert.equal((await letters(folder)).length, 3);
});

test("the letter of a job names its function and its key", () => {
  const order = `go() { void this.work(); } async work() { await this.turn.sleep(5_000); throw new TypeError("a bug"); }`;
  for (const sleeps of [false, true])
    for (const failure of ["answer", "hold"]) {
      const node = new VersionedNode({ order, options: `failure: "${failure}"` }, sleeps);
      node.call("k", "make");
      for (let i = 0; i < 10; i++) node.node.pass(2_000);
      const reports = Array.from(node.state.dead, ([id, letter]) => describeLetter(id, letter, false));
      assert.match(listText(reports), / Order\.work of orders\/k .*a bug/);
    }
});

const fees = `import { app, Service } from "maceken";
class Fee extends Service {
  static messages = { start: true, later: true, pay: true };
  start() { void this.pay(); } later() { this.turn.schedule(this.pay.bind(this), 1); }
  async pay() { await this.turn.sleep(1); throw new TypeError("a bug"); }
}
export default app({ version: 1 }).keyed("fees/:id", Fee);
`;

test("a held call has a caller only if one waits, and is shown in the program's terms", async () => {
  const folder = new Folder();
  folder.write("shop.ts", fees);
  const node = folder.start(run);
  const url = await node.url();
  await call(url, "/fees/job/start");
  await until("the job's letter", async () => (await letters(folder)).length === 1);
  const headers = { "content-type": "application/json", "idempotency-key": "k" };
  assert.equal((await fetch(`${url}/fees/asked/pay`, { method: "POST", headers, body: "[]" })).status, 503);
  const [job, asked] = await letters(folder);
  const show = async ({ id }: Letter): Promise<string> => (await folder.run("dead", "ls", "data", `${id}`)).stdout;
  const shown = [await show(job!), await show(asked!)] as const;
  assert.match(
    shown[0],
    /^what {3}Fee\.pay of fees\/job\n.*\ncaller -\nerror {2}TypeError: a bug.*\n.*shop\.ts:5.*\ninput /m,
  );
  assert.match(shown[1], /^caller waits\nerror {2}TypeError: a bug \(error ID /m);
  await call(url, "/fees/timed/later");
  assert.equal((await call(url, "/fees/gone/pay")).body.code, "MK_HANDLER_FAILED");
  await until("all letters", async () => (await letters(folder)).length === 4);
  const callers = (await letters(folder)).map(({ caller }) => caller);
  assert.deepEqual(callers, [undefined, "waits", undefined, undefined]);
  assert.doesNotMatch(shown.join(), /DurablePromise/);
  await node.until(/Fee\.pay is a dead letter now, and is held until it is retried or dropped/, "stderr");
  await node.kill("SIGKILL");
  assert.deepEqual([await show(job!), await show(asked!)], shown);
});

test("a drop that misses a letter names those that it has dropped, and a mistyped ID stops even a long list", async () => {
  const folder = new Folder();
  const { node, url } = await shopIn(folder);
  for (const word of ["a", "b", "c"]) await call(url, "/relay/tell", "auction/shop.hear", word);
  await folder.run("peers", "forget", "data", "auction");
  const [a, b, c] = (await letters(folder)).map(({ id }) => String(id)) as [string, string, string];
  const mistyped = await folder.run("dead", "drop", "data", ...Array<string>(1_000).fill(a), "424242");
  assert.deepEqual([mistyped.code, (await letters(folder)).length], [exitCode.usage, 3]);
  await folder.run("dead", "drop", "data", b);
  const { code, stdout, stderr } = await folder.run("dead", "drop", "data", a, b, c, "--json");
  assert.deepEqual([code, JSON.parse(stdout)], [exitCode.usage, { action: "drop", done: 2, cannotRun: 0, ended: 1 }]);
  assert.match(stderr, new RegExp(`dead letters ${a}, ${c} are dropped, but there is no dead letter ${b}`));
  await node.kill("SIGKILL");
});
