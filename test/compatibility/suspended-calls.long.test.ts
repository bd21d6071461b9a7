/**
 * Goal: calls that a release has suspended go on after harmless edits, and the last release can go on with the data afterwards, also
 * if long strings have grown. Method: the kept data of each way to describe awaits. The newest build runs an edited program on them,
 * and then the last release.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { olderData, writersOf } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";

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
export default app({ version: 1, defaults: "0.9" }).service("org", () => new Org());
`,
});
// The kept data are of `"late": true, "by": this.text.length`, and of
// `async charge() { try { await 0; } catch {} await this.gate; this.done.push("charged"); }`.
const after = program(
  "late: true, by: this.text.length",
  'static resume = { "charge#2": "goOn" }; async goOn(_: object, gate: unknown) { await gate; this.done.push("resumed"); }',
);

const newest = new Installation("newest", "0.1.0");
const released = new Installation(lastRelease(), "0.1.0");
for (const { directory } of [newest, released]) writeFiles(directory, after);

for (const writer of writersOf("suspended-calls"))
  test(`calls that ${writer} has suspended`, async () => {
    const data = olderData("suspended-calls", writer);
    const run = async (installation: Installation, ...methods: string[]): Promise<unknown> => {
      const node = await installation.node("org.ts", "org", data);
      let answer: unknown;
      for (const method of methods) answer = (await node.post(`org/${method}`, [])).body;
      await node.kill();
      return answer;
    };
    await run(newest, "grow", "grow", "grow");
    assert.deepEqual(await run(released, "open", "read"), [["billed", "resumed"], 1_012]);
  });

/** Each method is one edit: its old and its new text. */
const edits = [
  [
    "async tried() { for (const n of [1, 2]) { await this.wait(n); this.done.push(`tried ${n}`); } }",
    "async tried() { try { for (const n of [1, 2]) try { await this.wait(n); this.done.push(`tried ${n}`); } catch {} } catch {} }",
  ],
  [
    'async untried() { try { await this.wait(1); } finally { this.done.push("old"); } }',
    'async untried() { await this.wait(1); this.done.push("untried"); }',
  ],
  [
    "async retried() { await this.wait(1); }",
    "async retried() { for (let n = 1; ; n++) try { await this.turn.within(9e9, this.wait(1)); return this.done.push(`retried ${n}`); } catch {} }",
  ],
  [
    'async named() { const text = "renamed " + 1; await this.helper(); this.done.push(text); } async helper() { await this.gate; }',
    'async named() { const word = "renamed " + 1; await this.assist(); this.done.push(word); } async assist() { await this.gate; }',
  ],
  [
    'async swapped() { await this.wait(1); await this.wait(2); this.done.push("swapped"); }',
    'async swapped() { await this.wait(2); await this.wait(1); this.done.push("swapped"); }',
  ],
] as const;

function edited(side: 0 | 1, more = ""): Record<string, string> {
  const calls = edits.map(([text]) => `void this.${/\w+\(\)/.exec(text)![0]};`);
  const { "org.ts": text } = program(
    "",
    `charge() { ${calls.join(" ")} } ${edits.map((each) => each[side]).join("\n")}`,
  );
  return { "edited.ts": text!.replace('push("billed")', `push("billed${more}")`) };
}

// These are the last releases of the two older descriptions of awaits.
for (const writer of writersOf("calls-before-edits"))
  test(`ordinary commits under calls that ${writer} has suspended`, async () => {
    const data = olderData("calls-before-edits", writer);
    const dryRun = () => newest.start("upgrade", "--dry-run", "--strict", data, "edited.ts").ended;
    writeFiles(newest.directory, edited(1));
    const noted = await dryRun();
    assert.equal(noted.code, 0, noted.stdout + noted.stderr);
    assert.match(noted.stdout, /Org\.swapped, .*note: .* has changed places/);
    const second = await newest.node("edited.ts", "org", data);
    await second.post("org/start", []);
    await second.kill();

    writeFiles(newest.directory, edited(0));
    const rolledBack = await dryRun();
    assert.equal(rolledBack.code, 0, rolledBack.stdout + rolledBack.stderr);
    assert.match(rolledBack.stdout, /Org\.swapped, .*note: .* has changed places/);

    // The same order in a text that has never run is no rollback.
    writeFiles(newest.directory, { "edited.ts": edited(0)["edited.ts"]!.replace('"swapped"', '"swapped again"') });
    const refused = await dryRun();
    assert.match(refused.stdout + refused.stderr, /MK_FRAMES_OUTDATED: 2 suspended calls.*Org\.swapped/);

    // The release reads the newest descriptions, because `bill` changes again.
    writeFiles(released.directory, edited(1, "!"));
    const third = await released.node("edited.ts", "org", data);
    await third.post("org/open", []);
    const done = ["billed!", "renamed 1", "retried 1", "swapped", "tried 1", "tried 2", "untried"];
    assert.deepEqual(
      (await third.post("org/read", [])).body[0],
      done.flatMap((each) => [each, each]),
    );
    await third.kill();
  });
