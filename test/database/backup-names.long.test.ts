/**
 * Goal: the copy of a log in PostgreSQL loses only names that none of its turns uses, and is left as it is if the node cannot
 * vouch for it. Method: the steps of a backup one by one, with turns in between, against a real server.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { removeNames } from "#maceken/cli/data/backup-copy.js";
import { readCopy } from "#maceken/database/read-copy.js";
import { app, type Messages, Service, startNode } from "#maceken/index.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { copyDirectory } from "#maceken/log/reading/copy-directory.js";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { put: true };
  item: Record<string, number> = {};

  put(name: string) {
    this.item = { [name]: 1 };
  }
}

test("a name that returns after the search stays, and a copy that the search does not cover is reported", {
  skip: findPostgres() === undefined && !process.env["CI"],
}, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  const folder = scratchDirectory("backup-names");
  const log = `${server.url}?copies=1`;
  const shop = app({ version: 1 }).service("shelf", () => new Shelf());
  const node = await startNode({ app: shop, name: "shop", log, onNote() {} });
  t.after(async () => {
    await node.stop();
    await server.remove();
  });
  const disk = new NodeDisk();
  const { directory: from } = await readCopy(log, "shop");
  const manifest = readManifest(disk, from)!;
  const { salt } = manifest;
  const search = (): Promise<void> =>
    until("the search is over", async () => {
      const answer = await callControl(from, { command: "snapshot", searchesNames: true });
      return (answer as { done: boolean } | undefined)?.done === true;
    });
  const copy = (name: string): string => {
    const to = join(folder, name);
    copyDirectory(disk, { from, to, salt, also: [], omitsReplaced: true, manifest: () => manifest });
    return to;
  };
  const namesIn = (directory: string): string[] => {
    const texts = readdirSync(directory).map((name) => readFileSync(join(directory, name), "latin1"));
    return [...new Set(texts.join().match(/(?:ann|bob|eve)@/g))].sort();
  };

  for (const name of ["ann@", "bob@", "eve@"]) await node.client("shelf").put(name);
  await search();
  await node.client("shelf").put("ann@");
  const [covered, earlier, orphaned] = [copy("covered"), copy("earlier"), copy("orphaned")];
  assert.ok((await removeNames(disk, from, covered, salt))! > 0);
  assert.deepEqual(namesIn(covered), ["ann@", "eve@"]);
  const shelf = readDirectory(covered).kernel.view.state.services.get("shelf") as unknown as Shelf;
  assert.deepEqual(shelf.item, { "ann@": 1 });

  await search();
  assert.equal(await removeNames(disk, from, earlier, salt), undefined);
  await node.stop();
  assert.equal(await removeNames(disk, from, orphaned, salt), undefined);
  for (const directory of [earlier, orphaned]) assert.deepEqual(namesIn(directory), ["ann@", "bob@", "eve@"]);
});
