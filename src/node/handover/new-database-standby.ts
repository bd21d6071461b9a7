/**
 * A hot standby for a node whose log is in a database. It follows the log with the state loaded, and performs the
 * failover when the owner has stopped or is lost. A standby with another version of the app waits for a clean stop,
 * because a crash is no reason to change the data.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { DecodeError } from "../../codec/reader.ts";
import { longAgo, msSince, type DatabasePorts } from "../../database/ports.ts";
import { inUse, pollMs, nameOfProcess, oneCopy, type OwnerSeen } from "../../database/claim.ts";
import { type FollowedLog, HistoryChanged } from "../../database/followed-log.ts";
import type { FoundDatabase, OwnedLog } from "../../database/owned-log.ts";
import type { FollowerMemory } from "../../driver/follower-memory.ts";
import { KernelFollower } from "../../driver/kernel-follower.ts";
import { backpressureOutcome } from "../../kernel/contract/kernel-input.ts";
import { missingThreadsOf } from "../watching/missing-threads.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { StandbyReads } from "../../kernel/standby-reads.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { HttpAddresses } from "../server/node-http.ts";
import type { RequestTaker } from "./conversation.ts";
import type { DeploymentGate } from "./deployment-gate.ts";
import { followLog, type LogWriter, type Round } from "./follow-log.ts";
import type { OwnerLine } from "./new-database-line.ts";
import { StartAgain, type Predecessor, type Successor, type TakenNode } from "./new-process.ts";
import { type Rehearsal, rehearseHandOver } from "./way-back.ts";
import type { OldLine } from "./old-line.ts";

/**
 * Volatile fields and the values of `persistent` are rebuilt after new turns. The next update waits this many times as
 * long as that took.
 */
const pauseFactor = 10;
/** A standby whose state is younger than this is caught up. It sees several heartbeats of the owner in this time. */
const caughtUpMs = 2_000;
/** After this time without an answer from the database, the operator is told. */
const awayMs = 2_000;
/** The owner is asked again only after this time, because it needs a while to stop. */
const betweenAsksMs = 5_000;
/** The time that an owner gets for connecting, beyond its longest turn. */
const connectTimeoutMs = 5_000;
/** How often the operator is told how much a long start has fetched. */
const betweenNotesMs = 10_000;

export interface StandbyOptions {
  readonly found: FoundDatabase;
  readonly followed: FollowedLog;
  readonly log: OwnedLog;
  /** How long to wait for the owner once everything is loaded. */
  readonly waitMs: number;
  /**
   * Whether to upgrade the data as soon as possible. This process then asks the owner to stop, and also takes over if
   * the owner is lost.
   */
  readonly asks: boolean;
  /** How long a turn may keep the owner from connecting. */
  readonly maxTurnMs: number;
  /** Whether to answer messages that only read. */
  readonly reads: boolean;
  readonly signal: { readonly aborted: boolean } | undefined;
  /** Opens a socket that answers operators' commands until it is closed. */
  readonly startControl: (answer: (request: unknown) => Promise<unknown>) => Promise<{ close(): unknown }>;
  readonly collectGarbage: () => void;
  /** If this is missing, memory is never considered short. */
  readonly memory?: FollowerMemory;
  /** Whether this start has begun again, and had seen an owner before. */
  readonly hasSeenOwner?: boolean | undefined;
  /** The channel to the owner of the log, for a handover without a gap. It is missing if the owner is never asked. */
  readonly line?: OwnerLine | undefined;
  /** The gate in a deployment of parts. Until it opens, this process neither asks for the log nor takes it. */
  readonly gate?: DeploymentGate | undefined;
}

export class Standby implements Predecessor {
  readonly #options: StandbyOptions;
  readonly #ports: DatabasePorts;
  /** The last owner that was seen; undefined until an owner has shown that it is alive. */
  #owner: string | undefined;
  /** Whether the owner is lost, and this process must not take over. */
  #isAbandoned = false;
  /** Whether an owner has written anything (`hasStirred`) since this process began to poll. */
  #hasSeenOwner: boolean;
  /** The result of the last poll. It is undefined if the poll was not complete. */
  #seen: OwnerSeen | undefined;
  /** The owner that was last asked for the log. */
  #asked = { owner: "", atMs: 0 };
  #troubleSinceMs = Infinity;
  #unconnectedSinceMs = Infinity;
  #wasAway = false;
  #hasNotedUnreadable = false;
  /** Answers messages that only read, if this process has been asked to and can. */
  #reads: StandbyReads | undefined;
  /** The state that this process reads has everything that was durable at this time. */
  #currentAt = longAgo;
  /** The state is not updated until this time, because making it readable is expensive. */
  #pausedUntilMs = 0;

  constructor(options: StandbyOptions) {
    this.#options = options;
    this.#ports = options.found.url.ports;
    this.#hasSeenOwner = options.hasSeenOwner === true;
  }

  /**
   * Returns the error that makes the start begin again. This process then remains a standby, so it does not upgrade the
   * data because of a crash.
   */
  #again(): StartAgain {
    return new StartAgain({ hasSeenOwner: this.#hasSeenOwner });
  }

  /**
   * Returns false if the log had no owner, in which case this process has claimed it. If the database fails over at
   * this moment, the start begins again. Errors: MK_LOG_ONE_COPY, MK_LOG_ROLLED_BACK, and those of the database.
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
    let noteDueMs = this.#ports.nowMs() + betweenNotesMs;
    const noteProgress = (bytes: number): void => {
      this.#requireNotAborted();
      if (this.#ports.nowMs() < noteDueMs) return;
      noteDueMs = this.#ports.nowMs() + betweenNotesMs;
      onNote({ level: "info", message: `fetching the data from the database: ${readableBytes(bytes)} so far` });
    };
    for (;;) {
      const seen = await this.#poll(noteProgress);
      if (seen?.isCareful === false && this.#ports.nowMs() > untilMs) throw oneCopy(found.url);
      this.#noteTrouble(onNote);
      const mustFollow = gate !== undefined || (hasSeenOwner === true && seen?.free === "silent");
      if (seen?.free !== undefined && !(mustFollow && this.#hasNode())) {
        if (await followed.claim(seen, log)) return false;
        continue;
      }
      // The loop continues while the node's first owner has not created it yet.
      if (seen !== undefined && this.#hasNode()) return true;
      await this.#ports.delay(pollMs);
    }
  }

  #hasNode(): boolean {
    const manifest = readManifest(this.#ports.disk, this.#options.found.directory);
    return manifest?.born === true && manifest.restoredAs === undefined;
  }

  async take(node: Successor): Promise<TakenNode> {
    const { kernel, makeCopy, atStart, listen, bindPorts } = node;
    const { found: database, followed, log, gate, asks, memory, waitMs, collectGarbage } = this.#options;
    const { directory } = database;
    const { disk } = this.#ports;
    const { salt } = readManifest(disk, directory)!;
    const load = (into: Kernel): KernelFollower => new KernelFollower(into, disk, directory, salt, memory);
    let http = await listen();
    const line = http === undefined && bindPorts === undefined ? undefined : this.#options.line;
    // The heartbeat thread is started early, because that takes some time.
    if (line !== undefined) followed.prepare(log);
    const control = await this.#options
      .startControl((request) => this.#answer(request, kernel.view))
      .catch(() => undefined);
    const follower = load(kernel);
    const isOther = this.#changesVersion(kernel, follower);
    const rehearsal: Rehearsal = isOther
      ? rehearseHandOver(load(makeCopy()), kernel.view.options.app, atStart(), () => this.#ports.nowMs())
      : { rehearsedMs: 0 };
    if (rehearsal.keepsLists === true) follower.loader.trustLists();
    // Garbage is collected now, or the engine would do it while clients wait.
    collectGarbage();
    let untilMs = this.#ports.nowMs() + waitMs;
    const writer: LogWriter = {
      fetch: () => this.#fetch(line, node.onNote),
      hasRead: (isAll, prepareMs) => this.#hasRead(node, follower, isAll, prepareMs),
      // Reads continue during the pruning, but cannot go through all objects.
      beforePruning: () => this.#reads?.renew(this.#ports.wallMs()),
      takeOrWait: async (round) => {
        const isReady = round.isCurrent && !round.isIndexing;
        if (round.isCurrent && round.isIndexing) untilMs = this.#ports.nowMs() + waitMs;
        if (isReady) gate?.loaded(rehearsal.rehearsedMs);
        if (isReady && line?.isOpen === true && followed.prepare(log)) line.isReady(gate, rehearsal, http ?? {});
        if (!(await this.#claimOrWait(node, follower, round, line, untilMs))) return false;
        await control?.close();
        this.#owner = undefined;
        this.#reads = undefined;
        return true;
      },
      diverged: () => this.#again(),
    };
    const ports = this.#ports;
    try {
      if (isOther && asks && bindPorts !== undefined) http = await bindPorts();
      const nowMs = (): number => ports.nowMs();
      return await followLog(node, follower, writer, { memory, nowMs, delay: (ms) => ports.delay(ms), collectGarbage });
    } catch (error) {
      await control?.close();
      throw isOutdated(error) ? this.#again() : error;
    }
  }

  /** The files are read only after a complete poll, because they may otherwise have only some of the new data. */
  async #fetch(line: OwnerLine | undefined, onNote: (note: Note) => void): Promise<boolean> {
    const seen = await this.#poll();
    this.#seen = seen !== undefined && line?.hasEnded(seen.owner) === true ? { ...seen, free: "stopped" } : seen;
    this.#noteTrouble(onNote);
    return this.#seen !== undefined && (this.#ports.nowMs() > this.#pausedUntilMs || this.#seen.free !== undefined);
  }

  #hasRead({ kernel, onNote }: Successor, follower: KernelFollower, isAll: boolean, prepareMs: number): void {
    const { followed, reads } = this.#options;
    if (isAll) {
      followed.dropReplaced();
      this.#currentAt = followed.currentAt;
    }
    if (this.#reads !== undefined) this.#pauseAfter(this.#ports.nowMs() - prepareMs);
    if (reads) this.#openReads(kernel, follower, onNote);
  }

  /** Returns whether the log belongs to this process. */
  async #claimOrWait(
    { kernel, onNote }: Successor,
    follower: KernelFollower,
    { pruning }: Round,
    line: OwnerLine | undefined,
    untilMs: number,
  ): Promise<boolean> {
    const { found, followed, log, asks } = this.#options;
    const seen = this.#seen;
    // Another standby may have upgraded the data.
    follower.loader.checkVersion();
    const isOther = this.#changesVersion(kernel, follower);
    if (seen !== undefined) this.#noteOwner(seen, kernel.view, isOther, onNote);
    if (seen?.free !== undefined && this.#mayTake(seen.free, isOther)) {
      await pruning;
      return followed.claim(seen, log);
    }
    // The timeout is checked before asking, because an owner that has been asked may stop for this process.
    if (this.#ports.nowMs() > untilMs && this.#owner !== undefined && line?.old?.isWanted !== true)
      throw inUse(found.node, found.url, this.#owner);
    if (isOther && asks && seen?.hasStirred === true && line?.isOpen !== true) await this.#ask(seen, line);
    if (seen !== undefined) this.#skipSettlingIfUnreachable(line, isOther && asks && seen.free === undefined);
    await (line?.pause(pollMs) ?? this.#ports.delay(pollMs));
    return false;
  }

  /** A busy owner cannot be told from one that cannot connect. The latter settles its effects when it stops. */
  #skipSettlingIfUnreachable(line: OwnerLine | undefined, expectsOwner: boolean): void {
    const { gate, maxTurnMs } = this.#options;
    if (gate?.maySettle !== true || line?.isOpen === true) {
      this.#unconnectedSinceMs = Infinity;
      return;
    }
    const nowMs = this.#ports.nowMs();
    this.#unconnectedSinceMs = Math.min(this.#unconnectedSinceMs, nowMs);
    const waitedMs = nowMs - Math.max(this.#unconnectedSinceMs, this.#asked.atMs);
    if (!expectsOwner || waitedMs >= connectTimeoutMs + (line === undefined ? 0 : maxTurnMs)) gate.settled();
  }

  async #ask(seen: OwnerSeen, line: OwnerLine | undefined): Promise<void> {
    const { followed, gate } = this.#options;
    // A new owner is asked at once, because a standby of the old version may have taken over.
    const isNew = seen.owner !== this.#asked.owner;
    // An owner that cannot connect stops when it is asked again, so that has to wait for the gate.
    const isDue = this.#isGated
      ? isNew && gate!.maySettle
      : isNew || this.#ports.nowMs() - this.#asked.atMs > betweenAsksMs;
    if (!isDue) return;
    await followed.askFor(seen, await line?.open(seen.owner, followed.localAddress));
    this.#asked = { owner: seen.owner, atMs: this.#ports.nowMs() };
  }

  /** Lets the program read what was loaded, if it can. */
  #openReads(kernel: Kernel, follower: KernelFollower, onNote: (note: Note) => void): void {
    // The code of another version may expect other data.
    const isOther = this.#changesVersion(kernel, follower);
    if (!isOther && follower.loader.heap.show()) {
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

  async #poll(onFetched?: (bytes: number) => void): Promise<OwnerSeen | undefined> {
    const seen = await this.#options.followed.poll(onFetched);
    this.#hasSeenOwner ||= seen?.hasStirred === true;
    this.#requireNotAborted();
    return seen;
  }

  #requireNotAborted(): void {
    if (this.#options.signal?.aborted !== true) return;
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
    // No note is needed, because the parent reports what a deployment waits for.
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

  async begun(_: unknown, addresses: HttpAddresses, node: RequestTaker): Promise<void> {
    this.#options.line?.begun(addresses, node);
  }

  async close(): Promise<void> {
    this.#options.followed.close();
    await this.#options.line?.close();
  }

  get line(): OldLine | undefined {
    return this.#options.line?.old;
  }

  // ---- what clients and operators get while it waits

  /** Why this process refuses requests. */
  get unavailableReason(): string {
    if (this.#owner === undefined) return "the node is not ready";
    return `this process is a standby: ${this.#options.found.node} ${this.#isAbandoned ? "ran" : "runs"} as ${nameOfProcess(this.#owner)}`;
  }

  /** The age of this process's state, in ms. */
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
    return outcome ?? backpressureOutcome(request, this.unavailableReason);
  }

  /** Call this when the state has been made readable, with the time at which that began. */
  #pauseAfter(beginMs: number): void {
    const nowMs = this.#ports.nowMs();
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + pauseFactor * (nowMs - beginMs));
  }

  /** Whether this standby has caught up with the owner. */
  get isClose(): boolean {
    return this.ageMs < caughtUpMs;
  }

  get isHealthyStandby(): boolean {
    return this.isClose && this.#owner !== undefined && !this.#isAbandoned;
  }

  /** Answers an operator's command. */
  async #answer(request: unknown, { executed, options }: KernelView): Promise<unknown> {
    if ((request as { command?: unknown } | null)?.command !== "status")
      throw new MaceKenError("MK_HELD_BACK", this.unavailableReason, {
        remedy: "Run the command on the machine of that process.",
      });
    const { name, app } = options;
    const owner = this.#owner === undefined ? "unknown" : nameOfProcess(this.#owner);
    const ageMs = this.ageMs < Infinity ? this.ageMs : null;
    const threads = missingThreadsOf(this.#options.found.directory, options.part?.index);
    const { version } = app;
    return { name, standbyOf: owner, version, executed, ageMs, ...threads, pid: process.pid, counters: {} };
  }
}

/**
 * Returns whether the error means that the copy no longer matches the database, so that the node must be loaded again.
 */
function isOutdated(error: unknown): boolean {
  if (error instanceof HistoryChanged || error instanceof DecodeError) return true;
  return error instanceof MaceKenError && (error.code === "MK_LOG_READ_FAILED" || error.code === "MK_LOG_DAMAGED");
}
