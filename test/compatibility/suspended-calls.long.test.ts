/**
 * Goal: calls that a release has suspended go on after harmless edits, and that release can go on with the data afterwards,
 * also if long strings have grown. Method: the release runs a program, the newest build an edited one, and the release again.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { Installation } from "./installation.ts";

const program = (keys: string, charge: string): Record<string, string> => ({
  "org.ts": `import { app, Service } from "maceken";
class Org extends Service {
  static readonly messages = { start: true, open: true, grow: true, read: true };
  gate = this.turn.event();
  done: unknown[] = [];
  text = "x".repeat(1000);
  start() { void this.bill(); void this.charge(); }
  open() { this.gate.resolve(); }
  grow() { this.text += "more"; }
  read() { return [this.done.sort(), this.text.length]; }
  async wait(_: object) { await this.gate; }
  async bill() { await this.wait({ ${keys} }); this.done.push("billed"); }
  ${charge}
}
export default app({ version: 1 }).service("org", () => new Org());
`,
});
const before = program(
  '"late": true, "by": this.text.length',
  'async charge() { try { await 0; } catch {} await this.gate; this.done.push("charged"); }',
);
const after = program(
  "late: true, by: this.text.length",
  'static resume = { "charge#2": "goOn" }; async goOn(_: object, gate: unknown) { await gate; this.done.push("resumed"); }',
);

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, after);

for (const release of releasesSince("0.2.0"))
  test(`calls that ${release.version} has suspended`, async () => {
    const released = new Installation(release, "0.1.0");
    const data = join(released.directory, "org-data");
    const run = async (installation: Installation, ...methods: string[]): Promise<unknown> => {
      const node = await installation.node("org.ts", "org", data);
      let answer: unknown;
      for (const method of methods) answer = (await node.post(`org/${method}`, [])).body;
      await node.kill();
      return answer;
    };
    writeFiles(released.directory, before);
    await run(released, "start");
    await run(newest, "grow", "grow", "grow");
    writeFiles(released.directory, after);
    assert.deepEqual(await run(released, "open", "read"), [["billed", "resumed"], 1_012]);
  });
