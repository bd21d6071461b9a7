/**
 * The system turns in which an operator changes a node's state: retry or drop dead letters, drop, pause or resume effects, cancel a
 * call or a timer, rebuild a list.
 */
import { touch } from "../heap/changes/barrier.ts";
import type { SortedFileInfo } from "../base/sorted-files.ts";
import { dropExpiredFromBuffer, forgetSleeper, listOnly } from "../keys/sleep/stored-upkeep.ts";
import type { SystemInput } from "../turn/contract/turn-input.ts";
import { deleteExpiredPauses, type NodeState, type Retrier } from "../turn/state/node-state.ts";
import { dropEffect, pauseEffect, pauseEffectOf } from "../turn/work/failed-effects.ts";
import { dropLetter, retryLetter } from "../turn/work/letter-operations.ts";
import type { KeyIndexes } from "../keys/life/key-indexes.ts";
import { cancelCallOfKey, cancelWaiting } from "../keys/sleep/sleeper-operations.ts";
import type { Sleepers } from "../turn/sorted/sleepers.ts";
import { removeLetter } from "../turn/state/dead-letters.ts";
import { beginRebuild, cancelLater, retryLater } from "../keys/life/upkeep.ts";
import { forgetMovedGroups } from "../lists/rows/generations.ts";
import { wasComplete } from "../lists/rows/stored-lists.ts";
import { activeTurn, type ActiveTurn } from "../turn/running/active-turn.ts";
import { findWaitingCall, type WaitingCall } from "../turn/state/waiting-calls.ts";
import { absentServiceOf } from "../turn/work/letter-view.ts";
import { effectEntryKey, type EffectOfSleeper, findEffectOfSleeper } from "../turn/sorted/effect-entries.ts";
import { sendUpkeep } from "../turn/running/upkeep-messages.ts";
import { keyOfWork, serviceOfCall, type Work } from "../turn/work/key-of-work.ts";
import { storedKinds } from "../keys/view/key-view.ts";
import { lastNameOf } from "../turn/state/service-table.ts";
import { removeSleepingTimer } from "../keys/sleep/remove-timer.ts";
import { promiseOfTimer } from "../turn/state/suspended-call.ts";
import { findLetter, recallStub } from "../turn/sorted/letter-entries.ts";

export { anyEffectName } from "../turn/work/failed-effects.ts";
export { flushedEntries } from "../keys/sleep/stored-upkeep.ts";

export type StateOperation =
  /** `entries`: the keys of its other entries in the sorted files. */
  | { readonly kind: "forgetKey"; readonly name: string; readonly entries: readonly string[] }
  /** A stopped node has `merged` all its sorted files, if it has any. */
  | { readonly kind: "notePurge"; readonly merged?: SortedFileInfo | undefined }
  | { readonly kind: "retryDeadLetter"; readonly id: number }
  | { readonly kind: "dropDeadLetter"; readonly id: number }
  /** `key` is the key that the node has given to an effect that is under way. With its `id`, the effect is also found if it sleeps. To hurry it is to end its backoff. */
  | ({ readonly kind: "dropEffect" | "hurryEffect" } & MeantEffect)
  /** With `owner`, it is only about the effects of that owner, and an empty `name` stands for all of them. */
  | { readonly kind: "pauseEffect" | "resumeEffect"; readonly name: string; readonly owner?: string | undefined }
  | { readonly kind: "rebuildList"; readonly id: string }
  /**
   * `id` identifies the suspended call, as `maceken calls ls` shows it. `find` runs in the turn, in place of a search.
   */
  | { readonly kind: "cancelCall"; readonly id: number; find?(): WaitingCall | undefined }
  /** `name` is that of the timer's service, which may be asleep. */
  | { readonly kind: "cancelTimer"; readonly name: string; readonly id: number; onFound?(): void }
  /** For a key that may be asleep. `token` identifies the call within the key (keys/sleep/sleeper-operations.ts). */
  | { readonly kind: "cancelCallOfKey"; readonly name: string; readonly token: string };

/** What the operations need. The executor has all of it. */
export interface OperatedState {
  readonly state: NodeState;
  readonly keyIndexes: KeyIndexes | undefined;
  readonly sleepers: Sleepers;
}

function keyOf({ state, keyIndexes }: OperatedState, work: Work | undefined): string | undefined {
  return work && keyOfWork(state, keyIndexes?.kinds ?? storedKinds(state), work);
}

function keyOfLetterId(node: OperatedState, id: number): string | undefined {
  return keyOf(node, findLetter(node.state, node.sleepers.store, id));
}

function keyOfEffect(node: OperatedState, meant: MeantEffect): string | undefined {
  if (meant.letter !== undefined) return keyOfLetterId(node, meant.letter);
  return findAsleep(node.state, node.sleepers, meant)?.name ?? keyOf(node, node.state.effects.get(meant.key));
}

function findCall(
  { state }: OperatedState,
  { id, find }: Extract<StateOperation, { kind: "cancelCall" }>,
): WaitingCall | undefined {
  return find === undefined ? findWaitingCall(state, id) : find();
}

export function keyOfWaiting(state: NodeState, found: WaitingCall | undefined): string | undefined {
  const service = found && serviceOfCall(state, found.promise);
  return service && lastNameOf(service);
}

export function operatorTurn(node: OperatedState, operation: StateOperation): SystemInput {
  const turnOf = (what: string, run: (turn: ActiveTurn) => void): SystemInput => ({
    kind: "system",
    what,
    run: () => run(activeTurn(what)),
  });
  switch (operation.kind) {
    case "forgetKey":
      return turnOf("forget a lost key", ({ state }) => {
        const { name, entries } = operation;
        if (forgetSleeper(state, node.sleepers, name, entries)) node.keyIndexes?.cache.delete(name);
      });
    case "notePurge":
      return turnOf("purge", (turn) => notePurge(turn, node.sleepers, operation.merged));
    case "dropDeadLetter":
      return {
        ...turnOf("drop a dead letter", (turn) => {
          recallStub(turn.state, node.sleepers.store, operation.id);
          dropLetter(turn, operation.id);
        }),
        action: { name: "dead drop", findKey: () => keyOfLetterId(node, operation.id) },
      };
    case "retryDeadLetter":
      return {
        ...turnOf("retry a dead letter", (turn) => retryDeadLetter(turn, node.sleepers, operation.id, "operator")),
        action: { name: "dead retry", findKey: () => keyOfLetterId(node, operation.id) },
      };
    case "dropEffect":
      return {
        ...turnOf("drop an effect", (turn) => drop(turn, node.sleepers, operation)),
        action: { name: "effects drop", findKey: () => keyOfEffect(node, operation) },
      };
    case "hurryEffect":
      return {
        ...turnOf("retry an effect", (turn) => wakeEffect(turn, node.sleepers, operation)),
        label: `retry an effect ${operation.key}`,
        action: { name: "effects retry", findKey: () => keyOfEffect(node, operation) },
      };
    case "pauseEffect":
    case "resumeEffect": {
      const { kind, name, owner } = operation;
      const isPaused = kind === "pauseEffect";
      const verb = isPaused ? "pause" : "resume";
      if (owner === undefined)
        return turnOf(`${verb} the effect ${name}`, ({ state }) => pauseEffect(state, name, isPaused));
      return turnOf(`${verb} effects of an owner`, ({ state }) => pauseEffectOf(state, owner, name, isPaused));
    }
    case "cancelCall":
      return {
        ...turnOf("cancel a call", (turn) => cancelWaiting(turn, findCall(node, operation))),
        action: { name: "calls cancel", findKey: () => keyOfWaiting(node.state, findCall(node, operation)) },
      };
    case "cancelCallOfKey":
      return {
        ...turnOf("cancel a call", (turn) => cancelOfKey(turn, node, operation.name, operation.token)),
        action: { name: "calls cancel", findKey: () => operation.name },
      };
    case "cancelTimer":
      return {
        ...turnOf("cancel a timer", (turn) => cancelTimer(turn, node, operation)),
        action: { name: "timers cancel", findKey: () => operation.name },
      };
    case "rebuildList":
      return turnOf(`rebuild the list ${operation.id}`, (turn) => rebuildList(turn, node.keyIndexes, operation.id));
  }
}

function notePurge({ state, now }: ActiveTurn, { store }: Sleepers, merged: SortedFileInfo | undefined): void {
  touch(state).purges = (state.purges ?? 0) + 1;
  for (const list of state.lists?.values() ?? []) forgetMovedGroups(list);
  if (merged !== undefined) listOnly(state, store, { ...merged, since: now });
  dropExpiredFromBuffer(state, store);
  deleteExpiredPauses(state, now);
}

/** A stopped node has neither its app nor indexes. It only marks the list, and the next start finds that work to do. */
function rebuildList(turn: ActiveTurn, indexes: KeyIndexes | undefined, id: string): void {
  const reason = "an operator has asked for it";
  const list = turn.state.lists?.get(id);
  if (indexes !== undefined) beginRebuild(turn, indexes, id, reason);
  else if (list !== undefined)
    touch(list).rebuild = { reason, after: "", ahead: new Map(), ...(wasComplete(list) && { hasOldRows: true }) };
}

/** Retries a dead letter. If its key may be asleep on disk, a later turn wakes the key and does the retry. */
export function retryDeadLetter(turn: ActiveTurn, sleepers: Sleepers, id: number, by: Retrier): void {
  recallStub(turn.state, sleepers.store, id);
  const letter = turn.state.dead.get(id);
  const name = letter && absentServiceOf(turn.state, letter);
  // The node retries many letters in one turn, so it reads no file here.
  if (name === undefined || (by === "operator" && !sleepers.mayHave(name))) retryLetter(turn, id, by);
  else retryLater(turn, name, id, removeLetter(turn.state, id)!, by);
}

interface MeantEffect {
  readonly key: string;
  readonly id?: number;
  /** The dead letter of the call that the effect's failure has held. */
  readonly letter?: number | undefined;
}

function findAsleep(state: NodeState, { store }: Sleepers, { key, id }: MeantEffect): EffectOfSleeper | undefined {
  return id === undefined || state.effects.has(key) ? undefined : findEffectOfSleeper(store, id);
}

/** An effect that sleeps leaves its queue now. A later turn wakes its key, and tells whoever waits for it. */
function drop(turn: ActiveTurn, sleepers: Sleepers, meant: MeantEffect): void {
  const { key, letter } = meant;
  const held = letter === undefined ? undefined : findLetter(turn.state, sleepers.store, letter);
  if (held?.input.kind === "asleep") return sendUpkeep(turn, "dropEffect", [held.key, key, letter]);
  const found = findAsleep(turn.state, sleepers, meant);
  if (found === undefined) return dropEffect(turn, key, letter);
  sleepers.store.delete(found.entry);
  sleepers.store.delete(effectEntryKey(found.call));
  sendUpkeep(turn, "dropEffect", [found.name, found.key]);
}

function wakeEffect(turn: ActiveTurn, sleepers: Sleepers, meant: MeantEffect): void {
  const found = findAsleep(turn.state, sleepers, meant);
  if (found !== undefined) turn.keys?.wake(turn, found.name);
}

function cancelOfKey(turn: ActiveTurn, { keyIndexes }: OperatedState, name: string, token: string): void {
  if (turn.state.keyed?.has(name) === true) cancelCallOfKey(turn, keyIndexes, name, token);
  else cancelLater(turn, name, token);
}

function cancelTimer(
  turn: ActiveTurn,
  { sleepers, keyIndexes }: OperatedState,
  { name, id, onFound }: Extract<StateOperation, { kind: "cancelTimer" }>,
): void {
  const awake = turn.state.timers.get(id);
  const timer = awake ?? removeSleepingTimer(sleepers, name, id);
  if (timer === undefined || promiseOfTimer(timer) !== undefined) return;
  if (awake === undefined) keyIndexes?.cache.delete(name);
  else turn.cancelTimer(awake);
  onFound?.();
}
