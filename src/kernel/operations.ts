/**
 * Operations that an operator requests from a running node, as system turns: retry or drop dead letters, drop, pause or
 * resume effects, cancel a call, forget a peer, rebuild a list.
 */
import { touch } from "../heap/changes/barrier.ts";
import type { TurnInput } from "../turn/running/turn-input.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { dropEffect, pauseEffect } from "../turn/failures/failed-effects.ts";
import { dropLetter, retryLetter } from "../turn/failures/letter-operations.ts";
import type { KeyIndexes } from "../turn/keys/key-indexes.ts";
import { cancelCallOfKey, cancelWaiting } from "../turn/keys/sleeper-operations.ts";
import type { Sleepers } from "../turn/sorted/sleepers.ts";
import { removeLetter } from "../turn/state/dead-letters.ts";
import { beginRebuild, cancelLater, retryLater } from "../turn/keys/upkeep.ts";
import { activeTurn, type ActiveTurn } from "../turn/running/active-turn.ts";
import { findWaitingCall } from "../turn/state/suspended-call.ts";
import type { ChannelRestarts } from "./peers/channel-restarts.ts";
import type { Operation } from "./contract/kernel-input.ts";
import { absentServiceOf } from "../turn/work/letter-view.ts";

export interface OperationPorts {
  readonly state: NodeState;
  readonly restarts: Pick<ChannelRestarts, "forgetPeer">;
  readonly executor: { readonly keyIndexes: KeyIndexes | undefined; readonly sleepers: Sleepers };
}

export function operationTurn(kernel: OperationPorts, operation: Operation): Extract<TurnInput, { kind: "system" }> {
  switch (operation.kind) {
    case "dropDeadLetter":
      return {
        kind: "system",
        what: "drop a dead letter",
        run: () => dropLetter(activeTurn("dead drop"), operation.id),
      };
    case "retryDeadLetter":
      return {
        kind: "system",
        what: "retry a dead letter",
        run: () => retry(activeTurn("dead retry"), kernel, operation.id),
      };
    case "dropEffect":
      return {
        kind: "system",
        what: "drop an effect",
        run: () => dropEffect(activeTurn("effects drop"), operation.key),
      };
    case "pauseEffect":
    case "resumeEffect": {
      const { kind, name } = operation;
      const isPaused = kind === "pauseEffect";
      const what = `${isPaused ? "pause" : "resume"} the effect ${name}`;
      return { kind: "system", what, run: () => pauseEffect(kernel.state, name, isPaused) };
    }
    case "cancelCall":
      return {
        kind: "system",
        what: "cancel a call",
        run: () => cancelWaiting(activeTurn("calls cancel"), findWaitingCall(kernel.state, operation.id)),
      };
    case "cancelCallOfKey":
      return { kind: "system", what: "cancel a call", run: () => cancelOfKey(activeTurn("calls cancel"), operation) };
    case "forgetPeer":
      return {
        kind: "system",
        what: `forget ${operation.peer}`,
        run: () => kernel.restarts.forgetPeer(operation.peer),
      };
    case "flushSorted":
    case "compact":
      // Only a kernel without sorted files makes a turn of these.
      return { kind: "system", what: operation.kind, run: () => {} };
    case "rebuildList":
      return {
        kind: "system",
        what: `rebuild the list ${operation.id}`,
        run: () => rebuildList(activeTurn("list --rebuild"), kernel.executor.keyIndexes, operation.id),
      };
  }
}

/** A stopped node has neither its app nor indexes. It only marks the list, and the next start finds that work to do. */
function rebuildList(turn: ActiveTurn, indexes: KeyIndexes | undefined, id: string): void {
  const reason = "an operator has asked for it";
  const list = turn.state.lists?.get(id);
  if (indexes !== undefined) beginRebuild(turn, indexes, id, reason);
  else if (list !== undefined) touch(list).rebuild = { reason, after: "", ahead: new Map() };
}

/** Retries a dead letter. If its key may be asleep on disk, a later turn wakes the key and does the retry. */
function retry(turn: ActiveTurn, { executor }: OperationPorts, id: number): void {
  const letter = turn.state.dead.get(id);
  const name = letter && absentServiceOf(turn.state, letter);
  if (name === undefined || !executor.sleepers.mayHave(name)) retryLetter(turn, id);
  else retryLater(turn, name, id, removeLetter(turn.state, id)!);
}

function cancelOfKey(turn: ActiveTurn, { name, token }: { readonly name: string; readonly token: string }): void {
  if (turn.state.keyed?.has(name) === true) cancelCallOfKey(turn, name, token);
  else cancelLater(turn, name, token);
}
