/**
 * Live queries: read-only messages that run again whenever the node has changed. The kernel holds an answer back until
 * the state that it has read is durable (K2). One run serves all users of a query, unless the handler reads its sender.
 * Slow queries have their own share of the time, so they delay neither turns nor quick queries for long. Sends nothing.
 *
 * In the names, a *question* is such a query, and a *listener* is an open request that waits for its answers.
 */
import { performance } from "node:perf_hooks";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import type { LiveNode } from "../http/http-live.ts";
import { statusOf } from "../http/http-errors.ts";
import { decodeArgumentValues, encodeArgumentValues } from "../http/http-protocol.ts";
import type { Target } from "../http/http-request.ts";
import { liveAnswer, type AnswerOf, type LiveAnswer } from "./live-answer.ts";
import type { LiveMemory } from "./live-memory.ts";
import { TokenBucketQueue, type ThrottledJob } from "./token-bucket-queue.ts";

const slowMs = 20;
/** For so long after a slow run, new queries for the same message count as slow. */
const suspectMs = 60_000;
/** Each failure of a handler is noted, so a failed run is charged this time, which throttles the query. */
const failureMs = 100;

export interface Subscription extends Target {
  /** The arguments as JSON. Each run gets its own copy of them and of the user, because a handler may change both. */
  readonly args: string;
  readonly caller: Caller | undefined;
}

export interface QuestionListener {
  /** Called after each run of the query. */
  onAnswer(asked: UserQuestion, isChanged: boolean): void;
  /** Ends the request, so that its client connects again. */
  end(): void;
}

/** A message with its arguments. */
interface Question {
  readonly key: string;
  readonly subscription: Subscription;
  /** For people, such as `orders.list`. */
  readonly name: string;
  readonly users: Map<string, UserQuestion>;
  /** Whether the handler may have read its sender in its last run, so that each user needs a separate run. */
  isPersonal: boolean;
  /** How many of its last runs were slow; undefined before the first. */
  slowRuns: number | undefined;
}

/** A query of one user. */
export interface UserQuestion {
  readonly question: Question;
  /** The caller, encoded: two with the same id may have different rights. */
  readonly user: string;
  readonly listeners: Set<QuestionListener>;
  readonly job: ThrottledJob;
  answer: KeptAnswer | undefined;
  /** The number of the run that gave the answer, and the last turn that this run has certainly seen. */
  run: number;
  turn: number;
  isRunning: boolean;
  /** Whether the query must run again when the present run is over. */
  isWanted: boolean;
}

type KeptAnswer = LiveAnswer & { holders?: number };

interface Run {
  readonly number: number;
  readonly turn: number;
  isPersonal: boolean;
  tookMs: number;
}

export interface QuestionsOptions {
  readonly node: LiveNode;
  readonly answerOf: AnswerOf;
  readonly memory: LiveMemory;
  readonly labelOf: (service: string) => string;
  /** Whether waiting may not help a refused query, because this is a standby and does not read lists. */
  needsOwner(): boolean;
  onNote(note: Note): void;
}

export class LiveQuestions {
  readonly quick = new TokenBucketQueue(0.2, 50);
  readonly slow = new TokenBucketQueue(0.1, slowMs);
  /** Different queries, counted for each user. */
  size = 0;
  runs = 0;
  slowRuns = 0;
  readonly #options: QuestionsOptions;
  readonly #questions = new Map<string, Question>();
  /** The messages that were slow lately, by name. The program's handlers bound the size of this map. */
  readonly #slowMessages = new Map<string, { atMs: number; readonly note: (note: Note) => void }>();
  /** The queries that got 503, and are retried at the next tick. */
  readonly #refused = new Set<UserQuestion>();

  constructor(options: QuestionsOptions) {
    this.#options = options;
  }

  /** Counts the subscriptions that have no listener yet. */
  countNew(subscriptions: readonly Subscription[]): number {
    return subscriptions.filter((each) => this.#questions.get(keyOf(each))?.users.has(userOf(each)) !== true).length;
  }

  /** The query is asked soon, also if it has an answer: that may be from before the listener's last write. */
  add(subscription: Subscription, listener: QuestionListener): UserQuestion {
    const key = keyOf(subscription);
    let question = this.#questions.get(key);
    if (question === undefined) {
      const name = `${this.#options.labelOf(subscription.service)}.${subscription.method}`;
      question = { key, subscription, name, users: new Map(), isPersonal: false, slowRuns: undefined };
      this.#questions.set(key, question);
    }
    const user = userOf(subscription);
    const asked = question.users.get(user) ?? this.#addUser(question, user);
    asked.listeners.add(listener);
    this.ask(asked, true);
    return asked;
  }

  #addUser(question: Question, user: string): UserQuestion {
    const asked: UserQuestion = {
      question,
      user,
      listeners: new Set(),
      job: (work) => this.#run(asked, work),
      answer: undefined,
      run: 0,
      turn: 0,
      isRunning: false,
      isWanted: false,
    };
    question.users.set(user, asked);
    this.size++;
    this.#options.memory.count(bytesOf(asked));
    return asked;
  }

  remove(asked: UserQuestion, listener: QuestionListener): void {
    if (!asked.listeners.delete(listener) || asked.listeners.size > 0) return;
    const { question } = asked;
    const [first] = question.users.values();
    this.#cancel(asked);
    this.#keep(asked, undefined);
    this.size--;
    this.#options.memory.count(-bytesOf(asked));
    question.users.delete(asked.user);
    const [other] = question.users.values();
    if (other === undefined) this.#questions.delete(question.key);
    // The run of the removed user may have been meant to serve all users.
    else if (!question.isPersonal && asked === first) this.ask(other, true);
  }

  askAll(): void {
    for (const { users, isPersonal } of this.#questions.values())
      for (const asked of users.values()) {
        this.ask(asked);
        if (!isPersonal) break;
      }
  }

  askRefused(): void {
    for (const asked of this.#refused) this.ask(asked);
    this.#refused.clear();
  }

  /** Schedules a run. If the answer is the same for all users, the query runs as the first of them. */
  ask(wanted: UserQuestion, isUrgent = false): void {
    const { question } = wanted;
    const asked = question.isPersonal ? wanted : question.users.values().next().value!;
    if (asked.isRunning) asked.isWanted = true;
    else this.#queueFor(question).add(asked.job, isUrgent);
  }

  #cancel(asked: UserQuestion): void {
    this.quick.delete(asked.job);
    this.slow.delete(asked.job);
    this.#refused.delete(asked);
  }

  #queueFor({ slowRuns, name }: Question): TokenBucketQueue {
    const isSlow =
      slowRuns === undefined
        ? performance.now() - (this.#slowMessages.get(name)?.atMs ?? -Infinity) < suspectMs
        : slowRuns > 0;
    return isSlow ? this.slow : this.quick;
  }

  #run(asked: UserQuestion, work: TokenBucketQueue): void {
    const { question } = asked;
    // The query's message has turned out to be slow while the job was queued.
    if (work === this.quick && this.#queueFor(question) === this.slow) return this.ask(asked, asked.run === 0);
    this.#cancel(asked);
    asked.isRunning = true;
    const { node } = this.#options;
    const { service, method, args } = question.subscription;
    const run: Run = { number: ++this.runs, turn: node.executed(), isPersonal: true, tookMs: 0 };
    const beginMs = performance.now();
    node.read(
      {
        service,
        method,
        args: JSON.parse(args) as unknown[],
        caller: asked.user === "" ? undefined : (decodeArgumentValues(Buffer.from(asked.user, "latin1"))[0] as Caller),
        via: "http",
        mustRead: "live",
        accepts: (_, sawSender) => {
          run.isPersonal = sawSender;
          return undefined;
        },
      },
      // The answer is processed in a later job, so that answers to writes go first.
      (outcome) => work.add(() => this.#finish(asked, run, outcome, work), true),
    );
    run.tookMs = performance.now() - beginMs;
    // Mark the message as slow now, before another query of it starts in the quick queue.
    if (run.tookMs > slowMs) this.#markSlow(question.name, run.tookMs, work);
  }

  #finish(asked: UserQuestion, run: Run, outcome: Outcome<unknown>, work: TokenBucketQueue): void {
    const { question, isWanted } = asked;
    asked.isRunning = asked.isWanted = false;
    if (asked.listeners.size === 0) return;
    if (!outcome.ok && statusOf(outcome.error) === 503) return this.#postpone(asked);
    const beginMs = performance.now();
    const answer = this.#answerTo(asked, outcome);
    const textMs = performance.now() - beginMs;
    if (textMs > slowMs) this.#markSlow(question.name, textMs, work);
    this.#recordRunTime(question, run.tookMs + textMs, answer.status === 500);
    const wasPersonal = question.isPersonal;
    question.isPersonal = run.isPersonal || !outcome.ok;
    for (const each of question.isPersonal ? [asked] : question.users.values()) this.#give(each, answer, run);
    if (question.isPersonal && !wasPersonal)
      for (const other of question.users.values()) if (other !== asked) this.ask(other, other.run === 0);
    if (isWanted) this.ask(asked, true);
  }

  /** The node is overloaded or in a handover, or the service is locked, or a list is not ready. Listeners keep their last answers. */
  #postpone(asked: UserQuestion): void {
    this.#refused.add(asked);
    // The next connection of each client may reach the owner.
    if (this.#options.needsOwner()) for (const listener of [...asked.listeners]) listener.end();
  }

  #answerTo({ answer: before, question }: UserQuestion, outcome: Outcome<unknown>): LiveAnswer {
    const { answerOf, memory } = this.#options;
    const answer = liveAnswer(answerOf(outcome), before);
    if (memory.hasRoom(answer.text.length - (before?.text.length ?? 0))) return answer;
    const error = new MaceKenError(
      "MK_TOO_LARGE",
      `the answer of ${question.name} does not fit into the memory that is left for live answers`,
      { remedy: "Let live questions answer with less, such as one page of a list." },
    );
    return liveAnswer(answerOf({ ok: false, error }), before);
  }

  #give(asked: UserQuestion, answer: LiveAnswer, { number, turn }: Run): void {
    if (number < asked.run) return;
    const isChanged = asked.answer?.version !== answer.version;
    if (isChanged) this.#keep(asked, answer);
    asked.run = number;
    asked.turn = turn;
    for (const listener of asked.listeners) listener.onAnswer(asked, isChanged);
  }

  /** An answer that many users share counts once. */
  #keep(asked: UserQuestion, answer: KeptAnswer | undefined): void {
    const { memory } = this.#options;
    const before = asked.answer;
    if (before !== undefined) {
      before.holders!--;
      if (before.holders === 0) memory.count(-before.text.length);
    }
    if (answer !== undefined) {
      answer.holders = (answer.holders ?? 0) + 1;
      if (answer.holders === 1) memory.count(answer.text.length);
    }
    asked.answer = answer;
  }

  /** Marks a message as slow, and moves the time that it took to the slow queue's budget. */
  #markSlow(name: string, tookMs: number, work: TokenBucketQueue): void {
    work.charge(-tookMs);
    this.slow.charge(tookMs);
    const known = this.#slowMessages.get(name);
    const note = known?.note ?? rareNotes(this.#options.onNote, { maxIntervalMs: 3_600_000 });
    this.#slowMessages.set(name, { atMs: performance.now(), note });
  }

  #recordRunTime(question: Question, tookMs: number, hasFailed: boolean): void {
    if (hasFailed) this.slow.charge(failureMs);
    if (tookMs <= slowMs) {
      question.slowRuns = hasFailed ? 1 : 0;
      return;
    }
    const { name } = question;
    this.slowRuns++;
    question.slowRuns = (question.slowRuns ?? 0) + 1;
    // A single slow run may be due to garbage collection.
    if (question.slowRuns < 2) return;
    if (!this.#slowMessages.has(name)) this.#markSlow(name, 0, this.slow);
    const ms = Math.round(tookMs);
    this.#slowMessages.get(name)!.note({
      level: "warn",
      code: "MK_TURN_SLOW",
      message: `the live question ${name} ran for ${ms} ms and blocked everything else, so it is asked less often`,
      fields: { handler: name, ms, remedy: "Let it answer with less, or keep its result in a field." },
    });
  }
}

function keyOf({ service, method, args }: Subscription): string {
  return `${JSON.stringify([service, method])}${args}`;
}

function userOf({ caller }: Subscription): string {
  return caller === undefined ? "" : encodeArgumentValues([caller], "the user").toString("latin1");
}

function bytesOf({ question, user }: UserQuestion): number {
  return 2 * question.key.length + user.length;
}
