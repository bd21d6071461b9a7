/**
 * Goal: a node accepts far more idempotency keys than its heap holds, runs each request once across a kill, and backs up no erased answer.
 * Method: a real process with a heap of 96 MiB, which has memory for 49,000 keys.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts } from "../../lib/free-ports.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { NodeProcess } from "../../memory/node-process.ts";

const program = fileURLToPath(new URL("./till-app.ts", import.meta.url));
const total = 120_000;
const tills = ["secretive", "bob", "cy", "di", "ed", "flo", "gus", "hal", "ike", "jo"];

test("a small heap takes more idempotency keys than it holds", async (t) => {
  const root = scratchDirectory("idempotency");
  const data = join(root, "data");
  const [port] = (await freePorts(1)) as [number];
  const start = (): NodeProcess => new NodeProcess({ program, name: "tills", data, port, heapMebibytes: 96 });
  let node = start();
  t.after(() => node.close());
  await node.ready();

  const add = (number: number): ReturnType<NodeProcess["ask"]> => {
    const till = tills[number % tills.length]!;
    return node.ask(`${till}/add`, [`for ${till}`], { "idempotency-key": `request ${number} ${"k".repeat(24)}` });
  };
  const answers = new Map<number, string>();
  /** Sends the requests below `end` that have no answer yet, until the node dies. */
  const addUpTo = async (end: number, killAt = Infinity): Promise<void> => {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < end && node.exit === undefined) {
        const number = next++;
        if (answers.has(number)) continue;
        if (number === killAt) node.child.kill("SIGKILL");
        const { status, body } = await add(number);
        if (status === 200) answers.set(number, body);
        else assert.ok(status === 0 && next > killAt, `${status} ${body} ${node.stderr}`);
      }
    };
    await Promise.all(Array.from({ length: 64 }, work));
  };
  await addUpTo(total, 70_000);
  await node.close();
  node = start();
  await node.ready();
  await addUpTo(total);

  for (let number = 0; number < total; number += 97) assert.equal((await add(number)).body, answers.get(number));
  for (const till of tills)
    assert.equal((await node.ask(`${till}/add`, ["last"])).body, `"${total / tills.length + 1} last"`);
  assert.equal(JSON.parse(await node.command("status", data, "--json")).idempotencyKeys, total);

  assert.equal((await node.ask("secretive/leave", [])).status, 200);
  const backup = join(root, "backup");
  await node.command("backup", data, backup);
  const filesWith = (text: string): string[] =>
    readdirSync(backup).filter((name) => readFileSync(join(backup, name)).includes(text));
  assert.ok(filesWith("for bob").some((name) => name.startsWith("sorted-")));
  assert.deepEqual(filesWith("secretive"), []);
  for (let number = 0; number < total; number += 970) assert.equal((await add(number)).status, 410);
  await node.command("verify", backup);
});
