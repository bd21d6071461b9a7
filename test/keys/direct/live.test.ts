/** Goal: pages follow joins and stacked pages, and a standby leaves joins to the owner. Method: a real node, its browser client, and a follower. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { app, direct, list, type Messages, Service, volatile } from "#maceken/index.js";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { dataFolder, listened, run, shows } from "../../browser/live-harness.ts";

class Post extends Service {
  static readonly messages: Messages<Post> = { set: { creates: true }, remove: true, show: { readOnly: true } };
  static readonly lists = { byTag: list(({ id, tag }: Post) => ({ group: [tag], order: Number(id), row: id })) };
  readonly id: string;
  tag = "";
  constructor(id: string) {
    super();
    this.id = id;
  }
  set(tag: string) {
    this.tag = tag;
  }
  remove() {
    this.turn.erase();
  }
  show(withCount: boolean) {
    return withCount ? Post.lists.byTag(this.tag).count() : this.tag;
  }
}

type Bounds = { limit?: number; offset?: number; after?: string; until?: string };

class Site extends Service {
  static readonly messages: Messages<Site> = {
    page: { readOnly: true },
    rows: { readOnly: true },
    show: { readOnly: true },
  };
  page(tags: string | string[], bounds: Bounds) {
    const { byTag } = Post.lists;
    return (typeof tags === "string" ? byTag(tags) : byTag.anyOf(tags.map((tag) => [tag]))).page(bounds);
  }
  rows(tags: string | string[], bounds: Bounds) {
    return this.page(tags, bounds).rows.join();
  }
  show(id: string, withCount: boolean) {
    try {
      return direct(Post, id).show(withCount);
    } catch {
      return "unknown";
    }
  }
}

const blog = app({ version: 1, parts: false })
  .keyed("posts/:id", Post)
  .service("site", () => new Site());

for (const tags of ["a", ["a", "b"]])
  test(`stacked live pages lose and repeat no row, in ${typeof tags === "string" ? "one group" : "several groups"}`, async (t) => {
    const { node, url } = await run(blog);
    const posts = node.client("posts");
    const add = (...ids: number[]) => Promise.all(ids.map((id, at) => posts(`${id}`).set(tags[at % tags.length]!)));
    await add(20, 40, 60, 80, 100);
    const first = (await node.client("site").page(tags, { limit: 2 })).next!;
    const second = (await node.client("site").page(tags, { limit: 2, after: first })).next!;
    const { site } = browserClient<typeof blog>(url);
    const bounds = [{ until: first }, { after: first, until: second }, { after: second }, { offset: 3, limit: 1 }];
    const pages = bounds.map((each) => listened(t, site.rows.live(tags, each)));
    const allShow = (...rows: string[]) => Promise.all(pages.map((page, at) => shows(page, rows[at])));
    await allShow("20,40", "60,80", "100", "80");
    await add(10, 50, 90);
    await allShow("10,20,40", "50,60,80", "90,100", "50");
    for (const id of ["40", "80"]) await posts(id).remove();
    await allShow("10,20", "50,60", "90,100", "60");
    await add(40, 80);
    await allShow("10,20,40", "50,60,80", "90,100", "50");
  });

test("a live join follows the lists that its callees have read", async (t) => {
  const { node, url } = await run(blog);
  const count = listened(t, browserClient<typeof blog>(url).site.show.live("1", true));
  await shows(count, "unknown");
  await node.client("posts")("1").set("a");
  await shows(count, 1);
  await node.client("posts")("2").set("a");
  await shows(count, 2);
});

function standbyOf(definition: unknown, data: string, key: string) {
  const disk = new NodeDisk();
  const peering = { ...noPeers, key };
  const options = { name: "shop", peering, random: () => 0, newIncarnation: () => "x", durable: true };
  const kernel = new Kernel({ ...options, app: definition as never });
  const follower = new KernelFollower(kernel, disk, data, readManifest(disk, data)!.salt);
  follower.catchUp();
  follower.prepare();
  assert.ok(follower.loader.heap.show());
  const reads = new StandbyReads(kernel, follower.loader);
  return { reads, follower };
}

test("a standby gives no answer to a join, even if the handler catches the error, so that its caller gets 503", async () => {
  const data = dataFolder();
  const { node } = await run(blog, data);
  await node.client("posts")("1").set("a");
  const { reads } = standbyOf(blog, data, node.key);
  const show = (service: string, ...args: unknown[]) =>
    reads.answer({ service, method: "show", args, via: "http" }, Date.now());
  assert.deepEqual(show("posts.--1", false), { ok: true, value: "a" });
  assert.equal(show("site", "1", false), undefined);
});

class Wallet extends Service {
  static readonly messages = { add: true, show: { readOnly: true } } as const;
  amounts: number[] = [];
  sum = volatile(() => 0);
  restarts = 0;
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  restarted() {
    for (const amount of this.amounts) this.sum += amount;
    if (this.id === "storing") this.restarts++;
  }
  add(amount: number) {
    this.amounts.push(amount);
  }
  show() {
    return this.sum;
  }
}

test("each read of a standby sees volatile fields on which `restarted()` has run once", async () => {
  const wallets = app({ version: 1 }).keyed("wallets/:id", Wallet, { sleep: false });
  const data = dataFolder();
  const { node } = await run(wallets, data);
  const ids = ["quiet", "storing"];
  const add = () => Promise.all(ids.map((id) => node.client("wallets")(id).add(100)));
  await add();
  const { reads, follower } = standbyOf(wallets, data, node.key);
  const show = (id: string) =>
    reads.answer({ service: `wallets.--${id}`, method: "show", args: [], via: "http" }, Date.now())!.value;
  assert.deepEqual([...ids, ...ids].map(show), [100, 100, 100, 100]);
  await add();
  follower.catchUp();
  assert.ok(follower.loader.heap.show());
  assert.deepEqual([...ids, ...ids].map(show), [200, 200, 200, 200]);
});
