/** Reads the trace of a run (async/run-trace.ts): what a failed call has changed, what its blocks have sent, and where to cut it. */
import type { CallFrame } from "../../async/call-frame.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import type { Cut, RunTrace, TracedCall, TraceEvent } from "../../async/run-trace.ts";
import type { Unwind } from "../../async/sending-blocks.ts";
import { isFrame, isSuspended } from "../../async/suspended-calls.ts";
import { waitersAbove } from "../../async/wanted-outcomes.ts";
import { appended, none } from "../../base/short-list.ts";
import { reachedObjects } from "../../heap/classes/children.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import type { TurnBase } from "./turn-base.ts";
import { EventState, ReplyState } from "../state/node-state.ts";
import { comparableForm } from "../state/payload.ts";
import { isNamed, lastNameOf } from "../state/service-table.ts";

export type TracedTurn = Pick<TurnBase, "state" | "entered" | "host">;
type CutOfBase = Cut & { readonly base: CallFrame | undefined };

interface CallChanges {
  /** The changes and sends that must not stay. */
  readonly undone: readonly TraceEvent[];
  /** What the blocks have sent, and where they wait. */
  readonly owed: readonly string[];
  readonly earlyCut: CutOfBase | undefined;
  /** Undefined if no checkpoint lies between the await and the first change. */
  readonly lateCut: CutOfBase | undefined;
}

export class TracedChanges {
  readonly #turn: TracedTurn;
  readonly #trace: RunTrace;
  readonly #positions = new Map<DurablePromise, readonly number[]>();
  #written: ReadonlySet<object | undefined> | undefined;
  #ofVariables: ReadonlySet<object> | undefined;
  #ofServices: ReadonlySet<object> | undefined;

  constructor(turn: TracedTurn, trace: RunTrace) {
    this.#turn = turn;
    this.#trace = trace;
    for (const [at, { call }] of trace.events.entries())
      for (const promise of call.promises)
        this.#positions.set(promise, appended(this.#positions.get(promise) ?? none, at));
  }

  /** All that the run has sent, and where its functions wait. */
  static outputsOf({ events, calls }: RunTrace): string[] {
    return [...events.flatMap(({ sent }) => sent ?? []), ...waitsOf(calls.values())];
  }

  isWritten(object: object): boolean {
    this.#written ??= new Set(this.#trace.events.map((event) => event.object));
    return this.#written.has(object);
  }

  /** `path`: the `try` statements that the error of the call has left. */
  of({ promise, path }: { readonly promise: DurablePromise; readonly path: readonly Unwind[] }): CallChanges {
    const { events, calls } = this.#trace;
    const own = this.#positions.get(promise) ?? [];
    const startOf = ({ frame, site, at: end }: Unwind): number =>
      own.findLast((at) => at < end && events[at]!.site === site && events[at]!.call.frame === frame) ?? -1;
    const [first] = path;
    const thrownAt = first?.at ?? Infinity;
    // What a block has done stays, unless the `try` that has failed is inside of that block.
    const isNested = first !== undefined && (first.depth > 0 || calls.get(first.frame)!.startedIn !== "body");
    const tryStart = isNested ? startOf(first) : Infinity;
    const isOfBlock = (at: number): boolean => {
      const { place, sent } = events[at]!;
      return at >= thrownAt || (at < tryStart && (place === "external" || (place === "block" && sent !== undefined)));
    };
    const undone = own.filter((at) => !isOfBlock(at) && this.#isChange(events[at]!));
    const cutAt = (at: number | undefined): CutOfBase | undefined => {
      const target = at === undefined ? undefined : path.find((unwind) => startOf(unwind) <= at);
      if (target === undefined) return undefined;
      const { call, checkpoint } = events[at!]!;
      const { frame, site, error } = target;
      return { base: call.base, checkpoint: checkpoint!, error, site, title: frame.$facts.title };
    };
    const starts = path.map(startOf);
    const isOnPath = (frame: CallFrame): boolean => isPersistent(frame) || path.some((each) => each.frame === frame);
    const checkpoints = own.filter((at) => {
      const { call, checkpoint, site } = events[at]!;
      if (checkpoint === undefined || !(at < undone[0]!)) return false;
      return site === undefined ? isOnPath(call.frame) : starts.includes(at);
    });
    const early = checkpoints.findLast((at) => events[at]!.isAtAwait);
    // A block may reverse a message that its `try` sends before anything can throw.
    const hasSent = undone.some((at) => events[at]!.sent !== undefined);
    const waitsForBlock = ({ frame, startedIn }: TracedCall): boolean =>
      startedIn !== "body" || path.some((unwind) => unwind.frame === frame);
    const waiting = [...calls.values()].filter((call) => call.promises.has(promise) && waitsForBlock(call));
    return {
      undone: undone.map((at) => events[at]!),
      owed: [...own.filter(isOfBlock).flatMap((at) => events[at]!.sent ?? []), ...waitsOf(waiting)],
      earlyCut: cutAt(early),
      lateCut: hasSent || checkpoints.at(-1) === early ? undefined : cutAt(checkpoints.at(-1)),
    };
  }

  /** False for a checkpoint, and for a write that only concerns the progress or the variables of functions. */
  #isChange({ object, checkpoint }: TraceEvent): boolean {
    if (object === undefined) return checkpoint === undefined;
    const { timers, calls } = this.#turn.state;
    if (object === timers || object === calls || isProgress(object)) return false;
    const isService = (each: object): boolean => lastNameOf(each) !== undefined || isNamed(this.#turn.state, each);
    if (isService(object)) return true;
    this.#ofVariables ??= reachedObjects(
      [...this.#trace.calls.values()].flatMap(({ variables }) => variables),
      (each) => !isProgress(each) && !isService(each),
    );
    if (!this.#ofVariables.has(object)) return true;
    this.#ofServices ??= reachedObjects(
      [...[...this.#ofVariables].filter(isService), ...this.#turn.entered.all.map(({ service }) => service)],
      (each) => !isProgress(each),
    );
    return this.#ofServices.has(object);
  }
}

/** Whether the object is a frame, a promise, a list of its waiters, or a reply. */
function isProgress(object: object): boolean {
  if (Array.isArray(object)) return typeof Object.getPrototypeOf(Object(object[0]))?.settled === "function";
  const isReply = object instanceof ReplyState && !(object instanceof EventState);
  return isReply || object instanceof DurablePromise || isFrame(object);
}

/** Describes the functions that wait, with the variables and fields that they and the blocks of their callers need afterwards. */
function waitsOf(calls: Iterable<TracedCall>): string[] {
  return [...calls].flatMap(({ frame, startedIn }) => {
    if (!isSuspended(frame)) return [];
    const { $at, $facts } = frame;
    const [, , , ...fields] = $facts.sites!().find(([at]) => at === $at) ?? [];
    const names = fields.filter((field) => !field.startsWith("~")).map((field) => field.split("=")[0]!);
    const values = names.flatMap((name) => {
      const value = (frame as unknown as Record<string, unknown>)[name];
      // This object has the variables that inner functions share.
      return /^\$(?:\d+_)?\d+$/.test(name) ? Object.values(value ?? {}) : [value];
    });
    const callers = [...waitersAbove(frame.$result)].filter(isFrame);
    values.push(...readBy(frame, startedIn === "body"), ...callers.flatMap((caller) => readBy(caller, true)));
    return [`the rest of ${$facts.title} after line ${$facts.lines[$at]}\n${values.map(comparableForm).join()}`];
  });
}

function readBy({ $facts, $this }: CallFrame, isOnlyInBlocks: boolean): unknown[] {
  const names = $facts.details?.().reads?.[isOnlyInBlocks ? 1 : 0] ?? none;
  return names.map((name) => fieldValuesOf(Object($this)).get(name));
}

/** The values of the object's fields, private ones included. Empty for a collection. */
export function fieldValuesOf(object: object): ReadonlyMap<string, unknown> {
  const fields = new Map<string, unknown>(Symbol.iterator in object ? none : Object.entries(object));
  for (const { info } of classOfInstance(object)?.withPrivates ?? none)
    for (const [at, value] of info!.privates!.get(object).entries()) fields.set(info!.privates!.names[at]!, value);
  return fields;
}
