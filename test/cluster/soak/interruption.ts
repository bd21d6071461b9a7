/** Interrupts a deployment at a chosen moment. It follows the deployment by the lines that the app prints while it is upgraded. */
import { setTimeout as delay } from "node:timers/promises";
import type { Random } from "../../lib/random.ts";
import { type Command, kill } from "./command.ts";
import type { Versions } from "./versions.ts";

export const strikes = [
  "SIGTERM new parent",
  "SIGKILL new parent",
  "SIGTERM old parent",
  "SIGKILL old parent",
  "SIGTERM new child",
  "SIGKILL new child",
  "SIGTERM old child",
  "SIGKILL old child",
  "refusal",
] as const;
export type Strike = (typeof strikes)[number];

/**
 * - loading: the new processes start, or try the upgrade on copies.
 * - paused: some of them have run their first turn in memory.
 * - commit: all have, and are about to write.
 * - mixed: a part has changed, and another one has not. The process of that one is suspended until the strike, or this would last only milliseconds.
 * - changed: a part has just changed.
 */
export const moments = ["loading", "paused", "commit", "mixed", "changed"] as const;
export type Moment = (typeof moments)[number];

/** How long a suspended process waits for the others to change. It may not have voted yet, and then they never do. */
const maxSuspendedMs = 2_500;
/** For "mixed": the time for which one part's first turn is delayed, so that another has voted when it is suspended. */
export const mixedLagMs = 700;
const maxWaitMs = 120_000;

/** How far the deployment of one version has come. */
export class Progress {
  readonly version: number;
  /** The witness of each process that has upgraded it twice: first on a copy, and then in its real first turn. */
  readonly firstTurns = new Map<number, string>();
  readonly startedMs = performance.now();
  firstTurnMs: number | undefined;
  /** When a part first reported that its upgrade is durable. */
  changedMs: number | undefined;
  readonly #rehearsed = new Set<string>();
  #onLine: () => void = () => {};

  constructor(version: number) {
    this.version = version;
  }

  read(line: string): void {
    const [, version, witness, pid] = /^version (\d+) upgrades (\S+) in process (\d+)$/.exec(line) ?? [];
    if (Number(version) === this.version) {
      if (this.#rehearsed.has(line)) {
        this.firstTurns.set(Number(pid), witness!);
        this.firstTurnMs ??= performance.now();
      }
      this.#rehearsed.add(line);
    }
    if (line === `version ${this.version} is durable`) this.changedMs ??= performance.now();
    this.#onLine();
  }

  /** Resolves when the condition holds after a line, when a part has changed, or after the timeout. */
  until(holds: () => boolean, timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, timeoutMs);
      this.#onLine = () => {
        if (!holds() && this.changedMs === undefined) return;
        clearTimeout(timer);
        resolve();
      };
      this.#onLine();
    });
  }
}

export interface Scene {
  readonly progress: Progress;
  readonly versions: Versions;
  readonly newParent: Command;
  readonly oldParent: Command;
  /** How long the last deployment took until its first turns. */
  readonly loadingMs: number;
  readonly random: Random;
  /** Sends SIGTERM, and checks that the command ends. */
  stop(command: Command): Promise<void>;
}

/** Resolves with a description of what was done, or undefined if another fault has ended the victim first. */
export async function interrupt(strike: Strike, moment: Moment, scene: Scene): Promise<string | undefined> {
  const { progress, versions, newParent, oldParent, random } = scene;
  // Listing them takes longer than some moments last.
  const oldChildren = oldParent.children;
  const suspended = await reach(moment, scene);
  if (suspended !== undefined) setTimeout(() => kill(suspended, "SIGCONT"), 200);
  const when = progress.changedMs === undefined ? "before any part has reported a change" : "after a part has changed";
  if (strike === "refusal") {
    const witness = progress.firstTurns.get(suspended ?? 0) ?? random.from(versions.witnesses);
    versions.spoil(progress.version, witness);
    // It has run the upgrade already, so only its replacement can refuse.
    if (suspended !== undefined) kill(suspended);
    return `the upgrade of ${witness} throws from now on, ${when}`;
  }
  const [signal, age, role] = strike.split(" ") as ["SIGTERM" | "SIGKILL", "new" | "old", "parent" | "child"];
  const parent = age === "new" ? newParent : oldParent;
  if (!parent.isAlive) return undefined;
  if (role === "parent") {
    if (signal === "SIGTERM") void scene.stop(parent);
    else parent.signal(signal);
    // The supervisor knows only the version that has been running.
    if (age === "new") parent.isDismissed = true;
    return `${strike} ${parent.pid}, ${when}`;
  }
  const known = age === "old" ? oldChildren : suspended === undefined ? [...progress.firstTurns.keys()] : [suspended];
  const pid = await childOf(parent, known, random);
  if (pid === undefined) return undefined;
  kill(pid, signal);
  return `${strike} ${pid}, ${when}`;
}

/** Waits for the moment. Returns the process that it has suspended, if any. */
async function reach(
  moment: Moment,
  { progress, versions, newParent, loadingMs, random }: Scene,
): Promise<number | undefined> {
  const parts = versions.witnesses.length;
  const firstTurns = (count: number, timeoutMs = maxWaitMs): Promise<void> =>
    progress.until(() => progress.firstTurns.size >= count || !newParent.isAlive, timeoutMs);
  switch (moment) {
    case "loading":
      await firstTurns(1, random.fraction() * loadingMs);
      return undefined;
    case "paused":
      await firstTurns(1 + random.below(parts - 1));
      return undefined;
    case "commit":
      await firstTurns(parts);
      await delay(random.below(100));
      return undefined;
    case "changed":
      await firstTurns(Infinity);
      return undefined;
    case "mixed": {
      await firstTurns(parts);
      const [pid] = progress.firstTurns.keys();
      if (pid === undefined || !newParent.hasChild(pid)) return undefined;
      kill(pid, "SIGSTOP");
      await firstTurns(Infinity, maxSuspendedMs);
      return pid;
    }
  }
}

/** Prefers one of `known`. A parent that has just started has no child yet. */
async function childOf(parent: Command, known: readonly number[], random: Random): Promise<number | undefined> {
  let pids = known.filter((pid) => parent.hasChild(pid));
  for (let tries = 0; pids.length === 0 && parent.isAlive && tries < 25; tries++) {
    await delay(200);
    pids = parent.children;
  }
  return pids.length === 0 ? undefined : random.from(pids);
}
