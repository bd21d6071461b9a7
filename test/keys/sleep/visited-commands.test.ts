/**
 * Goal: commands and a start see what is only in the write buffer. Method: the kept directory
 * (test/fixtures/formats/make-write-buffer.ts).
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { app, type Messages, Service, startNode } from "#maceken/index.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../../lib/harness.ts";
import { cartsApp, keptData } from "../../fixtures/formats/write-buffer-app.ts";
import { unpackData } from "../../fixtures/releases.ts";

const folder = new Folder();
const data = join(folder.path, "data");
unpackData(keptData, data);

async function output(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await folder.run(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

test("the log says what a visit has changed", async () => {
  const lines = (await output("log", data, "--service", "carts/1", "--json")).trim().split("\n");
  const { input, changes } = JSON.parse(lines.at(-1)!);
  assert.match(input, /change with idempotency key "once"/);
  assert.deepEqual(
    changes.map(({ text }: { text: string }) => text.replace(/^carts.(--)?1/, "")),
    ['.state: "open" -> "paid"', '.items at 0: 1 out ({ sku: "a" })', '.tags.add("new")', '.prices["a"].cents: 1 -> 2'],
  );
  const woken = await output("log", data, "--service", "carts/2");
  assert.match(woken, /state: "open" -> "late"[^]*timer carts\/2\.change/);
});

test("the log shows the birth of a key that has never been in the heap, and its next write", async (t) => {
  // Another file of this process may have chosen development, where idle keys sleep before they fill the budget.
  const mode = process.env["NODE_ENV"];
  delete process.env["NODE_ENV"];
  t.after(() => {
    if (mode !== undefined) process.env["NODE_ENV"] = mode;
  });
  class Page extends Service {
    static readonly messages: Messages<Page> = { write: { creates: true } };
    title = "";
    text = "";
    constructor(_id: string) {
      super();
    }
    write(title: string) {
      this.title = title;
      this.text = title.repeat(1_500);
    }
  }
  const book = app({ version: 1 }).keyed("pages/:id", Page);
  const node: any = await startNode({
    app: book,
    name: "a",
    data: join(folder.path, "book"),
    awakeMemoryBytes: 2 ** 20,
  });
  const { keys } = nodeInternals(node).kernel.view;
  let id = 0;
  while (id < 500 && keys.findCached(`pages.--${id}`) === undefined) {
    id++;
    await node.client("pages")(`${id}`).write(`page ${id}`);
  }
  await node.client(`pages.--${id}`).write("again");
  await node.stop();
  assert.ok(id < 500, "a key is born into the cache");
  const log = await output("log", "book", "--service", `pages/${id}`);
  assert.match(log, new RegExp(`title.*"page ${id}"`));
  assert.match(log, new RegExp(`title: "page ${id}" -> "again"`));
  assert.doesNotMatch(log, /ended|asleep|wakes/);
});

test("a backup and the parts of a division have the buffered keys and rows", async () => {
  await output("backup", data, "copy");
  await output("restore", "copy", "parts", "--parts", "2");
  for (const directory of [data, "copy", "parts"]) {
    await output("verify", directory);
    assert.match(await output("sql", directory, "SELECT count(*) FROM carts WHERE state = 'paid'", "--csv"), /\b2\b/);
    assert.match(await output("inspect", directory, "carts/1"), /paid/);
    const { rows } = JSON.parse(await output("list", directory, "carts.byState", "--group", "paid", "--json"));
    assert.equal(rows.length, 2, directory);
  }
});

test("the purge of a stopped node removes the buffered rows of a list that is gone", async () => {
  const copy = join(folder.path, "purged");
  unpackData(keptData, copy);
  const withoutList = cartsApp("");
  await (await startNode({ app: withoutList as never, name: "shop", data: copy })).stop();
  const buffered = () =>
    [...readDirectory(copy).kernel.view.state.sorted!.buffer!.entries.keys()].map(([first]) => first);
  assert.ok(buffered().includes("r"));
  await output("purge", copy);
  assert.deepEqual([buffered().includes("r"), buffered().includes("k")], [false, true]);
});

test("a node starts on it", async () => {
  await using node: any = await startNode({ app: cartsApp() as never, name: "shop", data, keepAnswers: "36500 d" });
  await node.client("carts", { idempotencyKey: "once" })("1").change();
  const reports = ["0", "1", "2", "3"].map((id) => node.client("carts")(id).read());
  assert.equal((await Promise.all(reports)).join(" "), "paid,1 paid,1 late,2 open,2");
});
