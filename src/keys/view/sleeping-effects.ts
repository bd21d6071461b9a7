/** The part of the view of keys that concerns the effects which sleep with them. It passes over damaged blocks. */
import { topOfName } from "../../base/service-key.ts";
import { countTags } from "../sleep/sleeper-work.ts";
import {
  type EffectOfSleeper,
  effectInEntry,
  effectsOfSleepers,
  findEffectOfSleeper,
  keyLanesRange,
  laneOfOwner,
  laneRange,
  type SleepingEffect,
  sleepingEffectTallies,
  sleepingEffectsIn,
} from "../../turn/sorted/effect-entries.ts";
import { workTag } from "../../turn/sorted/sleeper-format.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import type { KeyContent } from "./key-view.ts";
import type { KeySource } from "../life/key-indexes.ts";

/** An owner with more effects than this is so large that its effects are found sooner by their numbers. */
const maxSorted = 20_000;

/** An effect that is read from its key's image only when it is needed. */
export interface UnreadEffect {
  readonly id: number;
  /** Undefined if the effect has ended since. */
  read(): EffectState | undefined;
}

export interface ChosenServices {
  has(name: string): boolean;
  /** Given if the services are all those of these owners. */
  readonly owners?: readonly string[];
}

export class SleepingEffects {
  readonly #source: KeySource;
  readonly #read: (name: string) => KeyContent | undefined;

  constructor(source: KeySource, read: (name: string) => KeyContent | undefined) {
    this.#source = source;
    this.#read = read;
  }

  get #isEmpty(): boolean {
    return countTags(this.#source.state, workTag.effect) === 0;
  }

  /** The names of the effects that have sleeping runs. It reads no file. */
  names(): Set<string> {
    return new Set(sleepingEffectTallies(this.#source.state).map(({ name }) => name));
  }

  find(id: number): EffectOfSleeper | undefined {
    return this.#isEmpty ? undefined : findEffectOfSleeper(this.#source.sleepers.store, id);
  }

  /** The first `max` effects with IDs above `after`, of these services, IDs and name, if given. */
  page(
    after: number,
    max: number,
    services?: ChosenServices,
    ids?: readonly number[],
    effect?: string,
  ): UnreadEffect[] {
    const found: UnreadEffect[] = [];
    // The effects of one key are often neighbours.
    let last: { readonly name: string; readonly effects: ReadonlyMap<string, EffectState> | undefined } | undefined;
    for (const { call, name, key, entry } of this.#isEmpty ? [] : this.#candidates(after, services?.owners, ids)) {
      if (services?.has(name) === false || (effect && effectInEntry(entry) !== effect)) continue;
      const read = (): EffectState | undefined => {
        if (last?.name !== name) last = { name, effects: this.#read(name)?.state.effects };
        return last.effects?.get(key);
      };
      if (found.push({ id: call, read }) === max) break;
    }
    return found;
  }

  /** In the order of their numbers. Effects of other owners may be among them. */
  *#candidates(
    after: number,
    owners: readonly string[] | undefined,
    ids?: readonly number[],
  ): Iterable<EffectOfSleeper> {
    const { store } = this.#source.sleepers;
    const calls = ids ?? (owners && this.#callsOf(owners));
    if (calls === undefined) return yield* effectsOfSleepers(store, after, () => {});
    for (const call of calls.filter((each) => each > after).sort((a, b) => a - b)) {
      const found = findEffectOfSleeper(store, call);
      if (found !== undefined) yield found;
    }
  }

  /** Reads the lanes of the owners, and those of `perKey`, which owners share. Undefined if they have too many entries. */
  #callsOf(owners: readonly string[]): number[] | undefined {
    const lanesOf = (name: string) => owners.map((owner) => laneRange(name, laneOfOwner(owner)));
    const calls: SleepingEffect["call"][] = [];
    let readCount = 0;
    for (const range of [...this.names()].flatMap((name) => [...lanesOf(name), keyLanesRange(name)]))
      for (const { call, name } of sleepingEffectsIn(this.#source.sleepers.store, range, () => {})) {
        readCount++;
        if (readCount > maxSorted) return undefined;
        if (owners.includes(topOfName(name))) calls.push(call);
      }
    return calls;
  }
}
