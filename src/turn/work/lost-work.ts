/**
 * Finds stored work whose code no longer exists in a new version: timers and continuations without their method,
 * deferred messages and messages of the node to itself without their service or method, and suspended calls of removed
 * services. It is found before the upgrade, and becomes dead letters in the upgrade's turn if the app says so.
 */
import { abandonCall } from "../../async/cancel-call.ts";
import { describeFrame } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { findMethod } from "../../service/service-class.ts";
import type { DeadInput } from "../state/letter-inputs.ts";
import { type NodeState, ReplyState, type RequestMessage, TimerState, type WorkTables } from "../state/node-state.ts";
import { failFrame, formatCallFrame } from "./outdated-frames.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { findService, isNamed, lastNameOf } from "../state/service-table.ts";
import type { SuspendedCall } from "../state/suspended-call.ts";
import { TimedPromise } from "../state/timed-promises.ts";
import { serviceName } from "../contract/turn-input.ts";
import { sendOutcome } from "../current/answers.ts";

export interface LostWork {
  /** For people: `timer bank.tick`. */
  readonly what: string;
  /** Whether the work is lost because its service was removed. */
  readonly isOfRemoved: boolean;
  /** The number of the timer, the call or the message to itself. */
  readonly id?: number;
  /** The service of a timer, a continuation or a suspended function. */
  readonly owner?: object | undefined;
  /** Removes the work from its table and sends an error to the caller that waits for it. Only in a turn. */
  park(turn: ActiveTurn): void;
}

interface Missing {
  /** `bank.tick`, for people. */
  readonly where: string;
  readonly isOfRemoved: boolean;
}

const ofRemoved = (service: string, method: string): Missing => ({
  where: `${service}.${method} (the service is removed)`,
  isOfRemoved: true,
});

/** The work that is examined. */
interface StoredWork {
  readonly timers: Iterable<TimerState>;
  readonly calls: Iterable<ReplyState>;
  readonly deferred?: NodeState["deferred"];
  readonly local?: NodeState["local"];
  readonly suspended?: Iterable<SuspendedCall> | undefined;
  /** Whether a key of this name sleeps, and has no such method. */
  sleeperLacks?(name: string, method: string): boolean;
}

/** The services in the heap that the app still has. */
export type StayingServices = Pick<ReadonlySet<object>, "has">;

export function findLostWork(
  state: NodeState,
  { timers, calls, suspended }: WorkTables,
  staying: StayingServices,
  sleeperLacks: NonNullable<StoredWork["sleeperLacks"]>,
): LostWork[] {
  const { deferred, local } = state;
  const work = { timers: timers.values(), calls: calls.values(), deferred, local, suspended, sleeperLacks };
  return findLostIn(state, staying, work);
}

/** For a key that has just woken. `roots`: its service, and its entries in the node's tables. */
export function findLostWorkOfKey(state: NodeState, roots: readonly object[]): LostWork[] {
  const timers = roots.filter((root) => root instanceof TimerState);
  const calls = roots.filter((root) => root instanceof ReplyState);
  return findLostIn(state, new Set(roots.slice(0, 1)), { timers, calls });
}

function findLostIn(state: NodeState, staying: StayingServices, work: StoredWork): LostWork[] {
  const missing = (service: object, method: string): Missing | undefined => {
    const name = serviceName(service, state);
    // A keyed service that has ended is in no table, but its continuations still run.
    if (!staying.has(service) && (state.keyed === undefined || isNamed(state, service))) return ofRemoved(name, method);
    return findMethod(service, method) === undefined ? { where: `${name}.${method}`, isOfRemoved: false } : undefined;
  };
  const lost: LostWork[] = [];
  for (const timer of work.timers) {
    // The first turn drops the timers that an earlier release has kept for ended keys.
    const hasEnded = state.keyed !== undefined && !staying.has(timer.service) && !isNamed(state, timer.service);
    if (timer.service instanceof TimedPromise || hasEnded) continue;
    const missed = missing(timer.service, timer.method);
    if (missed === undefined) continue;
    const { where, isOfRemoved } = missed;
    const park: LostWork["park"] = (turn) => parkTimer(turn, timer, where);
    lost.push({ id: timer.id, what: `timer ${where}`, isOfRemoved, owner: timer.service, park });
  }
  for (const reply of work.calls) {
    const missed = reply.service === null ? undefined : missing(reply.service, reply.method);
    if (missed === undefined) continue;
    const { where, isOfRemoved } = missed;
    const park: LostWork["park"] = (turn) => parkContinuation(turn, reply, where);
    lost.push({ id: reply.call, what: `callback ${where} of ${reply.what}`, isOfRemoved, owner: reply.service!, park });
  }
  const missingOf = (request: RequestMessage): Missing | undefined => {
    const service = findService(state, request.service);
    if (service === undefined && state.keyed !== undefined) {
      const isLost = work.sleeperLacks!(request.service, request.method);
      return isLost ? { where: `${request.service}.${request.method}`, isOfRemoved: false } : undefined;
    }
    return service === undefined ? ofRemoved(request.service, request.method) : missing(service, request.method);
  };
  for (const [id, request] of work.deferred ?? []) {
    const missed = missingOf(request);
    if (missed === undefined) continue;
    const { where, isOfRemoved } = missed;
    const code = `the deferred message's method ${where}`;
    const park: LostWork["park"] = (turn) => parkRequest(turn, state.deferred, id, request, code);
    lost.push({ id, what: `deferred message ${where}`, isOfRemoved, park });
  }
  for (const [id, message] of work.local ?? []) {
    if (!("request" in message)) continue;
    const missed = missingOf(message.request);
    if (missed === undefined) continue;
    const { where, isOfRemoved } = missed;
    const code = `the method ${where} of a message of the node to itself`;
    const park: LostWork["park"] = (turn) => parkRequest(turn, state.local, id, message.request, code);
    lost.push({ id, what: `message to itself ${where}`, isOfRemoved, park });
  }
  for (const call of work.suspended ?? []) {
    const { service: name, method } = splitHandler(call.what);
    const service = findService(state, name);
    if (service === undefined || staying.has(service)) continue;
    const { where, isOfRemoved } = ofRemoved(name, method);
    lost.push({ id: 0, what: `suspended call ${where}`, isOfRemoved, park: (turn) => parkCall(turn, call) });
  }
  return lost;
}

/** A suspended function that cannot go on: `why` says the reason. Its callers get an error. `owner`: its keyed service. */
export function lostFrame(frame: object, why: string, owner: object | undefined): LostWork {
  const where = formatCallFrame(frame);
  return {
    what: `${where}: ${why}`,
    isOfRemoved: false,
    owner,
    park(turn) {
      addLetter(turn, { kind: "frame", ...describeFrame(frame) }, `the code of ${where}`, owner);
      failFrame(
        frame,
        new MaceKenError("MK_PARKED", `the code of ${where}, no longer exists since an upgrade of the node`),
      );
    },
  };
}

function parkCall(turn: ActiveTurn, { promise, what }: SuspendedCall): void {
  addLetter(turn, { kind: "call", what }, `the service of the suspended call ${what}`);
  abandonCall(
    promise,
    new MaceKenError("MK_PARKED", `the service of ${what} no longer exists since an upgrade of the node`),
  );
}

function parkTimer(turn: ActiveTurn, timer: TimerState, where: string): void {
  const { id, method, args, periodMs } = timer;
  turn.state.timers.delete(id);
  addLetter(
    turn,
    { kind: "timer", id, method, args: [...args], periodMs },
    `the method ${where} of a timer`,
    timer.service,
  );
}

/** When the outcome arrives, nothing waits for it any more. */
function parkContinuation(turn: ActiveTurn, reply: ReplyState, where: string): void {
  const { call, what, method, service } = reply;
  const context = reply.context!;
  turn.state.calls.delete(call);
  const unclaimed = touch(reply);
  unclaimed.service = null;
  unclaimed.method = "";
  unclaimed.context = null;
  addLetter(turn, { kind: "continuation", call, what, method, context }, `the callback ${where} of ${what}`, service!);
}

function parkRequest(
  turn: ActiveTurn,
  table: Map<number, unknown>,
  id: number,
  request: RequestMessage,
  what: string,
): void {
  table.delete(id);
  const { service, method, args, sender } = request;
  addLetter(turn, { kind: "request", service, method, args, sender: { ...sender } }, what);
  sendOutcome(
    turn,
    request.origin,
    {
      ok: false,
      error: new MaceKenError("MK_PARKED", `${service}.${method} no longer exists since an upgrade of the node`),
    },
    `${service}.${method}`,
  );
}

function addLetter(turn: ActiveTurn, input: DeadInput, what: string, owner?: object): void {
  turn.addLetter(
    input,
    `MK_METHOD_MISSING: ${what} does not exist any more since the upgrade`,
    0,
    owner && lastNameOf(owner),
  );
}
