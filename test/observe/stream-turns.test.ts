/** Goal: a slow reader of a running node's turns gets each of them, or is told which are gone. Method: a real node that takes a snapshot in mid-read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Service } from "#maceken/index.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { nodeInternals } from "#maceken/node/node.js";
import { requireDirectory } from "#maceken/observe/log/read-directory.js";
import { streamTurns } from "#maceken/observe/log/read-turns.js";
import { started } from "../lib/started-node.ts";

class Board extends Service {
  static readonly messages: Messages<Board> = { write: true };
  text = "";
  write(number: number): void {
    this.text = String(number).padEnd(300_000, ".");
  }
}
const office = app({ version: 1 }).service("board", () => new Board());

for (const historyQuotaBytes of [0, 2 ** 30])
  test(`a snapshot replaces the turns that are being read, with ${historyQuotaBytes} bytes of history`, async () => {
    const { node, data } = await started(office, { audit: "off", historyQuotaBytes });
    const { driver, kernel } = nodeInternals(node);
    const write = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await node.client("board").write(i);
    };
    await write(20);
    const disk = new NodeDisk();
    const { directory, manifest } = requireDirectory(disk, data);
    const last = kernel.view.executed;
    const shown: number[] = [];
    const missed: number[] = [];
    const { turns } = streamTurns(disk, directory, manifest, { first: 1, last }, (from, to) => {
      for (let turn = from; turn <= to; turn++) missed.push(turn);
    });
    for (const { turn } of turns) {
      if (shown.length === 0) {
        await write(10);
        await new Promise<void>((resolve) => driver.freshSnapshot(resolve));
        await write(2);
      }
      shown.push(turn);
    }
    assert.deepEqual(
      [...shown, ...missed],
      Array.from({ length: last }, (_, i) => i + 1),
    );
    assert.equal(missed.length > 0, historyQuotaBytes === 0);
  });
