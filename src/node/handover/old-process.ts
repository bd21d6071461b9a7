/**
 * The old process's side of a handover, on one machine or between two. It keeps working until the new process is ready.
 * Then it drains as for a stop, but keeps its memory and its clients, so that it can continue if the new process fails
 * before its first record is durable. conversation.ts has the steps in order.
 */
import { performance } from "node:perf_hooks";
import { MaceKenError } from "../../base/error.ts";
import {
  clearInterval,
  clearTimeout,
  delay,
  setImmediate,
  setInterval,
  setTimeout,
  wallMs,
} from "../../base/timers-node.ts";
import { decodeAnswer } from "../../turn/state/kept-answers.ts";
import type { LineChannel } from "./line-channel.ts";
import type { HttpAddresses, NodeHttp } from "../server/node-http.ts";
import { backpressureOutcome } from "../../kernel/contract/kernel-input.ts";
import { type Begun, type FromNew, type FromOld, requestMessage, type Submit } from "./conversation.ts";
import type { OutsideRequest } from "../../driver/parts/forwarded-frames.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import type { Driver } from "../../driver/driver.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { EffectGrace } from "../effects/effect-grace.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import type { ProgramServer } from "../server/program-server.ts";
import { endedAfterFirstTurn, failedAfterTakeOver, type Predecessor } from "./new-process.ts";
import { ProgramWork } from "./program-work.ts";
import { wouldUpgradeAgain } from "./way-back.ts";
import { type CutOff, noteCutOff } from "../process/cut-off.ts";
import { waitUntil } from "../process/node-time.ts";

const maxHandOversPerMinute = 10;
const minuteMs = 60_000;
/** On a busy machine, another part may need more than half a second for a turn and its sync. */
const forwardedTimeoutMs = 2_000;
const drainTimeoutMs = 5_000;
/** After the drain, the time for answering the requests that still wait for a list or an erasure. */
const refusalTimeoutMs = 2_000;
const arrivalRounds = 5;
/** How long the new process may take for its first record, in addition to the time that it needed in the rehearsal. */
const firstRecordTimeoutMs = 5_000;
/** How long the new program may take to serve after its node has begun. */
const servingTimeoutMs = 15_000;
/** How long the channel may stay open after the new process was killed. */
const killTimeoutMs = 5_000;
/** How long idle connections may take to move before the program is notified. */
const idleMoveTimeoutMs = 15_000;
/** After the new process has died, the time for its lock to become free, for a spare to take it, and for the callers' errors to leave. */
const afterDeathMs = 500;
/** When the grace period is over, the time for the answers to calls that have just been passed on. */
const lastAnswersMs = 1_000;
/**
 * This process frees no segment while the new one reads the log. The log may grow by this much in that time, or by
 * `growthFactor` times the size of the last snapshot.
 */
const minGrowthBytes = 1024 * 1024 * 1024;
const growthFactor = 4;
const pollMs = 1_000;
/** How long effects stay closed beyond their grace, for the other parts to settle and for the new process to say "end". */
const settledTimeoutMs = 15_000;

const underWay = new WeakSet<OldNode>();

/** The node in the old process. running/running-node.ts says what each step does. */
export interface OldNode {
  readonly kernel: Kernel;
  readonly driver: Driver;
  readonly effectGrace: EffectGrace;
  readonly http: { readonly loaded: Promise<NodeHttp> | undefined };
  readonly options: {
    readonly takeOverGraceMs: number;
    readonly exitsWhenTakenOver: boolean;
    onNote(note: Note): void;
  };
  readonly directory: string;
  readonly storage: { readonly log: OwnedLog | undefined; readonly old?: Predecessor | undefined };
  readonly server: ProgramServer | undefined;
  readonly takenOver: number[];
  readonly waitsForProgram: boolean;
  readonly isStopWaiting: boolean;
  readonly isStopAsked: boolean;
  readonly isSupervised: boolean;
  postpone(until: Promise<void> | undefined): void;
  letGo(): Promise<void>;
  takeBack(): Promise<void>;
  restart(storedVersion: number): Promise<void>;
  moved(forward: Submit, finished: Promise<void>): void;
  callOnMoved(): unknown;
  leave(): Promise<void>;
  failed(error: unknown): void;
  giveWay(why: string): Promise<void>;
}

/** The new process, as the old one reaches it. */
export interface NewProcess {
  readonly channel: LineChannel<FromOld, FromNew>;
  /** Makes the log short enough for the new process to read. */
  prepare(): Promise<void>;
  /** Returns why the new process could not answer the clients of this one at `http`, or undefined if it can. */
  whyUnavailable?(http: HttpAddresses | undefined): Promise<string | undefined>;
  /** Ends a new process that hangs, unless taking the log back fences it. Nothing that it has made durable is lost. */
  end?(): Promise<void>;
  /** Whether the node is left without a process that serves. Call it if the channel has closed without "leaving". */
  hasFailed(): Promise<boolean>;
  /** Lets the new process, which has begun, accept connections beside this one. */
  shareListeners?(http: NodeHttp | undefined, successor: HttpAddresses): Promise<void>;
  /** Serves clients for as long as they may still be sent to this process. */
  serveOn?(http: NodeHttp | undefined, successor: HttpAddresses): Promise<void>;
  /** Gives the clients to the new process, which has begun. Resolves when they no longer need this process. */
  give(http: NodeHttp | undefined, successor: HttpAddresses): Promise<void>;
}

/** Reserves the node for one handover, until its channel closes. Errors: MK_TAKE_OVER_REFUSED, MK_TAKE_OVER_FAILED. */
export function reserve(node: OldNode): void {
  const { length } = recentOf(node);
  if (length >= maxHandOversPerMinute)
    throw new MaceKenError(
      "MK_TAKE_OVER_REFUSED",
      `${length} processes took over this node in the last minute, or failed to do so at the end`,
    );
  if (underWay.has(node)) throw new MaceKenError("MK_TAKE_OVER_FAILED", "another process is taking over this node");
  underWay.add(node);
}

function recentOf(node: OldNode): readonly number[] {
  return node.takenOver.filter((at) => wallMs() - at < minuteMs);
}

/** Call `reserve` first. `connect` gets the handler for the messages of the new process. */
export class HandOver {
  readonly #node: OldNode;
  readonly #other: NewProcess;
  readonly #channel: NewProcess["channel"];
  #phase: "serving" | "ending" | "ended" | "returning" | "begun" = "serving";
  #timeoutTimer: NodeJS.Timeout | undefined;
  #pollTimer: NodeJS.Timeout | undefined;
  /** Called when it is certain which process has the node. */
  #decided = (): void => {};
  #settling: Promise<void> | undefined;
  #reversibleVersion: number | undefined;
  #isOtherServing = false;
  #hasOtherLeft = false;
  /** Set when the node has moved, if the calls of the program are passed on. */
  #work: ProgramWork | undefined;
  /** The calls that were refused because the new process had ended. */
  #refusedCalls = 0;

  constructor(node: OldNode, connect: (onMessage: (message: FromNew) => void) => NewProcess) {
    this.#node = node;
    const failed = (error: unknown): void => node.driver.fail(error);
    this.#other = connect((message) => void this.#onMessage(message).catch(failed));
    this.#channel = this.#other.channel;
    this.#channel.onClose(() => void this.#onOtherGone().catch(failed));
    void this.#prepare().catch(failed);
  }

  async #prepare(): Promise<void> {
    const { kernel, driver, http } = this.#node;
    await this.#other.prepare();
    if (!this.#channel.isOpen) return;
    driver.keepsSegments = true;
    // Only a node with sorted files goes on with its snapshots (driver/snapshot-schedule.ts).
    if (kernel.view.state.sorted === undefined || driver.isOmittingNames) await this.#stopSnapshot();
    if (!this.#channel.isOpen) return;
    const { snapshotBytes = 0 } = driver.log ?? {};
    const maxBytes = driver.logBytes + Math.max(minGrowthBytes, growthFactor * snapshotBytes);
    this.#pollTimer = setInterval(() => this.#checkLag(maxBytes), pollMs).unref();
    this.#channel.send({
      say: "read",
      bytes: driver.logBytes + snapshotBytes,
      http: (await http.loaded)?.addresses ?? {},
      takenOver: recentOf(this.#node),
      hasServer: this.#node.server !== undefined,
      hasRequestHandler: this.#node.server?.hasRequestHandler === true,
      wantsReports: true,
      effectGraceMs: this.#node.effectGrace.ms || undefined,
    });
  }

  /** Resolves when no snapshot is under way. Call it only while the driver takes no new ones. */
  #stopSnapshot(): Promise<void> {
    return new Promise((done) => this.#node.driver.snapshot(done));
  }

  /** Aborts the handover if the log has grown too much, because the new process may be suspended or too slow. */
  #checkLag(maxBytes: number): void {
    if (this.#node.driver.logBytes > maxBytes)
      this.#abort("the log has grown too much while the new process was reading it");
  }

  async #settle(): Promise<void> {
    const { effectGrace } = this.#node;
    const giveUp = (): void => this.#abort("new effects have waited too long for the new process");
    this.#timeoutTimer = setTimeout(giveUp, effectGrace.ms + settledTimeoutMs).unref();
    await effectGrace.settle();
    this.#channel.send({ say: "settled" });
  }

  #abort(why: string): void {
    if (this.#phase !== "serving") return;
    this.#node.options.onNote({ level: "warn", message: `another process does not take over: ${why}` });
    this.#channel.send({ say: "busy", why });
    this.#channel.close();
  }

  async #onMessage(message: FromNew): Promise<void> {
    switch (message.say) {
      case "settle":
        this.#settling = this.#settle();
        return this.#settling;
      case "end": {
        // After a long turn, both messages arrive at once.
        await this.#settling;
        if (!this.#channel.isOpen) return;
        clearTimeout(this.#timeoutTimer);
        this.#reversibleVersion = message.reversibleVersion;
        const unavailableReason = await this.#other.whyUnavailable?.(message.http);
        if (unavailableReason === undefined) return this.#end(message.rehearsedMs);
        this.#channel.close();
        return this.#node.giveWay(unavailableReason);
      }
      case "begun":
        return this.#onBegun(message);
      case "serving":
        this.#isOtherServing = true;
        return;
      case "leaving":
        this.#hasOtherLeft = true;
        return;
      case "answer":
        return this.#node.driver.answer(message.request, decodeAnswer(Buffer.from(message.outcome, "base64")));
    }
  }

  async #end(rehearsedMs: number): Promise<void> {
    const { kernel, driver } = this.#node;
    this.#phase = "ending";
    const http = await this.#node.http.loaded;
    const untilMs = performance.now() + drainTimeoutMs;
    http?.pause();
    driver.leave();
    // Other parts answer within this time, unless a call is suspended. The answer to such a call comes through the new
    // process.
    const forwardedUntilMs = performance.now() + forwardedTimeoutMs;
    const waitsForParts = (): boolean =>
      driver.forwarding?.awaitsAnswer === true && performance.now() < forwardedUntilMs;
    // A request that has begun to arrive is usually complete after a few rounds of the event loop.
    for (let round = 0; round < arrivalRounds || kernel.view.waitingRequests > 0 || waitsForParts(); round++) {
      if (performance.now() > untilMs) break;
      await this.#nextRound(http);
    }
    // The driver may still hold the calls of this round. They need their turns too, which can take several steps.
    this.#postponeCalls();
    driver.leave();
    while (kernel.view.waitingRequests > 0 && performance.now() < untilMs) await this.#nextRound(http);
    if (kernel.view.waitingRequests > 0) await this.#refusePostponed(http);
    if (kernel.view.waitingRequests > 0) {
      this.#phase = "serving";
      driver.forwarding?.stay();
      this.#node.effectGrace.reopen();
      this.#decided();
      http?.resume();
      if (!this.#channel.isOpen) return this.#onOtherGone();
      const why = `${kernel.view.waitingRequests} requests still wait for their turns`;
      return this.#channel.send({ say: "busy", why });
    }
    driver.end();
    while (kernel.view.durable < kernel.view.executed && driver.failure === undefined) await this.#nextRound(http);
    if (driver.failure === undefined) await this.#stopSnapshot();
    // The node is ending because of this failure.
    if (driver.failure !== undefined) return this.#channel.close();
    driver.suspend();
    await this.#node.letGo();
    this.#phase = "ended";
    if (!this.#channel.isOpen) return this.#onOtherGone();
    this.#timeoutTimer = setTimeout(() => void this.#endOther(), firstRecordTimeoutMs + 4 * rehearsedMs);
    this.#channel.send({ say: "ended", turn: kernel.view.executed });
  }

  /** Without this, the readers of a list that is being rebuilt would prevent every deployment, including the rollback. */
  async #refusePostponed(http: NodeHttp | undefined): Promise<void> {
    const { kernel, driver } = this.#node;
    const untilMs = performance.now() + refusalTimeoutMs;
    driver.step({ kind: "refusePostponed", forMs: refusalTimeoutMs });
    while (kernel.view.waitingRequests > 0 && performance.now() < untilMs) await this.#nextRound(http);
  }

  /** Makes the calls of this process wait until `#decided` is called. */
  #postponeCalls(): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#node.postpone(promise);
    this.#decided = () => {
      this.#node.postpone(undefined);
      resolve();
    };
  }

  /** Waits for one round of the event loop, and then pauses the connections whose answers have left in it. */
  async #nextRound(http: NodeHttp | undefined): Promise<void> {
    await new Promise((next) => setImmediate(next));
    http?.pause();
  }

  async #endOther(): Promise<void> {
    this.#node.options.onNote({ level: "error", message: "the process that is taking over does not begin" });
    await this.#other.end?.();
    this.#channel.close();
  }

  /**
   * Called when the new process is gone or has given up. While this process is still draining, `#end` calls this again
   * later.
   */
  async #onOtherGone(): Promise<void> {
    clearTimeout(this.#timeoutTimer);
    clearInterval(this.#pollTimer);
    if (this.#phase === "serving") this.#endHandOver();
    if (this.#phase !== "ended") return;
    this.#phase = "returning";
    // A failed handover counts too, because a supervisor may keep starting a version that dies in its first turn.
    this.#node.takenOver.push(wallMs());
    try {
      await this.#node.takeBack();
    } catch (error) {
      if (!(error instanceof MaceKenError) || error.code !== "MK_TAKE_OVER_FAILED") throw error;
      return this.#restartOrThrow(error);
    }
    this.#endHandOver();
    this.#decided();
    (await this.#node.http.loaded)?.resume();
    this.#node.options.onNote({
      level: "warn",
      message: "the process that was taking over has ended before it began: this one goes on",
    });
  }

  #endHandOver(): void {
    this.#node.driver.keepsSegments = false;
    this.#node.effectGrace.reopen();
    underWay.delete(this.#node);
  }

  #mayRestart(): boolean {
    const { server, kernel } = this.#node;
    const version = this.#reversibleVersion;
    return server !== undefined && version !== undefined && !wouldUpgradeAgain(kernel.view, version);
  }

  /** The new process has died after its first record, so the state in this process's memory is outdated. */
  async #restartOrThrow(failure: MaceKenError): Promise<void> {
    if (!this.#mayRestart()) throw failure;
    await this.#node.restart(this.#reversibleVersion!);
    this.#decided();
    // An answer may have been lost with the other process.
    setTimeout(() => this.#node.driver.stop(), this.#node.options.takeOverGraceMs).unref();
  }

  #handRequest(number: number, request: OutsideRequest): void {
    const { driver, kernel } = this.#node;
    this.#channel.sendLazily(() => {
      try {
        return requestMessage(number, request, kernel.view.options.app);
      } catch (error) {
        if (!(error instanceof MaceKenError)) throw error;
        driver.answer(number, { ok: false, error });
        return undefined;
      }
    });
  }

  readonly #forward: Submit = (request, answered) => {
    this.#work?.markCalled();
    if (this.#channel.isOpen) return this.#handRequest(this.#node.driver.addCaller(answered), request);
    this.#refusedCalls++;
    answered(backpressureOutcome(request, "the process that took over the node has ended"));
  };

  async #onBegun(begun: Begun): Promise<void> {
    const { driver, waitsForProgram } = this.#node;
    clearTimeout(this.#timeoutTimer);
    this.#phase = "begun";
    for (const [number, request] of driver.forwarding?.takeSendable() ?? []) this.#handRequest(number, request);
    if (waitsForProgram) this.#work = new ProgramWork(this.#node, this.#channel);
    const finished = Promise.withResolvers<void>();
    this.#node.moved(this.#forward, finished.promise);
    await this.#give(begun).finally(finished.resolve);
  }

  async #give(begun: Begun): Promise<void> {
    const { takenOver } = this.#node;
    const http = await this.#node.http.loaded;
    await this.#other.shareListeners?.(http, begun.http);
    if (begun.saysServing && (await this.#diesBeforeServing())) {
      takenOver.push(wallMs());
      return this.#restartOrThrow(endedAfterFirstTurn());
    }
    this.#decided();
    const drained = this.#drain(http, begun.http);
    await Promise.race([drained, new Promise<void>((resolve) => this.#channel.onClose(resolve))]);
    if (await this.#hasOtherFailed()) return this.#node.failed(failedAfterTakeOver());
    await drained;
    this.#channel.close();
    await this.#node.leave();
    this.#decided();
  }

  /** This process can no longer serve, so its error has to tell its supervisor that no process does. */
  async #hasOtherFailed(): Promise<boolean> {
    // The parent of a part replaces its process, and has the ports.
    const isSupervisedPart = this.#node.isSupervised && this.#node.kernel.view.options.part !== undefined;
    if (this.#channel.isOpen || this.#hasOtherLeft || isSupervisedPart) return false;
    await delay(afterDeathMs);
    return (await this.#other.hasFailed()) && !this.#node.isStopAsked;
  }

  /** A program that hangs is killed, if this process can go on in its place. Otherwise it gets the clients anyway. */
  async #diesBeforeServing(): Promise<boolean> {
    await waitUntil(() => this.#isOtherServing || !this.#channel.isOpen, servingTimeoutMs, 1);
    if (this.#isOtherServing) return false;
    if (this.#channel.isOpen && this.#mayRestart()) {
      this.#node.options.onNote({ level: "error", message: "the program that is taking over does not serve" });
      await this.#other.end?.();
      await waitUntil(() => !this.#channel.isOpen, killTimeoutMs);
    }
    return !this.#channel.isOpen;
  }

  /** Lets the clients and the program finish within the grace period, and notes what is left then. */
  async #drain(http: NodeHttp | undefined, successor: HttpAddresses): Promise<void> {
    const { driver, server, options } = this.#node;
    const work = this.#work;
    this.#channel.onClose(() => this.#failCallers());
    const movedAtMs = performance.now();
    await this.#other.serveOn?.(http, successor);
    // A program may have begun new work until now.
    const untilMs = (work === undefined ? movedAtMs : performance.now()) + options.takeOverGraceMs;
    const leftMs = (): number => untilMs - performance.now();
    const given = this.#other.give(http, successor);
    let unfinished: CutOff = {};
    if (work !== undefined) {
      // A hook that closes the server would also close the connections that are about to move.
      await waitUntil(() => server?.hasWaitingConnections !== true, idleMoveTimeoutMs);
      void work.runHook();
      await given;
      unfinished = await work.finish(leftMs());
      // A program may call from a timer for ever. An error now could end its process before the last answers have come.
      this.#postponeCalls();
    }
    await waitUntil(() => driver.unanswered === 0, Math.max(leftMs(), lastAnswersMs));
    this.#failCallers();
    await given;
    const connections = { requests: http?.cutRequests, streams: server?.cutStreams };
    noteCutOff(options.onNote, { ...connections, droppedCalls: this.#refusedCalls, ...unfinished });
  }

  /** Call it when no more answers come. The note is first, because the program may not catch the errors. */
  #failCallers(): void {
    const { driver, options } = this.#node;
    if (driver.unanswered === 0) return;
    const remedy = "Repeat such a call with its idempotency key.";
    noteCutOff(options.onNote, { unansweredCalls: driver.unanswered }, remedy);
    driver.stop();
  }
}
