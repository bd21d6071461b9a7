/**
 * Goal: a call runs although its client has given up, whichever release the client or the node has. Method: real processes. The call waits
 * behind requests to its owner, which are slow until the client's next call has passed it.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { releases, releasesSince } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { eventually, Installation } from "../lib/installation.ts";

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
export default app({ version: 1, defaults: "0.7" }).service("busy", () => new Desk()).service("idle", () => new Desk());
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

for (const release of [releases()[0], ...releasesSince("0.6.0")])
  test(`a client of ${release.version} gives up`, () =>
    giveUp(new Installation(release, "0.5.0"), newest, release.version));

// Before 0.7.0, requests did not go round robin.
for (const release of releasesSince("0.7.0"))
  test(`a node of ${release.version} runs the call of the newest client`, () =>
    giveUp(newest, new Installation(release, "0.5.0"), "newest"));
