/**
 * The person who runs `carts`. After a fault they do only three things: start the version that a note tells them to start, start the last known
 * version if no process is left, and, once all parts have one version, give it to every machine. If that does not end in one version, the run fails.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Command } from "./command.ts";
import type { Machine, Site } from "./machine.ts";

const pollMs = 500;
/** A note is followed after this time, and again if the start was refused. */
const reactionMs = 3_000;
const maxStarts = 3;
/** The node counts as settled when it has been so in this many polls in a row. */
const steadyPolls = 3;

/** Returns the version that a line tells the operator to start. Going back with --take-back is always the second choice, and is not taken. */
export function advisedVersion(line: string): number | undefined {
  const [, named] = /\b[Ss]tart version (\d+)\b(?! with (?:--take-over )?--take-back)/.exec(line) ?? [];
  const [, toGoOn] = /\bTo go on\b[^.]* version (\d+)/.exec(line) ?? [];
  const [, newer] = /MK_VERSION_LOWER.* written by version (\d+)/.exec(line) ?? [];
  const version = named ?? toGoOn ?? newer;
  return version === undefined ? undefined : Number(version);
}

export interface OperatorPorts {
  /** The version that answers for each part; undefined for a part that does not answer. */
  versionsOfParts(): Promise<readonly (number | undefined)[]>;
  /** Whether the parts are spread evenly over the machines. */
  isBalanced(): Promise<boolean>;
  hasFailed(): boolean;
  say(text: string): void;
}

interface Advice {
  version: number;
  dueMs: number;
  starts: number;
}

export class Operator {
  /** The version that all parts had when that was last seen. */
  version = 1;
  /** How often a note had to be followed. */
  followedNotes = 0;
  readonly #site: Site;
  readonly #machines: readonly Machine[];
  readonly #ports: OperatorPorts;
  #advice: Advice | undefined;
  #seen: readonly (number | undefined)[] = [];

  constructor(site: Site, machines: readonly Machine[], ports: OperatorPorts) {
    this.#site = site;
    this.#machines = machines;
    this.#ports = ports;
  }

  get #commands(): Command[] {
    return this.#machines.flatMap((machine) => machine.commandsOf("carts"));
  }

  read(line: string): void {
    const version = advisedVersion(line);
    if (version === undefined || version < this.version || version <= (this.#advice?.version ?? 0)) return;
    this.#advice = { version, dueMs: performance.now() + reactionMs, starts: 0 };
  }

  /** Starts the version as the guide says: with --take-over beside a process that has the directory, and otherwise in place of the machine's old one. */
  async deploy(version: number, machine: Machine): Promise<Command> {
    const isTakeOver = this.#site.log === undefined && machine.commandsOf("carts").length > 0;
    if (!isTakeOver) await machine.leave(["carts"]);
    return machine.start("carts", version, isTakeOver ? ["--take-over"] : []);
  }

  /** Resolves when all parts and all machines have one version. */
  async settle(timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    for (let polls = 0; polls < steadyPolls; polls = (await this.#step()) ? polls + 1 : 0) {
      if (this.#ports.hasFailed()) return;
      if (performance.now() > untilMs)
        throw new Error(`the node has not settled in ${timeoutMs / 1_000} s: ${this.#describe()}`);
      await delay(pollMs);
    }
    this.#advice = undefined;
    for (const command of this.#commands) command.mayBeRefused = false;
  }

  #describe(): string {
    const commands = this.#commands.map(({ pid, version }) => `${pid} with version ${version}`);
    const parts = this.#seen.map((version) => version ?? "nothing");
    const advice =
      this.#advice === undefined ? "no note names a version to start" : `notes name version ${this.#advice.version}`;
    return `the parts answer ${parts.join(", ")}; the parents are ${commands.join(", ") || "gone"}; ${advice}`;
  }

  /** Returns true if nothing is left to do or to wait for. */
  async #step(): Promise<boolean> {
    if (await this.#followAdvice()) return false;
    if (this.#commands.length === 0) {
      this.#ports.say(`no process is left: the operator starts version ${this.version}`);
      await this.deploy(this.version, this.#machines[0]!);
      return false;
    }
    this.#seen = await this.#ports.versionsOfParts();
    const [version] = this.#seen;
    if (version === undefined || this.#seen.some((each) => each !== version)) return false;
    this.version = version;
    // A deployment is still under way.
    if (this.#commands.some((command) => command.version > version)) return false;
    const behind = this.#machines.find((machine) => !runsOnly(machine, version));
    if (behind === undefined) return this.#commands.every(({ isAlive }) => isAlive) && this.#ports.isBalanced();
    // With a directory the old process ends by itself, or a note says what to do.
    if (this.#site.log !== undefined) await this.deploy(version, behind);
    return false;
  }

  /** Returns true if a note has yet to be followed, or has just been. */
  async #followAdvice(): Promise<boolean> {
    const advice = this.#advice;
    if (advice === undefined || advice.starts === maxStarts) return false;
    const { versions } = this.#site;
    const needsCorrection = versions.isSpoiled(advice.version) && this.version < advice.version;
    if (!needsCorrection && this.#commands.some(({ version }) => version >= advice.version)) return false;
    if (performance.now() < advice.dueMs) return true;
    if (needsCorrection) advice.version = versions.installNext();
    const versionOf = (machine: Machine): number =>
      Math.max(0, ...machine.commandsOf("carts").map(({ version }) => version));
    const [machine] = this.#machines.toSorted((a, b) => versionOf(a) - versionOf(b));
    this.#ports.say(
      `as a note says, the operator starts ${needsCorrection ? "the corrected " : ""}version ${advice.version} on ${machine!.name}`,
    );
    this.followedNotes++;
    advice.starts++;
    const command = await this.deploy(advice.version, machine!);
    void command.ended.then(() => (advice.dueMs = performance.now() + reactionMs));
    return true;
  }
}

function runsOnly(machine: Machine, version: number): boolean {
  const commands = machine.commandsOf("carts");
  return commands.length === 1 && commands[0]!.version === version && !commands[0]!.isDismissed;
}
