/** Runs of real kernels: by chance, and along a path that the model checker has found. */
import type { Outcome } from "#maceken/base/rejection.js";
import type { Random } from "../../lib/random.ts";
import { DrivenKernels } from "./driven-kernels.ts";
import { outcomes, type Program } from "./programs.ts";

/** One action of a path. */
export interface PathStep {
  readonly node: string;
  /** The name of the kernel's lane, or "restart". */
  readonly lane: string;
  /** Of a timer, an effect or a message of the node to itself: how many that are pending are older. */
  readonly rank: number;
  readonly client: string | undefined;
  readonly outcome: Outcome<unknown> | undefined;
}

/** The order of one run, in which each node restarts at most once. */
export function runByChance(program: Program, random: Random): string {
  const kernels = new DrivenKernels(program);
  const restarts = new Set(kernels.names.filter(() => random.chance(program.notices === "not" ? 20 : 70)));
  const haste = random.from([1, 3]);
  for (;;) {
    const moves: (() => unknown)[] = [];
    for (const name of kernels.names) {
      const { state, clock, queue } = kernels.kernel(name);
      if (queue.hasReady) for (let i = 0; i < haste; i++) moves.push(() => kernels.turn(name));
      if (kernels.hasMessage(name)) moves.push(() => kernels.deliverMessage(name));
      for (const client of kernels.clients(name)) moves.push(() => kernels.deliverCall(name, client));
      for (const key of kernels.effects(name))
        moves.push(() => kernels.deliverOutcome(name, key, random.from(outcomes)));
      const later = [...state.timers.values()].filter(({ dueAt }) => dueAt > clock.now);
      if (later.length > 0)
        moves.push(() => kernels.advanceTo(name, random.from(later).dueAt + random.from([0, 0, 0, -1, -10, -20, 25])));
    }
    if (moves.length === 0) return kernels.order;
    for (const name of restarts)
      if (random.chance(30)) moves.push(() => restarts.delete(name) && kernels.restart(name));
    random.from(moves)();
  }
}

/** A turn that a kernel has run: when, and the id of its timer or the key of its effect. */
interface Taken extends PathStep {
  readonly atMs: number;
  readonly id: number | string | undefined;
}

export interface Followed {
  readonly order: string;
  readonly turns: readonly Taken[];
}

/**
 * Takes the path, serving the lanes that have an input in the order of the path. Everything else is as in production. Each turn runs
 * as early as it can. If the wrong timer is due first, the turn that has set it runs later in the next attempt.
 */
export function followFreely(program: Program, path: readonly PathStep[]): Followed | undefined {
  const earliest = path.map(() => 0);
  for (let attempt = 0; attempt < 30; attempt++) {
    const result = attemptAt(program, path, earliest);
    if (result !== "again") return result;
  }
  return undefined;
}

function attemptAt(program: Program, path: readonly PathStep[], earliest: number[]): Followed | "again" | undefined {
  const kernels = new DrivenKernels(program);
  const turns: Taken[] = [];
  const setBy = new Map<string, { readonly at: number; readonly isRepeated: boolean }>();
  for (const [at, step] of path.entries()) {
    const { node, lane, rank } = step;
    if (lane === "restart") kernels.restart(node);
    const { state, clock } = kernels.kernel(node);
    const timers = [...state.timers.values()].sort((a, b) => a.id - b.id);
    const id = lane === "timers" ? timers[rank]?.id : lane === "effects" ? [...state.effects.keys()][rank] : undefined;
    const owner = lane === "timers" ? kernels.ownerOfTimer(node, id as number) : [...state.local.values()][rank]?.by;
    if (lane === "timers") {
      const ofOwner = timers.filter((timer) => kernels.ownerOfTimer(node, timer.id) === owner);
      const [wanted, first] = [timers[rank]!, ofOwner.toSorted((a, b) => a.dueAt - b.dueAt)[0]!];
      if (first !== wanted) {
        const set = setBy.get(`${node} ${first.id}`)!;
        const dueAt = wanted.dueAt + (first.id < wanted.id ? 1 : 0);
        earliest[set.at] = set.isRepeated ? dueAt - 1 : turns[set.at]!.atMs + dueAt - first.dueAt;
        return "again";
      }
    }
    kernels.advanceTo(node, earliest[at]!);
    if (lane !== "restart" && !(deliver(kernels, { ...step, id }) && kernels.turn(node, lane, owner))) return undefined;
    turns.push({ ...step, id, atMs: clock.now });
    for (const timer of state.timers.keys())
      if (timer === id || !setBy.has(`${node} ${timer}`))
        setBy.set(`${node} ${timer}`, { at, isRepeated: timer === id });
  }
  return { order: kernels.order, turns };
}

/** Lets the input of a turn arrive, unless it has. Returns false if it does not exist yet. */
function deliver(kernels: DrivenKernels, { node, lane, id, client, outcome }: Omit<Taken, "atMs">): boolean {
  const { state, channels } = kernels.kernel(node);
  switch (lane) {
    case "deferred":
      return true;
    case "local":
      return state.local.size > 0;
    case "external":
      if (kernels.clients(node).includes(client!)) kernels.deliverCall(node, client!);
      return true;
    case "effects":
      if (kernels.effects(node).includes(id as string)) kernels.deliverOutcome(node, id as string, outcome!);
      return state.effects.has(id as string);
    case "timers":
      kernels.advanceTo(node, state.timers.get(id as number)?.dueAt ?? 0);
      return state.timers.has(id as number);
    default:
      if (!channels.get(lane)?.inbox.length && kernels.hasMessage(node)) kernels.deliverMessage(node);
      return (channels.get(lane)?.inbox.length ?? 0) > 0;
  }
}

/** Tries the same turns with the kernel's own round robin: each input arrives as early as it can without overtaking another. */
export function followInRounds(program: Program, turns: readonly Taken[]): string | undefined {
  const kernels = new DrivenKernels(program);
  for (const [at, { node, lane, atMs }] of turns.entries()) {
    if (lane === "restart") {
      kernels.restart(node);
      continue;
    }
    const lanes = new Set(["restart"]);
    for (const later of turns.slice(at).filter((each) => each.node === node)) {
      if (lanes.has(later.lane) || !deliver(kernels, later)) break;
      if (later.lane !== "deferred") lanes.add(later.lane);
    }
    kernels.advanceTo(node, atMs);
    if (kernels.turn(node)?.lane.name !== lane) return undefined;
  }
  return kernels.order;
}
