/**
 * Decides which parts one machine of a cluster starts, deploys, stops or gives away next: its *steps*. Each machine
 * publishes its state as a row in the database, and a *view* is one reading of all rows. The stepper decides whether a
 * view can be trusted, measures how long things have stayed the same, and applies placement-rules.ts to each part. It
 * performs no I/O and reads no clock.
 */
import { isDeepStrictEqual } from "node:util";
import { lostMs, type Machine, type MachineState, type Published } from "../../node/discovery/machines-table.ts";
import { nearness, place, type PlacedPart } from "./placement.ts";
import { type PartTiming, type PlacementAction, placementAction } from "./placement-rules.ts";

/** The machines are calm when none has come or gone for this time. */
const calmMs = 5_000;
/** A log that does not change for this time has no owner. The first heartbeat of a new owner may take five seconds. */
const silentMs = 6_000;
/** A part that has had no owner for this time is stuck, even if processes write to its log. */
const stuckMs = 30_000;
/** A standby gets a part only if its machine has reported it within this time. */
const freshMs = 1_500;

export interface MachinesView extends Published {
  /** This machine as it is now. */
  readonly own: MachineState;
  /** The parts whose processes on this machine are being stopped. */
  readonly stopping: readonly number[];
  /**
   * For each part that no machine owns, a sign of life: a text that keeps changing as long as a process has the part's
   * log.
   */
  readonly signs: ReadonlyMap<number, string>;
}

export interface Steps {
  readonly parts: readonly PlacedPart[];
  /** The machines that are not lost, including this one. */
  readonly machines: readonly MachineState[];
  readonly start: readonly number[];
  readonly deploy: readonly number[];
  /** The parts whose processes are to be stopped and are not owners. */
  readonly stop: readonly number[];
  /** The parts whose owners are to be stopped, so that a standby takes over. */
  readonly give: readonly PlacedPart[];
}

export class Stepper {
  readonly #count: number;
  #living = new Set<string>();
  #lastMs = -Infinity;
  /** The time since which this machine has been reading the rows without a gap. */
  #steadyMs = 0;
  readonly #members = new Unchanged<"all">();
  readonly #owners = new Unchanged<number>();
  readonly #logs = new Unchanged<number>();
  /** The part that this machine has given away last. */
  #given: number | undefined;

  constructor(count: number) {
    this.#count = count;
  }

  /** Returns whether the other machines have had time for a heartbeat since the database was last away. */
  isSteady(nowMs: number): boolean {
    return nowMs - this.#steadyMs > lostMs;
  }

  /**
   * Call this with each view, and carry out the steps that it returns. Returns undefined if the view cannot be trusted.
   */
  next(view: MachinesView, nowMs: number): Steps | undefined {
    if (!this.#isTrusted(view, nowMs)) return undefined;
    const { own, stopping } = view;
    const others = view.machines.filter(({ id, isLost }) => id !== own.id && !isLost);
    this.#living = new Set(others.map(({ id }) => id));
    const machines = [own, ...others];
    const parts = place(this.#count, machines, view.versions);
    const members = machines.filter(({ isLeaving }) => !isLeaving).map(({ id }) => id);
    const isCalm = this.#members.forMs("all", members.sort().join(), nowMs) >= calmMs;
    const timings = parts.map(
      (part): PartTiming => ({
        ...this.#ownerTiming(part, view, nowMs),
        isCalm,
        isTargetReady: isTargetReady(part, others),
      }),
    );
    const actions = parts.map((part) => placementAction(own, stopping, part, timings[part.index]!));
    const having = (action: PlacementAction): number[] => [...actions.keys()].filter((at) => actions[at] === action);
    const ready = having("give").map((index) => parts[index]!);
    // A machine that is leaving has little time, so it gives all its parts away at once. Any other gives one at a time.
    const give = own.isLeaving ? ready : ready.slice(0, this.#isMoving(view, parts, timings) ? 0 : 1);
    this.#given = give[0]?.index ?? this.#given;
    return { parts, machines, start: having("start"), deploy: having("deploy"), stop: having("stop"), give };
  }

  #isTrusted({ own, machines }: MachinesView, nowMs: number): boolean {
    if (nowMs - this.#lastMs > lostMs / 2) {
      this.#steadyMs = nowMs;
      this.#logs.clear();
    }
    this.#lastMs = nowMs;
    if (!this.isSteady(nowMs) && machines.some(({ id, isLost }) => isLost && this.#living.has(id))) return false;
    // This machine acts only on the state that it has published, because the other machines base their steps on that
    // row.
    const row = machines.find(({ id }) => id === own.id);
    return isDeepStrictEqual(row, { ...row, ...own });
  }

  #ownerTiming(
    { index, owner }: PlacedPart,
    { signs }: MachinesView,
    nowMs: number,
  ): Pick<PartTiming, "isSilent" | "isUnderWay"> {
    const isStuck = this.#owners.forMs(index, owner?.id ?? "", nowMs) > stuckMs;
    const sign = owner?.id ?? signs.get(index) ?? "";
    const isSilent = this.#logs.forMs(index, sign, nowMs) > silentMs && owner === undefined;
    return { isSilent, isUnderWay: owner === undefined && !isSilent && !isStuck };
  }

  /** Rebalancing waits while a part moves, because fairness can only be judged when the owner of each part is known. */
  #isMoving({ own, stopping }: MachinesView, parts: readonly PlacedPart[], timings: readonly PartTiming[]): boolean {
    const isOnItsWay = ({ index, target, version = own.version }: PlacedPart): boolean =>
      timings[index]!.isUnderWay && (index === this.#given || version === target?.version);
    return stopping.some((index) => index === this.#given) || parts.some(isOnItsWay);
  }
}

function isTargetReady(part: PlacedPart, others: readonly Machine[]): boolean {
  const [near, second] = others.filter((each) => nearness(each, part) > 0);
  if (near === undefined || second !== undefined) return false;
  return near === part.target && nearness(near, part) === 2 && near.silentMs < freshMs;
}

/** Measures for how long a text has been the same. */
class Unchanged<K> {
  readonly #seen = new Map<K, { readonly text: string; readonly sinceMs: number }>();

  forMs(key: K, text: string, nowMs: number): number {
    if (this.#seen.get(key)?.text !== text) this.#seen.set(key, { text, sinceMs: nowMs });
    return nowMs - this.#seen.get(key)!.sinceMs;
  }

  clear(): void {
    this.#seen.clear();
  }
}
