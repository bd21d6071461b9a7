/**
 * The *last effects* of a key are those that its erasing turn asks for, such as deleting its files elsewhere. From then on they belong to no
 * key, and neither do their dead letters. So no later erasure finds them, whether of the key's owner or of a new key with the same name.
 */
import { touch } from "../../heap/changes/barrier.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import type { EffectState, NodeState, PendingEffect, WorkTables } from "../state/node-state.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import type { KeyWork } from "../work/key-work.ts";
import { unawaitedEffectOf } from "../work/letter-view.ts";

/** In the turn that erases the key. The effects that it has `asked` for are not stored yet, but neither are those of a key that has slept. */
export function markLastEffects(work: KeyWork, name: string, asked: readonly PendingEffect[]): void {
  const unstored = work.effects.of(name).filter(([, effect]) => !isPersistent(effect));
  if (unstored.length === 0) return;
  const ofTurn = new Set(asked.map(({ state }) => state));
  for (const [, effect] of unstored) if (ofTurn.has(effect)) effect.isLast = true;
}

/** When nothing else is left of an ended key. Its effects stay with its name, and must not be taken for last effects at the next start. */
export function markEffectsOfEnded(work: KeyWork, name: string): void {
  const running = work.effects.of(name).map(([, effect]) => effect);
  const failed = work.dead.of(name).map(([, letter]) => unawaitedEffectOf(letter));
  for (const effect of [...running, ...failed])
    if (effect !== undefined && effect.isLast === undefined) touch(effect).isLast = false;
}

/**
 * In the first turn of a process. Release 0.4.0 has marked no effects, so an effect without a mark counts as a last one if its key is gone. The
 * key may also have ended, but the data do not say so, and an effect that runs does less harm than one that is lost.
 */
export function adoptLastEffects(state: NodeState, { work, sleepers }: KeyIndexes, suspects: WorkTables): void {
  const { keyed, services } = state;
  if (keyed === undefined) return;
  const ended = new Set(Array.from(state.ended?.values() ?? [], ({ name }) => name));
  const isLeftBehind = ({ service: name, isLast }: EffectState): boolean => {
    if (name === undefined || isLast !== undefined) return false;
    return !services.has(name) && !keyed.has(name) && !ended.has(name) && !sleepers.mayHave(name);
  };
  // The index follows the entries of the tables, and would not notice the mark.
  for (const [key, effect] of suspects.effects ?? state.effects) {
    if (!isLeftBehind(effect)) continue;
    work.effects.remove(key, effect);
    touch(effect).isLast = true;
  }
  for (const [id, letter] of suspects.dead) {
    const effect = unawaitedEffectOf(letter);
    if (effect === undefined || !isLeftBehind(effect)) continue;
    work.dead.remove(id, letter);
    touch(effect).isLast = true;
  }
}
