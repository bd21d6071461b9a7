/**
 * What a node with a small heap does by itself, after one short request. If its state fits, it must finish the work although
 * it is killed again and again. If not, it must wait and say why, take operators' commands, start again in the same heap, and
 * finish the work in a larger one.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePorts } from "../lib/free-ports.ts";
import type { Plan } from "./filler.ts";
import { NodeProcess, smallHeapMebibytes } from "./node-process.ts";

const program = fileURLToPath(new URL("./filler.ts", import.meta.url));
const kills = 3;
/** A node that shows no progress for so long hangs. */
const timeoutMs = 180_000;

export interface OwnWork {
  readonly name: string;
  readonly plan: Plan;
  /** Whether the state fits into the small heap to the end. */
  readonly fits: boolean;
}

const fitting = (plan: Plan): OwnWork => ({ name: `${plan.by} ${verbOf(plan)} ${plan.makes}`, plan, fits: true });
const tooLarge = (plan: Plan): OwnWork => ({ ...fitting(plan), fits: false });
const verbOf = ({ replaces }: Plan): string => (replaces === true ? "replace" : "add");

export const ownWorks: readonly OwnWork[] = [
  fitting({ by: "timers", makes: "small objects", replaces: true, steps: 400 }),
  fitting({ by: "messages", makes: "a large list", replaces: true, steps: 24 }),
  fitting({ by: "messages", makes: "dates", replaces: true, steps: 300 }),
  fitting({ by: "messages", makes: "90 KB", replaces: true, steps: 4_000 }),
  fitting({ by: "effects", makes: "500 KB", replaces: true, steps: 600 }),
  fitting({ by: "messages", makes: "one shared string", steps: 160 }),
  fitting({ by: "messages", makes: "fifty shared strings", steps: 160 }),
  fitting({ by: "messages", makes: "messages for a peer", steps: 160 }),
  tooLarge({ by: "timers", makes: "small objects", steps: 160 }),
  tooLarge({ by: "messages", makes: "wide records", steps: 240 }),
  tooLarge({ by: "messages", makes: "pairs", steps: 160 }),
  tooLarge({ by: "messages", makes: "90 KB", steps: 1_500 }),
  tooLarge({ by: "messages", makes: "500 KB", steps: 300 }),
  tooLarge({ by: "timers", makes: "8 MB", steps: 20 }),
  tooLarge({ by: "effects", makes: "500 KB", steps: 400 }),
  tooLarge({ by: "effects", makes: "8 MB", steps: 30 }),
  tooLarge({ by: "effects", makes: "small objects", steps: 160 }),
  tooLarge({ by: "messages", makes: "slices of one string", steps: 200 }),
  tooLarge({ by: "messages", makes: "the start of a long string", steps: 500 }),
  tooLarge({ by: "messages", makes: "entries of a Map", steps: 500 }),
  tooLarge({ by: "messages", makes: "numbers in an array", steps: 300 }),
  tooLarge({ by: "messages", makes: "keys of an object", steps: 360 }),
  tooLarge({ by: "messages", makes: "timers for later", steps: 120 }),
  tooLarge({ by: "messages", makes: "sleeping calls", steps: 40 }),
  tooLarge({ by: "messages", makes: "effects that hang", steps: 80 }),
  tooLarge({ by: "messages", makes: "keyed services", steps: 36 }),
];

/** On a busy machine, the garbage collection that ends a pause may come late. */
const maxPauseMs = 60_000;
const heldBackMs = 3_000;

/** Returns what has happened, in words. */
export async function work({ plan, fits }: OwnWork): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), "maceken-memory-"));
  const [port, closedPort] = (await freePorts(2)) as [number, number];
  const options = ["--peer", `away=127.0.0.1:${closedPort}`];
  let node: NodeProcess | undefined;
  const restart = async (heapMebibytes: number): Promise<NodeProcess> => {
    await node?.close();
    node = new NodeProcess({ program, name: "filler", data: join(root, "data"), port, heapMebibytes, options });
    await node.ready();
    return node;
  };
  try {
    const first = await restart(smallHeapMebibytes);
    assert.equal((await first.ask("filler/begin", [plan])).status, 200);
    if (fits) {
      let pauses = 0;
      for (let kill = 1; kill <= kills + 1; kill++) {
        pauses += await followThroughPauses(node!, (plan.steps * kill) / (kills + 1));
        await restart(smallHeapMebibytes);
      }
      assert.equal((await node!.ask("filler/progress", [])).body.trim(), `${plan.steps}`);
      return `all ${plan.steps} steps are done, with ${kills + 1} restarts and ${pauses} pauses`;
    }
    const why = await follow(first, plan.steps);
    assert.ok(why !== undefined, "all steps fit into the heap, so this load shows nothing");
    await first.assertTakesCommands("download");
    await first.command("backup", join(root, "data"), join(root, "copy"));
    assert.match(first.stderr, /MK_HELD_BACK.*--max-old-space-size/);
    const second = await restart(smallHeapMebibytes);
    await follow(second, plan.steps);
    await second.assertTakesCommands("download");
    await restart(smallHeapMebibytes);
    const larger = await restart(1024);
    assert.equal(await follow(larger, plan.steps), undefined);
    assert.equal((await larger.ask("filler/progress", [])).body.trim(), `${plan.steps}`);
    return why;
  } finally {
    await node?.close();
    rmSync(root, { recursive: true, force: true });
  }
}

/**
 * Messages for a peer stay in memory until they are written to blocks, and a start loads those of the whole log. So work
 * that fits may have to wait for a moment, but it must go on by itself. Returns the number of such pauses.
 */
async function followThroughPauses(node: NodeProcess, steps: number): Promise<number> {
  for (let pauses = 0; ; pauses++) {
    const why = await follow(node, steps);
    if (why === undefined) return pauses;
    const deadlineMs = performance.now() + maxPauseMs;
    while ((await node.ask("filler/progress", [])).status === 503) {
      assert.ok(performance.now() < deadlineMs, `the node stays paused: ${why}`);
      await delay(100);
    }
  }
}

/** Waits until the node has done so many steps, or its work waits for memory. Returns the reason for that. */
async function follow(node: NodeProcess, steps: number): Promise<string | undefined> {
  let last = "";
  for (let sinceMs = performance.now(); performance.now() - sinceMs < timeoutMs; await delay(50)) {
    const { status, body } = await Promise.race([
      node.ask("filler/progress", []),
      delay(timeoutMs, { status: 0, body: last }, { ref: false }),
    ]);
    assert.equal(node.exit, undefined, `the node has ended (${last}): ${node.stderr.slice(-9_000)}`);
    if (status === 200 && Number(body) >= steps) return undefined;
    if (status === 503 && body.includes("wait too")) return JSON.parse(body).message;
    const growth = /\S+ \S+ of \d+ \w+ cannot grow[^.]*/.exec(node.stderr);
    if (growth !== null) return growth[0];
    // The work of a heavy owner waits before the node has to pause, and its reads are still answered.
    const isHeldBack = /new work waits for filler[^]*requests are refused(?![^]*enough memory again)/.test(node.stderr);
    if (isHeldBack && body === last && performance.now() - sinceMs > heldBackMs) return "new work waits for its owner";
    if (body !== last) sinceMs = performance.now();
    last = body || last;
  }
  assert.fail(`the node makes no progress (${last}): ${node.stderr.slice(-3_000)}`);
}
