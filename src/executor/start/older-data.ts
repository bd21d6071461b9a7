/**
 * The repairs of data that older releases have written, in the first turn of a process (birth-and-restart.ts). The data do not say which
 * release ran last, so each repair looks for its own traces at every start, and changes nothing if there are none.
 */
import { touch } from "../../heap/changes/barrier.ts";
import { addEndedKey, endedOfOldReleases, isUnlisted } from "../../keys/life/ending.ts";
import type { KeyedServices } from "../../keys/life/keyed-services.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { endDeadlocks } from "../../turn/running/deadlocks.ts";
import type { EffectState, WorkTables } from "../../turn/state/node-state.ts";
import { repairHeldKeys } from "./held-keys.ts";
import { unawaitedEffectOf } from "../../turn/work/letter-view.ts";
import { mismatchOf, separateShares } from "../../turn/state/letter-inputs.ts";
import { LastOutline } from "../../turn/state/code-outline.ts";
import { forgetOpenCalls } from "../../turn/state/peer-tables.ts";

/** The points of the first turn at which repairs run, in their order. */
type Point = "beforeNewFields" | "afterNewFields" | "beforeHooks" | "beforeRestarted";

export interface OlderData {
  readonly turn: ActiveTurn;
  /** Undefined in an app without keys. */
  readonly keys: KeyedServices | undefined;
  /** The work that may need a repair. */
  readonly suspects: WorkTables;
}

interface Repair {
  /** The last release whose data need it. */
  readonly upTo: string;
  readonly at: Point;
  run(data: OlderData): void;
}

const repairs: readonly Repair[] = [
  // It did not list the ended keys in which a handler still waits, and kept their timers until they were due.
  { upTo: "0.3.0", at: "beforeNewFields", run: adoptEndedKeys },
  // It did not mark the last effects of an erased key.
  { upTo: "0.4.0", at: "beforeNewFields", run: adoptLastEffects },
  // It kept no history, so its operators rely on a snapshot to erase deleted data.
  { upTo: "0.2.0", at: "afterNewFields", run: keepNoHistory },
  // It let the idempotency keys of held calls expire.
  { upTo: "0.4.0", at: "beforeHooks", run: ({ turn, suspects }) => repairHeldKeys(turn, suspects) },
  // After a rollback, it left the mismatch out of the stub of a letter whose key fell asleep.
  { upTo: "0.7.0", at: "beforeHooks", run: adoptMismatchStubs },
  // It answered calls of peers without taking them out of the table of open calls, unless the app had `defaults: "0.9"`.
  { upTo: "0.9.0", at: "beforeNewFields", run: distrustOpenCalls },
  // It did not detect deadlocks.
  { upTo: "0.4.0", at: "beforeRestarted", run: endOldDeadlocks },
  // It wrote the oldest format of records that the state allowed.
  { upTo: "0.9.0", at: "beforeNewFields", run: requireNewestFormat },
];

export function repairOlderData(point: Point, data: OlderData): void {
  for (const { at, run } of repairs) if (at === point) run(data);
}

function adoptEndedKeys({ turn: { state }, keys, suspects }: OlderData): void {
  if (keys === undefined) return;
  for (const [id, { service }] of suspects.timers) if (isUnlisted(state, service)) state.timers.delete(id);
  for (const [service, name] of [...endedOfOldReleases(state, suspects)]) addEndedKey(state, service, name, false);
}

/**
 * An effect without a mark counts as a last one if its key is gone. The key may also have ended, but the data do not say so,
 * and an effect that runs does less harm than one that is lost.
 */
function adoptLastEffects({ turn: { state }, keys, suspects }: OlderData): void {
  const { keyed, services } = state;
  if (keys === undefined || keyed === undefined) return;
  const { work, sleepers } = keys.indexes;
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

/** Later releases store `constructed` in their first turn. */
function keepNoHistory({ turn: { state } }: OlderData): void {
  if (state.constructed === undefined) touch(state).keepsNoHistory = true;
}

/** Only such a stub has no size. Its retry reads the letter itself, which says whether the message may be sent again. */
function adoptMismatchStubs({ turn: { state } }: OlderData): void {
  const share = separateShares.heldCalls;
  const total = state.refused?.get(share);
  if (total === undefined) return;
  let letters = 0;
  for (const letter of state.dead.values()) {
    const { input, bytes, at } = letter;
    if (input.kind === "asleep" && bytes === 0 && input.mismatch === undefined) {
      const mismatch = { to: input.what!, since: at, needsOperator: false };
      Object.assign(touch(input), { mismatch, refused: { share, bytes: 0 } });
    }
    if (mismatchOf(letter) !== undefined) letters++;
  }
  if (letters === 0) state.refused!.delete(share);
  else touch(total).letters = letters;
}

function distrustOpenCalls({ turn: { state } }: OlderData): void {
  if (state.peerCalls === undefined || state.outline === undefined) return;
  if (!new LastOutline(state).hasTrackedOpenCalls) forgetOpenCalls(state);
}

function requireNewestFormat({ turn: { state } }: OlderData): void {
  if (state.hasComparedCalls === undefined) touch(state).hasComparedCalls = true;
}

function endOldDeadlocks({ turn }: OlderData): void {
  const { deferred, holds } = turn.state;
  if (deferred.size === 0) return;
  const waiting = Array.from(holds?.values() ?? [], ({ call }) => call.promise);
  endDeadlocks(turn, waiting);
}
