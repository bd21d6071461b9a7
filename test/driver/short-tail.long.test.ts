/**
 * Goal: a node with sorted files and a small heap leaves a start little to replay, and its history is hardly shorter for that. Method: the same
 * writes in real nodes with and without sorted files, whose directories are measured after each write.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { app, type Messages, Service, startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { Folder } from "../lib/harness.ts";
import { until } from "../lib/until.ts";

// Keys then fall asleep whenever the node is idle.
process.env["NODE_ENV"] = "development";

class Board extends Service {
  static readonly messages: Messages<Board> = { write: true };
  readonly texts = new Map<number, string>();
  write(slot: number, text: string): void {
    this.texts.set(slot, text);
  }
}

class Pin extends Service {
  static readonly messages: Messages<Pin> = { push: true };
  pushes = 0;
  constructor(_id: string) {
    super();
  }
  push(): void {
    this.pushes++;
  }
}

const office = app({ version: 1 })
  .service("board", () => new Board())
  .keyed("pins/:id", Pin);
const folder = new Folder();

/** Writes 150 MiB over a state of 1 MiB. Returns the number of snapshots, and how many groups the full history reaches back on average. */
async function measure(hasSortedFiles: boolean): Promise<{ snapshots: number; groups: number }> {
  const data = join(folder.path, String(hasSortedFiles));
  await using node = await startNode({ app: office, name: "office", data, audit: "off", onNote() {} });
  const { kernel, log } = nodeInternals(node);
  if (hasSortedFiles) {
    await node.client("pins")("red").push();
    await until("the key sleeps", () => kernel.view.state.sorted !== undefined);
  }
  let groups = 0;
  for (let write = 0; write < 600; write++) {
    await node.client("board").write(write % 4, randomBytes(128 * 1024).toString("hex"));
    if (write < 280) continue;
    const names = readdirSync(data).sort();
    const oldest = names.find((name) => /^past-\d+-snapshot/.test(name))!;
    groups += log!.counters.groups - Number(oldest.split("-")[1]);
  }
  return { snapshots: log!.counters.snapshots, groups: groups / 320 };
}

test("a node with sorted files takes small snapshots more often, and keeps about as many turns", async () => {
  const usual = await measure(false);
  const sorted = await measure(true);
  const figures = JSON.stringify({ usual, sorted });
  assert.ok(sorted.snapshots >= 2 * usual.snapshots, figures);
  assert.ok(sorted.groups >= 0.92 * usual.groups, figures);
});
