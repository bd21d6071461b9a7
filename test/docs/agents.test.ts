/** Goal: the programs on the guide's pages about agents and long jobs do what they say. Method: their code, as it stands there, in a real node whose `fetch` is a mock. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const folder = scratchDirectory("agents");
writeFiles(folder, { "package.json": '{ "type": "module" }' });
for (const page of ["agents", "effects"])
  for (const [name, { text }] of modules(readDocument(`docs/guide/${page}.md`))) writeFiles(folder, { [name]: text });

/** The types of these programs are in the page's text. */
type Untyped = any;

async function start(name: string): Promise<Untyped> {
  const { default: app } = await import(pathToFileURL(join(folder, `${name}.ts`)).href);
  return (await started(app, { name })).node;
}

test("a job goes on behind its last cursor, and counts each step once", async (t) => {
  const following: Readonly<Record<string, string | null>> = { start: "a", a: "b", b: null };
  const cursors: string[] = [];
  t.mock.method(globalThis, "fetch", async (url: string) => {
    const cursor = url.split("/").at(-1)!;
    cursors.push(cursor);
    return Response.json({ rows: 10, next: following[cursor] }, { status: cursors.length === 2 ? 503 : 200 });
  });
  const job = (await start("copy")).client("jobs")("1");
  await Promise.all([job.start(), job.start()]);
  await until("the job ends", async () => (await job.progress()).state !== "running");
  assert.deepEqual([cursors, await job.progress()], [["start", "a", "a", "b"], { state: "done", rows: 30 }]);
});

test("an answer that breaks off is replaced, and Stop keeps the text so far", async (t) => {
  const answers: ReadableStreamDefaultController<Uint8Array>[] = [];
  t.mock.method(globalThis, "fetch", async (_url: string, { signal }: { signal: AbortSignal }) => {
    const start = (answer: (typeof answers)[number]): void => {
      answer.enqueue(new TextEncoder().encode(`try ${answers.push(answer)}`));
      signal.addEventListener("abort", () => answer.error(signal.reason));
    };
    return new Response(new ReadableStream({ start }));
  });
  const chat = (await start("chat")).client("chats")("ann");
  const shows = (text: string): Promise<void> => until(text, async () => (await chat.view()).draft === text);
  await chat.say("one");
  await shows("try 1");
  answers[0]!.error(new Error("the connection is lost"));
  await shows("try 2");
  answers[1]!.close();
  await shows("");
  await chat.say("two");
  await shows("try 3");
  await chat.stop();
  await shows("");
  assert.deepEqual((await chat.view()).said, ["one", "try 2", "two", "try 3 (unfinished)"]);
});
