/** Goal: a dry run says who would wait for each rebuild, and names duplicates. Method: the real command line on one edit of each sort. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { until } from "../lib/until.ts";
import { Desk } from "./desk-app.ts";

const desk = new Desk();

const shopApp = (value: string, unique: string): string => `import { app, direct, list, Service } from "maceken";
class Shop extends Service {
  static readonly messages = { fill: true };
  constructor(readonly id: string) { super(); }
  fill(count: number) { for (let n = 0; n < count; n++) direct(Item, this.id, String(n)).set(n); }
}
class Item extends Service {
  static readonly messages = { set: { creates: true } };
  static readonly lists = {
    rows: list((item: Item) => ({ row: ${value} })),
    small: list((item: Item) => ({ group: [item.n % 2], order: ${value}, row: null })),
    large: list((item: Item) => ({ order: ${value}, row: null })),
    unique: list((item: Item) => ({ group: [${unique}], row: null }), { unique: true }),
    all: list((item: Item) => ({ row: ${value} }), { global: true }),
  };
  n = 0;
  constructor(_shop: string, _id: string) { super(); }
  set(n: number) { this.n = n; }
}
export default app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/items/:id", Item);`;
desk.write("first.ts", shopApp("item.n", "item.n"));
desk.write("next.ts", shopApp("-item.n", "-item.n"));
desk.write("row.ts", shopApp("item.n", "item.n").replace("row: item.n", "row: -item.n"));
desk.write("open.ts", shopApp("item.n", "item.n").replace("row: item.n })", "row: -item.n }), { staleReads: true }"));
desk.write("twice.ts", shopApp("item.n", "item.n % 1000"));

for (const parts of [1, 2])
  test(`a dry run says who waits, ${parts === 1 ? "with keys that sleep" : "in parts"}`, async () => {
    const data = `data-${parts}`;
    desk.sleeps = parts === 1;
    await desk.up(data, "first.ts", "--parts", `${parts}`);
    for (const shop of "abcd")
      await until(`the part of ${shop} has started`, async () => {
        const answer = await desk.post(`/shops/${shop}/fill`, [shop === "b" ? 1_001 : 3]);
        assert.ok([200, 503].includes(answer.status), JSON.stringify(answer.body));
        return answer.status === 200;
      });
    await desk.down();

    const { listWaits } = await desk.json("upgrade", "--dry-run", "--strict", data, "next.ts");
    assert.deepEqual(
      new Set(listWaits.map(({ seconds: _, ...wait }: { seconds?: number }) => wait)),
      new Set([
        { list: "items.large", cause: "largeGroups", includesWriters: false, keysOfOwner: 1_001 },
        { list: "items.unique", cause: "groups", includesWriters: true, keysOfOwner: 1_001 },
        ...(parts === 1 ? [] : [{ list: "items.all", cause: "parts", includesWriters: false }]),
      ]),
    );
    const text = await desk.text("upgrade", "--dry-run", data, "next.ts");
    assert.match(text, /items\.small {2}nobody/);
    assert.match(text, /items\.unique {2}its readers, and writers .* up to 1,001 keys/);
    assert.match(text, parts === 1 ? /items\.all {2}nobody/ : /items\.all .* in parts, wait .* 1,010 keys/);
    assert.match(text, /under a new name/);

    const ofRow = await desk.text("upgrade", "--dry-run", data, "row.ts");
    assert.match(ofRow, /who waits +items\.rows {2}readers that use `select` wait .* up to 1,001 keys/);
    assert.match(ofRow, /The longest wait .* add up.* gets 503.* under a new name/s);
    const ofOpen = await desk.text("upgrade", "--dry-run", data, "open.ts");
    assert.match(ofOpen, /in turns that may write, readers that use `select` wait .*\n.*`readOnly` .* do not wait/);

    const { code, stdout } = await desk.run("upgrade", "--dry-run", "--json", data, "twice.ts");
    const examples = [{ group: [0], keys: ["shops/b/items/0", "shops/b/items/1000"] }];
    assert.deepEqual(
      [code, JSON.parse(stdout).duplicates],
      [exitCode.appFailed, [{ list: "items.unique", keys: 1, examples }]],
    );
  });
