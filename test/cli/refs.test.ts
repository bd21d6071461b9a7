/**
 * Goal: a directory whose state holds refs can be looked at, backed up and restored by commands that do not load the program. Method: a
 * node with refs in fields, in messages that wait and in a snapshot; each command on its directory when it is stopped, and on a backup.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { firstScript } from "../lib/services.ts";
import { call, Folder, servicesModule, runArgs } from "../lib/harness.ts";

const program = `import { app, ref } from "maceken";
import { script, Scripted } from "./services.ts";
const send = script(({ kept, turn, run }) => {
  kept.other.take(kept.other);
  turn.schedule(run, 3_600_000, send, kept.other);
  return kept.known.size;
});
const desk = (other) => new Scripted({ other, known: new Map([["other", other]]) });
export default app({ version: 1 }).service("desk", () => desk(ref("far/desk")));
`;

test("refs are read by every command that looks at a stopped node, and by restore", async () => {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("desk.ts", program);
  const run = (data: string): string[] =>
    runArgs("desk.ts", "near", data, "--listen", "127.0.0.1:0", "--peer", "far=127.0.0.1:1");
  const node = folder.start(run("data"));
  assert.equal((await call(await node.url(), "/desk/run", firstScript)).body, 1);
  const made = await folder.run("backup", "data", "copy");
  assert.equal(made.code, 0, made.stderr);
  await node.kill("SIGTERM");
  for (const data of ["data", "copy"]) {
    for (const question of [
      ["status", data],
      ["status", data, "--json"],
      ["inspect", data],
      ["inspect", data, "desk"],
      ["inspect", data, "desk.kept.other"],
      ["peers", "ls", data],
      ["dead", "ls", data],
      ["log", data],
      ["log", data, "--service", "desk"],
      ["verify", data],
    ]) {
      const { code, stderr } = await folder.run(...question);
      assert.equal(code, 0, `${question.join(" ")}: ${stderr}`);
    }
  }
  assert.match((await folder.run("inspect", "data", "desk")).stdout, /far\/desk/);
  const restored = await folder.run("restore", "copy", "again");
  assert.equal(restored.code, 0, restored.stderr);
  const again = folder.start(run("again"));
  assert.equal((await call(await again.url(), "/desk/run", firstScript)).body, 1);
  assert.equal((await again.kill("SIGTERM")).code, 0);
});
