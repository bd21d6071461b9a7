/**
 * Supervises the process of one part under one parent: restarts it with backoff, and tracks its state from its
 * messages.
 */
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { DeploymentStage } from "../../node/discovery/machines-table.ts";
import type { SocketHandle } from "../../node/server/socket-internals.ts";
import { Supervisor } from "../process/supervisor.ts";
import { remedyWhileMixed } from "../rules/mixed-versions.ts";
import { restartsPart } from "../rules/restart-rules.ts";
import type { PartChild, PartChildEnd } from "./part-child.ts";
import { errorOfRefusal, type FromChild, type ReadyPart, type ToChild } from "./part-messages.ts";
import type { PartProcesses } from "./part-processes.ts";

/** The backoff is reset when a process has been the owner for `steadyMs`. */
const minBackoffMs = 50;
const maxBackoffMs = 10_000;
const steadyMs = 10_000;
/**
 * The backoff stays short after a start with the wrong files, because such a start costs little and requests wait for
 * the next one.
 */
const maxWrongFilesBackoffMs = 2_000;
/** A terminal or a supervisor signals all processes at once. Within this time the parent has got its signal too. */
const ownSignalMs = 50;
/** This exceeds the margin that a child adds to the grace of its effects. */
const settleMarginMs = 2_000;

/**
 * "following" is a standby that has loaded the state and could take over at once. "starting" includes the backoff after
 * a crash.
 */
export type ProcessState = "none" | "starting" | "following" | "owning" | "stopping";

/** These options apply until a process has become the owner. */
export interface HowToStart {
  readonly takeOver?: boolean | undefined;
  readonly takeBack?: boolean | undefined;
  /** The process takes part in a deployment, and waits for `open` and `commit`. */
  readonly deploys?: boolean;
}

export interface PartRun {
  readonly child: PartChild;
  readonly startedMs: number;
  state: Exclude<ProcessState, "none">;
  stage: DeploymentStage;
  /** Whether the process has taken the log in a deployment. The stage "committed" does not say so, because standbys reach it too. */
  hasTakenLog?: boolean;
  /** How long the first turn of the process took on a copy. */
  rehearsedMs: number;
  /** Set when the process has become the owner. */
  ready?: ReadyPart;
  /** Whether the process has handed its part over, and forwards requests. */
  forwards?: boolean;
  /** Whether the process was stopped because the deployment was too slow. */
  isOverdue?: boolean;
  isDrained?: boolean;
  /** Whether jobs remained when the part was drained. */
  hasJobs?: boolean;
  settled?(): void;
  closed?(): void;
}

export interface PartFailure {
  /** The exit code of the process. */
  readonly code: number;
  /** Undefined if the process has printed its error itself, or had none. */
  readonly error?: MaceKenError;
  /** The note for the operator if there is no error. */
  readonly message?: string;
}

export class PartSlot {
  readonly index: number;
  /** The part's name in notes: "part 3", or "the node" if the node is in one piece. */
  readonly title: string;
  readonly #owner: PartProcesses;
  readonly #supervisor: Supervisor<PartRun, PartChildEnd>;
  #how: HowToStart = {};
  #deploymentFailures = 0;
  /** The notes that were printed since the part last ran. They are not repeated. */
  readonly #noted = new Set<string>();

  constructor(index: number, owner: PartProcesses) {
    this.index = index;
    this.title = owner.count === 1 ? "the node" : `part ${index}`;
    this.#owner = owner;
    this.#supervisor = new Supervisor({
      minBackoffMs,
      maxBackoffMs,
      mayLaunch: () => owner.mayLaunch(),
      launch: (onEnd) => this.#launch(onEnd),
      delayAfter: (run, end, backoffMs) => this.#delayAfter(run, end, backoffMs),
      onChange: () => owner.changed(),
    });
  }

  get run(): PartRun | undefined {
    return this.#supervisor.process;
  }

  get state(): ProcessState {
    return this.run?.state ?? (this.#supervisor.isWanted ? "starting" : "none");
  }

  /** Undefined unless the part is on its way to this parent in a deployment. */
  get stage(): DeploymentStage | undefined {
    if (this.#how.deploys !== true || !this.#supervisor.isWanted) return undefined;
    return this.run === undefined || this.run.state === "stopping" ? "loading" : this.run.stage;
  }

  /** Keeps a process running, also after a crash, until `release` is called or another process takes the part over. */
  start(how: HowToStart = {}): void {
    if (this.#supervisor.isWanted) return;
    this.#how = how;
    this.#deploymentFailures = 0;
    this.#supervisor.start();
    this.#owner.changed();
  }

  retry(): void {
    this.#supervisor.retry();
  }

  /** Leaves the process running, but starts no other. */
  release(): void {
    this.#supervisor.release();
    this.#owner.changed();
  }

  /** Stops the process cleanly, and resolves when it has ended. */
  async stop(): Promise<void> {
    this.release();
    await this.restart();
  }

  /** Stops the process cleanly. Another one starts if the part is still wanted. */
  async restart(): Promise<void> {
    const { run } = this;
    if (run === undefined) return;
    if (run.state !== "stopping" || run.forwards === true) run.child.askToStop(run.ready?.effectGraceMs);
    run.state = "stopping";
    run.forwards = false;
    this.#owner.changed();
    await run.child.ended;
  }

  /** Resolves when the effects of a process that owns the part have finished, or when it hangs. */
  async settleOwner(): Promise<void> {
    const { run } = this;
    const graceMs = run?.ready?.effectGraceMs ?? 0;
    if (run?.state !== "owning" || graceMs === 0) return;
    run.child.send({ say: "settle" });
    const settled = new Promise<void>((resolve) => (run.settled = resolve));
    await Promise.race([settled, run.child.ended, delay(graceMs + settleMarginMs, undefined, { ref: false })]);
  }

  /** Lets the new process ask the old one to settle its effects. */
  settle(): void {
    this.#tell("settling", { say: "settle" });
  }

  /** Lets the new process pause the old one, or lock a part that has none. */
  open(firstTurnsMs: number): void {
    this.#tell(this.run!.stage === "vacant" ? "locking" : "pausing", { say: "open", firstTurnsMs });
  }

  /** Lets the new process write. */
  commit(): void {
    if (this.run !== undefined && this.run.state !== "stopping") this.#tell("committed", { say: "commit" });
  }

  #tell(stage: DeploymentStage, message: ToChild): void {
    this.run!.stage = stage;
    this.run!.child.send(message);
    this.#owner.changed();
  }

  #launch(onEnd: (end: PartChildEnd) => void): PartRun {
    const onMessage = (message: FromChild, handle?: SocketHandle): void => this.#onMessage(run, message, handle);
    if (this.#owner.haveFilesChanged()) {
      const message = `the program's files have changed, so ${this.title} starts with the code that the node was started with`;
      this.#noteOnce({ level: "warn", code: "MK_FILES_CHANGED", message, fields: { remedy: keptSourcesRemedy } });
    }
    const child = this.#owner.launch(this.index, this.#how, { onMessage, onEnd });
    const startedMs = performance.now();
    const run: PartRun = { child, startedMs, state: "starting", stage: "loading", rehearsedMs: 0 };
    return run;
  }

  #onMessage(run: PartRun, message: FromChild, handle: SocketHandle | undefined): void {
    if (message.say === "returned") {
      run.child.send({ say: "received" });
      if (handle !== undefined) this.#owner.host.returned(message.port, handle);
    } else if (message.say === "closed") run.closed?.();
    else if (message.say === "settled" && run.settled !== undefined) run.settled();
    else if (message.say === "signalled") setTimeout(() => this.#signalled(run), ownSignalMs);
    else if (message.say === "drained") Object.assign(run, { isDrained: true, hasJobs: message.hasJobs === true });
    else if (run.state !== "stopping") this.#advance(run, message);
    this.#owner.onMessage(this.index, message);
    this.#owner.changed();
  }

  #advance(run: PartRun, message: FromChild): void {
    if (message.say === "loaded") run.rehearsedMs = message.rehearsedMs;
    switch (message.say) {
      case "loading":
      case "loaded":
      case "vacant":
      case "settled":
      case "prepared":
        if (run.stage !== "committed") run.stage = message.say;
        run.hasTakenLog = message.say === "prepared";
        break;
      case "following":
        if (run.state !== "owning") run.state = message.isClose ? "following" : "starting";
        break;
      case "ready":
        if (this.#noted.size > 0) this.#owner.host.onNote({ level: "info", message: `${this.title} has started` });
        this.#noted.clear();
        this.#how = {};
        run.ready = message.part;
        run.state = "owning";
        break;
      case "moved":
        this.#supervisor.release();
        run.state = "stopping";
        run.forwards = message.forwards;
    }
  }

  #signalled(run: PartRun): void {
    if (this.run !== run || run.state === "stopping" || this.#owner.isLeaving) return;
    this.#owner.host.onNote({ level: "info", message: `${this.title} has got a signal to stop: it starts again` });
    void this.restart();
  }

  #delayAfter(run: PartRun, end: PartChildEnd, usualMs: number): number | "never" {
    if (this.#owner.host.isReplaced()) {
      // With this exit code, the process has reported that its successor has failed.
      if (end.refusal === undefined && end.code > 0 && end.code < 128) this.#owner.giveUp({ code: end.code });
      return "never";
    }
    const wasSteady = run.ready !== undefined && performance.now() - run.startedMs > steadyMs;
    if (wasSteady) this.#supervisor.resetBackoff();
    if (run.state === "stopping" && run.isOverdue !== true) return 0;
    // The error of a stopped process is replaced, because it says only that the start was stopped.
    const { code, how, refusal } = run.state === "stopping" ? overdueEnd : end;
    if (this.#how.takeOver === true && this.#how.deploys === true) this.#deploymentFailures++;
    const restarts = restartsPart({
      blames: this.#owner.host.blames(code),
      mayGiveUp: this.#owner.mayGiveUp,
      hasWorked: this.#owner.hasWorked,
      refusal: refusal?.code,
      wasSignalled: code === 0 || code > 128,
      deploymentFailures: this.#deploymentFailures,
      isOnlyPart: this.#owner.count === 1,
    });
    if (!restarts) {
      this.#owner.giveUp(this.#failure({ code, how, refusal }));
      return "never";
    }
    if (refusal?.code === "MK_VERSION_LOWER") this.#owner.outdated.add(this.index);
    const maxMs = refusal !== undefined && this.#owner.haveFilesChanged() ? maxWrongFilesBackoffMs : maxBackoffMs;
    const delayMs = this.#owner.hasSpare ? 0 : Math.min(wasSteady ? minBackoffMs : usualMs, maxMs);
    this.#noteRestart({ how, refusal }, delayMs);
    return delayMs;
  }

  #failure({ code, how, refusal }: Omit<PartChildEnd, "signal">): PartFailure {
    const { mayGiveUp, hasWorked } = this.#owner;
    // An error of the first process concerns the whole command, so its message names no part.
    const index = hasWorked && this.#owner.count > 1 ? this.index : undefined;
    if (refusal !== undefined)
      return { code, error: errorOfRefusal({ ...refusal, remedy: this.#remedyFor(refusal) }, index) };
    const what = `part ${this.index} ${how}`;
    if (this.#deploymentFailures > 1) {
      const message = `the deployment was tried ${this.#deploymentFailures} times, and the last time ${what}`;
      return { code, error: new MaceKenError("MK_TAKE_OVER_FAILED", message, { remedy: this.#owner.remedyIfMixed }) };
    }
    return hasWorked ? { code, message: `${what}: ${mayGiveUp ? "this process" : "the node"} stops` } : { code };
  }

  #remedyFor({ code, remedy }: { readonly code: string; readonly remedy: string }): string {
    return remedyWhileMixed(code, remedy, this.#owner.remedyIfMixed);
  }

  #noteRestart({ how, refusal }: Pick<PartChildEnd, "how" | "refusal">, delayMs: number): void {
    if (refusal === undefined) {
      const when = delayMs < 1000 ? "" : ` in ${Math.round(delayMs / 1000)} s`;
      const next = delayMs === 0 ? "the spare process takes its place" : `it starts again${when}`;
      return this.#owner.host.onNote({ level: "warn", message: `${this.title} ${how}: ${next}` });
    }
    const message = `${this.title} did not start: ${refusal.message}: it is tried again every few seconds`;
    this.#noteOnce({ level: "warn", code: refusal.code, message, fields: { remedy: this.#remedyFor(refusal) } });
  }

  #noteOnce(note: Note): void {
    if (!this.#noted.has(note.message)) this.#owner.host.onNote(note);
    this.#noted.add(note.message);
  }
}

const keptSourcesRemedy =
  "Put the files of the running version back, or deploy the new ones: the next start of the whole node loads them.";

const overdueEnd = { code: 1, how: "was paused for too long, and its old process goes on", refusal: undefined };
