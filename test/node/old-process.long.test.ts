/**
 * Goal: a process that was taken over finishes the work that it has begun, and counts what it cuts off.
 * Method: real processes of old-program.ts, because the end of the process is the subject.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { describe, it, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const program = fileURLToPath(new URL("./old-program.ts", import.meta.url));

async function deployment(t: TestContext, graceMs = 100_000) {
  const data = scratchDirectory("old-process");
  const [port] = await freePorts(1);
  const ends: (() => Promise<unknown>)[] = [];
  t.after(async () => {
    for (const end of ends) await end();
  });
  const start = async () => {
    const child = spawn(process.execPath, [...process.execArgv, program, data, `${port}`, `${graceMs}`]);
    const started = { child, output: "", exitCode: once(child, "close").then(([code]) => code) };
    ends.push(() => {
      child.kill("SIGKILL");
      return started.exitCode;
    });
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (piece) => (started.output += piece));
    await until(
      "the start",
      () => started.output.includes("started"),
      () => started.output,
    );
    return started;
  };
  const open = (path: string) => request({ host: "127.0.0.1", port, path, method: "POST", agent: false });
  const ask = async (path: string): Promise<string> => text((await once(open(path).end(), "response"))[0]);
  return { start, open, ask };
}

describe("The old process", { skip: process.platform === "win32" }, () => {
  for (const waitsFor of ["timer", "socket", "child"])
    it(`waits for work after an answer that waits for a ${waitsFor}, but not for an idle interval`, async (t) => {
      const { start, ask } = await deployment(t);
      const old = await start();
      await ask(`/${waitsFor}`);
      await start();
      old.child.kill("SIGTERM");
      assert.deepEqual([await old.exitCode, await ask("/count"), old.output], [0, "1", "started\n"]);
    });

  it("ends after its grace period, and says what was left", async (t) => {
    const { start, open, ask } = await deployment(t, 500);
    const old = await start();
    const upload = open("/upload");
    upload.write("first");
    const reset = once(upload, "error");
    await until("the upload", () => old.output.includes("uploading"));
    await ask("/timer");
    await start();
    await reset;
    assert.equal(await old.exitCode, 0);
    assert.match(old.output, /cut off 1 open request, 1 timer of the program/);
  });

  it("ends although its program calls for ever", async (t) => {
    const { start, ask } = await deployment(t, 2_000);
    const old = await start();
    await ask("/forever");
    await start();
    assert.equal(await old.exitCode, 0);
    assert.match(old.output, /still calling[^]*cut off 1 call that/);
  });
});
