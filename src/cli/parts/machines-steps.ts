/**
 * What one machine does next, so that the parts get to where placement.ts wants them: which processes it starts and stops, and when.
 * Performs no I/O and reads no clock. A wrong step costs a move or a process, but never data: the epoch of each log decides who owns it (K1).
 */
import { isDeepStrictEqual } from "node:util";
import { lostMs, type Machine, type MachineState, type Published } from "../../node/places/machines-table.ts";
import { nearness, place, type PlacedPart } from "./placement.ts";

/** Parts move for fairness only when no machine has come or gone for this time, so that machines may start together, or restart. */
const calmMs = 5_000;
/** A log that does not change for this time has no owner. The first beat of a new one may take five seconds. */
const silentMs = 6_000;
/** A part that is without an owner for this time is not just between two of them, although processes write to its log. */
const stuckMs = 30_000;
/** A standby gets a part only if its machine has said so lately that it follows. */
const freshMs = 1_500;

export interface MachinesView extends Published {
  /** This machine as it is now. */
  readonly own: MachineState;
  /** Its processes that are being stopped. */
  readonly stopping: readonly number[];
  /** For parts that no machine owns, a text that changes as long as a process has their log. */
  readonly signs: ReadonlyMap<number, string>;
}

export interface Steps {
  readonly parts: readonly PlacedPart[];
  /** The machines that count, with this one. */
  readonly machines: readonly MachineState[];
  readonly start: readonly number[];
  /** Processes that do not own their part. */
  readonly stop: readonly number[];
  /** Owners to stop. */
  readonly give: readonly PlacedPart[];
  /** Parts of a lower version without an owner. A standby would not upgrade them, so their process is started (again) with --take-over. */
  readonly force: readonly number[];
}

export class Stepper {
  readonly #count: number;
  #living = new Set<string>();
  #lastMs = -Infinity;
  /** Since when this machine has been reading the rows without a gap. */
  #steadyMs = 0;
  readonly #members = new Unchanged<"all">();
  readonly #owners = new Unchanged<number>();
  readonly #logs = new Unchanged<number>();
  /** Parts whose process has --take-over. */
  readonly #forced = new Set<number>();
  /** The part that this machine has given away last. */
  #given: number | undefined;

  constructor(count: number) {
    this.#count = count;
  }

  /** Whether silent machines have had the time to beat, after the database was away. */
  isSteady(nowMs: number): boolean {
    return nowMs - this.#steadyMs > lostMs;
  }

  /** Call it with each view, and do what it returns. Undefined if the view is not good enough to act on. */
  next(view: MachinesView, nowMs: number): Steps | undefined {
    const { own } = view;
    if (nowMs - this.#lastMs > lostMs / 2) {
      this.#steadyMs = nowMs;
      this.#logs.clear();
    }
    this.#lastMs = nowMs;
    if (!this.isSteady(nowMs) && view.machines.some(({ id, isLost }) => isLost && this.#living.has(id)))
      return undefined;
    // Steps are only right together with those of the others, which go by this machine's row.
    const row = view.machines.find(({ id }) => id === own.id);
    if (!isDeepStrictEqual(row, { ...row, ...own })) return undefined;
    const others = view.machines.filter(({ id, isLost }) => id !== own.id && !isLost);
    this.#living = new Set(others.map(({ id }) => id));
    const machines = [own, ...others];
    const parts = place(this.#count, machines, view.versions);
    const members = machines.filter(({ isLeaving }) => !isLeaving).map(({ id }) => id);
    const isCalm = this.#members.forMs("all", members.sort().join(), nowMs) >= calmMs;

    const [start, stop, force, ready]: [number[], number[], number[], PlacedPart[]] = [[], [], [], []];
    let isMoving = view.stopping.some((index) => index === this.#given);
    for (const part of parts) {
      const { index, owner, target, standby, version = own.version } = part;
      const isStuck = this.#owners.forMs(index, owner?.id ?? "", nowMs) > stuckMs;
      const sign = owner?.id ?? view.signs.get(index) ?? "";
      const isSilent = this.#logs.forMs(index, sign, nowMs) > silentMs && owner === undefined;
      const isUnderWay = owner === undefined && !isSilent && !isStuck;
      // Fairness can only be judged when it is known who has each part.
      if (isUnderWay && (index === this.#given || version === target?.version)) isMoving = true;
      if (view.stopping.includes(index)) continue;
      // The old version gets a part back that has lost its owner before the first upgrade.
      const isRescued = owner === undefined && standby !== undefined && standby.version < target!.version;
      if (own.owns.includes(index)) {
        const isDue = isCalm || own.isLeaving || own.version < (target?.version ?? 0);
        if (isDue && canTake(part, others)) ready.push(part);
      } else if (nearness(own, part) === 0) {
        // Two processes that start together would race for the part.
        const mayFollow = isRescued ? isSilent || nearness(target!, part) === 0 : !isUnderWay;
        const isWanted = own === target ? !isRescued : own === standby && mayFollow;
        this.#forced.delete(index);
        if (isWanted) (owner === undefined && version < own.version ? force : start).push(index);
      } else if (own === target) {
        if (isSilent && !isRescued && version < own.version && !this.#forced.has(index)) force.push(index);
      } else if (own.isLeaving || version > own.version) stop.push(index);
      // It protects the part until the process that replaces it can.
      else if (owner !== undefined && (owner === target ? standby : target)?.follows.includes(index) === true)
        if (own !== standby || owner !== target) stop.push(index);
    }
    for (const index of force) this.#forced.add(index);
    // A machine that leaves has little time.
    const give = own.isLeaving ? ready : isMoving ? [] : ready.slice(0, 1);
    if (give.length > 0) this.#given = give[0]!.index;
    return { parts, machines, start, stop, give, force };
  }
}

/** Whether the target follows, and no third process could be faster. */
function canTake(part: PlacedPart, others: readonly Machine[]): boolean {
  const near = others.filter((each) => nearness(each, part) > 0);
  return near.length === 1 && near[0] === part.target && nearness(near[0]!, part) === 2 && near[0]!.silentMs < freshMs;
}

/** Says for how long a text has been the same. */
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
