/** Goal: a selection is right when its request arrives at a standby or at another part. Method: real nodes in this process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import { app, direct, list, type Messages, select, Service, startNode } from "#maceken/index.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { until } from "../../lib/until.ts";
import { keyIn, scratch } from "../../cluster/carts.ts";

class Crate extends Service {
  static readonly messages: Messages<Crate> = { fill: { creates: true } };
  static readonly lists = { all: list((crate: Crate) => ({ text: "apples", row: crate.kilos })) };
  kilos = 0;

  constructor(_farm: string, _id: string) {
    super();
  }
  fill(kilos: number): void {
    this.kilos = kilos;
  }
}

const selected = () => select(Crate.lists.all(), { search: "app" });
const reads: Record<string, () => unknown> = {
  plainPage: () => Crate.lists.all().page().rows,
  page: () => selected().page().rows,
  best: () => selected().best(),
  count: () => selected().count(),
  sum: () => selected().sum((kilos) => kilos),
  sumBy: () => selected().sumBy((kilos) => kilos),
};
const pause = new Int32Array(new SharedArrayBuffer(4));

class Farm extends Service {
  static readonly messages: Messages<Farm> = { pick: true, read: { readOnly: true }, slowSum: { readOnly: true } };
  readonly id: string;
  picked = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }
  pick(): void {
    direct(Crate, this.id, `${++this.picked}`).fill(5);
  }
  read(name: string): unknown {
    try {
      return reads[name]?.() ?? this.picked;
    } catch {
      return "caught";
    }
  }
  slowSum(): unknown {
    Atomics.wait(pause, 0, 0, 30);
    return reads["sum"]!();
  }
}

const farms = () => app({ version: 1 }).keyed("farms/:farm", Farm).keyed("farms/:farm/crates/:id", Crate);

test("a standby leaves every selection to the owner, as it does a page, whatever the handler catches", async (t) => {
  const { data, keep } = scratch(t);
  const node = keep(await startNode({ app: farms(), name: "co", data, onNote() {} }));
  await node.client("farms")("a").pick();
  const disk = new NodeDisk();
  const peering = { ...noPeers, key: node.key };
  const options = { name: "co", peering, random: () => 0, newIncarnation: () => "x", durable: true };
  const kernel = new Kernel({ ...options, app: farms() as never });
  const follower = new KernelFollower(kernel, disk, data, readManifest(disk, data)!.salt);
  follower.catchUp();
  follower.prepare();
  assert.ok(follower.loader.heap.show());
  const standby = new StandbyReads(kernel, follower.loader);
  const ask = (name: string) =>
    standby.answer({ service: "farms.--a", method: "read", args: [name], via: "http" }, Date.now());
  assert.equal(ask("no list")?.value, 1);
  for (const name of Object.keys(reads)) {
    assert.equal(ask(name), undefined, name);
    assert.notEqual(await node.client("farms")("a").read(name), "caught");
  }
});

test("a slow live selection in another part stays live, and is throttled by the part that has its listener", async (t) => {
  const { data, keep } = scratch(t);
  const notes: string[] = [];
  const common = { app: farms(), name: "co", data };
  const onNote = ({ message }: { message: string }) => void notes.push(message);
  const front = keep(await startNode({ ...common, part: "0/2", http: "127.0.0.1:0", onNote }));
  keep(await startNode({ ...common, part: "1/2", onNote() {} }));
  const id = keyIn(1, 2);
  await front.client("farms")(id).pick();
  const url = `http://127.0.0.1:${front.address.http!.port}/farms/${id}/slowSum`;
  const { body } = await fetch(url, { headers: { accept: "text/event-stream" } });
  for await (const text of body!.pipeThrough(new TextDecoderStream())) {
    if (/^data: ?5$/m.test(text)) await front.client("farms")(id).pick();
    if (/^data: ?10$/m.test(text)) break;
  }
  await until("the query counts as slow", () => notes.some((note) => /farms\.slowSum .* asked less often/.test(note)));
});
