/**
 * Goal: a whole node, not its log alone, keeps what it promised when its disk fails, when it is killed while it is born, and when it is put
 * back in time (faults 1, 6, 7, 12). Method: real nodes on real directories; a failing disk is one whose sync is replaced.
 */
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { MaceNode } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { DiskError } from "#maceken/log/disk/disk.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { nodeInternals } from "#maceken/node/node.js";
import { call, Folder } from "../lib/harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { TestWorld } from "../lib/test-world.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import { appOf, Recorder, Relay } from "../lib/services.ts";

const root = scratchDirectory("storage");

type LedgerNode = MaceNode<{ ledger: Recorder; relay: Relay }>;
const ledgerApp = appOf({ ledger: Recorder, relay: Relay });

test("F07: a sync that fails, once or for ever, stops the node: nothing of it or after it is acknowledged, and the next start goes on", async () => {
  const { sync, syncNow } = NodeDisk.prototype;
  for (const failures of [1, Infinity]) {
    const data = join(root, `sick-${failures}`);
    const fatal: unknown[] = [];
    const { node } = await started(ledgerApp, { data, http: anyPort, onFatal: (error) => void fatal.push(error) });
    const ledger = node.client("ledger");
    assert.equal(await ledger.put(1), 1);
    let left = failures;
    let answered = 0;
    try {
      NodeDisk.prototype.sync = function (this: NodeDisk, file, callback) {
        if (left-- <= 0) return sync.call(this, file, callback);
        setImmediate(() => callback(new DiskError("EIO", "sync", file.path)));
      };
      NodeDisk.prototype.syncNow = function (this: NodeDisk, file) {
        if (left-- <= 0) return syncNow.call(this, file);
        throw new DiskError("EIO", "sync", file.path);
      };
      const asked = [2, 3, 4, 5].map((line) =>
        ledger.put(line).then(
          () => void answered++,
          () => {},
        ),
      );
      await until("the node fails", () => fatal.length > 0);
      for (const line of [6, 7])
        asked.push(
          ledger.put(line).then(
            () => void answered++,
            () => {},
          ),
        );
      await delay(50);
      await node.stop();
      await Promise.all(asked);
    } finally {
      NodeDisk.prototype.sync = sync;
      NodeDisk.prototype.syncNow = syncNow;
    }
    assert.deepEqual(
      fatal.map((error) => (error as { code: string }).code),
      ["MK_LOG_SYNC_FAILED"],
      "told once",
    );
    assert.equal(answered, 0, "what came with the failing sync and after it");
    const { node: again } = await started(ledgerApp, { data });
    const entries = await again.client("ledger").all();
    assert.deepEqual(
      entries,
      [1, 2, 3, 4, 5, 6, 7].slice(0, entries.length),
      "a whole prefix, with what was acknowledged",
    );
    assert.equal(await again.client("ledger").put(9), entries.length + 1);
    await again.stop();
  }
});

test("F01: killed again and again while it is born or starts, it comes up with what was acknowledged", async () => {
  const folder = new Folder();
  const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];
  // How long a start takes here, so that kills are spread over all of it.
  const began = performance.now();
  const first = folder.start([...run.slice(0, 5), "elsewhere", ...run.slice(6)]);
  await first.url();
  const startMs = performance.now() - began;
  await first.kill("SIGKILL");
  let opened = 0;
  for (let i = 0; i < 12; i++) {
    const node = folder.start(run);
    await delay((startMs * (i % 6)) / 5);
    if (i % 6 === 5) assert.equal((await call(await node.url(), "/bank/open", "a")).body, ++opened);
    const { code, stderr } = await node.kill("SIGKILL");
    assert.equal(code, null, stderr);
  }
  const last = folder.start(run);
  assert.equal((await call(await last.url(), "/bank/open", "a")).body, 3);
  await last.kill("SIGTERM");
});

test("F12, F06: a directory put back in time is noticed by whoever was told more, on either side, and by acknowledgements alone", async () => {
  for (const teller of ["a", "b"] as const) {
    const notes: Note[] = [];
    const directory = mkdtempSync(join(root, "back-"));
    const common = { accept: "any", onNote: (note: Note) => void notes.push(note) } as const;
    const start = async (name: string, listen: string, peers: Record<string, string | null>): Promise<LedgerNode> =>
      (await started(ledgerApp, { ...common, name, data: join(directory, name), listen, peers })).node;
    const a = await start("a", "127.0.0.1:0", {});
    const address = { a: `127.0.0.1:${a.address.listen!.port}` };
    const listen = `127.0.0.1:${(await freePorts(1))[0]}`;
    let b = await start("b", listen, address);
    const nodes = { a: () => a, b: () => b };
    const hearer = teller === "a" ? "b" : "a";
    const tell = async (...lines: number[]): Promise<void> => {
      for (const line of lines) await nodes[teller]().client("relay").tell(`${hearer}/ledger.put`, line);
    };
    const heard = async (): Promise<unknown[]> => nodes[hearer]().client("ledger").all();
    const settled = async (count: number): Promise<void> => {
      await until(
        `${count} lines are heard and acknowledged`,
        async () =>
          (await heard()).length >= count &&
          nodeInternals(nodes[teller]()).kernel.view.channels.get(hearer)!.outbox.length === 0,
      );
      assert.equal((await heard()).length, count);
    };
    // Each has heard of the other before; what follows goes one way only.
    await nodes[hearer]().client("relay").tell(`${teller}/ledger.put`, 0);
    await tell(1, 2);
    await settled(2);
    await until("the other way", async () => (await nodes[teller]().client("ledger").all()).length > 0);
    await b.stop();
    cpSync(join(directory, "b"), join(directory, "backup"), { recursive: true });
    b = await start("b", listen, address);
    await tell(3, 4, 5);
    await settled(5);
    await b.stop();
    rmSync(join(directory, "b"), { recursive: true });
    cpSync(join(directory, "backup"), join(directory, "b"), { recursive: true });
    notes.length = 0;
    b = await start("b", listen, address);
    await tell(6);
    await until(
      `${teller} tells`,
      () => notes.some(({ code, level }) => code === "MK_PEER_ROLLED_BACK" && level !== "info"),
      () => notes.map(({ message }) => message).join("\n"),
    );
    await delay(100);
    assert.deepEqual(
      await heard(),
      teller === "a" ? [1, 2] : [1, 2, 3, 4, 5],
      "nothing is handled where something is missing before it, or twice",
    );
    await b.stop();
    await a.stop();
  }
});

test("F06: the last durable turn lost without a trace on the disk is noticed by the peer that was told of it", () => {
  for (const last of ["sent", "consumed"] as const) {
    const test_ = new TestWorld();
    const a = test_.node("a", ledgerApp, ["b"]);
    const b = test_.node("b", ledgerApp, ["a"]);
    test_.pass(50);
    a.call("relay.tell", ["b/ledger.put", 1]);
    b.call("relay.tell", ["a/ledger.put", 1]);
    test_.pass(500);
    if (last === "sent") b.call("relay.tell", ["a/ledger.put", 2]);
    else a.call("relay.tell", ["b/ledger.put", 2]);
    test_.pass(500);
    test_.world.crash(b.node, "none");
    b.node.durable.pop();
    test_.world.start(b.node);
    test_.pass(2_000);
    assert.ok(
      [...a.node.notes, ...b.node.notes].some(({ code }) => code === "MK_PEER_ROLLED_BACK"),
      last,
    );
    if (last === "consumed") a.call("relay.tell", ["b/ledger.put", 3]);
    test_.pass(2_000);
    assert.deepEqual([a.value("ledger.all"), b.value("ledger.all")], last === "sent" ? [[1, 2], [1]] : [[1], [1]]);
  }
});
