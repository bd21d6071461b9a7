/**
 * Goal: every node logs only what was appended to a string, and such records of 0.4.0 stay readable. Method: a simulated node with
 * and without the marks of its birth, and a kept directory.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { touch } from "#maceken/heap/changes/barrier.js";
import { LoggedTexts } from "#maceken/heap/images/logged-texts.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { unpackData } from "../fixtures/releases.ts";
import { programExports } from "../lib/program-version.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { TestWorld } from "../lib/test-world.ts";

const program = `
  class Chat extends Service {
    static messages = { add: true, run: true };
    text = "x".repeat(5000);
    add(more) { return (this.text += more).length; }
    run() { exports.hook(); }
  }
  exports.default = app({ version: 1 }).service("chat", () => new Chat());`;

for (const isBornEarlier of [false, true])
  test(`a node that was born ${isBornEarlier ? "before" : "since"} 0.4.0 writes what was added`, (t) => {
    const exported = programExports(program);
    const node = new TestWorld().node("a", exported["default"]);
    exported["hook"] = () => {
      if (!isBornEarlier) return;
      delete touch(node.kernel.state).usesFormatsOf;
      delete touch(node.kernel.state).hasComparedCalls;
    };
    node.value("chat.run");
    for (let run = 1; run <= 2; run++) {
      node.restart();
      node.value("chat.add", "a");
      const written = t.mock.method(LoggedTexts.prototype, "append");
      assert.equal(node.value("chat.add", "b"), 5_000 + 2 * run);
      assert.ok(written.mock.calls.some(({ result }) => result === 1));
      written.mock.restore();
      assert.equal(node.kernel.state.hasComparedCalls, true);
    }
  });

test("kept records of format 4 are read", async () => {
  const directory = scratchDirectory("records-4");
  unpackData(fileURLToPath(new URL("../fixtures/formats/records-4", import.meta.url)), directory);
  const { kernel } = await readDirectory(directory);
  const { text, byKey, lines } = kernel.view.state.services.get("chat") as any;
  const expected = `${"x".repeat(300)}one two ü😀`;
  assert.deepEqual([text, byKey.get("a"), lines[0]], [expected, expected, expected]);
});
