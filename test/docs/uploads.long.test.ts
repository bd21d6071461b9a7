/**
 * Goal: the recipe for uploads admits only what a message has authorised, and leaves exactly the current files in the bucket.
 * Method: its code with shorter delays, in a real node beside a real S3 server. Both are killed.
 */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { S3 } from "@aws-sdk/client-s3";
import { client } from "maceken";
import { removeDirectory, repository, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { Folder } from "../lib/harness.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { RunningNode } from "../lib/running-node.ts";
import type { Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { installSeaweed, prepareSeaweed } from "./seaweed.ts";

const weed = installSeaweed();
const Bucket = "files";
const delayMs = 30_000;
const main = `import drive, { users } from "./drive.ts";
for (const org of ["guarded", "busy", "leaving", "restored"]) users.set(org, { id: org, org, mayWrite: true });
users.set("reader", { id: "reader", org: "guarded", mayWrite: false });
export default drive;
`;

let root: string;
let port: number;
let node: RunningNode;
let server: Started;
let startServer: () => Started;
let s3: S3;

function writeProject(): void {
  for (const [name, { text }] of modules(readDocument("docs/recipes/uploads.md")))
    writeFiles(root, { [name]: text.replaceAll(/"1 h"|"7 d"/g, `${delayMs}`) });
  writeFiles(root, { "package.json": '{ "type": "module" }', "main.ts": main });
  mkdirSync(join(root, "node_modules"));
  symlinkSync(repository, join(root, "node_modules/maceken"));
  for (const name of ["@aws-sdk", "zod"])
    symlinkSync(join(repository, "node_modules", name), join(root, "node_modules", name));
}

async function startNode(): Promise<void> {
  const args = [join(root, "main.ts"), "--name", "drive", "--data", join(root, "data"), "--http", `127.0.0.1:${port}`];
  node = new RunningNode(args, { env: { ...process.env, BUCKET: Bucket } });
  await node.ready();
}

async function crash(): Promise<void> {
  await node.kill("SIGKILL");
  await startNode();
}

/** Its types are in the page's text. The client repeats a call until the node is back. */
function keyAt(path: string, token = path.split("/")[0]!): any {
  return client(`http://127.0.0.1:${port}/orgs/${path}`, { headers: { authorization: token } });
}

async function put(
  url: string,
  body: string,
  headers: Record<string, string> = { "if-none-match": "*" },
): Promise<number> {
  const response = await fetch(url, { method: "PUT", headers, body });
  await response.arrayBuffer();
  return response.status;
}

/** Returns the name of the object. */
async function store(path: string, text: string, { confirms = true } = {}): Promise<string> {
  const { object, url } = await keyAt(path).upload(text.length);
  assert.equal(await put(url, text), 200);
  if (confirms) await keyAt(path).confirm(object);
  return object;
}

async function read(path: string, token?: string): Promise<string> {
  const response = await fetch(await keyAt(path, token).download());
  return response.text();
}

async function objects(): Promise<string[]> {
  const { Contents = [] } = await s3.listObjectsV2({ Bucket });
  return Contents.map(({ Key }) => Key!).sort();
}

function untilServed(request: () => Promise<unknown>): Promise<void> {
  return until(
    "S3 answers",
    () => request().catch(() => delay(500)),
    () => server.stderr,
  );
}

describe("uploads", { skip: weed === undefined && "neither SeaweedFS nor micromamba is installed" }, () => {
  before(async () => {
    root = temporaryDirectory("uploads");
    startServer = await prepareSeaweed(weed!, join(root, "s3"));
    server = startServer();
    s3 = new S3({ forcePathStyle: true });
    await untilServed(() => s3.createBucket({ Bucket }));
    [port] = (await freePorts(1)) as [number];
    writeProject();
    await startNode();
    for (const org of ["guarded", "busy", "leaving", "restored"]) await keyAt(org).signUp();
  });
  after(async () => {
    await node?.kill("SIGKILL");
    await server?.kill("SIGKILL");
    removeDirectory(root);
  });

  test("a URL is given only to those who may use it, and stores one file of the announced length", async () => {
    const path = "guarded/attachments/a";
    await assert.rejects(keyAt(path, "reader").upload(5), /only read/);
    await assert.rejects(keyAt(path).upload(1e9), /100000000/);
    const { object, url } = await keyAt(path).upload(5);
    await assert.rejects(keyAt(path).confirm(object), /has not arrived/);
    const statuses = [
      await put(url, "too long"),
      await put(url, "first", {}),
      await put(url, "first"),
      await put(url, "other"),
    ];
    assert.deepEqual(statuses, [403, 403, 200, 412]);
    await assert.rejects(read(path), /nothing has been uploaded/);
    await Promise.all([keyAt(path).confirm(object), keyAt(path).confirm(object)]);
    await assert.rejects(keyAt(path).confirm(await store("busy/attachments/theirs", "theirs")), /has not arrived/);
    assert.equal(await read(path, "reader"), "first");
    await assert.rejects(read(path, "busy"), { code: "MK_UNAUTHENTICATED" });
    await assert.rejects(keyAt(path, "reader").delete(), /only read/);
    const { stdout } = await new Folder().run("history", join(root, "data"), `orgs/${path}`);
    assert.match(stdout, /answer {3}download/);
    assert.doesNotMatch(stdout, /X-Amz/);
  });

  test("abandoned, replaced and erased files are removed through kills, and all others stay", async () => {
    const kept = await objects();
    const paths = Array.from({ length: 8 }, (_, at) => `busy/attachments/${at}`);
    const firsts = paths.map((path) => store(path, "old"));
    const replaced = paths.map((path, at) => firsts[at]!.then(() => store(path, path)));
    await Promise.race(firsts);
    await crash();
    kept.push(...(await Promise.all(replaced)));

    await store(paths[0]!, "abandoned", { confirms: false });
    await store("busy/attachments/never", "abandoned", { confirms: false });
    for (const [path, erase] of [
      ["busy/attachments/deleted", () => keyAt("busy/attachments/deleted").delete()],
      ["leaving/attachments/a", () => keyAt("leaving").leave()],
    ] as const) {
      await store(path, "erased");
      const { url } = await keyAt(path).upload(4);
      await erase();
      assert.equal(await put(url, "late"), 200);
    }
    await crash();
    await keyAt("leaving").signUp();
    kept.push(await store("leaving/attachments/a", "successor"));

    await server.kill("SIGKILL");
    await node.until(/deleteSome/, "stderr");
    await crash();
    server = startServer();
    await untilServed(objects);
    await until("the removals have run", async () => (await delay(500).then(objects)).length <= kept.length);
    assert.deepEqual(await objects(), kept.sort());
    for (const path of paths) assert.equal(await read(path), path);
    await assert.rejects(read("busy/attachments/never"), { code: "MK_NO_SUCH_KEY" });
  });

  test("a restore brings a replaced file back for good, and leaves the newer object in the bucket", async () => {
    const path = "restored/attachments/a";
    await store(path, "earlier");
    await node.command("backup", join(root, "data"), join(root, "backup"));
    const newer = await store(path, "later");
    await node.kill("SIGKILL");
    await node.command(
      "restore",
      join(root, "backup"),
      join(root, "data"),
      "--keep-old",
      join(root, "old"),
      "--run-effects",
    );
    await startNode();
    // This removal is due after the one that the restore has taken back.
    const marker = await store("restored/attachments/b", "marker");
    await keyAt("restored/attachments/b").delete();
    await until("the marker is removed", async () => !(await delay(500).then(objects)).includes(marker));
    assert.equal(await read(path), "earlier");
    assert.ok((await objects()).includes(newer));
  });
});
