/**
 * One stream of server-sent events: its live queries, the answers that its client has, and the format of the events.
 * Each answer is complete, so under backpressure a slow client gets nothing until it has read, and then only the latest
 * answers.
 */
import { performance } from "node:perf_hooks";
import type { AnswerStream, HttpExchange } from "../http/http-exchange.ts";
import { eventHeaders, retryField } from "../http/http-live.ts";
import type { LiveAnswer } from "./live-answer.ts";
import type { LiveMemory } from "./live-memory.ts";
import type { UserQuestion, Subscription, LiveQuestions, QuestionListener } from "./live-questions.ts";

/**
 * The lifetime of a stream. The client then reconnects, and is authenticated again. Jitter keeps clients from
 * reconnecting together.
 */
const lifeMs = (): number => 48_000 + 12_000 * Math.random();
/** A client that hears nothing for much longer knows that the connection is dead. */
const heartbeatMs = 10_000;
/** How long a poll waits for all its answers. */
const pollMs = 10_000;
/** How long a standby waits for a turn that the client knows. After a restore it may never come. */
const catchUpMs = 5_000;

export interface ListenRequest {
  /**
   * "single": one query, for EventSource and curl. "page": events that name queries by their positions. "poll": one
   * such event.
   */
  readonly kind: "single" | "page" | "poll";
  /**
   * The queries, each with the version of the answer that the client has. A query that `authenticate` has refused has
   * its answer instead.
   */
  readonly questions: readonly {
    readonly subscription: Subscription | LiveAnswer;
    readonly version: string | undefined;
  }[];
  /** Answers from before this turn are not sent. */
  readonly turn: number;
  /** In a part of a node: the turn that events name, since all answers are newer than the request. */
  readonly shownTurn?: number | undefined;
}

export interface ListenerPorts {
  readonly questions: LiveQuestions;
  readonly memory: LiveMemory;
  /** Called when there is no memory for the listener's next event. */
  onShortage(): void;
  onEnd(listener: LiveListener): void;
}

/** One query of this stream, with the version of the answer that the client has. */
interface Watch {
  readonly asked: Pick<UserQuestion, "answer" | "run" | "turn">;
  version: string | undefined;
  /** Whether an event of this request has named the query. */
  isSent: boolean;
}

export class LiveListener implements QuestionListener {
  readonly #ports: ListenerPorts;
  readonly #kind: ListenRequest["kind"];
  readonly #exchange: HttpExchange;
  readonly #stream: AnswerStream | undefined;
  readonly #asked: UserQuestion[] = [];
  readonly #watches: Watch[];
  /** Runs of queries are numbered. Those up to this number began before the request came, so their answers may be stale. */
  readonly #lastRun: number;
  readonly #sinceMs = performance.now();
  readonly #untilMs: number;
  readonly #shownTurn: number | undefined;
  #minTurn: number;
  #unsentQueries: number;
  #sentMs = this.#sinceMs;
  #unreadBytes = 0;
  #waitsForMemory = false;
  #isOver = false;

  constructor(exchange: HttpExchange, { kind, questions, turn, shownTurn }: ListenRequest, ports: ListenerPorts) {
    this.#ports = ports;
    this.#kind = kind;
    this.#exchange = exchange;
    this.#lastRun = ports.questions.runs;
    this.#shownTurn = shownTurn;
    this.#minTurn = turn;
    this.#untilMs = this.#sinceMs + (kind === "poll" ? pollMs : lifeMs());
    this.#unsentQueries = questions.length;
    this.#watches = questions.map(({ subscription, version }) => {
      if ("text" in subscription)
        return { asked: { answer: subscription, run: Infinity, turn: Infinity }, version, isSent: false };
      const asked = ports.questions.add(subscription, this);
      this.#asked.push(asked);
      return { asked, version, isSent: false };
    });
    if (this.#asked.length < questions.length) this.#sendSoon();
    if (kind === "poll") return;
    this.#stream = exchange.stream(eventHeaders, { drained: () => this.#drained(), closed: () => this.end() });
    this.#write(kind === "single" ? `${retryField}\n` : ":\n\n");
  }

  get services(): string[] {
    return this.#asked.map(({ question }) => question.subscription.service);
  }

  onAnswer(_: UserQuestion, isChanged: boolean): void {
    if (isChanged || this.#unsentQueries > 0) this.#sendSoon();
  }

  #sendSoon(): void {
    if (!this.#isOver && this.#unreadBytes === 0) this.#ports.questions.quick.add(this.#send, this.#unsentQueries > 0);
  }

  #isCurrent({ asked }: Watch): boolean {
    return asked.run > this.#lastRun && asked.turn >= this.#minTurn;
  }

  readonly #send = (): void => {
    if (this.#unreadBytes > 0) return;
    if (this.#kind === "poll" && !this.#watches.every((watch) => this.#isCurrent(watch))) return;
    const news = this.#unsentAnswers();
    if (news.length === 0 && this.#kind !== "poll") return;
    this.#waitsForMemory = !this.#fits(news);
    if (this.#waitsForMemory) return this.#ports.onShortage();
    if (this.#kind === "poll") return this.end();
    this.#write(this.#kind === "single" ? singleEvent(news[0]!) : this.#pageEvent(news));
    for (const watch of news) {
      watch.version = watch.asked.answer!.version;
      if (!watch.isSent) this.#unsentQueries--;
      watch.isSent = true;
    }
  };

  #fits(news: readonly Watch[]): boolean {
    return this.#ports.memory.hasRoom(
      news.reduce((sum, { asked, version }) => sum + lengthOf(asked.answer!, version), 0),
    );
  }

  #unsentAnswers(): Watch[] {
    return this.#watches.filter(
      (watch) => this.#isCurrent(watch) && (!watch.isSent || watch.version !== watch.asked.answer!.version),
    );
  }

  /**
   * Formats `[turn, [position, version, status, value or error], …]`, with the position alone if the client has the
   * answer. All answers that the client has now have seen `turn`, which is 0 while some are missing.
   */
  #pageEvent(news: readonly Watch[]): string {
    let turn = Number.MAX_SAFE_INTEGER;
    for (const watch of this.#watches) turn = Math.min(turn, this.#isCurrent(watch) ? watch.asked.turn : 0);
    let event = `data: [${this.#asked.length === 0 || turn === 0 ? 0 : (this.#shownTurn ?? turn)}`;
    for (const watch of news) {
      const { version, status, text } = watch.asked.answer!;
      event += `,[${this.#watches.indexOf(watch)}${version === watch.version ? "" : `,"${version}",${status},${text}`}]`;
    }
    return `${event}]\n\n`;
  }

  #write(text: string): void {
    this.#sentMs = performance.now();
    if (this.#stream!.write(text)) return;
    this.#unreadBytes = Buffer.byteLength(text);
    this.#ports.memory.count(this.#unreadBytes);
  }

  #drained(): void {
    if (this.#unreadBytes === 0) return;
    this.#ports.memory.count(-this.#unreadBytes);
    this.#unreadBytes = 0;
    this.#sendSoon();
  }

  /** Call it about once a second. `isShort` says that other listeners wait for memory. */
  check(nowMs: number, isShort: boolean): void {
    const isBehind = this.#unreadBytes > 0;
    if (nowMs > this.#untilMs || (isShort && isBehind && nowMs - this.#sentMs > 2_000)) return this.end();
    if (!isBehind && this.#stream !== undefined && nowMs - this.#sentMs > heartbeatMs)
      this.#ports.questions.quick.add(this.#heartbeat, true);
    const givesUp = this.#minTurn > 0 && nowMs - this.#sinceMs > catchUpMs;
    if (givesUp) this.#minTurn = 0;
    if (givesUp || this.#waitsForMemory) this.#sendSoon();
  }

  readonly #heartbeat = (): void => {
    if (this.#unreadBytes === 0) this.#write(":\n\n");
  };

  /** Ends the request. The client reconnects. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const { questions, onEnd } = this.#ports;
    if (this.#stream !== undefined) this.#stream.end();
    else {
      const news = this.#unsentAnswers();
      const body = this.#fits(news) ? this.#pageEvent(news) : "";
      this.#exchange.answer({ status: 200, headers: eventHeaders, body });
    }
    this.#drained();
    questions.quick.delete(this.#send);
    questions.quick.delete(this.#heartbeat);
    for (const asked of this.#asked) questions.remove(asked, this);
    onEnd(this);
  }
}

function lengthOf({ version, text }: LiveAnswer, known: string | undefined): number {
  return version === known ? 0 : text.length;
}

/** The id is the turn and the version. An EventSource sends it when it asks again. */
function singleEvent({ asked, version: known }: Watch): string {
  const { version, status, text } = asked.answer!;
  if (version === known) return ":\n\n";
  return `id: ${asked.turn} ${version}\n${status === 200 ? "" : "event: refused\n"}data: ${text}\n\n`;
}
