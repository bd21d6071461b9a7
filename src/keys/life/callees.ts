/** Finds the keys that one turn calls directly: decides whether a callee exists or may be made, and keeps the turn within its limits. */
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { formatName } from "../../base/service-key.ts";
import type { MessageEntry } from "../../service/messages.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import { waitFor, waitForDisk } from "../../turn/running/needs.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import { erasureOf, formatErasure } from "../../turn/state/erasures.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import { asRejection, directLimits, overLimit, tooMuchLoaded } from "./direct-rules.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import type { KeyOpener, LoadLimit } from "./key-opener.ts";
import { addKey } from "./newborn.ts";
import { requireOwner } from "./required-owners.ts";

export class Callees implements LoadLimit {
  readonly #turn: ActiveTurn;
  readonly #opener: KeyOpener;
  readonly #indexes: KeyIndexes;
  /** The names that were called, also those of no key, and what the turn has done for each. The turn's own key does not count. */
  readonly #called = new Map<string, "called" | "loaded" | "made">();
  /** Those of them that count against the limit, in the order of their calls. */
  readonly #counted: string[] = [];
  /** The others, which only failed calls have reached. */
  #released: Set<string> | undefined;
  readonly #ownName: string | undefined;
  #loadedBytes = 0;

  constructor(turn: ActiveTurn, opener: KeyOpener, indexes: KeyIndexes) {
    this.#turn = turn;
    this.#opener = opener;
    this.#indexes = indexes;
    this.#ownName = turn.entered.currentName;
  }

  /** Undefined if the key does not exist, and the call may make it. Throws a Rejection if there is no such key. */
  open(request: RequestMessage, entry: MessageEntry, what: string): EnteredKey | undefined {
    const { service: name } = request;
    const turn = this.#turn;
    const { kinds } = this.#indexes;
    const creates = entry.readOnly !== true && entry.creates === true;
    this.#countName(name, what);
    if (turn.entered.isErasing(name, kinds)) throw this.#refusal(name, creates);
    const erasure = erasureOf(turn.state, kinds, name);
    const key = erasure === undefined ? this.#opener.open(turn, request, this) : undefined;
    if (key === undefined && creates) this.#requireBirth(request, erasure);
    else if (key?.fate !== "kept") throw this.#refusal(name, creates);
    return key;
  }

  /**
   * Returns what to throw for a callee that does not exist, or that the turn removes. A turn cannot remove a key and make it again. So if an
   * upgrade has removed the callee or its owner, that key first wakes and goes in a turn of its own, as if it had been awake at the start.
   */
  #refusal(name: string, creates: boolean): object {
    const turn = this.#turn;
    const owner = this.#indexes.kinds.ownerOf(name);
    const isInTheWay = (key: EnteredKey): boolean =>
      key.isRemovedByUpgrade && (key.name === name || (key.name === owner && key.fate === "erased"));
    const removed = creates ? turn.entered.all.find(isInTheWay) : undefined;
    return removed === undefined ? noSuchKey(name) : waitForDisk(turn, { kind: "keys", name: removed.name! });
  }

  /** Makes a key that `open` has not found. Call it under a savepoint. */
  make(name: string): EnteredKey {
    const turn = this.#turn;
    this.#called.set(name, "made");
    return this.#opener.make(turn, name, false, (key) => {
      turn.savepoints.onRollback(() => turn.entered.remove(key));
      addKey(turn, name, key.service);
    });
  }

  /** Whether the key did not exist before the turn. */
  readonly isNew = (name: string): boolean =>
    this.#called.get(name) === "made" || !(this.#turn.state.keyed!.has(name) || this.#indexes.sleepers.mayHave(name));

  /** A position for `releaseAfter`. */
  get position(): number {
    return this.#counted.length;
  }

  /** A call of `callee` has failed. The keys that it has called in turn stop counting, so that its caller can record the failure. */
  releaseAfter(position: number, callee: string): void {
    const firstNested = this.#counted[position] === callee ? position + 1 : position;
    for (const name of this.#counted.splice(firstNested)) {
      this.#released ??= new Set();
      this.#released.add(name);
    }
  }

  #countName(name: string, what: string): void {
    if (name === this.#ownName) return;
    const wasCalled = this.#called.has(name);
    if (wasCalled && this.#released?.has(name) !== true) return;
    if (this.#counted.length >= directLimits.callees)
      throw overLimit(what, `a turn can call at most ${directLimits.callees} keys`);
    if (!wasCalled && this.#called.size >= directLimits.withReleased)
      throw overLimit(
        what,
        `a turn can call at most ${directLimits.withReleased} keys, including those of failed calls`,
      );
    if (wasCalled) this.#released!.delete(name);
    else this.#called.set(name, "called");
    this.#counted.push(name);
  }

  count({ name, image }: Sleeper, method: string): void {
    if (this.#called.get(name) !== "called") return;
    const { maxLoadedBytes = Infinity } = this.#turn.ports;
    if (this.#loadedBytes > 0 && this.#loadedBytes + image.length > maxLoadedBytes)
      throw tooMuchLoaded(`${name}.${method}`, maxLoadedBytes);
    this.#loadedBytes += image.length;
    this.#called.set(name, "loaded");
  }

  #requireBirth(request: RequestMessage, erasure: string | undefined): void {
    const turn = this.#turn;
    try {
      requireOwner(turn, this.#indexes, request);
    } catch (error) {
      throw error instanceof MaceKenError && error.code === "MK_NO_SUCH_KEY" ? asRejection(error) : error;
    }
    if (erasure !== undefined)
      throw waitFor(turn, { kind: "erasure", topic: erasure }, formatErasure(turn.state, erasure));
    this.#opener.requireRoom(turn);
  }
}

function noSuchKey(name: string): Rejection {
  return asRejection(new MaceKenError("MK_NO_SUCH_KEY", `there is no key ${formatName(name)}`));
}
