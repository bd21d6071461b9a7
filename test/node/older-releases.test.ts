/**
 * Goal: nodes, parents, clients and pages of a release before 0.9.0 are refused with a clear error, and are asked to do nothing. Method:
 * scripted counterparts that say what those releases say.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { FormerParent } from "#maceken/cluster/directory/two-parents.js";
import { takeOrder } from "#maceken/cluster/parts/parent-link.js";
import { childProtocol, orderVariable } from "#maceken/cluster/parts/part-messages.js";
import { type Messages, Service } from "#maceken/index.js";
import { connectDirectly } from "#maceken/node/handover/direct-connection.js";
import { OwnerLine } from "#maceken/node/handover/new-database-line.js";
import { TakeOver } from "#maceken/node/handover/new-same-machine.js";
import { callControl, Conversation, startControlSocket } from "#maceken/node/operators/control-socket.js";
import { post } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Counter } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const tooOld = { code: "MK_RELEASE_TOO_OLD", message: /before 0\.9\.0/ };
const read = { say: "read", bytes: 0, http: {}, takenOver: [] };

/** A process that answers the first request with `first`, or else knows no command. */
async function oldProcess(t: TestContext, first?: object) {
  const old = { directory: scratchDirectory("old"), asked: [] as unknown[], heard: "", isClosed: false };
  const converse = (socket: Socket): void => {
    socket.on("data", (text) => (old.heard += text)).on("close", () => (old.isClosed = true));
    socket.write(`${JSON.stringify(first)}\n`);
  };
  const control = await startControlSocket(old.directory, async (request) => {
    old.asked.push((request as { command: string }).command);
    if (first === undefined) throw new MaceKenError("MK_USAGE", "the node does not know this command");
    return new Conversation(converse);
  });
  const keepAlive = setInterval(() => {}, 1_000);
  t.after(() => {
    clearInterval(keepAlive);
    return control.close();
  });
  return old;
}

test("a command is not sent to an old node", async (t) => {
  const old = await oldProcess(t);
  await assert.rejects(callControl(old.directory, { command: "dead drop", all: true, filter: {} }), tooOld);
  assert.deepEqual(old.asked, ["path check"]);
});

const takeOver = (directory: string) => TakeOver.begin(directory, undefined as never, () => {}, undefined);

test("a process that cannot hand over at all is refused", async (t) => {
  await assert.rejects(takeOver((await oldProcess(t)).directory), tooOld);
});

for (const [who, first, take] of [
  ["process", read, takeOver],
  [
    "parent",
    { say: "ports", addresses: {}, childProtocol },
    (at: string) => FormerParent.reach(at, undefined as never),
  ],
] as const)
  test(`an old ${who} is not taken over, and hears nothing more`, async (t) => {
    const old = await oldProcess(t, first);
    await assert.rejects(take(old.directory), tooOld);
    await until("the channel has closed", () => old.isClosed);
    assert.equal(old.heard, "");
  });

test("an old owner of a log in a database is not asked to end", async (t) => {
  const { data: directory } = await started(appOf({ counter: Counter }));
  const line = new OwnerLine(directory, () => {});
  t.after(() => line.close());
  const socket = (await connectDirectly(directory, "owner", await line.open("owner", "127.0.0.1")))!;
  socket.resume().write(`${JSON.stringify(read)}\n`);
  await once(socket, "close");
  await assert.rejects(line.pause(0), tooOld);
  assert.equal(line.isOpen, false);
});

test("a child does not run a part for an old parent", () => {
  process.env[orderVariable] = JSON.stringify({ do: "run", protocol: childProtocol });
  assert.throws(takeOrder, tooOld);
});

test("the calls of an old `client()` do not run", async () => {
  const { node, url } = await started(appOf({ counter: Counter }), { http: anyPort });
  const response = await post(`${url}/counter/add`, [1], { "maceken-session": "s 1 0" });
  assert.deepEqual([response.status, ((await response.json()) as { code: string }).code], [400, tooOld.code]);
  assert.equal(await node.client("counter").add(0), 0);
});

class Clock extends Service {
  static readonly messages: Messages<Clock> = { hour: { readOnly: true } };
  hour(): number {
    return 7;
  }
}

test("each live query of an old page is refused", async () => {
  const { url } = await started(appOf({ clock: Clock }), { http: anyPort });
  const headers = { accept: "application/vnd.maceken.ticket+json" };
  const ticket = await (await fetch(`${url}/clock/hour?args=[]`, { headers })).json();
  const events = await post(`${url}/-/live?poll`, [["clock", "hour", [], ticket]], { accept: "text/event-stream" });
  assert.match(await events.text(), /,400,\{"code":"MK_RELEASE_TOO_OLD"/);
});
