/**
 * Effects for an operator: lists them, tries some again, with the same keys, gives them up, or pauses all of a name. A change of the
 * node's state goes through the kernel, each effect in its own system turn.
 */
import { MaceKenError } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import { delay } from "../../base/timers-node.ts";
import { type EffectReport, effectReport, effectsByStep, type FoundEffect } from "../../observe/state/effects.ts";
import { storedOwnersOf } from "../../observe/format/typed-keys.ts";
import { hasPendingEffect } from "../../turn/sorted/effect-entries.ts";
import type { EffectState, NodeState } from "../../turn/state/node-state.ts";
import { storedKinds, type ChosenServices, type UnreadEffect } from "../../keys/view/key-view.ts";
import {
  type CheckedArgs,
  type NodeReader,
  type NodeWriter,
  flag,
  listOf,
  naturalNumber,
  optional,
  text,
} from "./command-row.ts";
import { inBatches } from "../process/slices.ts";
import { anyEffectName } from "../../executor/operator-turns.ts";
import { canRetry, isHeldLetter } from "../../turn/work/letter-view.ts";
import { formatName, topOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { isKindName, pathMatcher, pathRemedy, trySelectKeys } from "../../observe/state/typed-paths.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { OperatorPause } from "../../observe/format/pauses.ts";

export const effectArguments = {
  ids: listOf(naturalNumber),
  /** The IDs come from a listing, so effects that have ended since, or cannot run again, are skipped and not refused. */
  all: flag,
};
export type EffectChoice = CheckedArgs<typeof effectArguments>;

export const pauseArguments = {
  names: listOf(text),
  /** As an operator types it. Then only the effects of this owner are meant, and no names stand for all of them. */
  owner: optional(text),
};
export type PauseChoice = CheckedArgs<typeof pauseArguments>;

export interface PauseAnswer {
  /** The names of the effects that this request has paused or resumed. An empty name stands for all effects of the owner. */
  readonly changed: readonly string[];
  /** After a resumption: the other pauses that hold back some of the chosen effects. Absent if there are none. */
  readonly stillPaused?: readonly OperatorPause[];
}

export interface EffectAnswer {
  readonly done: number;
  /** Number of effects that run already, or wait for their first try. */
  readonly underWay: number;
  /** Number of effects that cannot run again, because the code that waits for them has changed. */
  readonly cannotRun: number;
}

export const effectListArguments = {
  after: optional(naturalNumber),
  owner: optional(text),
  ids: optional(listOf(naturalNumber)),
  effect: optional(text),
};

/** The effects in the heap, and as many of those that sleep as the page behind `after` may need. */
export function* listedEffects(
  { kernel, limits }: NodeReader,
  { after = 0, owner, ids, effect: name }: CheckedArgs<typeof effectListArguments>,
): Iterable<FoundEffect | UnreadEffect | undefined> {
  const chosen = owner === undefined ? undefined : chooseByOwner(kernel, owner);
  yield* kernel.keys.effects.page(after, limits.maxEntries + 1, chosen, ids, name);
  const wanted = ids && new Set(ids);
  const isChosen = ({ call, name: own, service = "" }: EffectState): boolean =>
    wanted?.has(call) !== false && own === (name ?? own) && chosen?.has(service) !== false;
  for (const found of effectsByStep(kernel.state)) yield found && isChosen(found.effect) ? found : undefined;
}

/** Undefined if the effect has ended since it was listed. */
export function reportOfListed(listed: FoundEffect | UnreadEffect, kernel: KernelView): EffectReport | undefined {
  const effect = "read" in listed ? listed.read() : listed.effect;
  const letter = "read" in listed ? undefined : listed.letter;
  if (effect === undefined || (letter !== undefined && !kernel.state.dead.has(letter))) return undefined;
  if (letter !== undefined) return effectReport({ effect, letter }, kernel);
  return effectReport({ effect }, kernel, kernel.effects.progressOf(effect.key, effect.call));
}

/** An operation on a sleeping effect wakes its key, and system turns do not wait for room. So the command waits for the sweep between batches. */
const batches = { goalMs: 100, maxCount: 16 };
const sweepPollMs = 5;
/** The sweep of a node that has stopped never ends. The next operation then fails. */
const maxSweepPolls = 1_000;

/** What an operation needs of an effect, awake or asleep. */
interface ChosenEffect {
  readonly effect: Pick<EffectState, "key" | "call">;
  readonly letter?: number;
  readonly isAsleep?: true;
}

/**
 * Errors: MK_USAGE for an effect that does not exist or cannot run again; then nothing is done. Also those of `operate`.
 */
export async function operateOnEffects(
  { kernel, operate }: NodeWriter,
  action: "retry" | "drop",
  { ids, all }: EffectChoice,
): Promise<EffectAnswer> {
  const { state, effects, keys } = kernel;
  const wanted = new Set(ids);
  const known = new Map<number, ChosenEffect>();
  for (const found of effectsByStep(state))
    if (found !== undefined && wanted.has(found.effect.call)) known.set(found.effect.call, found);
  const isRetry = action === "retry";
  const chosen: ChosenEffect[] = [];
  let cannotRun = 0;
  for (const id of wanted) {
    const asleep = known.has(id) ? undefined : keys.effects.find(id);
    const found: ChosenEffect | undefined = asleep === undefined ? known.get(id) : { effect: asleep, isAsleep: true };
    const isLost = isRetry && found?.letter !== undefined && !canRetry(state, state.dead.get(found.letter)!);
    if (found !== undefined && !isLost) chosen.push(found);
    else if (all !== true) throw found === undefined ? noSuchEffect(id) : cannotRetry(id);
    else if (isLost) cannotRun++;
  }
  const isUnderWay = ({ effect, letter }: ChosenEffect): boolean =>
    isRetry && letter === undefined && effects.progressOf(effect.key, effect.call)?.nextTryAt === undefined;
  const holdsCall = (letter: number): boolean => state.dead.has(letter) && isHeldLetter(state.dead.get(letter)!);
  const operateOn = ({ effect, letter }: ChosenEffect): Promise<void> =>
    letter === undefined || (!isRetry && holdsCall(letter))
      ? operate({ kind: isRetry ? "hurryEffect" : "dropEffect", key: effect.key, id: effect.call, letter })
      : operate({ kind: isRetry ? "retryDeadLetter" : "dropDeadLetter", id: letter });
  const needsSweep = (): boolean => kernel.sleep?.sweeper.needsSweep(false) === true;
  const todo = chosen.filter((each) => !isUnderWay(each));
  const sleeping = todo.filter(({ isAsleep }) => isAsleep === true);
  await Promise.all(todo.filter(({ isAsleep }) => isAsleep !== true).map(operateOn));
  await inBatches(sleeping, batches, async (batch) => {
    for (let polls = 0; polls < maxSweepPolls && needsSweep(); polls++) await delay(sweepPollMs);
    await Promise.all(batch.map(operateOn));
  });
  return { done: todo.length, underWay: chosen.length - todo.length, cannotRun };
}

/**
 * No effect of a paused name starts until the name is resumed; tries that are under way go on. Resuming no names resumes
 * all. Errors: MK_USAGE for an effect that the app does not have; then nothing is done.
 */
export async function pauseEffects(
  { kernel: { state, options }, operate }: NodeWriter,
  action: "pause" | "resume",
  { names, owner: typed }: PauseChoice,
): Promise<PauseAnswer> {
  const isPause = action === "pause";
  const known = Object.keys(options.app.effects);
  const owners = typed === undefined ? [undefined] : requireOwners(state, typed);
  const pausedFor = (owner: string | undefined): ReadonlySet<string> =>
    (owner === undefined ? state.paused : state.pausedOwners?.get(owner)) ?? new Set();
  const paused = new Set(owners.flatMap((owner) => [...pausedFor(owner)]));
  // A node that does not run has no app.
  const unknown = names.find(
    (name) => known.length > 0 && !known.includes(name) && !paused.has(name) && !hasPendingEffect(state, name),
  );
  if (unknown !== undefined) throw unknownName(unknown, known);
  if (!isPause && typed === undefined && names.length > 0 && paused.has(anyEffectName))
    throw new MaceKenError("MK_USAGE", "a restore has paused every effect, and only a start tells their names", {
      remedy: "Resume them with --all, or start the node and then resume single ones.",
    });
  const all = isPause ? (typed === undefined ? [] : [""]) : [...paused];
  const chosen = names.length === 0 ? all : [...new Set(names)];
  const changed = chosen.filter((name) => owners.some((owner) => pausedFor(owner).has(name) !== isPause));
  const kind = isPause ? "pauseEffect" : "resumeEffect";
  await Promise.all(changed.flatMap((name) => owners.map((owner) => operate({ kind, name, owner }))));
  if (isPause) return { changed };
  const others = typed === undefined ? (state.pausedOwners?.keys() ?? []) : owners;
  const stillPaused = [undefined, ...others].flatMap((owner) =>
    [...pausedFor(owner)]
      .filter((name) => name === anyEffectName || names.length === 0 || names.includes(name))
      .map((name): OperatorPause => ({ owner: owner && (typed ?? formatName(owner)), effect: name || null })),
  );
  return stillPaused.length === 0 ? { changed } : { changed, stillPaused };
}

/** The services that the option --owner means, which also takes any other path. Errors: MK_USAGE for a path of no kind. */
export function chooseByOwner(kernel: KernelView, typed: string): ChosenServices {
  const { kinds } = kernel.keys;
  const owners = isKindName(kernel, typed) ? [] : storedOwnersOf(typed, kinds);
  if (owners.length > 0) return { owners, has: (name) => owners.includes(topOfName(name)) };
  // `orgs/` is what remains of `orgs/$ORG` without the variable, and must not mean all owners.
  const lacksOwner = /^[^/]+\/$/.test(typed) && kinds.find(typed.slice(0, -1))?.owner === undefined;
  if (lacksOwner || trySelectKeys(kinds, typed) === undefined) throw noOwner(kinds, typed);
  return { has: pathMatcher(kinds, typed) };
}

/** The stored names of the owner that an operator has typed. Errors: MK_USAGE. */
function requireOwners(state: NodeState, typed: string): string[] {
  const owners = storedOwnersOf(typed, storedKinds(state));
  if (owners.length > 0) return owners;
  throw noOwner(storedKinds(state), typed);
}

function noOwner(kinds: Kinds, typed: string): MaceKenError {
  return new MaceKenError("MK_USAGE", `${JSON.stringify(typed.slice(0, 200))} is no owner in this node`, {
    remedy: `An owner is a key such as orgs/acme, or a named service of the app. ${pathRemedy(kinds, typed)}`,
  });
}

function unknownName(name: string, known: readonly string[]): MaceKenError {
  const nearest = nearestName(name, known);
  return new MaceKenError("MK_USAGE", `the app has no effect ${JSON.stringify(name)}`, {
    remedy: nearest === undefined ? `It has ${known.join(", ")}.` : `Did you mean ${nearest}?`,
  });
}

function noSuchEffect(id: number): MaceKenError {
  return new MaceKenError("MK_USAGE", `there is no effect ${id}`, {
    remedy: "`maceken effects ls DIR` shows the effects and their IDs; one that has succeeded is no longer there.",
  });
}

function cannotRetry(id: number): MaceKenError {
  return new MaceKenError("MK_USAGE", `effect ${id} cannot run again: the code that waits for it has changed`, {
    remedy: "`maceken dead drop` ends the call that waits for it.",
  });
}
