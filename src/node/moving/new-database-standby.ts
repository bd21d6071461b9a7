/**
 * The new process of a node whose log is in a database: a standby. It follows the log with the state loaded, and takes
 * the node over when its owner has stopped or is lost. Another version of the app does not change the data because of a
 * crash: it waits until the owner has stopped cleanly.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { DecodeError } from "../../codec/reader.ts";
import { longAgo, msSince } from "../../database/both-clocks.ts";
import { inUse, lookMs, nameOfProcess, oneCopy, type OwnerSeen } from "../../database/claim.ts";
import { type FollowedLog, HistoryChanged } from "../../database/followed-log.ts";
import type { FoundDatabase, OwnedLog } from "../../database/owned-log.ts";
import type { DatabasePorts } from "../../database/ports.ts";
import type { FollowerMemory } from "../../driver/follower-memory.ts";
import { KernelFollower, rehearse } from "../../driver/kernel-follower.ts";
import { heldBackOutcome } from "../../kernel/contract/kernel-input.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { StandbyReads } from "../../kernel/standby-reads.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { KnownSegments } from "../../log/format/scan.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import type { RequestTaker } from "./conversation.ts";
import type { DeploymentGate } from "./deployment-gate.ts";
import type { OwnerLine } from "./new-database-line.ts";
import { StartAgain, type Predecessor, type Successor, type TakenNode } from "./new-process.ts";

/** After turns, volatile fields and the values of `persistent` are made again. If this takes long, the state is brought up to date less often. */
const pauseFactor = 10;
/** The owner is seen several times in this time. */
const closeMs = 2_000;
/** After this time without an answer from the database, the operator is told. */
const awayMs = 2_000;
/** An owner that has been asked needs some time to stop. */
const betweenAsksMs = 5_000;

export interface StandbyOptions {
  readonly found: FoundDatabase;
  readonly followed: FollowedLog;
  readonly log: OwnedLog;
  /** How long to wait for the owner once everything is loaded. */
  readonly waitMs: number;
  /** Whether to bring the data to this version of the app as soon as possible: the owner is asked to stop, and may also be lost. */
  readonly asks: boolean;
  /** Whether to answer messages that only read. */
  readonly reads: boolean;
  readonly signal: { readonly aborted: boolean } | undefined;
  /** Answers operators' commands until it is closed. */
  readonly startControl: (answer: (request: unknown) => Promise<unknown>) => Promise<{ close(): unknown }>;
  readonly collectGarbage: () => void;
  /** Without it, memory is never short. */
  readonly memory?: FollowerMemory;
  /** This start has begun again, and had seen an owner before. */
  readonly hasSeenOwner?: boolean | undefined;
  /** To the owner of the log, which can then hand over without a gap. Missing if it is never asked. */
  readonly line?: OwnerLine | undefined;
  /** In a deployment of parts: until it opens, this process neither asks for the log nor takes it. */
  readonly gate?: DeploymentGate | undefined;
}

export class Standby implements Predecessor {
  readonly #options: StandbyOptions;
  readonly #ports: DatabasePorts;
  /** The last owner that was seen; undefined as long as none has shown that it lives. */
  #owner: string | undefined;
  /** Whether it is lost, and this process must not take over. */
  #isAbandoned = false;
  /** Whether an owner has done anything since this process began to look. */
  #hasSeenOwner: boolean;
  /** What is in the segments of the log that are not written any more. A new owner begins a segment, and leaves every whole frame of these as it is. */
  readonly #known = new KnownSegments();
  #troubleSinceMs = Infinity;
  #wasAway = false;
  #hasNotedUnreadable = false;
  /** Answers messages that only read, if this process has been asked to and can. */
  #reads: StandbyReads | undefined;
  /** Whatever was durable at this time is in the state that it reads. */
  #currentAt = longAgo;
  /** Until when the state stays as it is, because it takes long to make it readable. */
  #pausedUntilMs = 0;

  constructor(options: StandbyOptions) {
    this.#options = options;
    this.#ports = options.found.url.ports;
    this.#hasSeenOwner = options.hasSeenOwner === true;
  }

  /** It stays a standby, which does not upgrade the data because of a crash. */
  #again(): StartAgain {
    return new StartAgain({ hasSeenOwner: this.#hasSeenOwner });
  }

  /**
   * False if the log belonged to nobody: then it is this process's. Errors: MK_LOG_ONE_COPY, MK_LOG_ROLLED_BACK, and those of the database.
   * The database may also fail over at this moment: then the start begins again.
   */
  async begin(onNote: (note: Note) => void): Promise<boolean> {
    return this.#begin(onNote).catch((error: unknown) => {
      throw error instanceof HistoryChanged ? this.#again() : error;
    });
  }

  async #begin(onNote: (note: Note) => void): Promise<boolean> {
    const { found, followed, log, hasSeenOwner, waitMs, gate } = this.#options;
    // A standby begins again after a failover, when the new primary may not know its replicas yet.
    const untilMs = hasSeenOwner === true && waitMs === Infinity ? Infinity : found.untilMs;
    for (;;) {
      const seen = await this.#look();
      if (seen?.isCareful === false && this.#ports.nowMs() > untilMs) throw oneCopy(found.url);
      this.#noteTrouble(onNote);
      const mustFollow = gate !== undefined || (hasSeenOwner === true && seen?.free === "silent");
      if (seen?.free !== undefined && !(mustFollow && this.#hasNode())) {
        if (await followed.claim(seen, log)) return false;
        continue;
      }
      // Its first owner has only begun.
      if (seen !== undefined && this.#hasNode()) return true;
      await this.#ports.delay(lookMs);
    }
  }

  #hasNode(): boolean {
    const manifest = readManifest(this.#ports.disk, this.#options.found.directory);
    return manifest?.born === true && manifest.restoredAs === undefined;
  }

  /** Nobody else changes the copy of the files. */
  async read<T>(action: () => T): Promise<T> {
    return action();
  }

  async take(node: Successor): Promise<TakenNode> {
    const { kernel, makeCopy, atStart, openLog, listen } = node;
    const { found: database, followed, log, gate } = this.#options;
    const { directory } = database;
    const { disk } = this.#ports;
    const { salt } = readManifest(disk, directory)!;
    const load = (into: Kernel): KernelFollower => new KernelFollower(into, disk, directory, salt);
    const http = await listen();
    const line = http === undefined ? undefined : this.#options.line;
    // Early, because it takes some time.
    if (line !== undefined) followed.prepare(log);
    const control = await this.#options
      .startControl((request) => this.#answer(request, kernel.view))
      .catch(() => undefined);
    const follower = load(kernel);
    const isOther = this.#changesVersion(kernel, follower);
    const rehearsedMs = isOther ? rehearse(load(makeCopy()), atStart(), () => this.#ports.nowMs()) : 0;
    // Otherwise the engine does this when clients wait.
    this.#options.collectGarbage();
    const caughtUp = (): void => {
      gate?.loaded(rehearsedMs);
      if (line?.isOpen === true && followed.prepare(log)) line.isReady(gate?.firstTurnsMs ?? rehearsedMs, http!);
    };
    await this.#wait(node, follower, line, caughtUp)
      .catch((error: unknown) => {
        throw isOutdated(error) ? this.#again() : error;
      })
      .finally(() => control?.close());
    this.#owner = this.#reads = undefined;
    const found = openLog(this.#known);
    follower.catchUp();
    if (kernel.view.executed !== found.lastTurn) throw this.#again();
    return { found, effects: follower.finish(found, atStart()) };
  }

  /** Resolves when the log belongs to this process. */
  async #wait(
    { kernel, openLog, onNote }: Successor,
    follower: KernelFollower,
    line: OwnerLine | undefined,
    caughtUp: () => void,
  ): Promise<void> {
    const { found, followed, log, waitMs, collectGarbage } = this.#options;
    const untilMs = this.#ports.nowMs() + waitMs;
    let sweeping: Promise<void> | undefined;
    let asked = { owner: "", atMs: 0 };
    for (;;) {
      // Also while objects are swept, because an owner must be seen for a second before it counts as lost.
      let seen = await this.#look();
      if (seen !== undefined && line?.hasEnded(seen.owner) === true) seen = { ...seen, free: "stopped" };
      this.#noteTrouble(onNote);
      // Otherwise only a part of what is new may be in the files.
      const whole = sweeping === undefined ? seen : undefined;
      if (whole !== undefined && (this.#ports.nowMs() > this.#pausedUntilMs || whole.free !== undefined)) {
        follower.catchUp(this.#options.memory);
        this.#currentAt = followed.currentAt;
        const beginMs = this.#ports.nowMs();
        follower.prepare();
        if (this.#reads !== undefined) this.#pauseAfter(beginMs);
        if (this.#options.reads) this.#openReads(kernel, follower, onNote);
        if (follower.isBloated(this.#options.memory)) {
          // Reads go on meanwhile, but cannot go through all objects.
          this.#reads?.renew(this.#ports.wallMs());
          sweeping = follower.sweep(() => this.#ports.delay(0), collectGarbage).then(() => void (sweeping = undefined));
        }
        // What is not written any more need not be read when there is no time.
        const open = follower.segment ?? 0;
        if (open > this.#known.open) {
          this.#known.open = open;
          openLog(this.#known);
        }
        if (sweeping === undefined) caughtUp();
      }
      // Another standby may have upgraded the data.
      follower.loader.checkVersion();
      const isOther = this.#changesVersion(kernel, follower);
      if (seen !== undefined) this.#noteOwner(seen, kernel.view, isOther, onNote);
      if (seen?.free !== undefined && this.#mayTake(seen.free, isOther)) {
        await sweeping;
        if (await followed.claim(seen, log)) return;
        continue;
      }
      // Before it asks, because an owner that has been asked may stop for it.
      if (this.#ports.nowMs() > untilMs && this.#owner !== undefined && line?.isWanted !== true)
        throw inUse(found.node, found.url, this.#owner);
      if (isOther && this.#options.asks && !this.#isGated && seen?.hasStirred === true) {
        // A standby of the old version may have taken over.
        const isNew = seen.owner !== asked.owner || this.#ports.nowMs() - asked.atMs > betweenAsksMs;
        if (isNew && line?.isOpen !== true) {
          await followed.askFor(seen, await line?.open(seen.owner, followed.localAddress));
          asked = { owner: seen.owner, atMs: this.#ports.nowMs() };
        }
      }
      await (line?.pause(lookMs) ?? this.#ports.delay(lookMs));
    }
  }

  /** Lets the program read what was loaded, if it can. */
  #openReads(kernel: Kernel, follower: KernelFollower, onNote: (note: Note) => void): void {
    // The code of another version may expect other data.
    const isOther = this.#changesVersion(kernel, follower);
    if (!isOther && follower.loader.show()) {
      this.#reads ??= new StandbyReads(kernel, follower.loader);
      return;
    }
    this.#reads = undefined;
    if (this.#hasNotedUnreadable) return;
    this.#hasNotedUnreadable = true;
    const why = isOther
      ? "they are of another version of the app"
      : "they contain values that `persistent(…)` cannot decode";
    onNote({ level: "warn", message: `this standby answers no messages from the data, because ${why}` });
  }

  #noteTrouble(onNote: (note: Note) => void): void {
    const { trouble } = this.#options.followed;
    if (trouble === "") this.#troubleSinceMs = Infinity;
    else if (this.#troubleSinceMs === Infinity) this.#troubleSinceMs = this.#ports.nowMs();
    const isAway = this.#ports.nowMs() - this.#troubleSinceMs > awayMs;
    if (isAway === this.#wasAway) return;
    this.#wasAway = isAway;
    onNote(
      isAway
        ? { level: "warn", message: `the database of the log does not answer this standby (PostgreSQL: ${trouble})` }
        : { level: "info", message: "the database of the log answers this standby again" },
    );
  }

  async #look(): Promise<OwnerSeen | undefined> {
    const seen = await this.#options.followed.look();
    this.#hasSeenOwner ||= seen?.hasStirred === true;
    if (this.#options.signal?.aborted !== true) return seen;
    throw new MaceKenError("MK_CLIENT_STOPPED", "the start was given up before this process had the node");
  }

  #changesVersion(kernel: Kernel, { loader }: KernelFollower): boolean {
    return kernel.view.options.app.version !== loader.state.version;
  }

  get #isGated(): boolean {
    return this.#options.gate?.isOpen === false;
  }

  /** A process that has seen no living owner is not a standby but an ordinary start. */
  #mayTake(free: "stopped" | "silent", isOther: boolean): boolean {
    if (this.#isGated) return false;
    return free === "stopped" || !this.#hasSeenOwner || !isOther || this.#options.asks;
  }

  #noteOwner(seen: OwnerSeen, { executed, options }: KernelView, isOther: boolean, onNote: (note: Note) => void): void {
    const { node } = this.#options.found;
    const { version } = options.app;
    // The parent says what a deployment waits for.
    if (isOther && this.#options.gate !== undefined) {
      if (seen.hasStirred) this.#owner = seen.owner;
    } else if (seen.hasStirred && (this.#owner !== seen.owner || this.#isAbandoned)) {
      this.#owner = seen.owner;
      this.#isAbandoned = false;
      const when = !isOther
        ? "stops or is lost"
        : this.#options.asks
          ? "stops, which it is asked to do now"
          : `stops, but not after a crash, because version ${version} of the app changes the data`;
      onNote({
        level: "info",
        message: `this process is a standby: ${node} runs as ${nameOfProcess(seen.owner)}. It knows everything up to turn ${executed}, and takes over when that process ${when}`,
      });
    } else if (seen.free === "silent" && isOther && !this.#isAbandoned && !this.#mayTake("silent", isOther)) {
      this.#isAbandoned = true;
      onNote({
        level: "warn",
        message: `${node} does not run: ${nameOfProcess(seen.owner)} is lost. This process does not take over, because version ${version} of the app would change the data`,
        fields: { remedy: "Start the version that wrote the data, or start this one again." },
      });
    }
  }

  // ---- when the log belongs to this process

  /** The other process keeps its ports. */
  addressOf(): undefined {}

  async begun(_: unknown, addresses: HttpAddresses, node: RequestTaker): Promise<void> {
    this.#options.line?.begun(addresses, node);
  }

  /** Its client is connected to another machine. */
  answer(request: number, outcome: Outcome<unknown>): void {
    this.#options.line?.answer(request, outcome);
  }

  async close(): Promise<void> {
    this.#options.line?.close();
    this.#options.followed.close();
  }

  get takenOver(): readonly number[] {
    return this.#options.line?.takenOver ?? [];
  }

  // ---- what clients and operators get while it waits

  /** Why this process refuses requests. */
  get lack(): string {
    if (this.#owner === undefined) return "the node is not ready";
    return `this process is a standby: ${this.#options.found.node} ${this.#isAbandoned ? "ran" : "runs"} as ${nameOfProcess(this.#owner)}`;
  }

  /** How old the state is that this process knows, in ms. */
  get ageMs(): number {
    return Math.ceil(msSince(this.#currentAt, this.#ports));
  }

  get answersReads(): boolean {
    return this.#reads !== undefined && this.ageMs < Infinity;
  }

  answerRead(request: Parameters<StandbyReads["answer"]>[0]): Outcome<unknown> {
    const beginMs = this.#ports.nowMs();
    const outcome = this.#reads?.answer(request, this.#ports.wallMs());
    this.#pauseAfter(beginMs);
    return outcome ?? heldBackOutcome(request, this.lack);
  }

  /** Call it when the state has been made readable, and with the time at which that began. */
  #pauseAfter(beginMs: number): void {
    const nowMs = this.#ports.nowMs();
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + pauseFactor * (nowMs - beginMs));
  }

  /** Whether its state is as new as can be expected. */
  get isClose(): boolean {
    return this.ageMs < closeMs;
  }

  get isHealthyStandby(): boolean {
    return this.isClose && this.#owner !== undefined && !this.#isAbandoned;
  }

  /** Answers an operator's command. */
  async #answer(request: unknown, { executed, options }: KernelView): Promise<unknown> {
    if ((request as { command?: unknown } | null)?.command !== "status")
      throw new MaceKenError("MK_HELD_BACK", this.lack, { remedy: "Run the command on the machine of that process." });
    const { name, app } = options;
    const owner = this.#owner === undefined ? "unknown" : nameOfProcess(this.#owner);
    const ageMs = this.ageMs < Infinity ? this.ageMs : null;
    return { name, standbyOf: owner, version: app.version, executed, ageMs, pid: process.pid, counters: {} };
  }
}

/** What was read is not what the database has: the node is loaded again. */
function isOutdated(error: unknown): boolean {
  if (error instanceof HistoryChanged || error instanceof DecodeError) return true;
  return error instanceof MaceKenError && (error.code === "MK_LOG_READ_FAILED" || error.code === "MK_LOG_DAMAGED");
}
