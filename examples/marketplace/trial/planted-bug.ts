/** For `--with-bug`: the auction house is deployed with a bug behind an `await`, and repaired while lots are open. */
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { Fleet } from "../../lib/fleet.ts";
import { DeployedFile, holdFailures } from "./deployed-file.ts";

const behindAwait = "    // Others have bid while the bank was asked";
const bug = `    if (cents % 2 === 0) throw new TypeError("a planted bug");\n`;
const repairWithinMs = 120_000;

export class PlantedBug {
  readonly file = new DeployedFile("auction/auction.ts", holdFailures, [behindAwait, bug + behindAwait]);

  /** Deploys the repaired text, and lets all calls go on that the bug had stopped. Returns how many these were. */
  async repair(fleet: Fleet): Promise<number> {
    const until = performance.now() + repairWithinMs;
    // On a slow machine, nobody may have met the bug yet.
    while ((await stopped(fleet)) === 0 && performance.now() < until) await sleep(200);
    this.file.write(holdFailures);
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
