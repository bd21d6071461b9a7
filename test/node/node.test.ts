/**
 * Goal: a real node keeps its promises from its very first moment: what connects while it is being born waits, two nodes trade,
 * a restart goes on, wrong directories and addresses are refused and change nothing. Method: nodes in this process on loopback.
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { writeFileSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { app, startNode, type MaceNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Counter, Recorder, Relay } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";

const root = scratchDirectory("node");

const bankApp = appOf({ bank: Recorder });
const shopApp = appOf({ relay: Relay, sales: Counter });
type BankNode = MaceNode<{ bank: Recorder }>;

const startBank = async (data: string, listen = "127.0.0.1:0"): Promise<BankNode> =>
  (await started(bankApp, { name: "bank", data: join(root, data), listen, accept: "any" })).node;

const totalOf = async (bank: BankNode): Promise<number> =>
  ((await bank.client("bank").all()) as [who: string, amount: number][]).reduce((sum, [, amount]) => sum + amount, 0);

describe("a node", () => {
  it("may be stopped by two at once, and can be started again then", async () => {
    for (let run = 0; run < 2; run++) {
      const node = await startBank("twice");
      await Promise.all([node.stop(), node.stop()]);
    }
  });

  it("answers all calls that were made in one loop before its stop, in order, also more than may wait", async () => {
    const node = await startNode({ app: shopApp, name: "shop", data: join(root, "loop"), audit: "off" });
    // A stop has a deadline, which a busy machine misses with the real limit of 100,000 requests.
    Object.assign(nodeInternals(node).kernel.view.limits, { maxWaitingRequests: 5_000 });
    const sales = node.client("sales");
    const calls = Array.from({ length: 5_500 }, () => sales.add(1));
    await node.stop();
    assert.ok((await Promise.all(calls)).every((sum, at) => sum === at + 1));
  });

  it("F24: is born, trades with another, restarts on another port, and goes on", async () => {
    let bank = await startBank("bank");
    const startShop = async () => {
      const peers = { bank: `127.0.0.1:${bank.address.listen!.port}` };
      return (await started(shopApp, { name: "shop", data: join(root, "shop"), peers })).node;
    };
    let shop = await startShop();
    assert.equal(await shop.client("relay").forward("bank/bank.put", ["ann", 5]), 1);
    assert.equal(await shop.client("relay").forward("bank/bank.put", ["bob", 7]), 2);
    await shop.client("sales").add(2);
    await shop.stop();
    await bank.stop();
    bank = await startBank("bank");
    shop = await startShop();
    assert.equal(await shop.client("relay").forward("bank/bank.put", ["cid", 1]), 3);
    assert.equal(await totalOf(bank), 13);
    assert.equal(await shop.client("sales").add(), 3);
    const { log } = nodeInternals(bank);
    assert.ok(log!.counters.syncs > 0 && log!.counters.groups <= log!.counters.syncs, "every group was synced");
  });

  it("lets connections wait that come before it is born", async () => {
    const [port] = await freePorts(1);
    let stop = false;
    const knock = async (): Promise<void> => {
      while (!stop) {
        await new Promise<void>((done) => {
          const socket = connect(port, "127.0.0.1");
          socket.on("connect", () => socket.write("GET / HTTP/1.1\r\n\r\n"));
          socket.on("error", () => {});
          socket.on("close", () => done());
          setTimeout(() => socket.destroy(), 5);
        });
      }
    };
    const knocking = [knock(), knock(), knock()];
    for (let i = 0; i < 5; i++) {
      const onFatal = (error: unknown) => assert.fail(String(error));
      const { node } = await started(bankApp, { name: "bank", listen: `127.0.0.1:${port}`, http: anyPort, onFatal });
      assert.equal(await node.client("bank").put(["x", 1]), 1);
      await node.stop();
    }
    stop = true;
    await Promise.all(knocking);
  });

  it("refuses wrong addresses and directories, and changes nothing", async () => {
    const bank = await startBank("owned");
    const { port } = bank.address.listen!;
    await assert.rejects(startBank("owned"), { code: "MK_DIRECTORY_LOCKED" });
    await assert.rejects(startBank("other", `127.0.0.1:${port}`), { code: "MK_ADDRESS_IN_USE" });
    await assert.rejects(startBank("other", "nonsense"), { code: "MK_USAGE" });
    await assert.rejects(startBank("other", "300.1.1.1:80"), { code: "MK_LISTEN_FAILED" });
    await bank.stop();
    await assert.rejects(startNode({ app: shopApp, name: "shop", data: join(root, "owned") }), {
      code: "MK_DIRECTORY_OTHER_NODE",
    });
    mkdirSync(join(root, "foreign"));
    writeFileSync(join(root, "foreign", "thesis.txt"), "precious");
    await assert.rejects(startBank("foreign"), { code: "MK_DIRECTORY_FOREIGN" });
    assert.deepEqual(readdirSync(join(root, "foreign")), ["thesis.txt"]);
    await assert.rejects(startNode({ app: {} as never, name: "x", data: join(root, "x") }), { code: "MK_APP_INVALID" });
    await assert.rejects(startNode({ app: bankApp, name: "a b", data: join(root, "x") }), { code: "MK_USAGE" });
    const again = await startBank("owned");
    assert.equal(await totalOf(again), 0);
  });

  it("whose birth fails rejects, holds nothing, and can be born later", async () => {
    const broken = app({ version: 1 }).service("bank", (): Recorder => {
      throw new Error("not today");
    });
    await assert.rejects(startNode({ app: broken, name: "bank", data: join(root, "stillborn") }), /not today/);
    const bank = await startBank("stillborn");
    assert.equal(await bank.client("bank").put(["x", 1]), 1);
  });

  it("whose log fails while it starts rejects with the log's error, and does not hang", async () => {
    const { NodeDisk } = await import("#maceken/log/disk/disk-node.js");
    const { DiskError } = await import("#maceken/log/disk/disk.js");
    const sync = NodeDisk.prototype.sync;
    const syncNow = NodeDisk.prototype.syncNow;
    try {
      NodeDisk.prototype.sync = (file, callback) =>
        void setImmediate(() => callback(new DiskError("EIO", "sync", file.path)));
      const failing = startBank("sick");
      await assert.rejects(failing, { code: "MK_LOG_SYNC_FAILED" });
    } finally {
      NodeDisk.prototype.sync = sync;
      NodeDisk.prototype.syncNow = syncNow;
    }
    const bank = await startBank("sick");
    assert.equal(await bank.client("bank").put(["x", 1]), 1, "nothing was acknowledged, so it is born now");
  });

  it("survives garbage on its port", async () => {
    const bank = await startBank("garbage");
    const { port } = bank.address.listen!;
    const payloads = [
      Buffer.alloc(100_000, 0xff),
      Buffer.from("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
      Buffer.from([22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3]),
      Buffer.from([0, 0, 0, 0]),
      Buffer.from([4, 0, 0, 0, 1, 2, 3, 4]),
      Buffer.from([255, 255, 255, 127]),
      Buffer.alloc(1),
    ];
    await Promise.all(
      payloads.map(
        (payload) =>
          new Promise<void>((done) => {
            const socket = connect(port, "127.0.0.1", () => socket.write(payload));
            socket.on("error", () => {});
            socket.on("close", () => done());
            setTimeout(() => socket.destroy(), 300);
          }),
      ),
    );
    assert.equal(await bank.client("bank").put(["x", 1]), 1);
  });

  it("takes snapshots while it works, and recovers from them", async () => {
    let bank = await startBank("snapshots");
    for (let round = 0; round < 3; round++) {
      const puts = Array.from({ length: 50 }, (_, i) => bank.client("bank").put([`p${i}`, 1]));
      const inside = nodeInternals(bank);
      await Promise.all([inside.snapshot(), inside.snapshot()]);
      await Promise.all(puts);
      await bank.client("bank").put(["after", 1]);
      await bank.stop();
      bank = await startBank("snapshots");
      assert.equal(await totalOf(bank), (round + 1) * 51);
    }
  });
});
