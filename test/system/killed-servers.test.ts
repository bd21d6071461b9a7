/**
 * Goal: on Windows too, a process that is killed during development comes back, and one that fails waits for a change. There a killed process has
 * the exit code 1 and no signal (`uv__kill` in libuv's src/win/process.c). Method: processes that end in that way.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { DevProcess } from "#maceken/cli/run/dev-process.js";
import { repository } from "../lib/consumer-project.ts";

async function lastLineOfDev(printed: string, code: number): Promise<string> {
  const lines: string[] = [];
  let events: any;
  const dev = new DevProcess("none.ts", [], { line: (text) => lines.push(text), settled() {} }, (given) => {
    events = given;
    return { stop() {}, kill() {} };
  });
  dev.start();
  events.onMessage({ calls: [], initialisers: {} });
  events.output(printed);
  events.onEnd({ code, signal: null, how: "" });
  await dev.close();
  return lines.at(-1)!;
}

test("`maceken dev` restarts a node that has ended without an error, and only such a node", async () => {
  for (const code of [1, 0xffffffff])
    assert.equal(await lastLineOfDev("ready", code), "the process was killed: it starts again");
  assert.match(await lastLineOfDev("MK_START_FAILED: no", 1), /when you save one of its files/);
  assert.match(await lastLineOfDev("ready", 8), /when you save one of its files/);
});

async function endOfTemplate(server: string): Promise<string> {
  const script = join(repository, "create-maceken/with/shared/dev.js");
  const child = spawn(process.execPath, [script, "--eval", server], { stdio: ["ignore", "pipe", "ignore"] });
  const exited = once(child, "exit");
  const [first] = await Promise.race([once(child.stdout, "data"), exited]);
  child.kill();
  await exited;
  return String(first);
}

test("so does the script of the templates", async () => {
  assert.match(await endOfTemplate("process.exit(1)"), /was killed. It starts again/);
  assert.equal(await endOfTemplate("throw new Error('wrong')"), "1");
});

test("the script of the templates takes a warning of the node for no error", async () => {
  const warn = "console.error('2027-01-01T00:00:00.000Z warn  MK_TURN_SLOW a turn ran for 151 ms');";
  assert.match(await endOfTemplate(`${warn} process.exit(1)`), /was killed. It starts again/);
  assert.equal(await endOfTemplate(`${warn} throw new Error('wrong')`), "1");
});
