/**
 * `this.turn.erase()`: a cascading delete of a key, the keys below it, and all their waiting work. No code of them runs again, not even
 * `catch` and `finally` blocks, and their callers get MK_ERASED.
 *
 * The erasing turn removes the key itself and a first batch of those below. If more are left, the state lists the key in `erasing`, and
 * later turns remove a batch each (upkeep.ts). So a crash is only a delay. A key whose work comes due before its batch is removed then.
 *
 * An erasure passes damaged blocks. When nothing else is left it *stalls* until the next start, so that the keys in them stay unreachable.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { appended } from "../../base/short-list.ts";
import { isDamage } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type KindDefinition, type Kinds, prefixBelow } from "../../service/kinds.ts";
import { batchCost, costOfKey } from "../../lists/rows/batches.ts";
import { forgetMovesBelow } from "../../lists/rows/generations.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { erasureOf, nextErasure } from "../../turn/state/erasures.ts";
import { removeLetter } from "../../turn/state/dead-letters.ts";
import { readLetter } from "../../turn/state/letter-inputs.ts";
import { topics } from "../../turn/state/live-reads.ts";
import {
  DeferredState,
  type LocalMessage,
  type NodeState,
  type Origin,
  releaseLock,
  type RequestMessage,
  type ReplyState,
} from "../../turn/state/node-state.ts";
import { mayHaveRun } from "../../codec/outcome-bytes.ts";
import type { SuspendedCall } from "../../turn/state/suspended-call.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import { erasureRangeBelow, erasureRangeOf } from "../../turn/sorted/idempotency-format.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import type { OnDamage } from "../../turn/sorted/sorted-store.ts";
import { mergeSorted } from "../../turn/state/sorted-texts.ts";
import { eraseAnswers, eraseAnswersOnDisk } from "./erased-answers.ts";
import { YieldedValues } from "../../turn/state/yielded-values.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { isRetriedRequest, senderWithin } from "../../turn/work/key-work.ts";
import { openAnswersAmong } from "../../turn/work/open-answers.ts";
import { requireRestorable, restoreKey } from "../sleep/waking.ts";
import { mayHaveWork } from "../sleep/sleeper-work.ts";
import { keyOfInput, serviceOfInput } from "../../turn/work/key-of-work.ts";
import { hasWaitingCaller, sendOutcome } from "../../turn/current/answers.ts";
import { eraseHistories } from "./history-trimming.ts";
import { isPersistent } from "../../heap/objects/mark.ts";

/** Searching this many objects of a key takes as long as removing one entry from a table. */
const objectsPerEntry = 4;

/** At the end of the turn that has called `erase()`. */
export function beginErasure(turn: ActiveTurn, indexes: KeyIndexes, root: string): void {
  turn.liveReads.publish(topics.below(root));
  new KeyErasure(turn, indexes, root, root).run();
  forgetMovesBelow(turn.state, indexes.kinds, root);
  if (eraseBatch(turn, indexes, root)) return;
  const { state } = turn;
  if (state.erasing === undefined) touch(state).erasing = new Set();
  state.erasing!.add(root);
}

/** Does one turn's share of the oldest erasure that can go on, if there is one. */
export function continueErasure(turn: ActiveTurn, indexes: KeyIndexes): void {
  const { erasing } = turn.state;
  const root = nextErasure(turn.state);
  if (erasing === undefined || root === undefined) return;
  erasing.delete(root);
  // An erasure that is not done goes to the end, so that a large one does not hold up the small ones.
  if (eraseBatch(turn, indexes, root)) turn.outputs.signal("erasure", root);
  else erasing.add(root);
  if (erasing.size === 0) delete touch(turn.state).erasing;
}

/**
 * If the input is work of a key that is being erased, erases that key now, with the input, and returns true. `reply`: the one that the
 * input settles.
 */
export function eraseInput(
  turn: ActiveTurn,
  indexes: KeyIndexes,
  input: TurnInput,
  reply: ReplyState | undefined,
): boolean {
  const { state } = turn;
  const { kinds } = indexes;
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  const sent = message !== undefined && "request" in message ? message.request : undefined;
  const isStored = input.kind === "deferred" || sent !== undefined || serviceOfInput(state, input, reply) !== undefined;
  const name = isStored ? keyOfInput(state, kinds, input, reply) : undefined;
  const root = name === undefined ? undefined : erasureOf(state, kinds, name);
  if (root === undefined || (sent !== undefined && !isErasedWith(kinds, message!, root))) return false;
  eraseKey(turn, indexes, name!, root);
  return true;
}

/** Erases one key of an erasure that is under way, before its batch. */
export function eraseKey(turn: ActiveTurn, indexes: KeyIndexes, name: string, root: string): void {
  new KeyErasure(turn, indexes, name, root).run();
}

/** Erases some of the keys below `root`, and of the answers and histories that they and `root` have on disk. Returns whether nothing is left. */
function eraseBatch(turn: ActiveTurn, indexes: KeyIndexes, root: string): boolean {
  const { kinds, work, sleepers } = indexes;
  let damage: MaceKenError | undefined;
  const damaged = (error: MaceKenError): void => {
    damage ??= error;
  };
  let cost = eraseAnswersOnDisk(turn, sleepers.store, erasureRangeOf(root), batchCost, damaged);
  const erase = (name: string, sleeper?: Sleeper): void => {
    const entries = new KeyErasure(turn, indexes, name, root).run(damaged, sleeper);
    if (entries > 0) cost += costOfKey(entries);
  };
  // The indexes change only after the commit, so the turn may erase while it reads them.
  const below = kindsBelow(kinds, root);
  for (const { prefix } of below)
    for (const name of work.namesWith(prefix)) {
      if (cost >= batchCost) return false;
      erase(name);
    }
  let erasedUpTo = turn.state.sorted?.erasedUpTo?.get(root);
  for (const key of keysBehind(indexes, below, erasedUpTo, damaged)) {
    if (cost >= batchCost) break;
    const [name, sleeper] = typeof key === "string" ? [key] : [key.name, key];
    erase(name, sleeper);
    // Each batch must meet the damage again, so that the last one reports it.
    if (damage === undefined) erasedUpTo = name;
  }
  setErasedUpTo(turn.state, root, erasedUpTo);
  for (const { prefix } of below) {
    if (cost >= batchCost) return false;
    cost += eraseAnswersOnDisk(turn, sleepers.store, erasureRangeBelow(prefix), batchCost - cost, damaged);
  }
  if (cost >= batchCost || !eraseHistories(turn, indexes, root, damaged)) return false;
  setErasedUpTo(turn.state, root, undefined);
  if (damage !== undefined) stall(turn, root, damage);
  return damage === undefined;
}

function setErasedUpTo({ sorted }: NodeState, root: string, name: string | undefined): void {
  if (sorted === undefined) return;
  if (name !== undefined) {
    if (sorted.erasedUpTo === undefined) touch(sorted).erasedUpTo = new Map();
    sorted.erasedUpTo!.set(root, name);
  } else if (sorted.erasedUpTo?.delete(root) === true && sorted.erasedUpTo.size === 0) delete touch(sorted).erasedUpTo;
}

function stall({ state, outputs }: ActiveTurn, root: string, damage: MaceKenError): void {
  const sorted = state.sorted!;
  if (sorted.stalledErasures === undefined) touch(sorted).stalledErasures = new Set();
  sorted.stalledErasures!.add(root);
  const what = `${formatName(root)} is erased, except for data that cannot be read. The next start tries again`;
  outputs.note("error", `${what}: ${damage}`, { remedy: damage.remedy });
}

/** A kind below an erased key, and what the names of its keys there begin with. */
interface KindBelow {
  readonly kind: KindDefinition;
  readonly prefix: string;
}

function kindsBelow(kinds: Kinds, root: string): KindBelow[] {
  const key = kinds.keyOf(root);
  if (key === undefined) return [];
  return kinds.below(key.kind).map((kind) => ({ kind, prefix: prefixBelow(kind, key.params[0]!) }));
}

/**
 * The names of the awake keys and the entries of the sleepers, kind after kind. With `last`, it begins behind that name. The order must
 * not depend on which keys sleep.
 */
function* keysBehind(
  { names, sleepers }: KeyIndexes,
  below: readonly KindBelow[],
  last: string | undefined,
  damaged: OnDamage,
): Iterable<string | Sleeper> {
  const current = below.findIndex(({ prefix }) => last?.startsWith(prefix));
  for (const [index, { kind, prefix }] of below.entries()) {
    if (index < current) continue;
    const after = index === current ? last! : "";
    yield* mergeSorted(names.withPrefix(kind, prefix, after), sleepers.inSpace(kind.storedAs, prefix, after, damaged));
  }
}

/**
 * Whether the erasure of `root` removes a message for one of its keys. A message within the path could make the key again, with data of
 * the erased one. A retried request must not run after its idempotency key has become a tombstone.
 */
function isErasedWith(kinds: Kinds, message: LocalMessage, root: string): boolean {
  if (isRetriedRequest(message)) return true;
  const sender = senderWithin(message);
  return sender !== undefined && (sender === root || kinds.ownerOf(sender) === root);
}

/** Removes one key and its work. */
class KeyErasure {
  readonly #turn: ActiveTurn;
  readonly #state: NodeState;
  readonly #indexes: KeyIndexes;
  readonly #name: string;
  readonly #root: string;
  #entries = 0;
  #error: MaceKenError | undefined;

  /** `root`: the key that has called `erase()`. */
  constructor(turn: ActiveTurn, indexes: KeyIndexes, name: string, root: string) {
    this.#turn = turn;
    this.#state = turn.state;
    this.#indexes = indexes;
    this.#name = name;
    this.#root = root;
  }

  /**
   * Returns how many entries it has removed from tables, as a measure of its time. With `damaged`, a sleeper that cannot be read stays.
   * `scanned` is the key's entry, if the caller has just read it.
   */
  run(damaged?: (error: MaceKenError) => void, scanned?: Sleeper): number {
    const { work, lists } = this.#indexes;
    const name = this.#name;
    const state = this.#state;
    this.#takeIfAsleep(damaged, scanned);
    this.#indexes.cache.delete(name);
    const live = state.keyed!.get(name);
    // Keys of this name that have ended may still have calls.
    const ended = this.#counted(work.ended.of(name)).map(([service]) => service);
    const suspended = this.#counted(work.suspended.of(name)).map(([call]) => call);
    for (const service of live === undefined ? ended : [live, ...ended]) this.#refuseOpenAnswers(service, suspended);
    if (suspended.length > 0) dropSuspended(this.#turn, suspended, this.#failure());
    for (const [id] of this.#counted(work.timers.of(name))) state.timers.delete(id);
    for (const [call] of this.#counted(work.calls.of(name))) this.#turn.dropReply(call);
    this.#abortEffects();
    this.#refuseMessages();
    this.#entries += eraseAnswers(this.#turn, work, name);
    for (const service of ended) state.ended!.delete(service);
    if (state.keyed!.delete(name)) this.#entries += lists.remove(this.#turn, name);
    return this.#entries;
  }

  /** A sleeping key with work is put back into the tables as it was stored, so that it is erased like any other. None of its code runs. */
  #takeIfAsleep(damaged: ((error: MaceKenError) => void) | undefined, scanned: Sleeper | undefined): void {
    const { sleepers, work, lists } = this.#indexes;
    if (this.#state.keyed!.has(this.#name)) return;
    let sleeper: Sleeper | undefined;
    try {
      sleeper = scanned ?? sleepers.find(this.#name);
      if (sleeper === undefined) return;
      requireRestorable(this.#state, sleepers, sleeper);
    } catch (error) {
      if (damaged === undefined || !isDamage(error)) throw error;
      return damaged(error);
    }
    if (!mayHaveWork(sleepers.heap, sleeper)) {
      sleepers.remove(sleeper);
      this.#entries += 1 + lists.removeAsleep(this.#turn, sleeper);
      return;
    }
    const { roots } = restoreKey(this.#turn, sleepers, sleeper, { decodes: false });
    if (roots.length > 1 || sleeper.entries.length > 0) work.addUncommitted();
  }

  #counted<T>(entries: T[]): T[] {
    this.#entries += entries.length;
    return entries;
  }

  #refuseOpenAnswers(service: object, suspended: readonly SuspendedCall[]): void {
    const objects = this.#indexes.work.objectsOf(this.#name, service);
    this.#entries += Math.ceil(objects.size / objectsPerEntry);
    for (const object of objects) if (object instanceof YieldedValues) this.#abortUnasked(object);
    const answers = openAnswersAmong(objects, service);
    if (answers.length === 0) return;
    // A handler may defer its reply and then wait. Its caller gets one answer.
    const origins = new Set(suspended.map(({ origin }) => origin));
    for (const answer of answers) {
      if (!(answer instanceof DeferredState)) this.#drop(answer.call, answer);
      else if (!origins.has(answer.origin)) answer.reject(this.#failure());
    }
  }

  /** An effect that yields is in no table while the body of its loop waits, but its generator may be running. */
  #abortUnasked({ effect }: YieldedValues): void {
    if (effect === null || this.#state.effects.has(effect.key)) return;
    const { outputs } = this.#turn;
    outputs.abandonedKeys = appended(outputs.abandonedKeys, effect.key);
  }

  /**
   * The *last effects* of a key are those that its erasing turn asks for, such as deleting its files elsewhere. From then on they belong to no
   * key, and neither do their dead letters. So no later erasure finds them, whether of the key's owner or of a new key with the same name.
   */
  #markLastEffects(): void {
    // The effects of this turn are not stored yet, but neither are those of a key that has slept.
    const unstored = this.#indexes.work.effects.of(this.#name).filter(([, effect]) => !isPersistent(effect));
    if (unstored.length === 0) return;
    const ofTurn = new Set(this.#turn.sends.effects.map(({ state }) => state));
    for (const [, effect] of unstored) if (ofTurn.has(effect)) effect.isLast = true;
  }

  #abortEffects(): void {
    const { outputs } = this.#turn;
    const { work } = this.#indexes;
    this.#markLastEffects();
    const earlier = work.effects.of(this.#name);
    for (const [key, { call }] of this.#counted(earlier).sort(([, a], [, b]) => a.call - b.call)) {
      this.#state.effects.delete(key);
      outputs.abandonedKeys = appended(outputs.abandonedKeys, key);
      this.#drop(call, this.#state.calls.get(call));
    }
  }

  /** Drops a reply that will never come. If a handler has returned it, that handler's caller waits for it. */
  #drop(call: number, reply: ReplyState | undefined): void {
    this.#turn.dropReply(call);
    if (reply !== undefined && reply.forward !== null) this.#refuse(reply.forward, reply.what);
  }

  #refuseMessages(): void {
    const { work, kinds } = this.#indexes;
    const name = this.#name;
    const state = this.#state;
    const { outputs } = this.#turn;
    const deferred = this.#counted(byId(work.deferred.of(name)));
    if (deferred.length > 0) outputs.unlocked = appended(outputs.unlocked, name);
    for (const [id, request] of deferred) {
      state.deferred.delete(id);
      this.#refuseRequest(request);
    }
    const erased = work.local.of(name).filter(([, message]) => isErasedWith(kinds, message, this.#root));
    for (const [id, message] of this.#counted(byId(erased))) {
      state.local.delete(id);
      if ("request" in message) this.#refuseRequest(message.request);
    }
    for (const [id, letter] of this.#counted(byId(work.dead.of(name)))) {
      removeLetter(state, id);
      const { kind, input } = readLetter(letter);
      if (kind === "heldRequest") this.#refuseRequest(input);
    }
  }

  #refuseRequest({ origin, method }: Pick<RequestMessage, "origin" | "method">): void {
    this.#refuse(origin, `${this.#name}.${method}`);
  }

  #refuse(origin: Origin, what: string): void {
    // The reply of a message that this turn has sent may be stored, and would then wait for ever.
    if (origin.kind === "local" && !hasWaitingCaller(this.#turn, origin)) this.#turn.dropReply(origin.call);
    else sendOutcome(this.#turn, origin, { ok: false, error: this.#failure() }, what);
  }

  /** Made on first use: most keys have no callers, and making an error costs more than erasing them. */
  #failure(): MaceKenError {
    this.#error ??= new MaceKenError("MK_ERASED", `the key ${formatName(this.#name)} was erased`);
    return this.#error;
  }
}

/** The order of the index depends on restarts, and the order of answers must not. */
function byId<T>(entries: [number, T][]): [number, T][] {
  return entries.sort(([a], [b]) => a - b);
}

/** Answers the callers with the error, and ends the calls without running their code. */
export function dropSuspended(turn: ActiveTurn, calls: readonly SuspendedCall[], error: MaceKenError): void {
  const numberOf = ({ origin }: SuspendedCall): number =>
    origin === null ? 0 : origin.kind === "external" ? origin.request : origin.call;
  for (const call of calls.toSorted((a, b) => a.since - b.since || numberOf(a) - numberOf(b))) {
    if (!turn.state.suspended!.delete(call)) continue;
    releaseLock(turn.state, call, turn.outputs);
    if (hasWaitingCaller(turn, call.origin))
      sendOutcome(turn, call.origin!, mayHaveRun({ ok: false, error }), call.what);
  }
}
