/** Goal: a restore reaches the last turn through an older snapshot if newer ones are damaged or missing. Method: the command, on copies of one archive. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { Folder } from "../lib/harness.ts";
import { Archived, day } from "./archived-node.ts";

test("a damaged snapshot costs no turn while an older one and its log are whole", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  for (const days of [0, 2, 2, 0]) {
    archived.laterMs += days * day;
    await archived.add(3);
    await archived.archive();
  }
  await archived.node.stop();
  const { objects } = archived.store;
  const named = (start: string): string[] => [...objects.keys()].filter((key) => key.includes(`/${start}`)).sort();
  const snapshots = named("snapshot-");
  const parts = snapshots.map((key) => named(`part-${/snapshot-(\d+)/.exec(key)![1]}`).at(-1)!);
  assert.ok(snapshots.length > 2, `${snapshots}`);
  const folder = new Folder();
  let copies = 0;
  async function restore(damaged: readonly string[], missing: readonly string[] = [], ...more: string[]) {
    const archive = `archive-${++copies}`;
    for (const [key, bytes] of objects) {
      const path = join(folder.path, archive, key);
      mkdirSync(dirname(path), { recursive: true });
      if (!missing.includes(key)) writeFileSync(path, damaged.includes(key) ? bytes.with(-1, ~bytes.at(-1)!) : bytes);
    }
    const { code, stdout, stderr } = await folder.ask("restore", archive, `data-${copies}`, "--json", ...more);
    if (code !== 0) return { code, stderr };
    const { turn, skipped = [] } = JSON.parse(stdout);
    return { turn, skipped: skipped.length, state: (await folder.ask("inspect", `data-${copies}`, "counter")).stdout };
  }
  const whole = await restore([]);
  assert.deepEqual(await restore(parts.slice(-1)), { ...whole, skipped: 1 });
  assert.deepEqual(await restore(snapshots.slice(-1), parts.slice(-2, -1)), { ...whole, skipped: 2 });
  assert.deepEqual(await restore([], snapshots.slice(-1)), whole);
  const at = ["--at", `${whole.turn - 1}`];
  assert.deepEqual(await restore([], parts.slice(-1), ...at), { ...(await restore([], [], ...at)), skipped: 1 });
  for (const damaged of [parts, [...parts.slice(-1), ...named("log-").slice(-1)]]) {
    const { code, stderr } = await restore(damaged);
    assert.equal(code, exitCode.logDamaged);
    assert.match(stderr!, new RegExp(`(?:${damaged.join("|")})[^]*--skip-damaged`));
  }
});
