/**
 * Finds the keys that one turn calls directly. A sleeper is given as a copy, and a call that may write visits it. If that key has to wake
 * instead, the turn is marked as waiting for it. It still runs to its end on the copy, so that one run finds all sleepers that have to wake.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { formatName } from "../../base/service-key.ts";
import type { MessageEntry } from "../../service/messages.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { EnteredKey, KeyCopy } from "../running/entered-keys.ts";
import { waitFor, waitForDisk, waitForKey } from "../running/needs.ts";
import { canVisit, visitOf } from "../sleep/visits.ts";
import { erasureOf, formatErasure } from "../state/erasures.ts";
import type { RequestMessage } from "../state/node-state.ts";
import { asRejection, directLimits, overLimit, tooMuchLoaded, unrepeatable } from "./direct-rules.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { requireOwner } from "./required-owners.ts";

/** What a turn needs of keyed-services.ts to enter a callee. */
export interface CalleeSource {
  readonly indexes: KeyIndexes;
  /** A copy of the key; undefined if it does not sleep. */
  copyOfCallee(turn: ActiveTurn, name: string): KeyCopy | undefined;
  /** Constructs the key, puts it into the table, and runs `born()`. */
  makeCallee(turn: ActiveTurn, name: string): EnteredKey;
  hasPendingRestart(key: EnteredKey): boolean;
  prepare(turn: ActiveTurn, key: EnteredKey): void;
}

export class Callees {
  readonly #turn: ActiveTurn;
  readonly #source: CalleeSource;
  /** The names that were called, also those of no key. */
  readonly #called = new Set<string>();
  /** The keys that are in no table: copies, and the new key of the turn's own request. */
  readonly #unlisted = new Map<string, EnteredKey>();
  readonly #waking = new Set<EnteredKey>();
  /** The images that this run has copied, and those that earlier runs have woken. */
  #loadedBytes: number;
  #mayWaitForRoom: boolean;

  constructor(turn: ActiveTurn, source: CalleeSource) {
    this.#turn = turn;
    this.#source = source;
    this.#loadedBytes = turn.reruns.wokenBytes;
    // A turn that waited for room after a waking could find those keys asleep again, for ever.
    this.#mayWaitForRoom = turn.reruns.wakings === 0;
    for (const key of turn.entered.all) {
      if (key.origin.kind === "new" || "copy" in key.origin) this.#unlisted.set(key.name!, key);
      this.#called.add(key.name!);
    }
  }

  /** Undefined if the key does not exist, and the call may make it. Runs no hook. Throws a Rejection if there is no such key. */
  find(request: RequestMessage, entry: MessageEntry, what: string): EnteredKey | undefined {
    const { service: name } = request;
    const { state, entered } = this.#turn;
    const { kinds } = this.#source.indexes;
    const writes = entry.readOnly !== true;
    const creates = writes && entry.creates === true;
    this.#count(name, what);
    if (entered.isErasing(name, kinds)) throw noSuchKey(name);
    const erasure = erasureOf(state, kinds, name);
    if (erasure !== undefined && !creates) throw noSuchKey(name);
    const key = erasure === undefined ? this.#existing(name, what) : undefined;
    if (key === undefined ? !creates : key.fate !== "kept") throw noSuchKey(name);
    if (key === undefined) this.#requireBirth(request, erasure);
    else if (writes && key.origin.kind === "copy") this.#visitOrWake(key, key.origin.copy, what);
    return key;
  }

  #visitOrWake(key: EnteredKey, copy: KeyCopy, what: string): void {
    const mayVisit = !this.#waking.has(key) && canVisit(copy);
    if (!mayVisit || !this.#source.indexes.visits.admits(this.#turn, copy.sleeper)) return this.wake(key, what);
    this.#requireRoom();
    key.origin = visitOf(copy);
  }

  #count(name: string, what: string): void {
    const ownKeys = this.#turn.entered.all[0]?.role === "own" ? 1 : 0;
    if (!this.#called.has(name) && this.#called.size - ownKeys >= directLimits.callees)
      throw overLimit(what, `a turn can call at most ${directLimits.callees} keys`);
    this.#called.add(name);
  }

  #existing(name: string, what: string): EnteredKey | undefined {
    const turn = this.#turn;
    const service = turn.state.keyed!.get(name);
    if (service !== undefined) return turn.entered.getOrAdd(service, "read");
    const unlisted = this.#unlisted.get(name);
    if (unlisted !== undefined) return unlisted;
    const copy = this.#source.copyOfCallee(turn, name);
    if (copy === undefined) return undefined;
    this.#countBytes(copy.sleeper.image.length, what);
    const key = turn.entered.getOrAdd(copy.service, "read");
    key.origin = { kind: "copy", copy };
    this.#unlisted.set(name, key);
    if (copy.isOutdated) this.wake(key, what);
    return key;
  }

  #countBytes(bytes: number, what: string): void {
    const { maxLoadedBytes = Infinity } = this.#turn.ports;
    if (this.#loadedBytes > 0 && this.#loadedBytes + bytes > maxLoadedBytes) throw tooMuchLoaded(what, maxLoadedBytes);
    this.#loadedBytes += bytes;
  }

  /** Has the input run again when the key of this copy has woken. */
  wake(key: EnteredKey, what: string): void {
    const turn = this.#turn;
    const { reruns } = turn;
    if (turn.runsAgain || key.origin.kind !== "copy" || this.#waking.has(key)) return;
    if (this.#waking.size === 0 && reruns.wakings >= directLimits.wakings) {
      turn.unacceptable ??= unrepeatable(what, `the turn has waited for sleeping keys ${reruns.wakings} times`);
      throw turn.unacceptable;
    }
    this.#requireRoom();
    if (this.#waking.size === 0) reruns.wakings++;
    reruns.wokenBytes += key.origin.copy.sleeper.image.length;
    this.#waking.add(key);
    waitForKey(turn, key.name!, reruns);
  }

  #requireBirth(request: RequestMessage, erasure: string | undefined): void {
    const turn = this.#turn;
    try {
      requireOwner(turn, this.#source.indexes, request);
    } catch (error) {
      throw error instanceof MaceKenError && error.code === "MK_NO_SUCH_KEY" ? asRejection(error) : error;
    }
    if (erasure !== undefined)
      throw waitFor(turn, { kind: "erasure", topic: erasure }, formatErasure(turn.state, erasure));
    this.#requireRoom();
  }

  #requireRoom(): void {
    const isFirst = this.#mayWaitForRoom;
    this.#mayWaitForRoom = false;
    if (isFirst && this.#turn.ports.isCrowded?.() === true) throw waitForDisk(this.#turn, { kind: "room" });
  }
}

function noSuchKey(name: string): Rejection {
  return asRejection(new MaceKenError("MK_NO_SUCH_KEY", `there is no key ${formatName(name)}`));
}
