/**
 * Live queries: read-only messages that run again when what they have read has changed (turn/state/live-reads.ts). The
 * kernel holds an answer back until the state that it has read is durable (K2). One run serves all users of a query, unless the handler reads its sender.
 * Slow queries have their own share of the time, so they delay neither turns nor quick queries for long. Owners take turns within each
 * share. Sends nothing.
 *
 * In the names, a *question* is such a query, and a *listener* is an open request that waits for its answers.
 */
import { performance } from "node:perf_hooks";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import type { LiveEdge } from "../http/http-live.ts";
import { estimateJsonLength } from "../http/http-answer.ts";
import { defaultHttpLimits } from "../http/http-limits.ts";
import { statusOf } from "../http/http-errors.ts";
import { decodeArgumentValues, encodeArgumentValues } from "../http/http-protocol.ts";
import type { Target } from "../http/http-request.ts";
import { FieldCache } from "./field-cache.ts";
import { liveAnswer, outageOf, type LiveAnswer } from "./live-answer.ts";
import { TokenBucketQueue, type ThrottledJob } from "./token-bucket-queue.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";
import { ChurnMap } from "../../base/collections/churn-map.ts";

const slowMs = 20;
/** For so long after a slow run, new queries for the same message and owner count as slow. */
const suspectMs = 60_000;
const maxSlowMarks = 10_000;
/** Each failure of a handler is noted, so a failed run is charged this time, which throttles the query. */
const failureMs = 100;
/** An answer may also depend on the clock or on a module's variable. So a query whose last run is this old runs again. */
const refreshMs = 10_000;
/** The same for a query whose last refresh has found another answer. */
const volatileRefreshMs = 1_000;
/** Listeners are told of a query that has got 503 for this long. */
const outageAfterMs = 2_000;
/**
 * The quick queue gets the time of so many jobs for each service that has changed. A run, its answer and its event are
 * three jobs, so the token bucket throttles only the fan-out of a change to many queries and listeners.
 */
const grantedJobsPerService = 6;

export interface Subscription extends Target {
  /** The arguments as JSON. Each run gets its own copy of them and of the user, because a handler may change both. */
  readonly args: string;
  /** The positions of the arguments that the page has skipped. */
  readonly skipped?: readonly number[] | undefined;
  readonly caller: Caller | undefined;
}

export interface QuestionListener {
  /** Called after each run of the query. */
  onAnswer(isChanged: boolean): void;
  /** Called when only another process of the node can answer the query. */
  onMisrouted(): void;
}

/** A message with its arguments. */
interface Question {
  readonly key: string;
  readonly subscription: Subscription;
  /** For people, such as `orders.list`. */
  readonly name: string;
  readonly owner: string;
  readonly users: LinkedMap<string, UserQuestion>;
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
  /** The run that gave the answer. It may be that of another user. */
  run: QuestionRun | undefined;
  /** What this user's last run has read. */
  read: LiveRead | undefined;
  /** Why the answer may be out of date. */
  outage: LiveAnswer | undefined;
  /** Since when its runs get 503. */
  refusedSinceMs: number | undefined;
  isRunning: boolean;
  /** Whether the query must run again when the present run is over. */
  isWanted: boolean;
}

type KeptAnswer = LiveAnswer & { holders?: number };

export interface QuestionRun {
  readonly number: number;
  /** The last turn that the run has certainly seen. */
  readonly turn: number;
  readonly read: LiveRead;
  /** The queue that has started it. */
  readonly work: TokenBucketQueue;
  /** Whether nothing but its age has caused the run. */
  readonly isRefresh: boolean;
  isPersonal: boolean;
  tookMs: number;
}

export class LiveQuestions {
  readonly quick = new TokenBucketQueue(0.2, 50);
  readonly slow = new TokenBucketQueue(0.1, slowMs);
  /** For refreshes and heartbeats, so that many idle listeners take no time from those whose answers change. */
  readonly background = new TokenBucketQueue(0.05, slowMs);
  /** Different queries, counted for each user. */
  size = 0;
  runs = 0;
  slowRuns = 0;
  /** The outcomes that wait for `#finish`. */
  readonly #unfinished = { count: 0, length: 0 };
  readonly #options: LiveEdge;
  readonly #fields: FieldCache;
  readonly #questions = new ChurnMap<string, Question>();
  /** When a message was last slow for an owner, the earliest first. */
  readonly #slowMarks = new LinkedMap<string, number>();
  /** By the name of the message. The program's handlers bound the size of this map. */
  readonly #slowNotes = new Map<string, (note: Note) => void>();
  /** The queries that got 503, and are retried at the next tick. */
  readonly #refused = new Set<UserQuestion>();
  /** The queries whose data have changed since their last runs. */
  readonly #changed = new Set<UserQuestion>();
  /** When queries are refreshed, the earliest first. Each interval has its own map, which keeps that order. */
  readonly #refreshes = new LinkedMap<UserQuestion, number>();
  readonly #volatileRefreshes = new LinkedMap<UserQuestion, number>();

  /** `options.memory` is the share of live queries in the edge's memory. */
  constructor(options: LiveEdge) {
    this.#options = options;
    this.#fields = new FieldCache(options.answerOf, (bytes) => options.memory.hasRoom(bytes));
  }

  /** Whether somebody listens to this query as the same user. */
  has(subscription: Subscription): boolean {
    return this.#questions.get(keyOf(subscription))?.users.has(userOf(subscription)) === true;
  }

  /** The last turn that the answer of this run shows. It rises as long as nothing changes what the run has read. */
  turnOf({ turn, read }: QuestionRun): number {
    return read.isWatching ? Math.max(turn, this.#options.node.turn()) : turn;
  }

  /** The query is asked soon, also if it has an answer: that may be from before the listener's last write. */
  add(subscription: Subscription, listener: QuestionListener): UserQuestion {
    const key = keyOf(subscription);
    let question = this.#questions.get(key);
    if (question === undefined) {
      const name = `${this.#options.labelOf(subscription.service)}.${subscription.method}`;
      const owner = this.#options.ownerOf(subscription.service);
      question = { key, subscription, name, owner, users: new LinkedMap(), isPersonal: false, slowRuns: undefined };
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
      run: undefined,
      read: undefined,
      outage: undefined,
      refusedSinceMs: undefined,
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
    const first = question.users.first?.value;
    this.#cancel(asked);
    this.#keep(asked, undefined);
    this.#fields.forget(asked);
    this.size--;
    this.#options.memory.count(-bytesOf(asked));
    question.users.delete(asked.user);
    const other = question.users.first?.value;
    if (other === undefined) this.#questions.delete(question.key);
    // The run of the removed user may have been meant to serve all users.
    else if (!question.isPersonal && (asked === first || asked.read !== undefined)) this.ask(other, true);
  }

  get hasChanged(): boolean {
    return this.#changed.size > 0;
  }

  /** `maxGrantMs` limits the time that the quick queue gets beyond its share. */
  askChanged(maxGrantMs: number): void {
    const services = new Set<string>();
    for (const asked of this.#changed) {
      services.add(asked.question.subscription.service);
      this.ask(asked);
    }
    this.#changed.clear();
    this.quick.grant(Math.min(maxGrantMs, services.size * grantedJobsPerService * this.quick.meanJobMs));
  }

  refreshOld(nowMs: number): void {
    for (const refreshes of [this.#volatileRefreshes, this.#refreshes])
      for (const [asked, dueMs] of refreshes) {
        if (dueMs > nowMs) break;
        refreshes.delete(asked);
        // Another user's run may serve this one by now.
        const isRunner = asked.question.isPersonal || asked === asked.question.users.first?.value;
        if (isRunner) this.background.add(asked.question.owner, asked.job);
        else this.ask(asked);
      }
  }

  askRefused(): void {
    for (const asked of this.#refused) this.ask(asked);
    this.#refused.clear();
  }

  /** Schedules a run. If the answer is the same for all users, the query runs as the first of them. */
  ask(wanted: UserQuestion, isUrgent = false): void {
    const { question } = wanted;
    const asked = question.isPersonal ? wanted : question.users.first!.value;
    if (asked.isRunning) asked.isWanted = true;
    else this.#queueFor(question).add(asked.question.owner, asked.job, isUrgent);
  }

  /** Cancels all that would start a run. */
  #cancel(asked: UserQuestion): void {
    this.quick.delete(asked.question.owner, asked.job);
    this.slow.delete(asked.question.owner, asked.job);
    this.background.delete(asked.question.owner, asked.job);
    this.#refused.delete(asked);
    this.#changed.delete(asked);
    this.#refreshes.delete(asked);
    this.#volatileRefreshes.delete(asked);
    asked.read?.cancel();
  }

  /** Tells the listeners why the query has no answer for now. Its next answer ends the outage. */
  setOutage(asked: UserQuestion, error: unknown): void {
    if (asked.outage !== undefined) return;
    asked.outage = outageOf(this.#options.answerOf({ ok: false, error: error as MaceKenError }));
    for (const listener of asked.listeners) listener.onAnswer(true);
  }

  #queueFor(question: Question): TokenBucketQueue {
    const { slowRuns } = question;
    const isSlow =
      slowRuns === undefined
        ? performance.now() - (this.#slowMarks.get(markOf(question)) ?? -Infinity) < suspectMs
        : slowRuns > 0;
    return isSlow ? this.slow : this.quick;
  }

  #run(asked: UserQuestion, work: TokenBucketQueue): void {
    const { question } = asked;
    // The query's message has turned out to be slow while the job was queued.
    if (work !== this.slow && this.#queueFor(question) === this.slow) return this.ask(asked, asked.run === undefined);
    const isRefresh = work === this.background && asked.read?.isWatching === true;
    this.#cancel(asked);
    asked.isRunning = true;
    const { node } = this.#options;
    const { service, method, args, skipped } = question.subscription;
    const read = new LiveRead(() => this.#changed.add(asked));
    asked.read = read;
    const run: QuestionRun = {
      number: ++this.runs,
      turn: node.executed(),
      read,
      work,
      isRefresh,
      isPersonal: true,
      tookMs: 0,
    };
    const beginMs = performance.now();
    node.read(
      {
        service,
        method,
        args: JSON.parse(args) as unknown[],
        skipped,
        caller: asked.user === "" ? undefined : (decodeArgumentValues(Buffer.from(asked.user, "latin1"))[0] as Caller),
        via: "http",
        mustRead: read,
        accepts: (_, sawSender) => {
          run.isPersonal = sawSender;
          return undefined;
        },
      },
      (outcome) => {
        if (read.turnMs !== undefined) this.#chargeRun(question, run, read.turnMs);
        this.#finishSoon(asked, run, outcome);
      },
    );
    // The call may have run the turns of other requests, and may have left its own for later.
    const callMs = performance.now() - beginMs;
    work.charge(-callMs);
    this.#chargeRun(question, run, read.turnMs ?? callMs);
  }

  /** Charges the time of a run, as far as that has not been done. */
  #chargeRun(question: Question, run: QuestionRun, tookMs: number): void {
    const addedMs = tookMs - run.tookMs;
    if (addedMs <= 0) return;
    run.tookMs = tookMs;
    run.work.charge(addedMs);
    // Mark the message as slow now, before another query of it starts in the quick queue.
    if (tookMs > slowMs) this.#markSlow(question, addedMs, run.work);
  }

  /** An outcome is processed in a later job of the quick queue, so that answers to writes go first, unless too much waits in the heap already. */
  #finishSoon(asked: UserQuestion, run: QuestionRun, outcome: Outcome<unknown>): void {
    const { maxDepth, maxJsonTextLength } = defaultHttpLimits;
    const unfinished = this.#unfinished;
    // One outcome may always wait, so it need not be measured.
    const length = unfinished.count === 0 ? 0 : estimateJsonLength(outcome.value, maxDepth);
    if (unfinished.length + length > maxJsonTextLength) return this.#finish(asked, run, outcome);
    unfinished.count++;
    unfinished.length += length;
    this.quick.add(
      asked.question.owner,
      () => {
        unfinished.count--;
        unfinished.length -= length;
        this.#finish(asked, run, outcome);
      },
      true,
    );
  }

  #finish(asked: UserQuestion, run: QuestionRun, outcome: Outcome<unknown>): void {
    const { question, isWanted } = asked;
    asked.isRunning = asked.isWanted = false;
    if (asked.listeners.size === 0) return;
    if (!outcome.ok && statusOf(outcome.error) === 503) return this.#postpone(asked, outcome.error);
    asked.refusedSinceMs = undefined;
    const beginMs = performance.now();
    const answer = this.#answerTo(asked, outcome);
    const textMs = performance.now() - beginMs;
    if (textMs > slowMs) this.#markSlow(question, textMs, this.quick);
    this.#recordRunTime(question, run.tookMs + textMs, answer.status === 500);
    const isVolatile = run.isRefresh && answer !== asked.answer;
    if (isVolatile) this.#volatileRefreshes.set(asked, beginMs + volatileRefreshMs);
    else this.#refreshes.set(asked, beginMs + refreshMs);
    const wasPersonal = question.isPersonal;
    question.isPersonal = run.isPersonal || !outcome.ok;
    // A listener that gets its answer may end other queries.
    for (const each of servedBy(asked)) if (each.listeners.size > 0) this.#give(each, answer, run);
    if (question.isPersonal && !wasPersonal)
      for (const other of question.users.values()) if (other !== asked) this.ask(other, other.run === undefined);
    if (isWanted) this.ask(asked, true);
  }

  /** The node is overloaded or in a handover, or the service is locked, or a list is not ready. Listeners keep their last answers. */
  #postpone(asked: UserQuestion, error: unknown): void {
    asked.read!.cancel();
    this.#refused.add(asked);
    asked.refusedSinceMs ??= performance.now();
    // Waiting may not help, because a standby does not read lists.
    const needsOwner = this.#options.hasLists && this.#options.isStandby();
    if (!needsOwner && performance.now() - asked.refusedSinceMs < outageAfterMs) return;
    for (const each of servedBy(asked)) {
      this.setOutage(each, error);
      if (needsOwner) for (const listener of [...each.listeners]) listener.onMisrouted();
    }
  }

  #answerTo(asked: UserQuestion, outcome: Outcome<unknown>): LiveAnswer {
    const { answer: before, question } = asked;
    const { answerOf, memory } = this.#options;
    const answer = this.#fields.answer(asked, outcome, before);
    if (memory.hasRoom(answer.text.length - (before?.text.length ?? 0))) return answer;
    const error = new MaceKenError(
      "MK_TOO_LARGE",
      `the answer of ${question.name} does not fit into the memory that is left for live answers`,
      { remedy: "Let live queries answer with less, such as one page of a list." },
    );
    return liveAnswer(answerOf({ ok: false, error }), before);
  }

  #give(asked: UserQuestion, answer: LiveAnswer, run: QuestionRun): void {
    if (run.number < (asked.run?.number ?? 0)) return;
    const isNew = asked.answer?.version !== answer.version;
    const isChanged = isNew || asked.outage !== undefined;
    if (isNew) this.#keep(asked, answer);
    asked.run = run;
    asked.outage = undefined;
    for (const listener of asked.listeners) listener.onAnswer(isChanged);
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

  /** Marks a message as slow for one owner, and moves the time that it took to the slow queue's budget. */
  #markSlow(question: Question, tookMs: number, work: TokenBucketQueue): void {
    work.charge(-tookMs);
    this.slow.charge(tookMs);
    const marks = this.#slowMarks;
    marks.delete(markOf(question));
    marks.set(markOf(question), performance.now());
    if (marks.size > maxSlowMarks) marks.delete(marks.first!.key);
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
    this.#markSlow(question, 0, this.slow);
    const note = this.#slowNotes.getOrInsert(name, rareNotes(this.#options.onNote, { maxIntervalMs: 3_600_000 }));
    const ms = Math.round(tookMs);
    note({
      level: "warn",
      code: "MK_TURN_SLOW",
      message: `the live question ${name} ran for ${ms} ms and blocked everything else, so it is asked less often`,
      fields: { handler: name, ms, remedy: "Let it answer with less, or keep its result in a field." },
    });
  }
}

/** The users who get the answer of this user's runs. */
function servedBy(asked: UserQuestion): UserQuestion[] {
  return asked.question.isPersonal ? [asked] : [...asked.question.users.values()];
}

function markOf({ owner, name }: Question): string {
  return `${owner} ${name}`;
}

function keyOf({ service, method, args, skipped }: Subscription): string {
  return `${JSON.stringify([service, method])}${args}${skipped ?? ""}`;
}

function userOf({ caller }: Subscription): string {
  return caller === undefined ? "" : encodeArgumentValues([caller], "the user").toString("latin1");
}

function bytesOf({ question, user }: UserQuestion): number {
  return 2 * question.key.length + user.length;
}
