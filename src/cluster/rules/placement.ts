/**
 * Placement: which machine should own each part of a node, and which should be its standby. This is a pure function of
 * what the machines have published, so all of them come to the same result without a coordinator. placement-rules.ts
 * says how the parts get there.
 */
import type { MachineState } from "../../node/discovery/machines-table.ts";

export interface PlacedPart {
  readonly index: number;
  /** The machine that has the part now. */
  readonly owner: MachineState | undefined;
  /** The version of the part's data; undefined for a new part. */
  readonly version: number | undefined;
  /**
   * The machine that should have the part. Undefined if all machines are leaving, or have a lower version than the
   * data.
   */
  target: MachineState | undefined;
  /** The machine that should follow the part. While the part moves, this is a machine that already does. */
  standby: MachineState | undefined;
}

/** `machines` are the living machines, in any order. `versions` has the recorded version of each part's data. */
export function place(
  count: number,
  machines: readonly MachineState[],
  versions: ReadonlyMap<number, number>,
): readonly PlacedPart[] {
  const all = machines.toSorted((a, b) => b.version - a.version || (a.id < b.id ? -1 : 1));
  const staying = all.filter(({ isLeaving }) => !isLeaving);
  const newest = staying.filter(({ version }) => version === staying[0]!.version);
  const parts = Array.from({ length: count }, (_, index): PlacedPart => {
    const owner = all.find(({ owns }) => owns.includes(index));
    const known = [owner?.version, versions.get(index)].filter((version) => version !== undefined);
    const version = known.length === 0 ? undefined : Math.max(...known);
    return { index, owner, version, target: undefined, standby: undefined };
  });
  if (newest.length === 0) return parts;
  const top = newest[0]!.version;
  const fitting = parts.filter(({ version = top }) => version <= top);
  chooseTargets(fitting, newest);
  for (const part of parts) part.target ??= newest.find(({ takesBack }) => takesBack);

  const isAtRest = ({ owner, target, version = top }: PlacedPart): boolean =>
    version === top && (owner === undefined || owner === target);
  chooseStandbys(fitting.filter(isAtRest), newest, fitting);
  for (const part of fitting.filter((each) => !isAtRest(each))) {
    // A part that has lost its owner goes on with the old version, because it may refuse the new one.
    const isRescued = part.owner === undefined;
    const able = staying.filter((each) => each.version === part.version && each !== part.owner && each !== part.target);
    part.standby = minBy(
      able.filter((each) => isRescued || nearness(each, part) > 0),
      (each) => [-nearness(each, part), rank(each, part)],
    );
  }
  return parts;
}

/** An owner keeps its parts up to its fair share. The other parts go where they are already loaded, or else by rank. */
function chooseTargets(parts: readonly PlacedPart[], machines: readonly MachineState[]): void {
  // A part without an owner counts for the machine whose process is about to take it.
  const holders = parts.map(
    (part) =>
      part.owner ??
      minBy(
        machines.filter((each) => nearness(each, part) > 0),
        (each) => [-nearness(each, part), rank(each, part)],
      ),
  );
  const share = Math.floor(parts.length / machines.length);
  const held = (machine: MachineState): number => holders.filter((holder) => holder === machine).length;
  // The remainder of the division stays with machines that have more parts anyway. This order does not change while
  // parts move.
  const inOrder = [...machines.filter((each) => held(each) > share), ...machines.filter((each) => held(each) <= share)];
  const room = new Map(
    inOrder.map((each, at) => [each, share + (at < parts.length % machines.length ? 1 : 0) - held(each)]),
  );
  const moves = parts
    .flatMap((part, at) => machines.map((to) => ({ part, from: holders[at], to })))
    .map((move) => ({ ...move, order: [-nearness(move.to, move.part), rank(move.to, move.part)] }))
    .sort((a, b) => compare(a.order, b.order));
  for (const { part, from, to } of moves) {
    if (part.target !== undefined || room.get(to)! <= 0) continue;
    if (from !== undefined && room.has(from)) {
      if (room.get(from)! >= 0) continue;
      room.set(from, room.get(from)! + 1);
    }
    room.set(to, room.get(to)! - 1);
    part.target = to;
  }
  for (const [at, part] of parts.entries()) part.target ??= holders[at];
}

/**
 * Spreads the processes evenly. The standbys of one machine are spread over the others, so that a failover divides its
 * parts among them.
 */
function chooseStandbys(
  parts: readonly PlacedPart[],
  machines: readonly MachineState[],
  all: readonly PlacedPart[],
): void {
  const load = (machine: MachineState): number =>
    all.filter(({ target, standby }) => target === machine || standby === machine).length;
  const best = (part: PlacedPart, among: readonly MachineState[]): MachineState | undefined =>
    minBy(among, (machine) => [
      load(machine),
      -nearness(machine, part),
      parts.filter(({ target, standby }) => target === part.target && standby === machine).length,
      rank(machine, part),
    ]);
  const others = (part: PlacedPart): MachineState[] => machines.filter((each) => each !== part.target);
  const near = (part: PlacedPart): MachineState[] => others(part).filter((each) => nearness(each, part) > 0);
  for (const part of parts) if (near(part).length === 1) part.standby = near(part)[0];
  for (const part of parts) part.standby ??= best(part, near(part));
  for (const part of parts) part.standby ??= best(part, others(part));
  // Standbys are not rebalanced while parts move, because the loads are still changing.
  if (parts.length < all.length) return;
  for (const part of parts) {
    const better = best(part, others(part));
    if (better !== undefined && load(part.standby!) - load(better) > 1) part.standby = better;
  }
}

/** Returns 2 if the machine has a standby that is ready, 1 if it has a process that is loading, and otherwise 0. */
export function nearness({ follows, starts }: MachineState, { index }: PlacedPart): number {
  return follows.includes(index) ? 2 : starts.includes(index) ? 1 : 0;
}

/** Rendezvous hashing: FNV-1a, with the last step of MurmurHash3. Machines with different versions of MaceKen must agree on it. */
function rank({ id }: MachineState, { index }: PlacedPart): number {
  let hash = 0x811c9dc5;
  for (const letter of `${index} ${id}`) hash = Math.imul(hash ^ letter.charCodeAt(0), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function minBy<T>(items: readonly T[], orderOf: (item: T) => readonly number[]): T | undefined {
  return items.map((item) => ({ item, order: orderOf(item) })).sort((a, b) => compare(a.order, b.order))[0]?.item;
}

function compare(a: readonly number[], b: readonly number[]): number {
  return a.reduce((result, value, at) => result || value - b[at]!, 0);
}
