/**
 * The *last effects* of a key are those that its erasing turn asks for, such as deleting its files elsewhere. From then on they belong to no
 * key, and neither do their dead letters. So no later erasure finds them, whether of the key's owner or of a new key with the same name.
 */
import { touch } from "../../heap/changes/barrier.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import type { PendingEffect } from "../../turn/state/node-state.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import { unawaitedEffectOf } from "../../turn/work/letter-view.ts";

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
