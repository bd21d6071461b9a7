/** Goal: a node says that its archive is written again only when it is. Method: a real node, and a stand-in for S3 that refuses requests. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { counterApp } from "./archived-node.ts";
import { S3Server, useS3 } from "./s3-server.ts";

async function archivedNode(t: TestContext) {
  const server = await S3Server.start();
  t.after(() => server.stop());
  useS3(server.url);
  const data = join(scratchDirectory("outages"), "data");
  const notes: string[] = [];
  return {
    server,
    said: (words: RegExp): boolean => notes.some((message) => words.test(message)),
    refuse(...methods: string[]): void {
      server.instead = (response) =>
        methods.includes(response.req.method!) &&
        response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
    },
    async start() {
      notes.length = 0;
      const options = { app: counterApp, name: "counter", data, archive: "s3://bucket/nodes" };
      const node = await startNode({ ...options, onNote: ({ message }) => void notes.push(message) });
      t.after(() => node.stop());
      return node;
    },
  };
}

const works = /written again|every turn is archived/;

test("a node whose archive has always refused it does not say at its stop that the archive works", async (t) => {
  const { start, refuse, said } = await archivedNode(t);
  refuse("GET", "PUT");
  const node = await start();
  await until("the node warns", () => said(/nothing is archived/));
  await node.stop();
  assert.equal(said(works), false);
});

for (const hasLine of [false, true])
  test(`an archive ${hasLine ? "with" : "without"} turns does not count as working while it can only be read`, async (t) => {
    const { server, start, refuse, said } = await archivedNode(t);
    if (hasLine) {
      const first = await start();
      await until("a snapshot", () => [...server.objects.keys()].some((key) => key.includes("/snapshot-")));
      await first.stop();
    }
    refuse("GET", "PUT");
    await start();
    await until("the node warns", () => said(/nothing is archived/));
    refuse("PUT");
    const { requests } = server;
    await until("the node reads the archive", () => server.requests > requests + 2);
    await delay(2_000);
    assert.equal(said(works), false);
    refuse();
    await until("the node says that the archive works", () => said(/written again/));
  });
