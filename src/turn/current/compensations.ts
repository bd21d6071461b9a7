/**
 * Ends a turn in which a call fails after its `catch` or `finally` blocks have sent something, or while such a block waits. The turn
 * must keep nothing of the `try`, and yet all that the blocks send (K1). So it runs again, until one run meets both conditions:
 *
 * 1. With a trace (async/run-trace.ts). That run is kept if the call has changed nothing outside of its blocks.
 * 2. Cut at the last checkpoint before the call's first change, and then at its await. The variables have their true values there.
 * 3. Undone and unwound like any failed turn (async/unwinding.ts).
 *
 * If the last run does not send the same either, the call is held. One object serves all runs of an input.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { type DurablePromise, pending } from "../../async/durable-promise.ts";
import { waitsInBlock } from "../../async/join-barrier.ts";
import { Join } from "../../async/promise-joins.ts";
import { type CodePlace, type Cut, RunTrace, type TracedCall, traceRun } from "../../async/run-trace.ts";
import { blockOf, type Unwind, waitingErrors } from "../../async/sending-blocks.ts";
import { isFrame, outermost } from "../../async/suspended-calls.ts";
import { waitersAbove } from "../../async/wanted-outcomes.ts";
import { none } from "../../base/short-list.ts";
import { UnstoredImage } from "../../heap/images/unstored-image.ts";
import { comparableForm } from "../state/payload.ts";
import { fieldValuesOf, TracedChanges, type TracedTurn } from "./traced-changes.ts";

/** A call that has ended with an error of this turn, or will when its block has waited. */
export interface FailedCall {
  readonly promise: DurablePromise;
  readonly error: unknown;
  readonly path: readonly Unwind[];
}

interface Plan {
  readonly cuts: ReadonlyMap<CallFrame | undefined, Cut>;
  /**
   * Unlike an await, a later checkpoint is no place at which the program expects an error. So its blocks may reverse a change that
   * is now never made. These are the objects of such changes, with the fields that the blocks have left in them.
   */
  readonly changed?: ReadonlyMap<object, ReadonlyMap<string, unknown>>;
}

const uncut: Plan = { cuts: new Map() };

export class Compensations {
  /** No cut has helped, so the failed calls undo the next run. */
  mustUndo = false;
  /** What the blocks have sent, and where they wait. */
  #owed: readonly string[] = none;
  #failureCount = 0;
  /** The first is that of the present run. Undefined until a trace has been read. */
  #plans: Plan[] | undefined;
  #trace: RunTrace | undefined;
  #before: ReadonlyMap<object, ReadonlyMap<string, unknown>> = new Map();
  readonly #draws: Record<"body" | "block", number[]> = { body: [], block: [] };
  #drawn = { body: 0, block: 0 };

  /** Call it when a run begins. */
  trace(turn: TracedTurn): void {
    const { cuts, changed = new Map() } = this.#plans?.[0] ?? uncut;
    this.#before = new Map(Array.from(changed.keys(), (object) => [object, fieldValuesOf(object)]));
    this.#drawn = { body: 0, block: 0 };
    const unstored: unknown[] = [];
    let image: UnstoredImage | undefined;
    const hasUnseenChange = (added?: unknown): boolean => {
      const hasChanged = image !== undefined && image.isChanged() !== false;
      for (const root of [added, turn.entered.newborn?.key.service])
        if (typeof root === "object" && !unstored.includes(root)) unstored.push(root);
      if (unstored.length > 0) image = new UnstoredImage(turn.host.heap, [...unstored]);
      return hasChanged;
    };
    this.#trace = new RunTrace({ describe, placeOf, hasUnseenChange }, cuts);
    traceRun(this.#trace);
  }

  /** The blocks get the same random numbers in each run, however many their `try` has drawn. */
  draw(make: () => number): number {
    const place = (this.#trace?.place ?? "body") === "body" ? "body" : "block";
    return (this.#draws[place][this.#drawn[place]++] ??= make());
  }

  /** Call it when a run has failed. The next one unwinds calls, so it needs a new plan for those that fail then. */
  forgetPlans(): void {
    this.#plans = undefined;
    this.mustUndo = false;
  }

  /** Whether the run may be committed. If not, the next one is planned. */
  accepts(turn: TracedTurn, failures: readonly FailedCall[]): boolean {
    const changes = new TracedChanges(turn, this.#trace!);
    const calls = failures.map((failure) => changes.of(failure));
    const isClean = calls.every(({ undone }) => undone.length === 0);
    if (this.#plans !== undefined) {
      const isSame = failures.length >= this.#failureCount && this.findLost() === undefined;
      if (isClean && isSame && this.#changesTheSame(changes)) return true;
      this.#plans.shift();
    } else {
      if (isClean) return true;
      this.#failureCount = failures.length;
      this.#owed = [...this.#owed, ...calls.flatMap(({ owed }) => owed)];
      const failed = calls.filter(({ undone }) => undone.length > 0);
      const early = failed.flatMap((call) => call.earlyCut ?? []);
      const late = failed.flatMap((call) => call.lateCut ?? call.earlyCut ?? []);
      const objects = failed
        .flatMap(({ undone }) => undone.map(({ object }) => object))
        .filter((each) => each !== undefined);
      const changed = new Map([...new Set(objects)].map((object) => [object, fieldValuesOf(object)]));
      const toMap = (cuts: typeof early): Plan["cuts"] => new Map(cuts.map((cut) => [cut.base, cut]));
      this.#plans = [];
      if (late.length === failed.length && failed.some(({ lateCut }) => lateCut))
        this.#plans.push({ cuts: toMap(late), changed });
      if (early.length === failed.length) this.#plans.push({ cuts: toMap(early) });
    }
    this.mustUndo = this.#plans.length === 0;
    return false;
  }

  /** Whether the blocks have given the changed objects only values that they had given them before. */
  #changesTheSame(changes: TracedChanges): boolean {
    return [...(this.#plans![0]!.changed ?? [])].every(([object, expected]) => {
      if (Symbol.iterator in object) return !changes.isWritten(object);
      const before = this.#before.get(object)!;
      return [...fieldValuesOf(object)].every(
        ([name, value]) =>
          Object.is(value, before.get(name)) || comparableForm(value) === comparableForm(expected.get(name)),
      );
    });
  }

  /** Names something that the blocks have sent in the traced run, and not in the present one. */
  findLost(): string | undefined {
    if (this.#owed.length === 0) return undefined;
    const sent = Map.groupBy(TracedChanges.outputsOf(this.#trace!), (text) => text);
    return this.#owed.find((text) => sent.get(text)?.pop() === undefined)?.split("\n")[0];
  }
}

function describe({ $result }: CallFrame): Pick<TracedCall, "promises" | "startedIn"> {
  const waiters = [...waitersAbove($result)];
  return {
    promises: new Set([$result, ...waiters.flatMap(({ passesTo }) => passesTo ?? [])]),
    startedIn: waiters.some((waiter) => isFrame(waiter) && waitsInBlock(waiter)) ? "external" : "body",
  };
}

function placeOf({ frame, startedIn }: TracedCall): CodePlace {
  const block = blockOf(frame);
  if (block === undefined || startedIn === "external") return startedIn;
  return block.isExternal ? "external" : "block";
}

/** When the code of the turn has run: the calls that wait in a block, and will then fail because no code can catch their error. */
export function doomedCalls(): readonly FailedCall[] {
  const paths = waitingErrors();
  if (paths.length === 0) return none;
  return paths.flatMap((path) => {
    const { frame, error } = path.at(-1)!;
    if (frame.$result.state !== pending || [...waitersAbove(frame.$result)].some(mayRecover)) return [];
    const [promise = frame.$result] = outermost(frame.$result);
    return [{ promise, error, path }];
  });
}

function mayRecover(waiter: object): boolean {
  if (isFrame(waiter)) return waiter.$facts.details?.().guarded?.includes(waiter.$at) === true;
  return "join" in waiter && waiter.join instanceof Join && waiter.join.kind !== "all";
}
