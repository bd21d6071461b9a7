/**
 * Goal: an operator who follows "Restore a system" in docs/guide/data.md after a deployment that deleted data charges nobody twice or never, and
 * gives no number twice. Method: the guide's program and commands, on three processes with backups of three moments, and a payment
 * provider that charges once for each key.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { attentionOf } from "#maceken/node/operators/attention.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { until } from "../lib/until.ts";

const guide = readDocument("docs/guide/data.md");
const orders = modules(guide).get("orders.ts")!.text;
const deleting = orders
  .replace("version: 1", "version: 2")
  .replace("last = 0;", "last = 0;\n  upgraded() { this.orders.clear(); }");
const stock = `import { app, Service } from "maceken";
class Stock extends Service {
  static readonly messages = { reserve: true };
  readonly reserved = new Map<string, { cents: number }>();
  reserve(id: string, cents: number) { this.reserved.set(id, { cents }); }
}
export default app({ version: 1 }).service("stock", () => new Stock());
`;
const billing = `import { app, effect, Service, type EffectContext } from "maceken";
const effects = {
  charge: effect(async ({ idempotencyKey }: EffectContext, id: string, cents: number) => {
    await fetch(process.env.PROVIDER!, { method: "POST", body: JSON.stringify([idempotencyKey, id, cents]) });
  }),
};
class Billing extends Service<typeof effects> {
  static readonly messages = { charge: true };
  readonly charged = new Map<string, { cents: number }>();
  async charge(id: string, cents: number) {
    if (this.charged.has(id)) return;
    await this.turn.outside({ effect: "charge", idempotencyKey: "charge " + id }, id, cents);
    this.charged.set(id, { cents });
  }
}
export default app({ version: 1 }).service("billing", () => new Billing()).outside(effects);
`;
const names = ["orders", "stock", "billing"] as const;
type Name = (typeof names)[number];

test("three nodes are restored from three moments, and each order is charged once", async (t) => {
  const folder = new Folder();
  for (const [name, program] of Object.entries({ orders, deleting, stock, billing }))
    folder.write(`${name}.ts`, program);
  const charges = new Map<string, [id: string, cents: number]>();
  const provider = createServer(async (request, response) => {
    const [key, id, cents] = JSON.parse(await text(request));
    if (!charges.has(key)) charges.set(key, [id, cents]);
    response.end();
  });
  await new Promise<void>((done) => provider.listen(0, "127.0.0.1", done));
  t.after(() => provider.close());
  const env = { PROVIDER: `http://127.0.0.1:${(provider.address() as AddressInfo).port}` };

  const ports = await freePorts(3);
  const address = (name: Name): string => `127.0.0.1:${ports[names.indexOf(name)]}`;
  const running = new Map<Name, Started>();
  const start = (name: Name, program: string = name): Promise<string> => {
    const peers = names.filter((peer) => (peer === "orders") !== (name === "orders"));
    const args = `run ${program}.ts --name ${name} --data data/${name} --http 0 --listen ${address(name)}`.split(" ");
    running.set(name, folder.start([...args, ...peers.flatMap((peer) => ["--peer", `${peer}=${address(peer)}`])], env));
    return running.get(name)!.url();
  };
  const stop = (name: Name) => running.get(name)!.kill("SIGTERM");
  const maceken = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await folder.run(...line.split(" "));
    assert.equal(code, 0, `${line}: ${stderr}`);
    return stdout + stderr;
  };
  const asInGuide = (line: string): Promise<string> => {
    assert.ok(guide.replaceAll(" \\\n ", "").includes(`\nmaceken ${line}\n`), line);
    return maceken(line);
  };

  let [url] = (await Promise.all(names.map((name) => start(name)))) as [string];
  const owners = new Map<number, string>();
  const place = async (id: string, cents = 100): Promise<void> => {
    const { status, body: number } = await call(url, "/orders/place", id, cents);
    assert.equal(status, 200, JSON.stringify(number));
    assert.equal(owners.get(number) ?? id, id, `number ${number} is given twice`);
    owners.set(number, id);
  };

  // The backup of billing waits for a charge, and that of orders for a reservation.
  await place("ann");
  await maceken("effects pause data/billing charge");
  const bob = place("bob");
  await until("the charge waits", async () => /bob/.test(await maceken("effects ls data/billing")));
  await maceken("backup data/billing backups/billing");
  await maceken("effects resume data/billing charge");
  await bob;
  await place("cy");
  await stop("stock");
  const dan = place("dan");
  await until("the order waits", async () => /dan/.test(await maceken("inspect data/orders orders")));
  await maceken("backup data/orders backups/orders");
  await start("stock");
  await dan;
  await place("eve");
  await maceken("backup data/stock backups/stock");
  await place("fay");
  await stop("orders");
  url = await start("orders", "deleting");
  await place("gus");
  // This one is accepted, and not charged when everything stops.
  await stop("billing");
  const hal = place("hal").catch(() => {});
  await until("it is reserved", async () => /hal/.test(await maceken("inspect data/stock stock")));
  await maceken("backup data/orders backups/too-late");

  const refused = await folder.run(..."restore backups/orders data/orders --keep-old old/orders --dry-run".split(" "));
  assert.match(refused.stderr, /MK_DIRECTORY_LOCKED/);
  await Promise.all([running.get("orders")!.kill("SIGKILL"), stop("stock"), hal]);
  const log = await asInGuide("log data/orders --last 1000");
  const [, upgrade] = /^(\d+) .* upgrade from version 1 to 2.*\n +orders\.orders\.clear/m.exec(log)!;
  await asInGuide("restore backups/orders data/orders --keep-old old/orders");
  for (const name of ["stock", "billing"]) await maceken(`restore backups/${name} data/${name} --keep-old old/${name}`);
  assert.match(await asInGuide("effects ls data/billing"), /bob/);

  const idsIn = (csv: string): string[] => Array.from(csv.matchAll(/\n(\w+),/g), ([, id]) => id!).sort();
  const lists = async (): Promise<string[][]> => [
    idsIn((await asInGuide("query data/orders orders.orders --csv")).replace(/\n.*false/g, "")),
    idsIn(await asInGuide("query data/stock stock.reserved --csv")),
    idsIn(await asInGuide("query data/billing billing.charged --csv")),
    Array.from(charges.values(), ([id]) => id).sort(),
  ];
  const finished = await lists();
  const known = new Set([...finished.flat(), ...idsIn(await asInGuide("query old/orders orders.orders --csv"))]);
  const missing = [...known].filter((id) => !finished.every((list) => list.includes(id))).sort();
  assert.deepEqual(missing, ["bob", "cy", "dan", "eve", "fay", "gus", "hal"]);
  const deleted = await maceken(`query old/orders orders.orders --csv --at ${Number(upgrade) - 1}`);
  assert.deepEqual(idsIn(deleted), ["ann", "bob", "cy", "dan", "eve", "fay"]);

  [url] = (await Promise.all(names.map((name) => start(name)))) as [string];
  await until(
    "all are connected",
    async () => (await maceken("peers ls data/orders")).match(/\bconnected\b/g)?.length === 2,
  );
  await asInGuide("effects resume data/billing --all");
  for (const id of [...missing, "ida"]) await place(id);

  const all = ["ann", ...missing, "ida"];
  assert.deepEqual(await lists(), [all, all, all, all]);
  assert.match(await asInGuide("dead ls data/orders"), /dan.*MK_PEER_LOST[^]*1 dead letter cannot be retried/);
  const [{ id, canRetry }] = JSON.parse(await maceken("dead ls data/orders --json"));
  assert.equal(canRetry, false);
  assert.match((await folder.run("dead", "retry", "data/orders", `${id}`)).stderr, /may have handled it already/);
  const { kernel } = readDirectory(join(folder.path, "data/orders"));
  const watch = { lately: [], failing: { lately: () => [] } };
  const watched = { kernel, watch, refuses() {}, figures: () => ({}) };
  const letters = (await attentionOf(watched as never, 0)).filter(({ see }) => see === "dead");
  assert.deepEqual(
    letters.map(({ what }) => what),
    ["1 dead letter", "1 dead letter that cannot run again"],
  );
  await asInGuide("dead drop data/orders --peer stock");
  await asInGuide("dead drop data/orders --code MK_PEER_LOST");
  assert.match(await maceken("dead ls data/orders"), /^no dead letters/);
  await Promise.all(names.map(stop));
});
