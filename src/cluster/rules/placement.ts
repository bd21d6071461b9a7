/**
 * Which machine should own each part of a node, and which should follow it. A pure function of what the machines have published,
 * so that all of them come to the same result without a coordinator. It says where parts belong; placement-rules.ts says how they get there.
 */
import type { MachineState } from "../../node/places/machines-table.ts";

export interface PlacedPart {
  readonly index: number;
  /** Who has it now. */
  readonly owner: MachineState | undefined;
  /** Of its data; undefined for a new part. */
  readonly version: number | undefined;
  /** Who should have it. Undefined if all machines leave, or have a lower version than its data. */
  target: MachineState | undefined;
  /** Who should follow it. While it moves, a machine that does already. */
  standby: MachineState | undefined;
}

/** `machines`: those that live, in any order. `versions`: of the parts' data, as far as they were noted. */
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
    part.standby = least(
      able.filter((each) => isRescued || nearness(each, part) > 0),
      (each) => [-nearness(each, part), rank(each, part)],
    );
  }
  return parts;
}

/** Whoever has a part keeps it while that is fair. The others go where they are loaded already, or else by rank. */
function chooseTargets(parts: readonly PlacedPart[], machines: readonly MachineState[]): void {
  // A part without an owner is about to be taken by a process that is there.
  const holders = parts.map(
    (part) =>
      part.owner ??
      least(
        machines.filter((each) => nearness(each, part) > 0),
        (each) => [-nearness(each, part), rank(each, part)],
      ),
  );
  const share = Math.floor(parts.length / machines.length);
  const held = (machine: MachineState): number => holders.filter((holder) => holder === machine).length;
  // What is left over stays with machines that have more anyway. The order does not change while parts move.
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

/** Spreads the processes evenly, and the standbys of one machine over the others, which get its parts if it is lost. */
function chooseStandbys(
  parts: readonly PlacedPart[],
  machines: readonly MachineState[],
  all: readonly PlacedPart[],
): void {
  const load = (machine: MachineState): number =>
    all.filter(({ target, standby }) => target === machine || standby === machine).length;
  const best = (part: PlacedPart, among: readonly MachineState[]): MachineState | undefined =>
    least(among, (machine) => [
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
  // Loads change while parts move.
  if (parts.length < all.length) return;
  for (const part of parts) {
    const better = best(part, others(part));
    if (better !== undefined && load(part.standby!) - load(better) > 1) part.standby = better;
  }
}

/** 2 for a standby that is ready, 1 for a process that loads, otherwise 0. */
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

function least<T>(items: readonly T[], orderOf: (item: T) => readonly number[]): T | undefined {
  return items.map((item) => ({ item, order: orderOf(item) })).sort((a, b) => compare(a.order, b.order))[0]?.item;
}

function compare(a: readonly number[], b: readonly number[]): number {
  return a.reduce((result, value, at) => result || value - b[at]!, 0);
}
