/**
 * What check-app.ts needs to know about the sleeping keys, which are on disk: which of their classes the program lacks,
 * and what becomes of their timers, callbacks and suspended calls. The checks run on *specimens*, empty objects that
 * stand for the stored ones (sleeping-code.ts).
 */
import { isOutdated } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { StandInRecord } from "../../heap/classes/class-registry.ts";
import { movesOf } from "../../heap/loading/field-moves.ts";
import { classOfService, findMethod } from "../../service/service-class.ts";
import { fateOf, formatCallFrame, formatFrameMove, listOfMove } from "../../turn/work/outdated-frames.ts";
import type { SleeperPlan } from "./sleeper-plan.ts";

/** For people: what becomes of some calls or timers, and how many they are. */
export interface CountedWork {
  readonly what: string;
  readonly count: number;
}

export type SleepingWork = Readonly<
  Record<"lostFrames" | "stuck" | "lostCalls" | "resumed" | "moved" | "doubtful", CountedWork[]>
>;

export function findSleepingWork({ code }: SleeperPlan): SleepingWork {
  const work: SleepingWork = { lostFrames: [], stuck: [], lostCalls: [], resumed: [], moved: [], doubtful: [] };
  for (const { specimen, count, isHeld } of code.frames) {
    if (!isOutdated(specimen)) continue;
    const fate = fateOf(specimen);
    const call = formatCallFrame(specimen);
    if ("why" in fate) (isHeld ? work.stuck : work.lostFrames).push({ what: `${call}: ${fate.why}`, count });
    else if ("method" in fate) work.resumed.push({ what: `${call}, goes on in ${fate.method}`, count });
    else work[listOfMove(fate.move)].push({ what: formatFrameMove(specimen, fate.move), count });
  }
  for (const { kind, service, method, count } of code.calls)
    if (findMethod(service, method) === undefined)
      work.lostCalls.push({ what: `${kind} ${classOfService(service).name}.${method}`, count });
  return work;
}

/** Such as `timer Order.remind (3 times, asleep)`. */
export function formatSleepingWork(work: readonly CountedWork[]): string[] {
  const counts = new Map<string, number>();
  for (const { what, count } of work) counts.set(what, (counts.get(what) ?? 0) + count);
  return Array.from(counts, ([what, count]) => `${what} (${count === 1 ? "" : `${count} times, `}asleep)`).sort();
}

/** How many keys need a class, at most, and one of them if it is easy to find. */
export interface NeedingKeys {
  readonly keys: number;
  readonly example: string | undefined;
}

export function findMissingClasses({ missing, code }: SleeperPlan): Map<StandInRecord, NeedingKeys> {
  const found = new Map<StandInRecord, NeedingKeys>();
  for (const record of new Set(missing.map(({ shape }) => shape.record as StandInRecord))) {
    const entries = missing.filter(({ shape }) => shape.record === record);
    const name = code.exampleOf(entries.flatMap(({ tags }) => tags));
    found.set(record, { keys: entries.reduce((sum, { keys }) => sum + keys, 0), example: name && formatName(name) });
  }
  return found;
}

/**
 * Errors: MK_UPGRADE_FAILED if an entry of `renamedFields` cannot be applied, or if sleeping keys still need such an
 * entry or an `upgraded` hook that the program no longer has.
 */
export function requireUpgradable({ shapes, unfinished }: SleeperPlan): void {
  for (const { shape } of shapes) {
    const { error } = movesOf(shape);
    if (error !== undefined) throw error;
  }
  if (unfinished.length === 0) return;
  throw new MaceKenError(
    "MK_UPGRADE_FAILED",
    `this version lacks code that an earlier upgrade still needs: ${unfinished.join("; ")}`,
    {
      details: unfinished,
      remedy:
        "Keep `upgraded` and the entries of `renamedFields` until `maceken status` shows no keys that wait for an upgrade. The data are unchanged.",
    },
  );
}
