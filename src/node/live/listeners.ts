/**
 * The listeners of a node, which are the open requests for live queries: limits their number, runs their queries again
 * after durable turns, and ends their requests.
 */
import { performance } from "node:perf_hooks";
import { enterEmptyContext } from "../../base/async-context.ts";
import { MaceKenError } from "../../base/error.ts";
import { clearInterval, setInterval, setTimeout } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { LiveFigures } from "../../observe/state/metrics.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import type { HttpExchange } from "../http/http-exchange.ts";
import { type LiveEdge, orComeAgain } from "../http/http-live.ts";
import { LiveListener, type ListenRequest, type ListenerPorts } from "./listener.ts";
import { LiveMemory } from "./live-memory.ts";
import { LiveQuestions, type Subscription } from "./live-questions.ts";
import { onEndingSignal } from "./ending-signals.ts";

/** The debounce interval: all queries run again at most once in this time. */
const betweenRoundsMs = 10;
/** The poll interval. A standby gets no notification of new turns. */
const tickMs = 50;
/**
 * After SIGTERM or SIGINT, listeners are refused for this long. A program that is still running by then did not mean to
 * end.
 */
const endingMs = 30_000;
const checkMs = 1_000;
/** A node that cannot answer for so long ends the requests, so that pages know that they are out of date. */
const unavailableTimeoutMs = 2_000;
/** The share of the time for quick queries and for sending. It shrinks from 100 turns a second on: writes come first. */
const shareAt = (turnsPerSecond: number): number => Math.max(0.06, Math.min(0.2, 20 / turnsPerSecond));

export class Listeners {
  readonly #edge: LiveEdge;
  readonly #open = new Set<LiveListener>();
  readonly #questions: LiveQuestions;
  /** The memory of queries and their latest answers. `#ports` has the memory of unread events. */
  readonly #queryMemory: LiveMemory;
  readonly #ports: ListenerPorts;
  readonly #noteFull: (note: Note) => void;
  #timer: NodeJS.Timeout | undefined;
  /** The durable turn when all queries were last asked. */
  #round = { turn: 0, atMs: 0 };
  #checked = { turn: 0, atMs: 0 };
  #answeredMs = 0;
  #isRefreshDue = false;
  #isShortOfMemory = false;
  #turnedAway = 0;
  #forgetSignals: (() => void) | undefined;
  #endingUntilMs = 0;

  constructor(edge: LiveEdge) {
    const { node, memory, limits, answerOf, labelOf, onNote } = edge;
    const needsOwner = (): boolean => edge.hasLists && edge.isStandby();
    this.#edge = edge;
    this.#noteFull = rareNotes(onNote, { maxIntervalMs: 600_000 });
    this.#queryMemory = new LiveMemory(memory, limits.maxBodiesBytes / 5);
    this.#questions = new LiveQuestions({ node, answerOf, memory: this.#queryMemory, labelOf, needsOwner, onNote });
    this.#ports = {
      questions: this.#questions,
      memory: new LiveMemory(memory, limits.maxBodiesBytes / 4),
      onShortage: () => {
        this.#isShortOfMemory = true;
      },
      onEnd: (listener) => {
        if (this.#open.delete(listener) && this.#open.size === 0) this.#stopWatching();
      },
    };
  }

  get figures(): LiveFigures {
    const { size, runs, slowRuns, quick, slow } = this.#questions;
    return {
      listeners: this.#open.size,
      questions: size,
      runs,
      slowRuns,
      turnedAway: this.#turnedAway,
      spentMs: quick.spentMs + slow.spentMs,
      bytes: this.#queryMemory.usedBytes + this.#ports.memory.usedBytes,
    };
  }

  /** Errors: MK_HELD_BACK at a limit. */
  add(exchange: HttpExchange, listening: ListenRequest): void {
    if (performance.now() < this.#endingUntilMs) {
      const { headers, ...answer } = orComeAgain(
        exchange,
        this.#edge.refusal(new MaceKenError("MK_HELD_BACK", "the process was asked to end")),
      );
      return exchange.answer({ ...answer, headers: [...headers, "connection", "close"] });
    }
    const subscriptions = listening.questions.flatMap(({ subscription }) =>
      "text" in subscription ? [] : [subscription],
    );
    const unavailableReason = this.#whyUnavailable(subscriptions.map(({ service }) => service));
    if (unavailableReason !== undefined) throw new MaceKenError("MK_HELD_BACK", unavailableReason);
    this.#requireCapacity(subscriptions);
    // The timers that start here serve all listeners, so they must not keep the async context of the first.
    enterEmptyContext(() => {
      if (this.#open.size === 0) this.#startWatching();
      this.#open.add(new LiveListener(exchange, listening, this.#ports));
    });
  }

  /** Why one of these services cannot answer although this process can: the service's part is unreachable. */
  #whyUnavailable(services: readonly string[]): string | undefined {
    const { parts } = this.#edge.node;
    return services
      .map((service) => parts?.whyUnavailable(service))
      .find((unavailableReason) => unavailableReason !== undefined);
  }

  /** Rises whenever an answer may have changed. */
  #version(): number {
    const { node } = this.#edge;
    return node.turn() + (node.parts?.changes() ?? 0);
  }

  #requireCapacity(subscriptions: readonly Subscription[]): void {
    const { maxListeners, maxLiveQuestions } = this.#edge.limits;
    const added = this.#questions.countNew(subscriptions);
    let why: string;
    if (this.#open.size >= maxListeners) why = `${maxListeners} clients listen to live questions, which is the limit`;
    else if (this.#questions.size + added > maxLiveQuestions)
      why = `clients would listen to more than ${maxLiveQuestions} different live questions, which is the limit`;
    else if (added > 0 && !this.#queryMemory.hasRoom(0))
      why = "live questions use all the memory that is reserved for them";
    else return;
    this.#turnedAway++;
    this.#noteFull({ level: "warn", code: "MK_HELD_BACK", message: `a listener was turned away: ${why}` });
    throw new MaceKenError("MK_HELD_BACK", why);
  }

  endAll(): void {
    for (const listener of this.#open) listener.end();
  }

  #startWatching(): void {
    const { node } = this.#edge;
    this.#answeredMs = performance.now();
    this.#round = { turn: this.#version(), atMs: 0 };
    this.#checked = { turn: node.turn(), atMs: this.#answeredMs };
    this.#timer = setInterval(() => this.#tick(), tickMs).unref();
    node.watch(() => this.#isRefreshDue || this.#refresh());
    this.#forgetSignals = onEndingSignal(() => {
      this.#endingUntilMs = performance.now() + endingMs;
      this.endAll();
    });
  }

  #stopWatching(): void {
    clearInterval(this.#timer);
    this.#forgetSignals?.();
    this.#edge.node.watch(undefined);
  }

  /** Asks all queries again if the node has changed, after the work that waits. */
  #refresh(): void {
    const turn = this.#version();
    if (turn === this.#round.turn) return;
    const nowMs = performance.now();
    if (nowMs - this.#round.atMs >= betweenRoundsMs) {
      this.#round = { turn, atMs: nowMs };
      this.#questions.quick.add(this.#askAll);
      return;
    }
    this.#isRefreshDue = true;
    setTimeout(() => {
      this.#isRefreshDue = false;
      this.#refresh();
    }, betweenRoundsMs).unref();
  }

  readonly #askAll = (): void => this.#questions.askAll();

  #tick(): void {
    const nowMs = performance.now();
    if (!this.#isRefreshDue) this.#refresh();
    if (this.#edge.unavailableReason() === undefined) {
      this.#answeredMs = nowMs;
      this.#questions.askRefused();
    } else if (nowMs - this.#answeredMs > unavailableTimeoutMs) this.endAll();
    if (nowMs - this.#checked.atMs < checkMs) return;
    const turn = this.#edge.node.turn();
    this.#questions.quick.share = shareAt((1000 * Math.abs(turn - this.#checked.turn)) / (nowMs - this.#checked.atMs));
    this.#checked = { turn, atMs: nowMs };
    const isShort = this.#isShortOfMemory;
    this.#isShortOfMemory = false;
    const hasParts = this.#edge.node.parts !== undefined;
    for (const listener of this.#open)
      if (hasParts && this.#whyUnavailable(listener.services) !== undefined) listener.end();
      else listener.check(nowMs, isShort);
  }
}
