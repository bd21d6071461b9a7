/**
 * Goal: whoever adds a kind of input or effect is shown each place that has to decide about it. Method: a kind is planted
 * in a copy of the pure rooms, and the compiler is asked.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../lib/consumer-project.ts";

const planted = [
  ["turn/contract/turn-input.ts", "TurnInput"],
  ["turn/contract/turn-input.ts", "Task"],
  ["kernel/contract/kernel-input.ts", "KernelInput"],
  ["kernel/contract/kernel-input.ts", "Operation"],
  ["kernel/contract/kernel-effect.ts", "KernelEffect"],
];

const named = {
  "driver/effect-performer.ts": ["#performOne"],
  "kernel/kernel-core.ts": ["#take"],
  "kernel/operations.ts": ["operationTurn"],
  "kernel/start/poison-inputs.ts": ["nameOf"],
  "kernel/waiting/retry-lanes.ts": ["#isPending", "queueKeyOf"],
  "kernel/waiting/turn-queue.ts": ["laneOf"],
  "executor/input-runner.ts": ["run"],
  "turn/running/consume.ts": ["consume"],
  "turn/contract/turn-input.ts": [
    "taskOf",
    "senderOf",
    "traceOfInput",
    "contextOfInput",
    "formatInput",
    "handlerOf",
    "describeInput",
  ],
  "turn/work/key-of-work.ts": ["workOfInput"],
};

test("the compiler names each place that a new kind concerns", (t) => {
  // Below the repository, because a configuration finds its types from where it stands.
  const copy = join(repository, "build", `new-input-${process.pid}`);
  t.after(() => rmSync(copy, { recursive: true, force: true }));
  const { include } = JSON.parse(readFileSync(join(repository, "tsconfig.pure.json"), "utf8"));
  for (const path of [...include, "src/transport/transport.ts", "tsconfig.json", "tsconfig.pure.json"])
    cpSync(join(repository, path), join(copy, path), { recursive: true });
  const read = (file: string): string => readFileSync(join(copy, "src", file), "utf8");
  for (const [file, type] of planted) {
    const begin = `export type ${type} =`;
    assert.ok(read(file!).includes(begin), begin);
    writeFileSync(join(copy, "src", file!), read(file!).replace(begin, `${begin} { readonly kind: "new ${type}" }`));
  }
  const tsc = join(repository, "node_modules/typescript/bin/tsc");
  const { stdout } = spawnSync(process.execPath, [tsc, "-p", "tsconfig.pure.json"], { cwd: copy, encoding: "utf8" });

  const found: Record<string, string[]> = {};
  const declaration = /^(?:(?:export )?function | {2}(?:readonly )?)(#?\w+)(?:\(|: Readonly)/;
  for (const [, file, line] of stdout.matchAll(/^src\/(\S+)\((\d+),\d+\): error/gm)) {
    const before = read(file!).split("\n").slice(0, Number(line));
    const name = declaration.exec(before.findLast((each) => declaration.test(each)) ?? "")?.[1] ?? "";
    if (!(found[file!] ??= []).includes(name)) found[file!]!.push(name);
  }
  assert.deepEqual(found, named, stdout);
});
