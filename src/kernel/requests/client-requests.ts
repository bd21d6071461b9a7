/**
 * Admission control and deduplication for requests from outside (K10), over HTTP or from clients in this process:
 * whether they are accepted, idempotency keys, client sessions, and which callers in this process wait for which
 * answer. Without a key a request runs at most once. With a key, a repeated request gets the same answer again, also
 * after a crash.
 */
import { MaceKenError } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import type { Outcome } from "../../base/rejection.ts";
import { none } from "../../base/short-list.ts";
import type { AnswersNeed, Need } from "../../turn/contract/turn-result.ts";
import { IdempotencyLookup } from "../../turn/sorted/idempotency-entries.ts";
import { type Fence, fencedUpTo, fenceName } from "../../turn/state/fences.ts";
import { decodeAnswer, isOpenKey, type KnownKey } from "../../turn/state/kept-answers.ts";
import { type NodeState, withTrace } from "../../turn/state/node-state.ts";
import {
  acknowledgeSession,
  fingerprintOf,
  idempotencyKey,
  isPageKey,
  isRepetition,
  sessionKey,
} from "../../turn/state/request-keys.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { RequestAnswer } from "../../turn/contract/turn-outputs.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { AnswerStorage } from "./answer-storage.ts";
import { backpressureOutcome, type ExternalRequest } from "../contract/kernel-input.ts";
import type { IdempotencyMemory } from "./idempotency-memory.ts";
import { LateCalls } from "./late-calls.ts";
import { PageIdempotency } from "./page-idempotency.ts";
import { RequestQueue } from "./request-queue.ts";
import type { UnsentAnswers } from "./unsent-answers.ts";
import { keyTooLong } from "../../base/service-key.ts";
import type { ErrorCode } from "../../base/error-codes.ts";

export interface RequestPorts extends KernelContext {
  readonly idempotencyMemory: IdempotencyMemory;
  readonly unsentAnswers: UnsentAnswers;
  /** Why the request's owner may begin no new work; undefined if it may. */
  refusalOfOwner(request: ExternalRequest): string | undefined;
}

type AnswerReader = Pick<AnswerStorage, "refusal" | "read">;

/** What to do with a request before it becomes a turn. */
export type Admission =
  | { readonly kind: "run"; readonly input: TurnInput }
  | { readonly kind: "answer"; readonly outcome: Outcome<unknown> }
  /**
   * The answer comes without a turn: another request with the same key is running or waiting, or the answer is being
   * read from its file.
   */
  | { readonly kind: "join" }
  /** The request stays at the head of its lane, until a read is done, or keys or answers have left the heap. */
  | { readonly kind: "wait"; readonly need: Need | AnswersNeed };

/** A read of the sorted files leaves its need here, as it would in a turn. */
class Lookup {
  need: Need | undefined;

  noteNeed(need: Need): void {
    this.need ??= need;
  }
}

const waitForSweep: Admission = { kind: "wait", need: { kind: "sweep" } };
const waitForAnswers: Admission = { kind: "wait", need: { kind: "answers" } };

/** How many requests a client may be ahead of the last answer that it has acknowledged. */
const sessionWindow = 100_000;
/** The least time between two notes that idempotency keys cannot be read. */
const noteIntervalMs = 60_000;
/** Where owners take turns, the limit of waiting requests has a reserve. These are its size and each owner's part, as fractions of the limit. */
const reserve = { total: 1 / 4, perOwner: 1 / 100 };

export class ClientRequests {
  readonly queue: RequestQueue;
  readonly lateCalls: LateCalls;
  isStopping = false;
  readonly #waiters = new Map<string, number[]>();
  readonly #pageIdempotency = new PageIdempotency();
  readonly #ports: RequestPorts;
  readonly #answers: AnswerReader;
  readonly #app: RequestPorts["options"]["app"];
  readonly #memory: IdempotencyMemory;
  readonly #onDisk: IdempotencyLookup;
  #noNoteBefore = 0;
  /**
   * The request that has last found room for a new key. It is admitted again after its service has woken, and keeps that
   * room: the open keys that wake with the service could otherwise cause a sweep that puts it to sleep again, for ever.
   */
  #lastAdmitted: number | undefined;

  constructor(ports: RequestPorts, answers: AnswerReader) {
    this.queue = new RequestQueue(ports.options.app);
    this.lateCalls = new LateCalls(ports.options.part !== undefined);
    this.#ports = ports;
    this.#answers = answers;
    this.#app = ports.options.app;
    this.#memory = ports.idempotencyMemory;
    this.#onDisk = new IdempotencyLookup(ports.executor);
  }

  /**
   * Why a request is refused now; undefined when it is accepted. Connections of peers are read in any case, or two full
   * nodes would wait for each other.
   */
  refusal(memoryShortage: string | undefined): string | undefined {
    if (this.isStopping) return "the node is stopping";
    if (memoryShortage !== undefined) return memoryShortage;
    const { length } = this.queue;
    const max = this.#ports.limits.maxWaitingRequests * (1 + reserve.total);
    return length < max ? undefined : `${length} requests wait for their turns`;
  }

  /** Why the request may not use the reserve; undefined if it may, or needs none. */
  refusalOfReserve(request: ExternalRequest): string | undefined {
    const max = this.#ports.limits.maxWaitingRequests;
    if (this.queue.length < max) return undefined;
    const count = this.queue.countFor(request);
    return count < max * reserve.perOwner ? undefined : `${count} requests to the same owner wait for their turns`;
  }

  /** Queues a request that the node has accepted. */
  add(request: ExternalRequest): void {
    this.queue.push(request);
    if (request.session === undefined) return;
    // A forwarded request has a negative number, and one with a caller has waited for `authenticate`.
    const hasWaited = request.request < 0 || request.caller !== undefined;
    this.lateCalls.add(request.session, this.#ports.state, hasWaited);
  }

  /** Called only when it is the request's turn, so that its earlier tries have run. */
  admit(request: ExternalRequest, state: NodeState): Admission {
    const service = this.#app.nameOf(request.service);
    if (service === undefined) return failWith(keyTooLong());
    const why = request.backpressure?.();
    if (why !== undefined) return { kind: "answer", outcome: backpressureOutcome(request, why) };
    const key = keyOf(request);
    const { via, caller, accepts, mustRead, trace, context, effects } = request;
    const plain = { kind: "external", request: request.request, key } as const;
    const origin = effects === undefined ? plain : { ...plain, effects };
    const sender = caller === undefined ? { kind: via } : { kind: via, user: caller.user };
    const args = withSkipped(request);
    const message = withTrace({ service, method: request.method, args, origin, sender }, trace);
    const fence = this.#fenceToRaise(request, state);
    if (key === null) {
      const input: TurnInput = { kind: "request", request: message, accepts, mustRead, context, fence };
      return this.#refuseHeavyOwner(request) ?? { kind: "run", input };
    }
    const spelling = this.#app.usualSpelling(request.service);
    const fingerprint = fingerprintOf(spelling === request.service ? request : { ...request, service: spelling });
    const { session } = request;
    const prepare =
      session && ((now: number) => acknowledgeSession(state, session, now, this.#ports.limits.idempotencyKeepMs));
    const input: TurnInput = {
      kind: "request",
      request: message,
      fingerprint,
      accepts,
      mustRead,
      context,
      prepare,
      fence,
    };
    let isLate = false;
    if (session !== undefined) {
      const { number, acknowledged, id } = session;
      // A session that was silent for too long has been forgotten. It continues from the number that the client gives.
      const known = state.sessions.get(id)?.acknowledged ?? acknowledged;
      isLate = number <= known;
      if (isLate && !this.lateCalls.mayRun(key))
        return (
          this.#refuseFenced(request, state) ??
          refuse("MK_KEY_REUSED", "this request of the session was already answered and acknowledged", false)
        );
      if (acknowledged >= number || number - known > sessionWindow)
        return refuse("MK_KEY_REUSED", "the numbers of the session's requests are out of order or too far apart");
      this.lateCalls.noteSkipped(session, state);
    }
    const lookup = new Lookup();
    let known: KnownKey | undefined;
    try {
      known = state.keys.get(key) ?? this.#onDisk.find(lookup, key);
      if (known === undefined && this.#isOfOtherUser(lookup, request, key, state)) return refuseOtherUser();
    } catch (error) {
      return lookup.need === undefined ? this.#afterFailedRead(error) : { kind: "wait", need: lookup.need };
    }
    // The turn checks `from`, but a kept answer needs no turn, and a dead letter does not remember its session.
    if (known !== undefined || session !== undefined) {
      const error = this.#ports.executor.facts.refusalOfReserved(message);
      if (error !== undefined) return failWith(error);
    }
    if (known === undefined) {
      const refusal = this.#refuseFenced(request, state) ?? this.#refuseHeavyOwner(request);
      if (refusal !== undefined) return refusal;
      return isLate ? { kind: "run", input: { ...input, isLate } } : this.#admitNew(request, input, state);
    }
    if (!isRepetition(known.fingerprint, fingerprint, service))
      return refuse("MK_KEY_REUSED", "this Idempotency-Key was used for another request");
    if (known.answer !== undefined) return this.#repeatAnswer(request.request, known.answer);
    if (request.repetition?.reportWaiting === true && isOpenKey(known))
      return refuse("MK_CLIENT_WAITING", "the request has arrived before, and has no answer yet", false);
    if (known.outcome !== null) return { kind: "answer", outcome: known.outcome };
    this.#join(key, request.request);
    return { kind: "join" };
  }

  #fenceToRaise({ stamp, service }: ExternalRequest, state: NodeState): Fence | undefined {
    if (stamp === undefined || stamp.givenUp === 0) return undefined;
    const name = fenceName(stamp, this.#app.ownerOf(service));
    return stamp.givenUp > fencedUpTo(state, name) ? [name, stamp.givenUp] : undefined;
  }

  /** A client that still waits sends the call again, with a stamp that passes the fence. */
  #refuseFenced(request: ExternalRequest, state: NodeState): Admission | undefined {
    const { stamp, service } = request;
    if (stamp === undefined || state.fences === undefined) return undefined;
    if (stamp.expiry > fencedUpTo(state, fenceName(stamp, this.#app.ownerOf(service)))) return undefined;
    return {
      kind: "answer",
      outcome: backpressureOutcome(request, "a later call of the same process has overtaken it"),
    };
  }

  /** `answer`: the bytes of a kept answer, or its position in a file. */
  #repeatAnswer(request: number, answer: Uint8Array | number): Admission {
    if (this.#ports.unsentAnswers.isFull) return waitForAnswers;
    if (typeof answer === "number") {
      this.#answers.read(request, answer);
      return { kind: "join" };
    }
    this.#ports.unsentAnswers.add(answer.length);
    return { kind: "answer", outcome: decodeAnswer(answer) };
  }

  /** A repetition gets its answer in any case, because an owner may stay heavy for longer than answers are kept. */
  #refuseHeavyOwner(request: ExternalRequest): Admission | undefined {
    const why = this.#ports.refusalOfOwner(request);
    return why === undefined ? undefined : { kind: "answer", outcome: backpressureOutcome(request, why) };
  }

  #admitNew(request: ExternalRequest, input: TurnInput, state: NodeState): Admission {
    if (request.request === this.#lastAdmitted || forgetsOne(request, state)) return { kind: "run", input };
    if (this.#memory.requestRoom()) return waitForSweep;
    const why = this.#memory.refusal() ?? this.#answers.refusal(state);
    if (why !== undefined) return refuse("MK_KEYS_FULL", why);
    this.#lastAdmitted = request.request;
    return { kind: "run", input };
  }

  /** A key that cannot be read is never taken for a new one, because an earlier request with it may have run. */
  #afterFailedRead(error: unknown): Admission {
    if (!(error instanceof MaceKenError)) throw error;
    const { code, message, remedy, details } = error;
    const { now } = this.#ports.clock;
    if (now >= this.#noNoteBefore) {
      this.#noNoteBefore = now + noteIntervalMs;
      const text = `some idempotency keys cannot be read, so requests with them are refused: ${message}`;
      this.#ports.note({ level: "error", code, message: text, fields: { remedy } });
    }
    const text = `the node cannot tell whether this Idempotency-Key was used before, and has not run the request again: ${message}`;
    return failWith(new MaceKenError(code as ErrorCode, text, { remedy, details, certainlyDidNotRun: false }));
  }

  /** The entries of sorted files that the admission of the next `max` requests will read. */
  upcomingReads(max: number): string[] {
    const keys = takeFirst(this.queue, max).map(keyOf);
    return keys.flatMap((key) => (key === null ? [] : this.#onDisk.readsFor(key)));
  }

  /**
   * Whether a request whose key is unknown for its caller may be the repeated call of another user, because the login
   * in a browser has changed between two tries (page-idempotency.ts). `stored` is the request's `keyOf`.
   */
  #isOfOtherUser(
    lookup: Lookup,
    { key, caller, repetition }: ExternalRequest,
    stored: string,
    state: NodeState,
  ): boolean {
    if (repetition?.mustBeKnown === true) return true;
    if (caller === undefined || key === undefined || !isPageKey(key)) return false;
    const holder = this.#onDisk.holderOf(lookup, key) ?? stored;
    return holder !== stored || !this.#pageIdempotency.claim(key, stored, state);
  }

  /** The number of repetitions that wait for the answer to the first request with their key. */
  get joinedCount(): number {
    let count = 0;
    for (const { length } of this.#waiters.values()) count += length;
    return count;
  }

  #join(key: string, request: number): void {
    this.#waiters.getOrInsert(key, []).push(request);
  }

  /**
   * Takes over the duplicate requests that wait in `earlier`, because the state names only the first request with each
   * key.
   */
  joinFrom(earlier: ClientRequests, stillWaits: (request: number) => boolean): void {
    for (const [key, requests] of earlier.#waiters)
      for (const request of requests) if (stillWaits(request)) this.#join(key, request);
  }

  /** The numbers of the repetitions in this process that wait for the answer too. */
  takeJoined(answer: RequestAnswer): readonly number[] {
    if (answer.key === null) return none;
    this.#memory.noteAnswer(answer.key);
    const waiters = this.#waiters.get(answer.key) ?? none;
    this.#waiters.delete(answer.key);
    return waiters;
  }
}

/**
 * Whether the request also acknowledges an answer that is still kept. Such a request frees as much as it takes, and may
 * run although the limit is reached.
 */
function forgetsOne({ session }: ExternalRequest, { keys, sessions }: NodeState): boolean {
  const known = session === undefined ? undefined : sessions.get(session.id);
  return (
    known !== undefined &&
    session!.acknowledged > known.acknowledged &&
    keys.has(sessionKey(session!.id, session!.acknowledged))
  );
}

/** The arguments, with undefined for those that a page has skipped. */
function withSkipped({ args, skipped }: ExternalRequest): readonly unknown[] {
  if (skipped === undefined) return args;
  const positions = new Set(skipped);
  return args.map((value, at) => (value === null && positions.has(at) ? undefined : value));
}

function refuseOtherUser(): Admission {
  const remedy = "Log in as the user who made the call, and check whether it has run.";
  const message = "the login has changed since this call was made";
  return failWith(new MaceKenError("MK_KEY_REUSED", message, { remedy, certainlyDidNotRun: false }));
}

function failWith(error: MaceKenError): Admission {
  return { kind: "answer", outcome: { ok: false, error } };
}

function refuse(
  code: "MK_CLIENT_WAITING" | "MK_KEY_REUSED" | "MK_KEYS_FULL",
  message: string,
  certainlyDidNotRun = true,
): Admission {
  return failWith(new MaceKenError(code, message, { certainlyDidNotRun }));
}

/**
 * The durable key of a request. Each authenticated caller has one name space for keys, and all others share one: the same
 * key with another method is a different request, and is refused.
 */
export function keyOf({ session, key, caller }: ExternalRequest): string | null {
  if (session !== undefined) return sessionKey(session.id, session.number);
  return key === undefined ? null : idempotencyKey(key, caller);
}
