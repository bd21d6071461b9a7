/** Goal: with the recipe for references, no key ever refers to one that is gone. Method: its code, with sleeping keys and crashes. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { nameOfPath } from "#maceken/base/service-key.js";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("references");
const { text } = modules(readDocument("docs/recipes/references.md")).get("venue.ts")!;
writeFiles(root, { "package.json": '{ "type": "module" }', "venue.ts": text });
mkdirSync(join(root, "node_modules"));
symlinkSync(join(repository, "node_modules/zod"), join(root, "node_modules/zod"));
const { default: venues } = await import(pathToFileURL(join(root, "venue.ts")).href);

/** `path` is below the venue, and ends with the message. */
function targetOf(path: string): string {
  const segments = path.split("/");
  return `${nameOfPath(["venues", "v", ...segments.slice(0, -1)])}.${segments.at(-1)}`;
}

function open(): { node: KernelOnFiles; call: (path: string, ...args: unknown[]) => string } {
  const node = new KernelOnFiles(venues, { limits: { awakeBytes: 1_000_000 }, audit: "off" });
  const call = (path: string, ...args: unknown[]): string => {
    const outcome = node.ask(targetOf(path), args);
    node.settleUntil(() => outcome() !== undefined);
    return outcome()!.error?.message ?? "ok";
  };
  call("open");
  for (const key of ["guests/ann", "guests/bob", "events/ball", "events/talk", "rooms/hall", "rooms/attic"])
    assert.equal(call(`${key}/add`), "ok");
  return { node, call };
}

const missing = /there is no key/;

test("a booking needs its targets, and keeps its guest", () => {
  const { call } = open();
  assert.match(call("bookings/1/save", "eve", "ball", "hall"), missing);
  assert.match(call("bookings/1/cancel"), missing);
  assert.equal(call("bookings/1/save", "ann", "ball", "hall"), "ok");
  assert.match(call("bookings/1/save", "bob", "gala", "hall"), missing);
  assert.match(call("bookings/1/save", "bob", "ball", "cellar"), missing);
  assert.equal(call("guests/ann/delete"), "ann has 1 bookings");
  assert.equal(call("bookings/1/save", "bob", "ball", "hall"), "ok");
  assert.equal(call("guests/ann/delete"), "ok");
  assert.match(call("bookings/1/save", "ann", "ball", "hall"), missing);
});

test("two cascades over hundreds of shared, sleeping bookings end after a crash, and spare all others", () => {
  const { node, call } = open();
  for (let id = 0; id < 1_200; id++) {
    const targets = [id % 4 === 3 ? "bob" : "ann", id % 2 === 0 ? "ball" : "talk", id % 4 < 2 ? "hall" : "attic"];
    assert.equal(call(`bookings/${id}/save`, ...targets), "ok");
  }
  assert.ok(node.kernel.keys.count().asleep > 500);
  assert.equal(call("deleteAll", ["ball", "ball"], ["hall"]), "ok");
  assert.equal(call("bookings/late/save", "ann", "ball", "attic"), "ball is being deleted");
  assert.equal(call("rooms/hall/add"), "hall is being deleted");
  assert.equal(call("bookings/996/save", "bob", "talk", "attic"), "ok");
  const countLeft = (): number => Number(/\d+/.exec(call("guests/ann/delete"))![0]);
  while (countLeft() > 700) node.step(1);
  node.restart(venues, { settles: false });
  assert.ok(countLeft() > 0);
  node.pass(60_000);
  for (const target of ["events/ball", "rooms/hall"]) assert.match(call(`${target}/check`), missing);
  assert.deepEqual([call("guests/ann/delete"), call("guests/bob/delete")], ["ok", "bob has 301 bookings"]);
  assert.equal(node.kernel.state.dead.size, 0);
});
