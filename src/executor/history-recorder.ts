/**
 * Records turns in the histories of their keys. It notes the input before any code runs, and puts the turn's draft
 * (turn/history/) into the write buffer before the commit, so that an entry is in its turn's record.
 */
import { DurablePromise, pending } from "../async/durable-promise.ts";
import { MaceKenError, unlessThrown } from "../base/error.ts";
import { type Outcome, Rejection } from "../base/rejection.ts";
import { splitHandler } from "../base/service-key.ts";
import { touch } from "../heap/changes/barrier.ts";
import { entryOf } from "../service/message-table.ts";
import type { AppDefinition } from "../service/app.ts";
import type { Kinds } from "../service/kinds.ts";
import { handlerOf, requestOf, type SystemInput, taskOf, type TurnInput } from "../turn/contract/turn-input.ts";
import type { ThrownTry, ParkOptions } from "../turn/contract/turn-options.ts";
import {
  callNumberOf,
  HistoryDraft,
  type HistoryStep,
  type KeyDraft,
  stepOfReply,
} from "../turn/history/history-draft.ts";
import { encodeTurn } from "../turn/history/history-rows.ts";
import { historyRange, positionOfTurn, nameInHistoryKey } from "../turn/sorted/history-entries.ts";
import { HistoryRules, isRecordedTry } from "../turn/history/history-rules.ts";
import { errorInHistory } from "../turn/history/history-values.ts";
import { type ActiveTurn, activeTurn } from "../turn/running/active-turn.ts";
import type { LostCalls } from "../turn/running/async-turn.ts";
import type { EnteredKey } from "../turn/current/entered-keys.ts";
import { isUpkeep, keyToWake } from "../turn/running/upkeep-messages.ts";
import type { WaitingReplies } from "../turn/running/waiting-replies.ts";
import { spaceOf } from "../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../turn/sorted/sleepers.ts";
import { historyOutlineOf } from "../turn/state/code-outline.ts";
import { erasureOf } from "../turn/state/erasures.ts";
import { type EffectState, type NodeState, ReplyState, TimerState } from "../turn/state/node-state.ts";
import { Deadline, TimedPromise } from "../turn/state/timed-promises.ts";
import type { Batch } from "../turn/state/yielded-values.ts";
import { keyOfWork, receiverOfInput } from "../turn/work/key-of-work.ts";
import type { KeyRange } from "../base/sorted-files.ts";
import { takeFirst } from "../base/first-items.ts";

interface RecordedNode {
  readonly state: NodeState;
  readonly replies: WaitingReplies;
  readonly sleepers: Sleepers;
}

/** One in this many turns has its keys checked for excess turns. */
const turnsPerCheck = 2_048;
const maxKeysToTrim = 10_000;

export class HistoryRecorder {
  /** A sample of the recorded keys. Busy keys are in it often, although nothing counts their turns. */
  readonly keysToTrim = new Set<string>();
  readonly #node: RecordedNode;
  readonly #kinds: Kinds;
  readonly #app: AppDefinition;
  #knownRules: HistoryRules | undefined;

  constructor(node: RecordedNode, app: AppDefinition, kinds: Kinds = app.kinds) {
    this.#node = node;
    this.#app = app;
    this.#kinds = kinds;
  }

  /** They are made on first use, because the named services do not exist before the first turn. */
  get #rules(): HistoryRules {
    this.#knownRules ??= new HistoryRules(this.#kinds, historyOutlineOf(this.#node.state, this.#app));
    return this.#knownRules;
  }

  /** Call it before the input is consumed. `lost` has the calls that have failed in an earlier run of this turn. */
  begin(turn: ActiveTurn, input: TurnInput, lost?: LostCalls): void {
    if (this.#onlyReads(input)) return;
    const key = this.#open(turn, input, this.#receiverOf(input));
    if (key === undefined || lost === undefined) return;
    for (const error of new Set(lost.errors.values())) this.#failureOf(input, { error, count: 1 })?.(key);
  }

  /**
   * For an input that is consumed without running: returns what takes the place of `begin`. Call it between turns,
   * because it may read from the disk, and such a turn cannot wait.
   */
  prepareParking(
    input: TurnInput,
    { error }: Outcome<unknown>,
    { letter, failure }: ParkOptions,
  ): ((turn: ActiveTurn) => void) | undefined {
    const isPutOff =
      (letter ?? failure) === undefined && error instanceof MaceKenError && error.code === "MK_HELD_BACK";
    const name = isPutOff || input.kind === "system" ? undefined : this.#recordedKeyOf(input);
    if (name === undefined) return undefined;
    const isUnborn = this.#isUnborn(input, name);
    // A first message that is kept for an operator may still make its key. Any other has found no key.
    if (isUnborn && (letter === undefined || letter.refused !== undefined)) return undefined;
    return (turn) => {
      const key = this.#open(turn, input, name);
      if (key === undefined) return;
      key.isBirth = isUnborn;
      if (letter?.isMismatch === true) this.#noteMismatch(key, input, letter.error);
      else if (failure !== undefined) this.#failureOf(input, failure)?.(key);
    };
  }

  /** The turn that records the failure of a handler that will be tried again; undefined if none is due. */
  failedHandler(input: TurnInput, failure: ThrownTry): SystemInput | undefined {
    const name = this.#recordedKeyOf(input);
    const addFailure = name === undefined ? undefined : this.#failureOf(input, failure);
    if (name === undefined || addFailure === undefined) return undefined;
    const isUnborn = this.#isUnborn(input, name);
    return failureTurn(name, (draft, key) => {
      key.isBirth = isUnborn;
      this.#noteSecrets(draft, key, input);
      addFailure(key);
    });
  }

  /** Like `failedHandler`, for a try of an effect. */
  failedEffect(effect: EffectState, { error, count }: ThrownTry): SystemInput | undefined {
    const { state } = this.#node;
    const name = keyOfWork(state, this.#kinds, effect);
    if (name === undefined || !this.#rules.keepsHistory(name) || !isRecordedTry(count)) return undefined;
    return failureTurn(name, (draft, key) => {
      draft.noteEffect(key, effect);
      // The key may have been erased while this turn was queued.
      if (state.effects.has(effect.key) || this.#exists(name))
        key.addPlain("failure", [effect.name, count, effect.call, undefined], error);
    });
  }

  /** Call it right before the commit. */
  finish({ history, entered, state, now, turnNumber }: ActiveTurn): void {
    const { store } = this.#node.sleepers;
    if (history === undefined) return;
    for (const key of history.keys.values()) {
      const { name, rows, snapshots } = key;
      if (entered.isErasing(name, this.#kinds) || erasureOf(state, this.#kinds, name) !== undefined) continue;
      const kept = snapshots.filter(({ service }) => isKept(entered.find(service)));
      if (snapshots.length > 0 && kept.length === 0) continue;
      const isNew = kept.some(({ service }) => entered.find(service)!.isNew);
      if (history.isBatch && rows.length === 0) continue;
      const entry = historyRange(name).from + positionOfTurn(now, turnNumber);
      // Nothing else says whose a reply is while no code waits for it.
      for (const reply of key.replies) if (!reply.claimed || reply.forward !== null) touch(reply).recordedIn = entry;
      if (!store.isAvailable) continue;
      key.finish(kept);
      if (rows.length === 0 && !isNew) continue;
      const stored = state.keyHistories!.get(spaceOf(name))!;
      if (stored.trimmedAt === undefined) touch(stored).trimmedAt = now;
      store.openBuffer();
      const value = encodeTurn([state.version, Number(key.isBirth || isNew), rows]);
      store.put(entry, value);
      // The hash keeps a key from escaping the sample by taking turns with others.
      const isSampled = Math.imul(turnNumber, 0x9e3779b1) >>> 0 < 2 ** 32 / turnsPerCheck;
      if (isSampled && this.keysToTrim.size < maxKeysToTrim) this.keysToTrim.add(name);
    }
  }

  // ---- the key of an input

  #onlyReads(input: TurnInput): boolean {
    if (input.kind === "request" && input.mustRead) return true;
    const request = requestOf(input, this.#node.state);
    const kind = request && this.#kinds.kindOf(request.service);
    return kind !== undefined && entryOf(kind.type, request!.method)?.readOnly === true;
  }

  /** The stored name of the key or named service that an input is for. */
  #receiverOf(input: TurnInput): string | undefined {
    const { state, replies } = this.#node;
    if (input.kind === "system") {
      const name = input.action?.findKey();
      const isKnown =
        name !== undefined &&
        this.#rules.keepsHistory(name) &&
        (this.#exists(name) || this.#hasEntryIn(historyRange(name)));
      return isKnown ? name : undefined;
    }
    if (input.kind === "effect" && state.effects.get(input.key)?.isLast === true) return undefined;
    const request = requestOf(input, state);
    if (request !== undefined && isUpkeep(request)) return keyToWake(request);
    const reply = replies.to(replies.callSettledBy(input));
    const name = receiverOfInput(state, this.#kinds, input, reply);
    if (name !== undefined || reply === undefined) return name;
    // An erasure leaves the replies for which no code of the key waits, but it deletes the turn that has made them.
    const from = reply.recordedIn;
    return from !== undefined && this.#hasEntryIn({ from, below: `${from}\0` }) ? nameInHistoryKey(from) : undefined;
  }

  /** Between turns: the key in whose history the input belongs, also if that key could not wake. */
  #recordedKeyOf(input: TurnInput): string | undefined {
    if (this.#onlyReads(input)) return undefined;
    const { sleepers, replies } = this.#node;
    const call = replies.callSettledBy(input);
    const name = this.#receiverOf(input) ?? (call === 0 ? undefined : sleepers.knownWaiterOf(call));
    return name !== undefined && this.#rules.keepsHistory(name) ? name : undefined;
  }

  #exists(name: string): boolean {
    return this.#node.state.keyed!.has(name) || this.#node.sleepers.mayHave(name);
  }

  #isUnborn(input: TurnInput, name: string): boolean {
    return requestOf(input, this.#node.state) !== undefined && !this.#exists(name);
  }

  /** A range that cannot be read may have one. */
  #hasEntryIn(range: KeyRange): boolean {
    return unlessThrown(MaceKenError, () => takeFirst(this.#node.sleepers.store.scan(range), 1))?.length !== 0;
  }

  // ---- the rows of an input

  #open(turn: ActiveTurn, input: TurnInput, receiver: string | undefined): KeyDraft | undefined {
    const draft = new HistoryDraft(turn, this.#rules, receiver);
    turn.recordIn(draft);
    const key = receiver === undefined || turn.onwardAddress(receiver) !== undefined ? undefined : draft.open(receiver);
    if (key === undefined) return undefined;
    const { state } = this.#node;
    const task = taskOf(input, state);
    if (input.kind === "system") key.add("operator", [input.action!.name]);
    else if (task.kind === "request" && !isUpkeep(task.request)) draft.noteMessage(task.request);
    else if (task.kind === "timer") noteTimer(draft, key, state.timers.get(task.id)!);
    else if (task.kind === "outcome") this.#noteOutcome(draft, key, input, task.outcome);
    if (task.kind !== "request") this.#noteSecrets(draft, key, input);
    return key;
  }

  /** Looks for secrets in the arguments and variables that have led to this input, and that its own row lacks. */
  #noteSecrets(draft: HistoryDraft, key: KeyDraft, input: TurnInput): void {
    const { state, replies } = this.#node;
    const request = requestOf(input, state);
    if (request !== undefined) key.continues(request.method, request.args);
    const effect = input.kind === "effect" ? state.effects.get(input.key) : undefined;
    if (effect !== undefined) draft.noteEffect(key, effect);
    const promise = replies.promiseSettledBy(input);
    if (promise !== undefined) key.learnFromWaiters(promise);
  }

  #noteOutcome(draft: HistoryDraft, key: KeyDraft, input: TurnInput, outcome: Outcome<unknown>): void {
    const { state, replies } = this.#node;
    const step = this.#stepEndedBy(input);
    const reply = replies.to(replies.callSettledBy(input));
    // A reply that had its outcome before anything waited for it gets that outcome a second time.
    if (step === undefined || (reply?.outcome != null && step.name !== "event")) return;
    const yielded = input.kind === "effect" ? state.effects.get(input.key)?.yielded : undefined;
    // The changes of earlier batches are missing.
    key.isCut = yielded !== undefined && yielded > 0;
    if (yielded === undefined || !outcome.ok) return draft.noteResult(step, outcome);
    const { values, isLast } = outcome.value as Batch;
    if (isLast) draft.noteResult(step, { ok: true, value: yielded + values.length });
    else draft.isBatch = true;
  }

  /** The node will send a message that did not fit again, so its refusal is a failed try, and not the call's result. */
  #noteMismatch(key: KeyDraft, input: TurnInput, error: string): void {
    const { replies } = this.#node;
    const count = (replies.to(replies.callSettledBy(input))!.held?.attempts ?? 0) + 1;
    const { id, name } = this.#stepEndedBy(input)!;
    key.rows.length = 0;
    if (isRecordedTry(count)) key.addPlain("failure", [name, count, id, undefined], error);
    if (count === 1) key.addPlain("dead", [], error);
  }

  #stepEndedBy(input: TurnInput): HistoryStep | undefined {
    const { state, replies } = this.#node;
    const effect = input.kind === "effect" ? state.effects.get(input.key) : undefined;
    if (effect !== undefined) return { id: effect.call, name: effect.name, at: effect.at };
    // A held call that is retried has a new reply, so only its promise still leads to the step.
    const promise = replies.promiseSettledBy(input);
    if (promise !== undefined) return stepOfPromise(promise);
    const reply = replies.to(replies.callSettledBy(input));
    return reply && stepOfReply(reply);
  }

  /** Returns a function that adds the row of a failed try; undefined if the try gets none. */
  #failureOf(input: TurnInput, { error, count }: ThrownTry): ((key: KeyDraft) => void) | undefined {
    const { state } = this.#node;
    const task = taskOf(input, state);
    const text = errorInHistory(error);
    const isErrorOfStep = task.kind === "outcome" && !task.outcome.ok && errorInHistory(task.outcome.error) === text;
    if (error instanceof Rejection || isErrorOfStep || !isRecordedTry(count)) return undefined;
    const call = task.kind === "request" ? callNumberOf(task.request.origin) : undefined;
    const fields = [splitHandler(handlerOf(input, state)).method, count, this.#stepEndedBy(input)?.id, call];
    return (key) => key.addPlain("failure", fields, text);
  }
}

function failureTurn(name: string, addRow: (draft: HistoryDraft, key: KeyDraft) => void): SystemInput {
  const what = "a failed try is recorded";
  const run = (): void => {
    const draft = activeTurn(what).history!;
    addRow(draft, draft.open(name)!);
  };
  return { kind: "system", what, run };
}

/** The step whose outcome settles the promise. Undefined for a join or a call of a function. */
function stepOfPromise({ source, at }: DurablePromise): HistoryStep | undefined {
  if (source instanceof DurablePromise) return stepOfPromise(source);
  if (source instanceof TimerState) return { id: source.id, name: "sleep", at };
  const step = source instanceof ReplyState ? stepOfReply(source) : undefined;
  // A call that was cancelled while the node was stopped goes on through a reply without an address.
  return step?.to === "" ? undefined : step;
}

function noteTimer(draft: HistoryDraft, key: KeyDraft, { service, method, args }: TimerState): void {
  if (!(service instanceof TimedPromise)) return key.addInput("timer", [method], args);
  const { outcome } = service;
  if (outcome === undefined) return key.addInput("timer", ["exclusive"], []);
  if (service.state !== pending) return;
  const step = stepOfPromise(service);
  if (step !== undefined) draft.noteResult(step, outcome);
  else if (service instanceof Deadline) key.addInput("timer", ["within"], [service.delayMs]);
}

/** False if the birth of the key was rolled back, or if a new key has only been read. */
function isKept(key: EnteredKey | undefined): boolean {
  return key !== undefined && (!key.isNew || key.mayHaveChanged);
}
