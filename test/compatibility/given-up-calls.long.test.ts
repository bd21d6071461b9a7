/**
 * Goal: a call runs although its client has given up, whichever release the client or the node has. Method: real processes. The call waits
 * behind requests to its owner, which are slow until the client's next call has passed it. But it does not run after a later call to that
 * owner. For this it waits in `authenticate`, also of another part or of a process that hands the node over.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode, whenReady } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";

const desks = `
import { existsSync } from "node:fs";
import { app, Service } from "maceken";
export class Desk extends Service {
  static readonly messages = { stamp: true, dawdle: true, count: true };
  stamps = 0;
  stamp() { this.stamps++; }
  dawdle(signal) { if (!existsSync(signal)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100); }
  count() { return this.stamps; }
}
export default app({ version: 1, defaults: "0.9" }).service("busy", () => new Desk()).service("idle", () => new Desk());
`;

const caller = `
import { writeFileSync } from "node:fs";
import { client } from "maceken";
const [url, signal] = process.argv.slice(1);
const headers = { "content-type": "application/json" };
const crowd = (method, ...args) =>
  Array.from({ length: 150 }, () => fetch(url + "/busy/" + method, { method: "POST", headers, body: JSON.stringify(args) }).then((answer) => answer.text()));
await Promise.all(crowd("count"));
const slow = crowd("dawdle", signal);
await Promise.race(slow);
await new Promise((resolve) => setTimeout(resolve, 500));
const failure = await client(url + "/busy", { deadlineMs: 1500 }).stamp().then(() => "answered", (error) => error.code);
await client(url + "/idle").stamp();
writeFileSync(signal, "");
await Promise.all(slow);
console.log(failure);
`;

const newest = new Installation("newest", "0.5.0");

async function giveUp(ofClient: Installation, ofNode: Installation, name: string): Promise<void> {
  writeFiles(ofNode.directory, { "desks.ts": desks });
  const node = await ofNode.node("desks.ts", "desks", `data-${name}`);
  const url = `http://127.0.0.1:${(node.ready["http"] as { port: number }).port}`;
  const signal = join(ofNode.directory, `passed-${name}`);
  const { stdout, stderr } = await ofClient.start("--input-type=module", "-e", caller, url, signal).ended;
  assert.equal(stdout.trim(), "MK_CLIENT_UNREACHABLE", stderr);
  await eventually("the call runs", async () => (await node.post("busy/count", [])).body === 1);
  await node.kill();
}

const older = runnableReleases().map((release) => ({
  version: release.version,
  installed: new Installation(release, "0.5.0"),
}));

for (const { version, installed } of older) {
  test(`a client of ${version} gives up`, () => giveUp(installed, newest, version));

  test(`a node of ${version} runs the call of the newest client`, () => giveUp(newest, installed, "newest"));
}

const doors = `
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { app, Service } from "maceken";
export class Door extends Service {
  static readonly messages = { set: true, get: { readOnly: true } };
  state = "new";
  constructor(_id) { super(); }
  set(state) { this.state = state; }
  get() { return this.state; }
}
async function authenticate(request) {
  const signal = request.headers.get("x-waits-for");
  while (signal !== null && !existsSync(signal)) await delay(20);
  return "ann";
}
export default app({ version: 1, defaults: "0.9" }).keyed("doors/:id", Door).http({ authenticate });
`;

/** Gives up a call to each door, and then locks the doors with even numbers. */
const locker = `
import { client } from "maceken";
const [url, signal, count] = process.argv.slice(1);
const door = (id, options) => client(url + "/doors/" + id, options);
const ids = Array.from({ length: Number(count) }, (_, id) => id);
await Promise.all(ids.map((id) => door(id).get()));
await Promise.allSettled(ids.map((id) => door(id, { deadlineMs: 3000, headers: { "x-waits-for": signal } }).set("open")));
for (const id of ids) if (id % 2 === 0) await door(id).set("locked");
`;

/** Returns the port of a proxy that keeps its connections to the node open when a client leaves. */
async function patientProxy(port: number): Promise<number> {
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1").unref();
    near.on("error", () => {}).pipe(far, { end: false });
    far.on("error", () => {}).on("data", (data) => near.write(data));
  });
  await once(server.unref().listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

/** `meanwhile` runs before the given-up calls go on, and returns the process that has the node then. */
async function lock(
  ofClient: Installation,
  node: RunningNode,
  count: number,
  meanwhile = async () => node,
): Promise<void> {
  const port = await patientProxy((node.ready["http"] as { port: number }).port);
  const signal = join(ofClient.directory, `signal-${port}`);
  const { code, stderr } = await ofClient.start(
    "--input-type=module",
    "-e",
    locker,
    `http://127.0.0.1:${port}`,
    signal,
    `${count}`,
  ).ended;
  assert.equal(code, 0, stderr);
  const current = await meanwhile();
  writeFileSync(signal, "");
  // This request leaves `authenticate` after those that have waited there.
  const later = current.post("doors/0/get", [], { "x-waits-for": `${signal}-later` });
  await delay(500);
  writeFileSync(`${signal}-later`, "");
  await later;
  const expected = Array.from({ length: count }, (_, id) => (id % 2 === 0 ? "locked" : "open"));
  await eventually("only the calls to other owners run", async () => {
    const states = await Promise.all(expected.map(async (_, id) => (await current.post(`doors/${id}/get`, [])).body));
    return states.join() === expected.join() || states;
  });
  await current.kill();
}

function startDoors(installation: Installation, data: string, ...options: string[]): Promise<RunningNode> {
  writeFiles(installation.directory, { "doors.ts": doors });
  return installation.node("doors.ts", "doors", data, ...options);
}

for (const { version, installed } of older) {
  test(`no given-up call of a client of ${version} follows its later call to the same owner`, async () =>
    lock(installed, await startDoors(newest, `doors-${version}`), 4));

  test(`a node of ${version} drops a given-up call after a later one to the same owner`, async () =>
    lock(newest, await startDoors(installed, "doors"), 4));
}

test("no given-up call follows a later one in a node in parts", async () =>
  lock(newest, await startDoors(newest, "doors-parts", "--parts", "2"), 12));

/** Only the old process of a program with `server` forwards the requests that it still has. */
const programWithServer = `import { createServer } from "node:http";
import { startNode } from "maceken";
import app from "./doors.ts";
const server = createServer();
const node = await startNode({ app, name: "doors", data: "doors-moving", http: "127.0.0.1:0", server, takeOver: true, takeOverGraceMs: 60_000 });
server.on("request", node.middleware);
console.log(JSON.stringify({ ready: true, http: node.address.http }));
`;

test("no given-up call follows a later one through a take-over", async () => {
  writeFiles(newest.directory, { "doors.ts": doors, "serve.ts": programWithServer });
  const start = (): Promise<RunningNode> => whenReady(newest.start("--import", "maceken/register", "serve.ts"));
  await lock(newest, await start(), 4, start);
});
