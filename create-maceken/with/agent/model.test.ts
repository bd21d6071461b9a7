// The real effect and the SDK, in a real node. MODEL_URL leads to a stand-in on this machine, so no provider is called.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import type { RequestListener } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "maceken";
import app from "./chat.ts";
import { listenOnLoopback, standInModel, type Answer, type Request } from "./stand-in-model.ts";

const data = mkdtempSync(join(tmpdir(), "chat-"));
const node = await startNode({ app, name: "chat", data, onNote() {} });
after(async () => {
  await node.stop();
  rmSync(data, { recursive: true });
});

const answers = (answer: Answer): RequestListener => standInModel(() => answer, async () => {});
const fails = (status: number, headers = {}): RequestListener => (_request, response) =>
  response.writeHead(status, headers).end('{"error":{"message":"no"}}');
/** Sends one word, and then calls `then`. */
const begins = (then: RequestListener): RequestListener => (request, response) => {
  response.write(`data: {"choices":[{"delta":{"content":"Half"}}]}\n\n`, () => then(request, response));
};
/** Sends these pieces of an answer, and ends it for this reason. */
const sends = (reason: string, ...deltas: object[]): RequestListener => (_request, response) => {
  const choices = [...deltas.map((delta) => ({ delta })), { delta: {}, finish_reason: reason }];
  response.end(choices.map((choice) => `data: ${JSON.stringify({ choices: [choice] })}\n\n`).join(""));
};
/** Refuses a request if `whyNot` gives a reason, and otherwise answers with the roles of its messages. */
const checks = (whyNot: (body: string) => string | false): RequestListener => async (request, response) => {
  const { messages } = (await json(request)) as Request;
  const message = whyNot(JSON.stringify(messages));
  if (message) response.writeHead(400).end(JSON.stringify({ message }));
  else sends("stop", { content: messages.map(({ role }) => role).join(" ") })(request, response);
};

let chats = 0;

/** Starts a chat with a provider that handles each request with the next listener. */
async function chatWith(...listeners: RequestListener[]) {
  const url = await listenOnLoopback((request, response) => listeners.shift()!(request, response));
  process.env["MODEL_URL"] = `${url.replace("//", "//my%2Fkey@")}?model=my-model&api-version=2`;
  const chat = node.client("chats")("ann", String(++chats));
  await chat.say("Hello");
  /** The entries after the user's message, with the cause in place of a failure, once the answer has ended or shows this text. */
  async function shown(text?: string): Promise<string[]> {
    for (; ; await sleep(10)) {
      const { state, entries } = await chat.view(10);
      const texts = entries.map((entry) => (entry.type === "tool" ? entry.result : (entry.cause ?? entry.text)));
      if (state === "idle" || texts.includes(text!)) return texts.slice(1).filter(Boolean);
    }
  }
  return { chat, shown };
}

test("MODEL_URL names the provider, the key and the model, and the page does not learn the key", async () => {
  const { shown } = await chatWith((request, response) => {
    const echo = standInModel(({ model }) => ({ text: `${request.url} ${request.headers.authorization} ${model}` }));
    echo(request, response);
  });
  assert.deepEqual(await shown(), ["/v1/chat/completions?api-version=2 Bearer my/key my-model"]);
  assert.match((await node.client("users")("ann").home(1)).model!, /^my-model at 127\.0\.0\.1:\d+$/);
});

test("a stream in OpenAI's full form is understood: comments, two calls in fragments, and a last chunk without choices", async () => {
  const head = { id: "chatcmpl-1", object: "chat.completion.chunk", created: 1, model: "my-model" };
  const chunk = (delta: object, finish_reason: string | null = null) => ({ ...head, choices: [{ index: 0, delta, finish_reason }], usage: null });
  const fragments = (index: number) => [
    chunk({ tool_calls: [{ index, id: `call_${index}`, type: "function", function: { name: "findOrder", arguments: "" } }] }),
    ...['{"or', 'der":', `${index + 1}}`].map((text) => chunk({ tool_calls: [{ index, function: { arguments: text } }] })),
  ];
  const usage = { ...head, choices: [], usage: { prompt_tokens: 9, completion_tokens: 9, total_tokens: 18 } };
  const chunks = [chunk({ role: "assistant", content: null }), ...fragments(0), ...fragments(1), chunk({}, "tool_calls"), usage];
  const { shown } = await chatWith(
    (_request, response) => response.writeHead(200, { "content-type": "text/event-stream" })
      .end(`: waiting\n\n${chunks.map((each) => `data: ${JSON.stringify(each)}\n\n`).join("")}data: [DONE]\n\n`),
    // Each call's ID must come back with its result.
    checks((body) => !/"id":"call_0".*"id":"call_1".*"tool_call_id":"call_0".*"tool_call_id":"call_1"/.test(body) && "a result is missing"),
  );
  assert.match((await shown()).join("|"), /^Order 1: [^|]+\|Order 2: [^|]+\|system user assistant tool tool$/);
});

for (const end of ["destroy", "end"] as const)
  test(`an answer that breaks off (${end}) is replaced by the next one`, async () => {
    const mayBreak = new EventTarget();
    const { shown } = await chatWith(
      begins((_request, response) => mayBreak.addEventListener("now", () => response[end]())),
      answers({ text: "A whole answer." }),
    );
    assert.deepEqual(await shown("Half"), ["Half"]);
    mayBreak.dispatchEvent(new Event("now"));
    assert.deepEqual(await shown(), ["A whole answer."]);
  });

test("Stop closes the connection to the provider, and keeps the text so far", async () => {
  let isClosed = false;
  const { chat, shown } = await chatWith(begins((_request, response) => response.on("close", () => (isClosed = true))));
  await shown("Half");
  await chat.stop();
  assert.deepEqual(await shown(), ["Half", "Stopped."]);
  while (!isClosed) await sleep(10);
});

test("a rate limit is shown, and waited out", async () => {
  const startMs = performance.now();
  const { chat, shown } = await chatWith(fails(429, { "retry-after": "2" }), answers({ text: "At last." }));
  while (!(await chat.view(1)).waiting.includes("asked again")) await sleep(10);
  assert.deepEqual(await shown(), ["At last."]);
  assert.ok(performance.now() - startMs > 1_900);
});

test("a wrong key is reported at once, and the chat goes on", async () => {
  const { chat, shown } = await chatWith(fails(401), answers({ text: "Better." }));
  assert.deepEqual(await shown(), ["status 401: no"]);
  await chat.say("Once more");
  assert.equal((await shown()).at(-1), "Better.");
});

test("an empty reply to the result of a tool ends the answer", async () => {
  const { shown } = await chatWith(
    answers({ text: "", call: { name: "findOrder", input: { order: 17 } } }),
    answers({ text: "" }),
    answers({ text: "Nobody has asked for this." }),
  );
  assert.deepEqual(await shown(), ["Order 17: a teapot for 2400 cents, which arrived broken."]);
});

test("a tool call with invalid input does not run, and the model may correct it", async () => {
  const { shown } = await chatWith(
    answers({ text: "", call: { name: "findOrder", input: { order: "the last" } } }),
    answers({ text: "", call: { name: "noSuchTool", input: {} } }),
    answers({ text: "", call: { name: "findOrder", input: { order: 17 } } }),
    answers({ text: "Found." }),
  );
  assert.deepEqual(await shown(), ["Order 17: a teapot for 2400 cents, which arrived broken.", "Found."]);
});

for (const reason of ["length", "content_filter", "out_of_memory"])
  test(`an answer that ends with ${reason} runs no tool, and can be tried again`, async () => {
    const call = { index: 0, id: "1", function: { name: "findOrder", arguments: '{"order":17}' } };
    const { chat, shown } = await chatWith(sends(reason, { content: "Half" }, { tool_calls: [call] }), checks(() => false));
    assert.match((await shown()).join(), /^Half,the (answer|provider)[^,]+$/);
    await chat.retry(2);
    await assert.rejects(chat.retry(2), /already/);
    assert.deepEqual(await shown(), ["system user"]);
  });

test("after Stop at an approval, the roles still alternate", async () => {
  const call = { name: "refund", input: { order: 17, cents: 500 } };
  const { chat, shown } = await chatWith(answers({ text: "", call }), checks(() => false));
  while ((await chat.view(1)).entries[0]!.type !== "tool") await sleep(10);
  await chat.stop();
  await shown();
  await chat.say("Once more");
  assert.equal((await shown()).at(-1), "system user assistant tool assistant user");
});

for (const [refused, roles] of [["reasoning_content", "system user assistant user"], ["Hello", "system user"]] as const)
  test(`a provider that refuses ${refused} in the history is asked again without it`, async () => {
    const strict = checks((body) => body.includes(refused) && `${refused} is not allowed`);
    const { chat, shown } = await chatWith(sends("stop", { reasoning: "Hm." }, { content: "Hi." }), strict, strict);
    await shown();
    await chat.say("Once more");
    assert.deepEqual(await shown(), ["Hi.", "Once more", roles]);
  });

test("an error of another shape reaches the user", async () => {
  const { shown } = await chatWith(checks(() => "there is no such model"));
  assert.deepEqual(await shown(), ["status 400: there is no such model"]);
});

test("an exhausted quota is not tried again", async () => {
  const { shown } = await chatWith((_request, response) =>
    response.writeHead(429).end('{"error":{"message":"no money","code":"insufficient_quota"}}'));
  assert.deepEqual(await shown(), ["status 429: no money"]);
});

test("an empty answer is a failure", async () => {
  const { shown } = await chatWith(sends("stop", { reasoning: "Hm." }));
  assert.deepEqual(await shown(), ["the model has sent an empty answer"]);
});
