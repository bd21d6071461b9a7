// The agent's loop, in memory. Fakes replace the model and the tools, and time passes only in `system.advance`.
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { ModelMessage } from "ai";
import { startSystem } from "maceken/testing";
import app, { type Entry } from "./chat.ts";
import type { Part } from "./model.ts";
import type { ToolCall } from "./tools.ts";

const refundCall: ToolCall = { toolCallId: "1", toolName: "refund", input: { order: 17, cents: 500 } };
const findCall: ToolCall = { toolCallId: "2", toolName: "findOrder", input: { order: 17 } };

const says = (text: string): Part[] => [
  { type: "text", text },
  { type: "reply", messages: [{ role: "assistant", content: text }], calls: [] },
];
const uses = (...calls: ToolCall[]): Part[] => [
  { type: "reply", messages: [{ role: "assistant", content: calls.map((call) => ({ type: "tool-call", ...call })) }], calls },
];
/** A model that calls these tools for each message of the user, and then says "Done." */
const using = (...calls: ToolCall[]) => (_user: string, history: ModelMessage[]) =>
  history.at(-1)?.role === "user" ? uses(...calls) : says("Done.");

/** Each entry that the page shows, as its text or the state of its tool. */
const shown = ({ entries }: { entries: Entry[] }): string[] =>
  entries.map((entry) => (entry.type === "tool" ? `${entry.call.toolName} ${entry.state}` : entry.text)).filter(Boolean);

test("an approval waits for a month and through a crash, and then the tool runs once", async () => {
  const refund = mock.fn(async () => "Refunded.");
  await using system = await startSystem({ app }, { effects: { app: { think: using(refundCall), refund } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Refund it");
  system.crash("app");
  await system.advance("30 d");
  assert.deepEqual(shown(await chat.view(10)), ["Refund it", "refund asking"]);
  assert.equal(refund.mock.callCount(), 0);

  await assert.rejects(chat.decide(1, true), /decided already/); // the tool is entry 2
  await chat.decide(2, true);
  await assert.rejects(chat.decide(2, true), /decided already/);
  await system.advance("1 s");
  assert.deepEqual(shown(await chat.view(10)), ["Refund it", "refund done", "Done."]);
  assert.equal(refund.mock.callCount(), 1);
});

test("a tool that is declined does not run, and the model learns why", async () => {
  const think = mock.fn(using(refundCall));
  await using system = await startSystem({ app }, { effects: { app: { think } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Refund it");
  await chat.decide(2, false);
  await system.advance("1 s");
  assert.deepEqual(shown(await chat.view(10)), ["Refund it", "refund skipped", "Done."]);
  assert.match(JSON.stringify(think.mock.calls[1]!.arguments[1].at(-1)), /the user has declined/);
});

test("the model learns the reason for which a tool is declined", async () => {
  const think = mock.fn(using(refundCall));
  await using system = await startSystem({ app }, { effects: { app: { think } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Refund it");
  await chat.decide(2, false, "Only half of it");
  assert.match(JSON.stringify(think.mock.calls[1]!.arguments[1].at(-1)), /declined.*Only half of it/);
});

test("a refund that is never confirmed may have been paid, and its repetition has the same key", async () => {
  const refund = mock.fn(async (): Promise<string> => Promise.reject(new Error("socket hang up")));
  await using system = await startSystem({ app }, { effects: { app: { think: using(refundCall), refund } } });
  const chat = system.client("app/chats")("ann", "1");
  for (const position of [2, 6, 10]) {
    await chat.say("Refund it");
    await chat.decide(position, true);
    await system.advance("1 h");
    refund.mock.mockImplementation(async () => "Refunded.");
  }
  const [first, second, third] = (await chat.view(20)).entries.filter((entry) => entry.type === "tool");
  assert.match(first!.result, /not answered[^]*may have been done/);
  assert.equal(second!.idempotencyKey, first!.idempotencyKey);
  assert.notEqual(third!.idempotencyKey, first!.idempotencyKey);
});

test("Stop while a tool waits for approval runs no tool, and leaves a result for each call", async () => {
  await using system = await startSystem({ app }, { effects: { app: { think: using(refundCall, findCall) } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Refund it");
  await chat.stop();
  assert.deepEqual(shown(await chat.view(10)), ["Refund it", "refund skipped", "findOrder skipped", "Stopped."]);
  const roles = system.read("app/chats")("ann", "1")?.history.map(({ role }) => role);
  assert.deepEqual(roles, ["user", "assistant", "tool", "tool"]);
});

test("Stop lets a running tool finish", async () => {
  // The first try fails, so the tool is under way until time passes.
  const findOrder = mock.fn(async () => "A teapot.");
  findOrder.mock.mockImplementationOnce(() => Promise.reject(new Error("the shop is busy")));
  await using system = await startSystem({ app }, { effects: { app: { think: using(findCall), findOrder } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Find it");
  await chat.stop();
  assert.deepEqual(shown(await chat.view(10)), ["Find it", "findOrder running"]);
  await assert.rejects(chat.remove(), /Stop the answer first/);
  await system.advance("1 s");
  assert.deepEqual(shown(await chat.view(10)), ["Find it", "findOrder done", "Stopped."]);
});

test("a model that calls tools without end is stopped", async () => {
  const think = mock.fn(() => uses(findCall));
  await using system = await startSystem({ app }, { effects: { app: { think, findOrder: () => "A teapot." } } });
  const chat = system.client("app/chats")("ann", "1");
  await chat.say("Find it");
  await system.advance("1 min");
  assert.deepEqual(shown(await chat.view(1)), ["Stopped after 10 steps."]);
  assert.equal(think.mock.callCount(), 10);
});

test("in a long chat, the model gets the latest messages, beginning with one of the user", async () => {
  const think = mock.fn(using(findCall));
  await using system = await startSystem({ app }, { effects: { app: { think, findOrder: () => "A teapot." } } });
  for (let count = 1; count <= 20; count++) {
    await system.client("app/chats")("ann", "1").say(`Message ${count}`);
    await system.advance("1 s");
  }
  assert.deepEqual(think.mock.calls.at(-1)!.arguments[1][0], { role: "user", content: "Message 6" });
});

test("a title ends before an emoji that does not fit", async () => {
  await using system = await startSystem({ app }, { effects: { app: { think: () => says("Done.") } } });
  await system.client("app/chats")("ann", "1").say(`${"a".repeat(77)}👩‍🔧 and more`);
  assert.equal((await system.client("app/users")("ann").home(1)).chats[0]!.title, "a".repeat(77));
});

test("each user has a list of their own chats, with the latest first", async () => {
  await using system = await startSystem({ app }, { effects: { app: { think: says("Hello.") } } });
  const chats = system.client("app/chats");
  for (const [user, id] of [["ann", "a"], ["ann", "b"], ["ben", "c"], ["ann", "d"], ["ann", "a"]] as const) {
    await chats(user, id).say(`About ${id}`);
    await system.advance("1 s");
  }
  await chats("ann", "d").remove();
  const { chats: rows } = await system.client("app/users")("ann").home(10);
  assert.deepEqual(rows.map(({ title }) => title), ["About a", "About b"]);
});
