/**
 * Goal: a note is one readable line or one line of JSON, whatever it holds, and a reader who is slow or gone costs notes, not turns.
 * Method: the printer over outputs made up by the test, and a process whose stderr nobody reads.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { notePrinter, type NotePrinterOptions } from "#maceken/observe/format/notes.js";

function printed(note: Note, options: NotePrinterOptions = {}): string {
  let text = "";
  const output = { writableLength: 0, write: (more: string) => (text += more) };
  notePrinter(output, { now: () => new Date("2026-01-02T03:04:05.006Z"), ...options })(note);
  return text;
}

test("time, level, code, service, message, fields", () => {
  assert.equal(
    printed({ level: "info", service: "bank", message: "hello", fields: { n: 1 } }),
    "2026-01-02T03:04:05.006Z info  bank: hello n=1\n",
  );
  assert.equal(printed({ level: "info", message: "hello" }), "2026-01-02T03:04:05.006Z info  hello\n");
  assert.equal(
    printed({
      level: "warn",
      code: "MK_PEER_UNKNOWN",
      message: "who is bob?",
      fields: { peer: "bob", n: 3, text: "a b", nothing: undefined, list: [1, { a: 2n }] },
    }),
    '2026-01-02T03:04:05.006Z warn  MK_PEER_UNKNOWN who is bob? peer=bob n=3 text="a b" list=[1,{"a":"2"}]\n',
  );
});

test("a stack keeps its causes, and shows the frames inside Node only if it has no others", () => {
  const ofNode = "    at node:internal/deps/undici/undici:1:2\n    at Socket.emit (node:events:5:3)\n";
  const own = "    at async pay (/app/effects.ts:5:28)\n    caused by SocketError: closed\n";
  const textOf = (frames: string): string =>
    printed({ level: "warn", message: "failed", fields: { stack: `Error: failed\n${frames}` } });
  assert.equal(textOf(ofNode + own + ofNode), `2026-01-02T03:04:05.006Z warn  failed\n${own}`);
  assert.equal(textOf(ofNode), `2026-01-02T03:04:05.006Z warn  failed\n${ofNode}`);
});

test("stacks with errors and warnings, without the message that was told and without our own frames", () => {
  const here = import.meta.resolve("#maceken/observe/format/notes.js");
  const stack = `Error: boom\n    at Bank.bad (/app/bank.ts:3:9)\n    at callHandler (${here}:1:2)\n    at more (/x.js:1:1)`;
  assert.equal(
    printed({ level: "error", message: "boom", fields: { stack, lane: "x" } }),
    "2026-01-02T03:04:05.006Z error boom from=x\n    at Bank.bad (/app/bank.ts:3:9)\n",
  );
  assert.equal(
    printed({ level: "warn", message: "boom", fields: { stack } }),
    "2026-01-02T03:04:05.006Z warn  boom\n    at Bank.bad (/app/bank.ts:3:9)\n",
  );
  assert.equal(printed({ level: "info", message: "boom", fields: { stack } }), "2026-01-02T03:04:05.006Z info  boom\n");
  const thrownByUs = `Error: lost\n    at settle (${here}:9:2)\n    at run (${here}:7:2)\n    at async Bank.pay (/app/bank.ts:4:5)`;
  assert.equal(
    printed({ level: "error", message: "lost", fields: { stack: thrownByUs } }),
    "2026-01-02T03:04:05.006Z error lost\n    at async Bank.pay (/app/bank.ts:4:5)\n",
  );
});

test("what users typed cannot draw on the terminal, and no note is two lines", () => {
  const typed = "a\nb\u001b[31mred\u0000\u202e\u009b";
  const shown = "a b\\u001b[31mred\\u0000\\u202e\\u009b";
  assert.equal(
    printed({ level: "info", code: typed, message: typed, fields: { x: "y\r\nz\u2028", [typed]: 1 } }),
    `2026-01-02T03:04:05.006Z info  ${shown} ${shown} x="y\\r\\nz\\u2028" ${shown}=1\n`,
  );
  const stack = `Error: ${typed}\n    at ${typed.slice(2)} (/app/bank.ts:4:5)`;
  assert.equal(
    printed({ level: "error", message: "lost", fields: { stack } }),
    `2026-01-02T03:04:05.006Z error lost\n    at ${shown.slice(2)} (/app/bank.ts:4:5)\n`,
  );
});

test("JSON lines, also for fields that JSON cannot hold", () => {
  const cycle: Record<string, unknown> = { a: 1 };
  cycle["self"] = cycle;
  const line = JSON.parse(
    printed(
      {
        level: "error",
        code: "MK_PARKED",
        message: "m",
        fields: { cycle, big: 1n, error: new Error("e"), map: new Map([[1, 2]]) },
      },
      { json: true },
    ),
  ) as object;
  assert.deepEqual(line, {
    time: "2026-01-02T03:04:05.006Z",
    level: "error",
    code: "MK_PARKED",
    message: "m",
    fields: { cycle: { a: 1, self: "…" }, big: "1", error: "Error: e", map: [[1, 2]] },
  });
});

test("colour is only in the level", () => {
  assert.equal(
    printed({ level: "warn", message: "x" }, { paint: (level, text) => `<${level}>${text}</>` }),
    "2026-01-02T03:04:05.006Z <warn>warn </> x\n",
  );
});

test("a reader far behind gets nothing more until it has caught up, and then the count", () => {
  const lines: string[] = [];
  const output = { writableLength: 0, write: (text: string) => lines.push(...text.trimEnd().split("\n")) };
  const print = notePrinter(output);
  print({ level: "info", message: "one" });
  output.writableLength = 2_000_000;
  print({ level: "info", message: "two" });
  print({ level: "info", message: "three" });
  output.writableLength = 0;
  print({ level: "info", message: "four" });
  assert.deepEqual(
    lines.map((line) => line.slice(25)),
    ["info  one", "warn  2 notes were dropped because the output was blocked", "info  four"],
  );
});

test("F40: a process goes on, in bounded memory, while nobody reads its stderr or after its reader is gone", async () => {
  const module = fileURLToPath(import.meta.resolve("#maceken/observe/format/notes.js"));
  const program = `
    import { notesToStderr } from ${JSON.stringify(module)};
    const note = notesToStderr(false);
    const before = process.memoryUsage().rss;
    let rounds = 0;
    const timer = setInterval(() => {
      for (let i = 0; i < 100; i++) note({ level: "warn", message: "x".repeat(1000) });
      if (++rounds < 100) return;
      clearInterval(timer);
      process.stdout.write(String(process.memoryUsage().rss - before), () => process.exit(0));
    }, 1);`;
  for (const reader of ["never reads", "is gone"]) {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    if (reader === "is gone") child.stderr.destroy();
    let grown = "";
    child.stdout.on("data", (piece) => (grown += String(piece)));
    const code = await new Promise((exited) => child.on("exit", exited));
    child.stderr.destroy();
    assert.equal(code, 0, reader);
    assert.ok(Number(grown) < 60_000_000, `${reader}: ${grown} bytes`);
  }
});
