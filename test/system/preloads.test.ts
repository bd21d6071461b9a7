/** Goal: a thread runs no preloaded module but a resolver, and keeps the other options and variables. Method: real processes. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("preloads");

const announce = (name: string): string =>
  `if (!process.getBuiltinModule("node:worker_threads").isMainThread) process.getBuiltinModule("node:fs").writeSync(1, "${name}\\n");`;

writeFiles(folder, {
  "an agent.cjs": announce("agent"),
  "agent.mjs": announce("agent"),
  "a project/.pnp.cjs": announce("resolver"),
  "thread.mjs": `import { writeSync } from "node:fs";
    import { DEFAULT_MIN_VERSION } from "node:tls";
    writeSync(1, [DEFAULT_MIN_VERSION, process.env.PGUSER].join() + "\\n");`,
  "worker.mjs": `import { startThread } from "${import.meta.resolve("#maceken/system/threads.js")}";
    const before = process.env.NODE_OPTIONS;
    startThread(new URL("thread.mjs", import.meta.url), { name: "archive" });
    if (process.env.NODE_OPTIONS !== before) process.exit(3);`,
});

function run(NODE_OPTIONS: string, ...args: string[]): string {
  const env = { ...process.env, NODE_OPTIONS, PGUSER: "anna" };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: folder, env, encoding: "utf8" });
  assert.equal(status, 0, stderr);
  return stdout;
}

test("no spelling of a preload reaches a thread, and options for TLS and variables do", () => {
  const preloads = '-r "./an agent.cjs"  --require="./an\\ agent.cjs" --import ./agent.mjs --import=./agent.mjs';
  const options = `${preloads} --tls-min-v1.1 --max-old-space-size=200 --use-openssl-ca`;
  assert.equal(run(options, "--import", "./agent.mjs", "--stack-size=900", "worker.mjs"), "TLSv1.1,anna\n");
});

test("the resolver of Plug'n'Play reaches a thread, from the environment or the command line", () => {
  const expected = "resolver\nTLSv1.2,anna\n";
  assert.equal(run('--title=x --require "./a project/.pnp.cjs" -r "./an agent.cjs"', "worker.mjs"), expected);
  assert.equal(run("", "--require=./a project/.pnp.cjs", "worker.mjs"), expected);
});
