/**
 * Goal: deleting, restarting and a backup erase a customer from the log of a node that a release without a history has made, wherever its data
 * go afterwards; a node of a later release keeps its history. Method: the published packages make the node, and the newest runs it.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { newestDefaults } from "../lib/defaults.ts";
import { olderServicesModule } from "../lib/harness.ts";
import { Installation } from "../lib/installation.ts";
import { releases } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("history");

function withShop(installation: Installation, version = 1): Installation {
  const shop = `import { app } from "maceken";
import { Store } from "./services.ts";
export default app({ version: ${version}, defaults: "${newestDefaults}" }).service("customers", () => new Store());`;
  const keyed = shop.replace('service("customers", ', "keyed(");
  writeFiles(installation.directory, { "services.ts": olderServicesModule, "shop.ts": shop, "keyed.ts": keyed });
  return installation;
}

const newest = withShop(new Installation("newest", "0.1.0"), 2);
const installed = new Map(releases().map((each) => [each.version, withShop(new Installation(each, "0.1.0"))]));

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

async function runBriefly(build: Installation, { app, data, options }: Shop): Promise<void> {
  const node = await build.node(app, "shop", data, ...options);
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
    await runBriefly(installed.get(version)!, shop);
    await assertKept(isKept, shop);
    await runBriefly(newest, shop);
    await assertKept(isKept, shop);
  });

test("a node of 0.2.0 keeps a history only while it has a quota, also after a restore into parts", async () => {
  const shop = shopIn("whole", "keyed.ts");
  await runBriefly(installed.get("0.2.0")!, shop);
  const untouched = join(root, "untouched");
  await maceken("backup", ...shop.place, untouched);
  await assertKept(true, shop, "--history-quota", "100");
  await assertKept(false, shop);
  const parts = shopIn("parts", "keyed.ts", "--parts", "2");
  await maceken("restore", untouched, ...parts.place, "--parts", "2");
  await runBriefly(newest, parts);
  await assertKept(false, parts);
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";

test("a node of 0.2.0 with its log in PostgreSQL keeps none after it was taken over", { skip }, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  const options = ["--log", `${server.url}?copies=1`];
  const shop: Shop = { app: "shop.ts", data: undefined, options, place: ["shop", ...options] };
  const released = installed.get("0.2.0")!;
  const TMPDIR = join(root, "machine");
  mkdirSync(TMPDIR);
  for (const { env } of [released, newest]) Object.assign(env, { TMPDIR });
  await runBriefly(released, shop);
  await released.node(shop.app, "shop", undefined, ...options);
  await assertKept(false, shop, "--take-over");
});
