/**
 * Goal: a process takes a node over from another one, and no client notices: requests are answered, each once, over connections old and new. When the new
 * process cannot go on, the old one does. Method: both nodes in this process, with real sockets, under load.
 */
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { app } from "#maceken/index.js";
import { beginHandOver } from "#maceken/node/handover/old-same-machine.js";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { anyPort, started, type StartOptions } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { UpgradedCounter, upgrade } from "./upgraded-counter.ts";

const root = scratchDirectory("take-over");

const version = (number: number) => app({ version: number }).service("counter", () => new UpgradedCounter());

async function start(data: string, number: number, options: StartOptions<unknown> = {}, app = version(number)) {
  let left!: () => void;
  const taken = new Promise<void>((resolve) => (left = resolve));
  const usual = { name: "counter", data: join(root, data), http: anyPort, onTakenOver: left };
  const { node } = await started(app, { ...usual, ...options });
  return { node, taken, port: node.address.http!.port };
}

/** Sends requests until `stop`, over `connections` that stay open and as many that do not. Resolves with the answers. */
function load(context: TestContext, port: number, connections = 4) {
  let isOver = false;
  context.after(() => (isOver = true));
  const answers: number[] = [];
  const loops = Array.from({ length: 2 * connections }, async (_, i) => {
    const agent = i % 2 === 0 ? new Agent({ keepAlive: true, maxSockets: 1 }) : undefined;
    while (!isOver) answers.push(await post(port, "add", [], agent));
    agent?.destroy();
  });
  return {
    answers,
    async stop() {
      isOver = true;
      await Promise.all(loops);
      return answers;
    },
  };
}

function post(port: number, method: string, args: unknown[], agent?: Agent): Promise<number> {
  return new Promise((resolve, reject) => {
    const asked = request(
      {
        port,
        host: "127.0.0.1",
        method: "POST",
        path: `/counter/${method}`,
        agent: agent ?? false,
        headers: { "content-type": "application/json" },
      },
      (response) => {
        text(response).then(
          (body) => (response.statusCode === 200 ? resolve(Number(body)) : reject(new Error(body))),
          reject,
        );
      },
    );
    asked.on("error", reject);
    asked.end(JSON.stringify(args));
  });
}

function assertEachOnce(answers: readonly number[]): void {
  assert.deepEqual(
    [...answers].sort((a, b) => a - b),
    Array.from(answers, (_, i) => i + 1),
  );
}

describe("A node that another process takes over", { skip: process.platform === "win32" }, () => {
  it("answers every request once, on the same port, in two hand-overs", async (context) => {
    const first = await start("under-load", 1);
    const clients = load(context, first.port);
    const slow = post(first.port, "addLater", [300]);
    await delay(50);
    const second = await start("under-load", 2, { takeOver: true });
    assert.equal(second.port, first.port);
    const third = await start("under-load", 3, { takeOver: true });
    await delay(50);
    const answers = await clients.stop();
    assertEachOnce([...answers, await slow]);
    await Promise.all([first.taken, second.taken]);
    await third.node.stop();
  });

  it("answers a request whose body is still arriving", async () => {
    const first = await start("upload", 1);
    const headers = { "content-type": "application/json", expect: "100-continue" };
    const upload = request({ port: first.port, host: "127.0.0.1", method: "POST", path: "/counter/add", headers });
    await once(upload, "continue");
    upload.write("[");
    const second = await start("upload", 2, { takeOver: true });
    const [response] = await once(upload.end("7]"), "response");
    assert.deepEqual([response.statusCode, await text(response)], [200, "7"]);
    await first.taken;
    assert.equal(await post(second.port, "add", []), 8);
    await second.node.stop();
  });

  it("shows in its metrics how long clients waited for the hand-over", async () => {
    const secondsAt = async (port: number): Promise<number> => {
      const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return Number(/^maceken_hand_over_seconds (.*)$/m.exec(page)?.[1]);
    };
    const first = await start("measured", 1);
    assert.equal(await secondsAt(first.port), 0);
    const beganMs = performance.now();
    const second = await start("measured", 2, { takeOver: true });
    const startSeconds = (performance.now() - beganMs) / 1000;
    await first.taken;
    const seconds = await secondsAt(second.port);
    await second.node.stop();
    assert.ok(seconds > 0 && seconds < startSeconds, `${seconds} of ${startSeconds} s`);
  });

  it("stays where it is if its new version fails in the rehearsal, or after that", async (context) => {
    const old = await start("broken", 1);
    const clients = load(context, old.port);
    for (const failing of [1, 2]) {
      upgrade.runs = 0;
      upgrade.does = (run) => {
        if (run === failing) throw new Error("does not fit");
      };
      await assert.rejects(start("broken", 2, { takeOver: true }), { code: "MK_UPGRADE_FAILED" });
      const { length } = clients.answers;
      await until("twenty more answers", () => clients.answers.length >= length + 20);
    }
    upgrade.does = () => {};
    const next = await start("broken", 2, { takeOver: true });
    assertEachOnce(await clients.stop());
    await old.taken;
    await next.node.stop();
  });

  it("resets no connection if nothing but the node keeps the old process alive", async (context) => {
    const [port] = await freePorts(1);
    const run = async () => {
      const program = fileURLToPath(new URL("mortal-node.ts", import.meta.url));
      const child = fork(program, [join(root, "processes"), String(port), "1"]);
      context.after(() => child.kill("SIGKILL"));
      await once(child, "message");
      return child;
    };
    const agent = new Agent({ keepAlive: true });
    context.after(() => agent.destroy());
    const isReused = async (): Promise<boolean> => {
      const asked = request({ host: "127.0.0.1", port, path: "/livez", agent }).end();
      const [response] = await once(asked, "response");
      await once(response.resume(), "end");
      return asked.reusedSocket;
    };
    const askAll = (): Promise<boolean[]> => Promise.all(Array.from({ length: 20 }, isReused));
    const exited = once(await run(), "exit");
    await askAll();
    await run();
    assert.deepEqual(await exited, [0, null]);
    assert.deepEqual(await askAll(), new Array(20).fill(true));
  });

  it("answers 503, and not 500, if `authenticate` calls it after it has gone", async () => {
    const authenticate = async (): Promise<string> => {
      const next = await start("login", 1, { takeOver: true });
      await next.node.stop();
      return String(await node.client("counter").add());
    };
    const { node } = await start("login", 1, {}, version(1).http({ authenticate }) as never);
    const response = await node.fetch(new Request("http://localhost/counter/add", { method: "POST" }));
    assert.equal(response.status, 503);
    assert.match(await response.text(), /MK_HELD_BACK/);
  });

  it("starts as usual if no process runs it", async () => {
    const { node } = await start("alone", 1, { takeOver: true });
    assert.equal(await node.client("counter").add(), 1);
  });

  it("refuses the eleventh hand-over within a minute", () => {
    const now = Date.now();
    const handed = (takenOver: number[]) =>
      ({ kernel: { view: { options: { durable: true } } }, storage: {}, takenOver }) as never;
    assert.throws(() => beginHandOver(handed(new Array<number>(10).fill(now))), { code: "MK_TAKE_OVER_REFUSED" });
    beginHandOver(handed([now - 61_000, ...new Array<number>(9).fill(now)]));
  });

  it("refuses a version that has made requests wait ten times, and failed each time", async () => {
    await start("failing", 1);
    upgrade.runs = 0;
    upgrade.does = (run) => {
      if (run % 2 === 0) throw new Error("not again");
    };
    for (let at = 0; at < 10; at++)
      await assert.rejects(start("failing", 2, { takeOver: true }), { code: "MK_UPGRADE_FAILED" });
    await assert.rejects(start("failing", 2, { takeOver: true }), { code: "MK_TAKE_OVER_REFUSED" });
    upgrade.does = () => {};
  });
});
