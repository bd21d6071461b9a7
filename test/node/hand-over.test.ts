/**
 * Goal: no hand-over leaves the old process waiting, or less able to go on than before: whatever the new process does, and whatever the old one is doing.
 * Method: the old process's side, against a new one that is slow, gone, or busy with many connections.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { Agent, get } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { controlLine, controlPaths } from "#maceken/node/operators/control-socket.js";
import { type Messages, Service } from "#maceken/index.js";
import { HandOver, reserve } from "#maceken/node/handover/old-process.js";
import { nodeInternals } from "#maceken/node/node.js";
import type { RunningNode } from "#maceken/node/running/running-node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Recorder } from "../lib/services.ts";
import { started, type StartOptions } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const root = scratchDirectory("hand-over");

async function start(data: string, options: StartOptions<{ notes: Recorder }> = {}) {
  const usual = { name: "notes", data: join(root, data), onTakenOver() {} };
  return (await started(appOf({ notes: Recorder }), { ...usual, ...options })).node;
}

/** Each turn takes longer than a step may, as on an overloaded machine. */
class Slow extends Service {
  static readonly messages: Messages<Slow> = { read: { readOnly: true } };
  read(): string {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 15);
    return "answered";
  }
}

describe("The old process of a hand-over", { skip: process.platform === "win32" }, () => {
  it("goes on if the new one is gone as soon as it has asked", async () => {
    const old = await start("gone");
    await until("the control socket is open", () => controlPaths(join(root, "gone")).length > 0);
    const socket = connect(controlPaths(join(root, "gone"))[0]!);
    socket.write(controlLine(join(root, "gone"), { command: "take over" }), () => socket.destroy());
    await new Promise((closed) => socket.once("close", closed));
    await delay(100);
    assert.equal(await old.client("notes").count(), 0);
    const next = await start("gone", { takeOver: true });
    assert.equal(await next.client("notes").count(), 0);
  });

  it("goes on if its requests do not end, and the new one names that cause", async () => {
    const old = await start("busy");
    const { view } = nodeInternals(old).kernel;
    Object.defineProperty(view, "waitingRequests", { configurable: true, get: () => 3 });
    await assert.rejects(start("busy", { takeOver: true }), {
      code: "MK_TAKE_OVER_FAILED",
      message: /3 requests still wait for their turns/,
    });
    Reflect.deleteProperty(view, "waitingRequests");
    assert.equal(await old.client("notes").count(), 0);
  });

  it("answers the calls of its last round, also if they do not fit into one step", async () => {
    const data = join(root, "last-round");
    const options = { name: "slow", data, takeOver: true, takeOverGraceMs: 1_000, onMoved() {}, onTakenOver() {} };
    const { node: old } = await started(appOf({ slow: Slow }), options);
    let isOver = false;
    const next = started(appOf({ slow: Slow }), options).finally(() => (isOver = true));
    // Whenever no call waits in the kernel, the next three wait in the driver for the end of the round.
    const read = (): Promise<string> => old.client("slow").read().catch(String);
    const answers = new Set<string>();
    while (!isOver) for (const answer of await Promise.all([read(), read(), read()])) answers.add(answer);
    await next;
    assert.deepEqual([...answers], ["answered"]);
  });

  it("gives up a snapshot, which would free what the new one reads, and takes the next one when it goes on", async () => {
    const node = await start("snapshot");
    await node.client("notes").put(Array.from({ length: 200_000 }, (_, at) => ({ at })));
    const { driver, log, snapshot } = nodeInternals(node);
    const isWritten = (): boolean => readdirSync(join(root, "snapshot")).some((name) => name.endsWith(".tmp"));
    const asked = snapshot();
    while (!isWritten()) await delay(1);
    driver.keepsSegments = true;
    await Promise.all([asked, snapshot()]);
    assert.equal(log!.counters.snapshots, 0);
    driver.keepsSegments = false;
    await snapshot();
    assert.equal(log!.counters.snapshots, 1);
  });

  it("does not let the log grow for ever while the new one reads it", async () => {
    const said: string[] = [];
    let close = (): void => {};
    const channel = {
      isOpen: true,
      onClose: (action: () => void) => void (close = action),
      send: ({ say }: { readonly say: string }) => void said.push(say),
      close() {
        channel.isOpen = false;
        close();
      },
    };
    const driver = { keepsSegments: false, logBytes: 0, snapshot: (done: () => void) => done(), fail: assert.fail };
    const kernel = { view: { state: {} } };
    const others = { effectGrace: { ms: 0, reopen() {} }, takenOver: [], http: {}, options: { onNote: () => {} } };
    const node = { kernel, driver, ...others } as unknown as RunningNode;
    reserve(node);
    void new HandOver(node, () => ({ channel, prepare: async () => {} }) as never);
    await until("the old process answers", () => said.length > 0);
    assert.deepEqual([said, driver.keepsSegments], [["read"], true]);
    driver.logBytes = 2 ** 31;
    await until("the segments are released", () => !driver.keepsSegments);
    assert.deepEqual(said, ["read", "busy"]);
    reserve(node);
  });

  it("hands over hundreds of connections to two ports at once", async () => {
    const ports = { http: "127.0.0.1:0", admin: "127.0.0.1:0" };
    let left!: () => void;
    const isLeft = new Promise<void>((resolve) => (left = resolve));
    const old = await start("connections", { ...ports, onTakenOver: left });
    const { http, admin } = old.address;
    const agent = new Agent({ keepAlive: true });
    const askAll = (): Promise<unknown> =>
      Promise.all(
        [http!, admin!].flatMap(({ port }) =>
          Array.from({ length: 150 }, () => {
            return new Promise<void>((resolve, reject) => {
              const asked = get({ host: "127.0.0.1", port, path: "/readyz", agent }, (response) =>
                response.resume().on("end", resolve),
              );
              asked.on("error", reject);
            });
          }),
        ),
      );
    await askAll();
    await start("connections", { ...ports, takeOver: true });
    await isLeft;
    await askAll();
    agent.destroy();
  });
});
