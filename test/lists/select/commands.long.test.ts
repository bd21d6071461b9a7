/** Goal: operators can search a list, and `purge` removes the words of erased keys. Method: the real command line, on a node in two parts. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Desk } from "../../cli/desk-app.ts";
import { until } from "../../lib/until.ts";

const desk = new Desk();
desk.write(
  "shops.ts",
  `import { app, direct, list, select, Service } from "maceken";
class Shop extends Service {
  static readonly messages = { fill: true, leave: true };
  constructor(readonly id: string) { super(); }
  fill() { for (let n = 0; n < 600; n++) direct(Item, this.id, String(n)).set(n, n % 290 ? "plain" : "Zürich SECRET" + this.id); }
  leave() { this.turn.erase(); }
}
class Item extends Service {
  static readonly messages = { set: { creates: true } };
  static readonly lists = {
    all: list(({ n, title }: Item) => ({ order: n, text: title, row: n }), { global: true }),
    inherited: list(({ n }: Item) => Object.assign(Object.create({ text: 5 }), { row: n })),
  };
  n = 0;
  title = "";
  constructor(_shop: string, _id: string) { super(); }
  set(n: number, title: string) { this.n = n; this.title = title; }
}
class Admin extends Service {
  static readonly messages = { count: { readOnly: true } };
  count(search: string) { return select(Item.lists.all(), { search }).count(); }
}
export default app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/items/:id", Item).service("admin", () => new Admin());`,
);

function filesContain(word: string): boolean {
  const data = join(desk.path, "data");
  const paths = readdirSync(data, { recursive: true, encoding: "utf8" }).map((name) => join(data, name));
  return paths.some((path) => statSync(path).isFile() && readFileSync(path).includes(word));
}

test("a list is searched in a running and in a stopped node, and erased words leave the files", async () => {
  const search = (...more: string[]) => desk.json("list", "data", "items.all", "--search", "ZUR secret", ...more);
  const keysOf = ({ rows }: { rows: { params: string[] }[] }): string =>
    rows.map(({ params }) => params.join("")).join();
  const untilFound = (count: number): Promise<void> =>
    until(`${count} rows are found`, async () => (await desk.post("/admin/count", ["secret"])).body === count);
  desk.sleeps = true;
  await desk.up("data", "shops.ts", "--parts", "2");
  for (const shop of "ab")
    await until(`${shop} is filled`, async () => (await desk.post(`/shops/${shop}/fill`)).status === 200);
  await untilFound(6);
  assert.match(await desk.metrics(), /^maceken_list_scanned_rows_total\{.*list="items.all".*\} [1-9]/m);
  const first = await search("--limit", "3");
  assert.deepEqual([first, await search("--after", first.next)].map(keysOf), ["a0,b0,a290", "b290,a580,b580"]);
  assert.match((await desk.ask("list", "data", "items.inherited", "--search", "x")).stderr, /no field `text`/);

  await desk.post("/shops/b/leave");
  await untilFound(3);
  await desk.text("purge", "data");
  await desk.down();
  assert.equal(keysOf(await search("--reverse")), "a580,a290,a0");
  assert.deepEqual(["secreta", "secretb"].map(filesContain), [true, false]);
});
