/**
 * Goal: deleting, restarting and a backup erase a customer from the log of a node that a release without a history has made, wherever its data
 * go afterwards; a node of a later release keeps its history. Method: the newest build runs kept nodes that have added and deleted a customer.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { olderData } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("history");

const program = (services: string, version = 2): string => `import { app, Service } from "maceken";
export class Customers extends Service {
  static readonly messages = { put: true, remove: true };
  names = new Map();
  put(id, name) { this.names.set(id, name); }
  remove(id) { this.names.delete(id); }
}
export default app({ version: ${version} }).${services};`;

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, {
  "shop.ts": program('service("customers", () => new Customers())'),
  "first.ts": program('service("customers", () => new Customers())', 1),
  "keyed.ts": program('keyed("shops/:id", Customers, { wasUnnamed: true }).http({ exactPaths: false })'),
});

async function maceken(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await newest.start(...args).ended;
  assert.equal(code, 0, stderr);
  return stdout;
}

/** `app`, `data` and `options` are for `maceken run`; `place` is for the other commands. */
interface Shop {
  readonly app: string;
  readonly data: string | undefined;
  readonly options: readonly string[];
  readonly place: readonly string[];
}

function shopIn(name: string, app = "shop.ts", ...options: string[]): Shop {
  return { app, data: join(root, name), options, place: [join(root, name)] };
}

async function runBriefly({ app, data, options }: Shop): Promise<void> {
  const node = await newest.node(app, "shop", data, ...options);
  assert.equal((await node.post("customers/put", ["1", "Zebediah"])).status, 200);
  assert.equal((await node.post("customers/remove", ["1"])).status, 200);
  await node.process.kill("SIGTERM");
}

let backups = 0;

/** Restarts the node and takes a backup. Asserts whether the log has the deleted name afterwards, and that the backup says so. */
async function assertKept(isKept: boolean, { app, data, options, place }: Shop, ...more: string[]): Promise<void> {
  const node = await newest.node(app, "shop", data, ...options, ...more);
  const backup = join(root, `backup-${++backups}`);
  const { history } = JSON.parse(await maceken("backup", ...place, backup, "--json"));
  await node.process.kill("SIGTERM");
  assert.deepEqual([history, (await maceken("log", ...place)).includes("Zebediah")], [isKept, isKept]);
}

for (const [version, isKept] of [
  ["0.1.0", false],
  ["0.2.0", false],
  ["0.3.0", true],
] as const)
  test(`a node of ${version} keeps ${isKept ? "its" : "no"} history, also in later runs`, async () => {
    const shop = shopIn(version);
    olderData("deleted-customer", version, shop.data);
    await assertKept(isKept, shop);
    await runBriefly(shop);
    await assertKept(isKept, shop);
  });

test("a node of 0.2.0 keeps a history only while it has a quota, also after a restore into parts", async () => {
  const shop = shopIn("whole", "keyed.ts");
  olderData("deleted-customer-of-key", "0.2.0", shop.data);
  const untouched = join(root, "untouched");
  await maceken("backup", ...shop.place, untouched);
  await assertKept(true, shop, "--history-quota", "100");
  await assertKept(false, shop);
  const parts = shopIn("parts", "keyed.ts", "--parts", "2");
  await maceken("restore", untouched, ...parts.place, "--parts", "2");
  await runBriefly(parts);
  await assertKept(false, parts);
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";

test("a node of 0.2.0 with its log in PostgreSQL keeps none after it was taken over", { skip }, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  const options = ["--log", `${server.url}?copies=1`];
  const shop: Shop = { app: "shop.ts", data: undefined, options, place: ["shop", ...options] };
  await maceken("restore", olderData("deleted-customer", "0.2.0"), ...shop.place);
  await runBriefly({ ...shop, app: "first.ts" });
  await newest.node("first.ts", "shop", undefined, ...options);
  await assertKept(false, shop, "--take-over");
});
