/**
 * Says what becomes of each suspended function when this version of the program starts on the data: for
 * `maceken upgrade --dry-run`. Reads the state as it was loaded, before the first turn.
 *
 * A *frame* is the stored state of one suspended function. *Sleeping* keys are on disk and are not loaded:
 * `SleeperPlan` has a *specimen*, a dummy frame, for each group of their frames that are alike. A *retired* module is
 * an earlier version of a module that the app still loads for its suspended calls.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { awaitNumberOf } from "../../async/same-awaits.ts";
import { describeFrame, framesBelow, isSuspended, isOutdated } from "../../async/suspended-calls.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../../heap/loading/retired-classes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { findMethod } from "../../service/service-class.ts";
import { outdatedHeldFrames } from "../../turn/work/held-calls.ts";
import type { SleeperPlan } from "./sleeper-plan.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { fateOf, formatCallFrame, keptArguments } from "../../turn/work/outdated-frames.ts";
import { entriesFor, functionOf, resumeEntriesOf } from "../../turn/work/resume-entries.ts";
import { allServices } from "../../turn/state/service-table.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import type { KeyView } from "../../keys/view/key-view.ts";
import { findStranded } from "./stranded-calls.ts";

export interface SuspendedFate {
  /** `Bank.transfer` */
  readonly function: string;
  /** The await at which the call waits, numbered as in an `@` entry of `static resume`. */
  readonly await: number;
  /** The number of that await in a `#` entry, if it differs. */
  readonly number?: number;
  /** `unchanged`, `moved` (to the new text), `retired` (in a retired module), `resumed` (by a method), or lost: `dead-letter` or `refused`. */
  readonly becomes: "unchanged" | "moved" | "retired" | "resumed" | "dead-letter" | "refused";
  /** `FILE:LINE`, or the name of the method; null if the call is lost. */
  readonly where: string | null;
  /** Why the call cannot continue. */
  readonly why: string | null;
  /** The new text makes the call with other arguments, and the suspended call goes on with what it asked for. */
  readonly keepsArguments?: true;
  /** The function is unchanged, but its helpers are not. */
  readonly hasOtherHelpers?: true;
  /** What a person should check, because the place in the new text may be wrong. */
  readonly note?: string;
  /** How many calls are at this await. */
  count: number;
}

/** A suspended function in the heap, or one that stands for `count` functions of sleeping keys. */
interface CountedFrame {
  readonly frame: CallFrame;
  readonly count: number;
}

function* framesOf(state: NodeState, isMeant: (frame: object) => boolean): Iterable<CountedFrame> {
  for (const { promise } of waitingCalls(state))
    for (const frame of framesBelow(promise)) if (isMeant(frame)) yield { frame, count: 1 };
}

function sleepingFrames({ code }: SleeperPlan): CountedFrame[] {
  return code.frames.map(({ specimen, count }) => ({ frame: specimen as CallFrame, count }));
}

export function suspendedFates(
  state: NodeState,
  app: AppDefinition,
  keys: KeyView,
  asleep: SleeperPlan,
): readonly SuspendedFate[] {
  const found = new Map<string, SuspendedFate>();
  const held = new Set<object>(outdatedHeldFrames(state));
  for (const { specimen, isHeld } of asleep.code.frames) if (isHeld) held.add(specimen);
  const stranded = new Set(findStranded(state, app, keys, asleep).map(formatCallFrame));
  const mayBeLost = (frame: object): boolean => held.has(frame) && !stranded.has(formatCallFrame(frame));
  const removed = new Set([...state.services].filter(([name]) => !app.has(name)).map(([, service]) => service));
  for (const frames of [framesOf(state, isSuspended), sleepingFrames(asleep)])
    for (const { frame, count } of frames) {
      const number = awaitNumberOf(frame) ?? frame.$at;
      const fate = {
        function: describeFrame(frame).title,
        await: frame.$at,
        ...(number === frame.$at ? {} : { number }),
        ...becomes(frame, removed, mayBeLost(frame) || app.missingMethods !== "refuse"),
      };
      found.getOrInsert(JSON.stringify(fate), { ...fate, count: 0 }).count += count;
    }
  return [...found.values()];
}

function becomes(
  frame: CallFrame,
  removed: ReadonlySet<unknown>,
  mayBeLost: boolean,
): Pick<SuspendedFate, "becomes" | "where" | "why" | "keepsArguments" | "hasOtherHelpers" | "note"> {
  const lost = (why: string): ReturnType<typeof becomes> => ({
    becomes: mayBeLost ? "dead-letter" : "refused",
    where: null,
    why,
  });
  if (removed.has(frame.$this)) return lost("the service is removed");
  const record = classOfInstance(frame)!;
  const { file, line } = describeFrame(frame);
  if (file !== "")
    return { becomes: isOfRetiredModule(record) ? "retired" : "unchanged", where: `${file}:${line}`, why: null };
  const fate = fateOf(frame);
  if ("method" in fate) return { becomes: "resumed", where: fate.method, why: null };
  if ("why" in fate) return lost(fate.why);
  const { move } = fate;
  return {
    becomes: move.isInPlace ? "unchanged" : "moved",
    where: `${move.file}:${move.line}`,
    why: null,
    ...(move.isInPlace && { hasOtherHelpers: true }),
    ...(move.hasOtherArguments && { keepsArguments: true }),
    ...(move.note && { note: move.note }),
  };
}

/** `Bank.transfer, waiting at its await 1 (3 times): goes on in the new text, bank.ts:12`. */
export function formatSuspendedFate(fate: SuspendedFate): string {
  const { number = fate.await, keepsArguments, note, count, where, why } = fate;
  const ways = {
    unchanged: `goes on in ${where}`,
    moved: `goes on in the new text, ${where}${keepsArguments ? `, with what it asked for: ${keptArguments}` : ""}${note === undefined ? "" : `; note: ${note}`}`,
    retired: `goes on in retired code, ${where}`,
    resumed: `goes on in the method ${where}`,
    "dead-letter": `is left as a dead letter: ${why}`,
    refused: `cannot go on: ${why}`,
  };
  return `${fate.function}, waiting at its await ${number}${count === 1 ? "" : ` (${count} times)`}: ${ways[fate.becomes]}`;
}

/** An entry of `static resume`, and the suspended calls whose code has changed. */
export interface ResumeEntry {
  readonly class: string;
  readonly entry: string;
  readonly method: string;
  readonly hasMethod: boolean;
  /** How many calls the entry matches. */
  readonly count: number;
  /** The entries that the other calls of its function would match. */
  readonly others: readonly string[];
}

export function resumeEntries(state: NodeState, asleep: SleeperPlan): ResumeEntry[] {
  const frames = [...framesOf(state, isOutdated), ...sleepingFrames(asleep).filter(({ frame }) => isOutdated(frame))];
  const owners = [
    ...Array.from(allServices(state), ([, service]) => service),
    ...[...asleep.code.services.values()].flat(),
    ...frames.map(({ frame }) => frame.$this),
  ];
  const byClass = new Map(owners.map((owner) => [owner ? classOfInstance(owner) : undefined, owner as object]));
  return [...byClass].flatMap(([record, owner]) => {
    const entries = resumeEntriesOf(owner);
    if (record === undefined || Object.keys(entries).length === 0) return [];
    const own = frames.filter(({ frame: { $this } }) => $this && classOfInstance($this) === record);
    const matches = own.map(({ frame }) => entriesFor(frame));
    const unmatched = new Set(matches.flatMap((each) => (each.some((one) => one in entries) ? [] : each.slice(0, 1))));
    return Object.entries(entries).map(([entry, method]) => ({
      class: shortName(record.name),
      entry,
      method,
      hasMethod: findMethod(owner, method) !== undefined,
      count: own.reduce((sum, { count }, at) => sum + (matches[at]!.includes(entry) ? count : 0), 0),
      others: [...unmatched].filter((other) => functionOf(other) === functionOf(entry)),
    }));
  });
}
