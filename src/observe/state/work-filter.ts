/** The filters by which an operator chooses suspended calls, timers and dead letters. */
import { framesBelow, titleOfFrame } from "../../async/suspended-calls.ts";
import { firstLine } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import { readLetter, unawaited } from "../../turn/state/letter-inputs.ts";
import type { DeadLetter, NodeState, TimerState } from "../../turn/state/node-state.ts";
import { isNamed } from "../../turn/state/service-table.ts";
import type { WaitingCall } from "../../turn/state/waiting-calls.ts";
import { nameOfLetter, serviceOfCall } from "../../turn/work/key-of-work.ts";
import { summarizeLetter, unawaitedEffectOf } from "../../turn/work/letter-view.ts";
import { classNameOf } from "../format/view.ts";
import { timeOfBacklog } from "./backlog.ts";
import { describePayload } from "./describe-payload.ts";
import { pathMatcher } from "./typed-paths.ts";
import { oldestWaitAt, presentWaits } from "./waits.ts";

/** An entry must meet all conditions that are given. */
export interface WorkFilter {
  /** A path or a named service, as an operator types it. */
  readonly service?: string | undefined;
  readonly method?: string | undefined;
  /** For calls: the minimum age of the oldest present wait. */
  readonly olderThanMs?: number | undefined;
  /** For dead letters: the code or the name of the error. */
  readonly code?: string | undefined;
  /** For timers: the name of the schedule. */
  readonly name?: string | undefined;
}

export class WorkMatcher {
  readonly #filter: WorkFilter;
  readonly #isInPath: ((name: string) => boolean) | undefined;
  readonly #now: number;

  constructor(kernel: KernelView, filter: WorkFilter = {}) {
    const { service } = filter;
    this.#filter = filter;
    this.#isInPath = service === undefined ? undefined : pathMatcher(kernel.keys.kinds, service);
    this.#now = timeOfBacklog(kernel);
  }

  /** `name` is a stored name. */
  matchesService(name: string | undefined): boolean {
    return this.#isInPath === undefined || (name !== undefined && this.#isInPath(name));
  }

  /** `title` is a method, alone or behind its service or class: `work`, `Order.work`. */
  #matchesMethod(title: string): boolean {
    const { method } = this.#filter;
    return method === undefined || method === title || method === splitHandler(title).method;
  }

  /** The method of a call is its handler, or else its outermost function. A wait of unknown age is not old. */
  matchesCall(waiting: WaitingCall, state: NodeState): boolean {
    const { service, method, olderThanMs } = this.#filter;
    if (service !== undefined && !this.matchesService(serviceOfWaiting(waiting, state))) return false;
    if (method !== undefined) {
      const [outermost] = framesBelow(waiting.promise);
      if (!this.#matchesMethod(waiting.call?.what ?? (outermost ? titleOfFrame(outermost) : ""))) return false;
    }
    if (olderThanMs === undefined) return true;
    return (oldestWaitAt(presentWaits(waiting, state)) ?? Infinity) <= this.#now - olderThanMs;
  }

  /** A deferred call has not begun, so it has no age. */
  matchesDeferred({ service, method }: Readonly<Record<"service" | "method", string>>): boolean {
    return this.#filter.olderThanMs === undefined && this.#matchesMethod(method) && this.matchesService(service);
  }

  matchesTimer(timer: TimerState, state: NodeState): boolean {
    const { name, service } = this.#filter;
    if ((name !== undefined && timer.timetable?.name !== name) || !this.#matchesMethod(timer.method)) return false;
    return service === undefined || this.matchesService(serviceName(timer.service, state));
  }

  /** It reads no sleeping key, because the stub of a letter says enough. */
  matchesLetter(letter: DeadLetter, state: NodeState): boolean {
    const { service, method, code } = this.#filter;
    // An error's text begins with a word such as `TypeError` or `MK_PEER_LOST`.
    const isOfCode =
      code === undefined || code === letter.code || code === /^\w+(?=:|$)/.exec(firstLine(letter.error))?.[0];
    if (!isOfCode) return false;
    if (method !== undefined && !this.#matchesMethod(titleOfLetter(letter))) return false;
    return service === undefined || this.matchesService(serviceOfLetter(letter, state));
  }
}

/** The stored name of the key or named service in which a call waits. */
export function serviceOfWaiting({ promise, call }: WaitingCall, state: NodeState): string | undefined {
  if (call !== undefined) return splitHandler(call.what).service;
  const key = state.keyed && serviceOfCall(state, promise);
  if (key !== undefined) return serviceName(key, state);
  for (const { $this } of framesBelow(promise))
    if (isNamed(state, $this as object)) return serviceName($this as object, state);
  return undefined;
}

/**
 * If a call of a named service had no caller, its letter has only the class. That is enough where one service has it.
 */
export function serviceOfLetter(letter: DeadLetter, { services }: NodeState): string | undefined {
  const name = nameOfLetter(letter);
  if (name !== "") return name;
  const className = splitHandler(titleOfLetter(letter)).service;
  const candidates = [...services].filter(([, service]) => classNameOf(service) === className);
  return candidates.length === 1 ? candidates[0]![0] : undefined;
}

/** The method, function or effect that has failed. */
function titleOfLetter(letter: DeadLetter): string {
  const { kind, input } = readLetter(letter);
  if (kind === "lostTimer" || kind === "lostCallback") return input.method;
  if (kind === "undelivered") return describePayload(input.payload).method ?? "";
  if (kind === "endedCall" && input.what === unawaited) return input.waited?.title ?? "";
  return unawaitedEffectOf(letter)?.name ?? summarizeLetter(letter).what ?? "";
}
