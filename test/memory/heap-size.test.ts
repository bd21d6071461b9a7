/** Goal: the node knows the size of its heap however it was set. Method: a table, and real processes. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { maxOldGenerationBytes, oldGenerationBytes, youngGenerationWarning } from "#maceken/node/process/heap-size.js";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";

const mebibyte = 1024 * 1024;

const startOf = (limit: number, flags: string, worker?: number) => ({
  limitBytes: limit * mebibyte,
  flags: flags.split(" "),
  machineBytes: () => 24_000 * mebibyte,
  workerMebibytes: () => worker,
});

test("the young generation never counts as room for the state", () => {
  for (const [limit, flags, expected, worker] of [
    [224, "--max-old-space-size=128", 128],
    [224, "-max_old_space_size=128", 128],
    [224, '--max-old-space-size=4096 "--max-old-space-size=128"', 128],
    [320, "--max-old-space-size=128 --max-semi-space-size=40", 128],
    [4480, "--max-semi-space-size=128", 4096],
    [336, "--max-old-space-size=64 --max-old-space-size-percentage 1", 240],
    [224, "", 128, 128],
    [4192, "", 4096],
    [280, "", 245],
    // The program has set NODE_OPTIONS for its child processes.
    [4192, "--max-old-space-size=256", 4096],
    [4192, "--max-old-space-size=8192", 4096],
    [4192, "--max-old-space-size=0 --max-semi-space-size=x", 4096],
  ] as const) {
    const bytes = oldGenerationBytes(startOf(limit, flags, worker));
    assert.equal(bytes / mebibyte, expected, `${limit} ${flags}`);
  }
});

test("the size at which a start gives up is never below the heap that the engine has chosen by itself", () => {
  for (const [limit, flags, expected] of [
    [259, "", 256],
    [4192, "", 4096],
    [224, "--max-old-space-size=128", 128],
  ] as const)
    assert.equal(maxOldGenerationBytes(startOf(limit, flags)) / mebibyte, expected);
});

test("a young generation that is too large for the heap gives a warning, which its remedy ends", () => {
  for (const [limit, flags, warns] of [
    [176, "--max-old-space-size=128 --max-semi-space-size=16", false],
    [352, "--max-old-space-size=256", false],
    [160, "--max-old-space-size=64", true],
    [224, "--max-old-space-size=128", false],
    [4192, "", false],
    [320, "--max-old-space-size=128 --max-semi-space-size=64", true],
    [280, "", false],
  ] as const) {
    const warning = youngGenerationWarning(startOf(limit, flags));
    assert.equal(warning !== undefined, warns, `${limit} ${flags}`);
  }
});

test("a node warns of such a young generation when it starts", (t) => {
  const data = temporaryDirectory("young");
  t.after(() => removeDirectory(data));
  const program = `
    const { app, startNode } = await import("maceken");
    const onNote = ({ level, message }) => level === "warn" && console.log(message);
    const node = await startNode({ app: app({ version: 1 }), name: "small", data: process.argv[1], onNote });
    await node.stop();`;
  const warningsWith = (semiSpace: number): string => {
    const flags = ["--max-old-space-size=128", `--max-semi-space-size=${semiSpace}`, "--input-type=module"];
    return execFileSync(process.execPath, [...flags, "-e", program, data], { encoding: "utf8" });
  };
  assert.match(warningsWith(64), /a heap of 128 MiB is too small .* --max-semi-space-size=16\n$/);
  assert.equal(warningsWith(16), "");
});

test("a process finds the size that its arguments, NODE_OPTIONS or its thread's limits give it", () => {
  const url = import.meta.resolve("#maceken/node/process/heap-size.js");
  const print = `import(${JSON.stringify(url)}).then((heap) => process.stdout.write(String(heap.oldGenerationBytes() / ${mebibyte})))`;
  const inWorker = `new worker_threads.Worker(${JSON.stringify(print)}, { eval: true, resourceLimits: { maxOldGenerationSizeMb: 72 } })`;
  const sizeOf = (options: string, ...args: string[]): string =>
    execFileSync(process.execPath, args, { env: { ...process.env, NODE_OPTIONS: options }, encoding: "utf8" });
  assert.equal(sizeOf("--max-old-space-size=96", "-e", print), "96");
  assert.equal(
    sizeOf("--max-old-space-size=96 --max-semi-space-size=64", "--max-old-space-size=80", "-e", print),
    "80",
  );
  assert.equal(sizeOf("", "-e", inWorker), "72");
});
