/**
 * For `--with-bug`: the auction house is deployed with a bug behind an `await`, and repaired while lots are open. Its text is a
 * file beside the original, because the imports in it are relative. The repaired text is deployed as in real life: the
 * file changes, and the node starts again.
 */
import { execFile } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { Fleet } from "../../lib/fleet.ts";

const original = new URL("../auction/auction.ts", import.meta.url);
const behindAwait = "    // Others have bid while the bank was asked";
const bug = `    if (cents % 2 === 0) throw new TypeError("a planted bug");\n`;
const repairWithinMs = 120_000;

export class PlantedBug {
  readonly file = new URL(`../auction/deployed-${process.pid}.ts`, import.meta.url);
  readonly #text: string;

  constructor() {
    const text = readFileSync(original, "utf8");
    this.#text = replaced(text, "app({ version: 1", 'app({ version: 1, failure: "hold"');
    writeFileSync(this.file, replaced(this.#text, behindAwait, bug + behindAwait));
    process.once("exit", () => rmSync(this.file, { force: true }));
  }

  /** Deploys the repaired text, and lets all calls go on that the bug had stopped. Returns how many these were. */
  async repair(fleet: Fleet): Promise<number> {
    const until = performance.now() + repairWithinMs;
    // On a slow machine, nobody may have met the bug yet.
    while ((await stopped(fleet)) === 0 && performance.now() < until) await sleep(200);
    writeFileSync(this.file, this.#text);
    const auction = fleet.node("auction");
    const ready = async (restarts: number): Promise<void> => {
      while (!auction.ready || auction.restarts < restarts) {
        if (performance.now() > until) throw new Error("the repaired auction house does not start");
        await sleep(50);
      }
    };
    await ready(0);
    const next = auction.restarts + 1;
    auction.kill();
    await ready(next);
    for (let repaired = 0; performance.now() < until; await sleep(200)) {
      const { done, left } = await retryAll(fleet);
      repaired += done;
      if (left === 0) return repaired;
    }
    throw new Error("calls of the auction house still wait for an operator");
  }
}

async function retryAll(fleet: Fleet): Promise<{ readonly done: number; readonly left: number }> {
  const { done } = (await dead(fleet, "retry", "--all")) as { readonly done: number };
  return { done, left: await stopped(fleet) };
}

/** How many calls wait for an operator. */
async function stopped(fleet: Fleet): Promise<number> {
  return ((await dead(fleet, "ls")) as unknown[]).length;
}

async function dead({ maceken, folder }: Fleet, command: string, ...options: string[]): Promise<unknown> {
  const args = [maceken, "dead", command, `${folder}/auction`, ...options, "--json"];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

function replaced(text: string, before: string, after: string): string {
  if (!text.includes(before)) throw new Error(`auction.ts has no ${JSON.stringify(before)}`);
  return text.replace(before, after);
}
