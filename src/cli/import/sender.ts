/**
 * Sends the rows of an import through a sliding window. Each URL has a *lane* with one request in flight, which keeps its rows in order,
 * and many lanes run at once. The work is done in rounds: each round writes the progress once, and then sends its requests (group commit).
 */
import { performance } from "node:perf_hooks";
import { MaceKenError } from "../../base/error.ts";
import { Queue } from "../../base/queue.ts";
import { span } from "../../base/span.ts";
import { clearInterval, LongTimer, setImmediate, setInterval, wallMs } from "../../base/timers-node.ts";
import { pauseWithinDeadlineMs } from "../../codec/retry-after.ts";
import { type HttpReply, ImportClient, type NoReply, type PostedRequest } from "./http-client.ts";
import { digestWith, type ImportProgress } from "./progress-file.ts";
import type { RefusedRows } from "./refused-rows.ts";
import type { SourceRow } from "./row-source.ts";
import { maxRowBytes } from "./source-text.ts";
import type { UrlTemplate } from "./url-template.ts";
import { type RowVerdict, judgeReply } from "./verdict.ts";

export interface SenderOptions {
  readonly rows: Iterator<SourceRow, void>;
  readonly url: UrlTemplate;
  /** The names and values of the headers that all requests have, in turn. */
  readonly headers: readonly string[];
  readonly progress: ImportProgress;
  readonly refused: RefusedRows;
  readonly concurrency: number;
  /** The import stops if no row is settled for this long. The pause that a 429 asks for does not count. */
  readonly timeoutMs: number;
  /** Refuses the uncertain rows whose answers may have expired, where the import would otherwise stop. */
  readonly skipsUncertain: boolean;
  /** Called when a 429 begins a pause. */
  onRateLimit(pauseMs: number): void;
  /** Called for the first row that is accepted without a sign of a node. */
  onForeignAnswer(line: number): void;
}

interface Call {
  readonly row: number;
  readonly line: number;
  readonly json: string;
  readonly path: string;
  /** The checksum of the rows up to this one. */
  readonly digest: number;
  /** Whether a try that has ended, in this process or an earlier one, may have run. */
  mayHaveRun: boolean;
  tries: number;
  /** The next row of the lane. */
  follower: Call | undefined;
}

type Retry = Extract<RowVerdict, { kind: "retry" }>;
type Denial = readonly [Call, Extract<RowVerdict, { kind: "denied" }>];

/** The file is read no further than this behind the first open row. */
const maxWindowRows = 20_000;
const maxWindowLength = 16 * 1024 * 1024;
const maxRowsPerRound = 2_000;
/** If this many URLs are denied before any is allowed, no further one is tried. */
const maxDenials = 200;
/** An address that has never accepted a connection is probably mistyped. */
const firstConnectionMs = 5_000;
/** How long a stop waits for the answers to requests in flight. */
const drainMs = 3_000;
/** A rate limit is asked again after this long, whatever it has said. */
const maxPauseMs = 24 * 3_600_000;
const backoffMs = { min: 50, max: 1_000 };

export const continueRemedy = "repeat the command, which continues where it has stopped.";

/** Why a row cannot be sent; undefined if it can. */
export function refusalOfRow({ json, placeholders }: SourceRow, url: UrlTemplate): string | undefined {
  const isTooLarge = 3 * json.length > maxRowBytes && Buffer.byteLength(json) + 2 > maxRowBytes;
  return isTooLarge ? "the row is larger than 16 MiB" : url.refusal(placeholders);
}

export class RowSender {
  readonly #options: SenderOptions;
  readonly #progress: ImportProgress;
  /** The last row of each lane, by its path. */
  readonly #lanes = new Map<string, Call>();
  /** The first rows of the lanes that can send. */
  readonly #ready = new Queue<Call>();
  /** The rows that are in flight, with their requests, or that wait for another try. */
  readonly #active = new Map<Call, PostedRequest | undefined>();
  readonly #client: ImportClient;
  /** Their lanes wait until it is known whether the login works. */
  #denials: Denial[] = [];
  #isProbing = false;
  #rowsRead = 0;
  #digest = 0;
  #windowLength = 0;
  #isAllRead = false;
  #isRoundDue = false;
  #hasConnected = false;
  #hasForeignAnswer = false;
  /** The timeout counts from here. Pauses after a 429 move it on, even into the future. */
  #advancedAtMs = performance.now();
  #pausedUntilMs = 0;
  #lastFailure: string | undefined;
  #stop: { readonly error: unknown; readonly untilMs: number } | undefined;
  #end: (() => void) | undefined;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#progress = options.progress;
    this.#client = new ImportClient(options.url.origin);
  }

  /** Resolves when all rows are settled. The caller saves the progress. Errors: MK_IMPORT_STOPPED, MK_IMPORT_UNSAFE. */
  async run(): Promise<void> {
    const watch = setInterval(() => this.#checkTime(), 100);
    await new Promise<void>((resolve) => {
      this.#end = resolve;
      this.#scheduleRound();
    });
    clearInterval(watch);
    this.#client.close();
    if (this.#stop === undefined) return;
    // A row whose tries have certainly not run can be sent at any later time.
    for (const call of [...this.#active.keys(), ...this.#ready, ...this.#denials.map(([denied]) => denied)])
      if (!call.mayHaveRun && this.#active.get(call)?.isConnected !== true) this.#progress.uncertain.delete(call.row);
    throw this.#stop.error;
  }

  /** Sends no more rows, and lets `run` throw the error when the requests in flight have their answers. */
  stop(error: unknown, waitMs = drainMs): void {
    this.#stop ??= { error, untilMs: performance.now() + waitMs };
    this.#scheduleRound();
  }

  #stopBecause(message: string, remedy: string, waitMs?: number): void {
    this.stop(new MaceKenError("MK_IMPORT_STOPPED", message, { remedy: `${remedy} ${continueRemedy}` }), waitMs);
  }

  #restartTimeout(): void {
    this.#advancedAtMs = Math.max(performance.now(), this.#pausedUntilMs);
  }

  /** Returns how long the server wants to be left alone. After a 429, it also takes that time out of the timeout. */
  #beginPause({ status, afterMs, isBinding }: Retry): number {
    const { timeoutMs } = this.#options;
    const nowMs = performance.now();
    if (status !== 429 && isBinding) return Math.min(afterMs, timeoutMs + backoffMs.max);
    if (status !== 429) return pauseWithinDeadlineMs(afterMs, this.#advancedAtMs + timeoutMs - nowMs);
    const pauseMs = Math.min(afterMs, maxPauseMs);
    if (nowMs >= this.#pausedUntilMs) this.#options.onRateLimit(pauseMs);
    const fromMs = Math.max(nowMs, this.#pausedUntilMs);
    this.#pausedUntilMs = Math.max(fromMs, nowMs + pauseMs);
    this.#advancedAtMs += this.#pausedUntilMs - fromMs;
    return pauseMs;
  }

  #checkTime(): void {
    const { timeoutMs, url } = this.#options;
    if (this.#stop !== undefined) return this.#scheduleRound();
    this.#hasConnected ||= [...this.#active.values()].some((request) => request?.isConnected === true);
    const limitMs = this.#hasConnected ? timeoutMs : Math.min(timeoutMs, firstConnectionMs);
    if (performance.now() - this.#advancedAtMs < limitMs) return;
    const cause = this.#lastFailure === undefined ? "" : `: ${this.#lastFailure}`;
    const remedy = this.#hasConnected
      ? "Check the node, or allow more time with --timeout. Then"
      : "Start the node, or correct the address. Then";
    this.#stopBecause(`${url.origin.origin} has taken no row for ${span(limitMs)}${cause}`, remedy, 0);
  }

  #scheduleRound(): void {
    if (this.#isRoundDue) return;
    this.#isRoundDue = true;
    setImmediate(() => {
      this.#isRoundDue = false;
      try {
        if (this.#end !== undefined) this.#round();
      } catch (error) {
        this.stop(error);
      }
    });
  }

  #round(): void {
    if (this.#stop !== undefined) {
      const isInFlight = [...this.#active.values()].some((request) => request !== undefined);
      if (!isInFlight || performance.now() >= this.#stop.untilMs) this.#finish();
      return;
    }
    const calls = this.#takeCalls();
    this.#options.refused.flush();
    this.#progress.flush();
    for (const call of calls) this.#send(call);
    if (this.#denials.length > 0) this.#judgeDenials();
    if (this.#isAllRead && this.#lanes.size === 0) this.#finish();
  }

  #finish(): void {
    this.#end!();
    this.#end = undefined;
  }

  /** Fills the free slots, with the rows of waiting lanes first. */
  #takeCalls(): Call[] {
    const calls: Call[] = [];
    const nowMs = wallMs();
    let rowsLeft = maxRowsPerRound;
    while (this.#active.size < this.#options.concurrency && this.#stop === undefined) {
      const call = this.#ready.shift();
      if (call === undefined) {
        if (!this.#mayRead()) break;
        if (rowsLeft === 0) {
          this.#scheduleRound();
          break;
        }
        rowsLeft--;
        this.#readRow();
      } else if (!this.#setsAside(call)) {
        this.#cover(call.row, call.digest);
        this.#progress.noteSent(call.row, nowMs);
        this.#active.set(call, undefined);
        calls.push(call);
      }
    }
    return calls;
  }

  #mayRead(): boolean {
    const hasRoom = this.#rowsRead - this.#progress.done < maxWindowRows && this.#windowLength < maxWindowLength;
    return hasRoom && !this.#isAllRead && this.#denials.length < maxDenials;
  }

  #readRow(): void {
    const { rows, url, refused } = this.#options;
    const { value: source, done } = rows.next();
    if (done === true) {
      this.#isAllRead = true;
      return;
    }
    const { line, json } = source;
    const row = this.#rowsRead++;
    const digest = digestWith(this.#digest, row, json);
    this.#digest = digest;
    if (this.#lanes.size === 0) this.#restartTimeout();
    if (this.#progress.isSettled(row)) return;
    const reason = refusalOfRow(source, url);
    if (reason !== undefined) {
      this.#cover(row, digest);
      refused.add({ row, line, json, reason });
      return;
    }
    const path = url.fill(source.placeholders);
    const mayHaveRun = this.#progress.uncertainSinceMs(row) !== undefined;
    const call: Call = { row, line, json, path, digest, mayHaveRun, tries: 0, follower: undefined };
    const last = this.#lanes.get(path);
    this.#lanes.set(path, call);
    this.#windowLength += json.length;
    if (last === undefined) this.#ready.push(call);
    else last.follower = call;
  }

  /** Extends the part of the file that must stay as it is. */
  #cover(row: number, digest: number): void {
    const { counts } = this.#progress;
    if (row < counts.next) return;
    counts.next = row + 1;
    counts.digest = digest;
  }

  /** Returns true if the row must not be sent again, because the node may have forgotten that it has run. */
  #setsAside(call: Call): boolean {
    if (!call.mayHaveRun || !this.#progress.isExpired(this.#progress.uncertainSinceMs(call.row)!)) return false;
    if (this.#options.skipsUncertain) this.#refuse(call, "its answer is lost", true);
    else {
      const message = `line ${call.line} has no answer, and the node may have forgotten whether it has run`;
      this.stop(new MaceKenError("MK_IMPORT_UNSAFE", message));
    }
    return true;
  }

  #send(call: Call): void {
    // Keys have the form of those of web pages, which the node refuses if another user has sent them before.
    const key = `${this.#progress.facts.id}-${String(call.row).padStart(2, "0")}`;
    const headers = [...this.#options.headers, "idempotency-key", key];
    const request = this.#client.post(call.path, headers, `[${call.json}]`, (reply) => {
      this.#hasConnected ||= request.isConnected;
      this.#active.delete(call);
      this.#take(call, judgeReply(reply));
      this.#scheduleRound();
    });
    this.#active.set(call, request);
  }

  #take(call: Call, verdict: RowVerdict): void {
    const { counts } = this.#progress;
    switch (verdict.kind) {
      case "accepted":
        if (verdict.isForeign && !this.#hasForeignAnswer) this.#options.onForeignAnswer(call.line);
        this.#hasForeignAnswer ||= verdict.isForeign === true;
        counts.accepted++;
        counts.hasRun = true;
        this.#progress.facts.allowedPath ??= call.path;
        this.#progress.settle(call.row);
        return this.#advance(call);
      case "refused":
        if (verdict.isFromTurn) this.#progress.facts.allowedPath ??= call.path;
        return this.#refuse(call, verdict.reason, verdict.mayHaveRun || (call.mayHaveRun && !verdict.isFromTurn));
      case "retry":
        call.mayHaveRun ||= verdict.mayHaveRun;
        this.#lastFailure = `line ${call.line}: ${verdict.reason}`;
        return this.#retry(call, this.#beginPause(verdict));
      case "denied":
        this.#denials.push([call, verdict]);
        return;
      case "conflict":
        return this.stop(
          new MaceKenError("MK_IMPORT_UNSAFE", `line ${call.line} was sent before: ${verdict.reason}`, {
            remedy: "Repeat the command with the login and the file that the import has begun with.",
          }),
        );
    }
  }

  /** The row keeps its slot while it waits, so a node that is overloaded gets fewer requests. */
  #retry(call: Call, afterMs: number): void {
    const delayMs = Math.max(afterMs, Math.min(backoffMs.min * 2 ** call.tries, backoffMs.max));
    call.tries++;
    this.#active.set(call, undefined);
    const again = (): void => {
      this.#active.delete(call);
      this.#ready.push(call);
      this.#scheduleRound();
    };
    new LongTimer(again, delayMs).unref();
  }

  #refuse(call: Call, cause: string, mayHaveRun: boolean): void {
    const { row, line, json } = call;
    const reason = mayHaveRun ? `${cause} (it may have run, so check that before you send it again)` : cause;
    this.#progress.counts.hasRun ||= mayHaveRun;
    this.#options.refused.add({ row, line, json, reason });
    this.#advance(call);
  }

  #advance({ json, path, follower }: Call): void {
    this.#windowLength -= json.length;
    this.#restartTimeout();
    this.#lastFailure = undefined;
    if (follower === undefined) this.#lanes.delete(path);
    else this.#ready.push(follower);
  }

  /**
   * An app may deny a user some keys, with the same status as for a login that has expired. So a path that was allowed before is asked
   * again, with a body that is no list of arguments and cannot run. The node answers 400 only if the login still works.
   */
  #judgeDenials(): void {
    const { allowedPath } = this.#progress.facts;
    if (this.#isProbing) return;
    if (allowedPath === undefined) {
      if (this.#active.size === 0 && !this.#isRoundDue) this.#stopAtDenial();
      return;
    }
    const count = this.#denials.length;
    this.#isProbing = true;
    this.#client.post(allowedPath, this.#options.headers, "null", (reply) => this.#takeProbe(reply, count));
  }

  /** The probe says nothing about denials that have arrived after it was sent. */
  #takeProbe(reply: HttpReply | NoReply, count: number): void {
    const verdict = judgeReply(reply);
    const resume = (): void => {
      this.#isProbing = false;
      this.#scheduleRound();
    };
    if (verdict.kind === "retry") {
      this.#lastFailure = verdict.reason;
      const pauseMs = this.#beginPause({ ...verdict, isBinding: false });
      new LongTimer(resume, Math.max(pauseMs, backoffMs.max)).unref();
    } else if (reply.status === 400) {
      for (const [call, { reason }] of this.#denials.splice(0, count)) this.#refuse(call, reason, call.mayHaveRun);
      resume();
    } else this.#stopAtDenial();
  }

  #stopAtDenial(): void {
    const [{ line }, { reason, status }] = this.#denials.reduce((a, b) => (b[0].row < a[0].row ? b : a));
    const remedy =
      status === 401 || status === 403
        ? "Give a login that may send this row, as in --header 'authorization: Bearer TOKEN'. Then"
        : "Check the URL and the node. Then";
    this.#stopBecause(`the import has stopped at line ${line}: ${reason}`, remedy);
  }
}
