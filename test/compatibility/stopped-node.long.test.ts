/**
 * Goal: what an operator does to a stopped node of a released version is done for that version, which starts next, and for the newest. Method: a node of each
 * release is killed with an effect, calls and dead letters pending; the newest commands change its directory; the release runs on it again, and then the newest.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { releases } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { eventually, Installation } from "../lib/installation.ts";

const desk = `import { existsSync } from "node:fs";
import { app, Service, type Messages } from "maceken";
const effects = { hang: (_: [], { signal }: { signal: AbortSignal }) => new Promise<void>((done) => signal.addEventListener("abort", () => done())) };
class Desk extends Service<typeof effects> {
  static readonly messages: Messages<Desk> = { wait: true, sleep: true, swallow: true, hold: { failure: "hold" }, look: true };
  readonly log: string[] = [];
  async wait(who: string) {
    try { await this.turn.outside("hang"); } catch (error) { this.log.push(who + " " + (error as { code: string }).code); }
  }
  async sleep(who: string) {
    try { await this.turn.sleep(1e8); } finally { this.log.push(who + " wakes"); }
  }
  async hold(who: string) {
    await this.turn.sleep(1);
    if (!existsSync("repaired")) throw new Error("not yet");
    this.log.push(who + " is held no longer");
    return who;
  }
  swallow(what: string) { this.turn.send(this.digest, what); }
  private digest(what: string) {
    if (!existsSync("repaired")) throw new Error("cannot");
    this.log.push(what);
  }
  look() { return [...this.log].sort(); }
}
export default app({ version: 1 }).service("desk", () => new Desk()).outside(effects);
`;

const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, { "desk.ts": desk });

for (const release of releases())
  test(`a node of ${release.version} is changed while it is stopped, and goes on with the same version`, async () => {
    const released = new Installation(release, "0.1.0");
    // The first release does not hold calls that fail.
    const held = release.version === "0.1.0" ? [] : ["dan is held no longer"];
    writeFiles(released.directory, { "desk.ts": desk });
    const data = join(released.directory, "data");
    const node = await released.node("desk.ts", "desk", data, "--peer", "bank");
    for (const [method, who] of [
      ["wait", "ann"],
      ["wait", "bob"],
      ["sleep", "cid"],
    ] as const)
      void node.post(`desk/${method}`, [who]).catch(() => {});
    await node.post("desk/swallow", ["apple"]);
    void node.post("desk/hold", ["dan"], { "idempotency-key": "dan" }).catch(() => {});
    const say = async (...args: string[]): Promise<any> => {
      const { code, stdout, stderr } = await newest.start(...args, "--json").ended;
      assert.equal(code, 0, stderr);
      return JSON.parse(stdout);
    };
    await eventually("all wait", async () => {
      const found = (await say("dead", "ls", data)) as unknown[];
      return found.length === 1 + held.length || found;
    });
    await node.kill();

    const [first] = (await say("effects", "ls", data)) as { id: number }[];
    await say("effects", "drop", data, String(first!.id));
    const calls = (await say("frames", "ls", data)) as { id: number; what: string }[];
    await say("frames", "cancel", data, String(calls.find(({ what }) => what === "desk.sleep")!.id));
    writeFiles(released.directory, { repaired: "" });
    writeFiles(newest.directory, { repaired: "" });
    assert.equal((await say("dead", "retry", data, "--all")).done, 1 + held.length);

    const expected = ["ann MK_CANCELLED", "apple", "cid wakes", ...held];
    const again = await released.node("desk.ts", "desk", data, "--peer", "bank");
    await eventually("everything has run", async () => {
      const { body } = await again.post("desk/look", []);
      return body.length === expected.length || body;
    });
    assert.deepEqual((await again.post("desk/look", [])).body, expected);
    const answer = await again.post("desk/hold", ["dan"], { "idempotency-key": "dan" });
    assert.equal(answer.status, held.length > 0 ? 200 : 500);
    await again.kill();
    const last = await newest.node("desk.ts", "desk", data, "--peer", "bank");
    assert.deepEqual((await last.post("desk/look", [])).body, expected);
    await last.kill();
  });
