/**
 * Looks for idempotency keys in the sorted files (the node's LSM tree), when a request is admitted (K10). A Bloom
 * filter answers for nearly every new key.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { hasKeysOnDisk } from "../../turn/sorted/idempotency-counts.ts";
import {
  decodeEntry,
  type IdempotencyEntry,
  isExpiredEntry,
  pageEntryKey,
  requestEntryKey,
} from "../../turn/sorted/idempotency-format.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { KnownKey } from "../../turn/state/kept-answers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { isSessionKey, pageKeyIn } from "../../turn/state/request-keys.ts";
import type { Note } from "../contract/kernel-effect.ts";

const noteIntervalMs = 60_000;

export interface KeysOnDiskPorts {
  readonly state: NodeState;
  readonly clock: { readonly now: number };
  readonly executor: { readonly sorted: SortedStore };
  note(note: Note): void;
}

/** The entry is not cached. */
export class MissedRead {
  readonly read: string;

  constructor(read: string) {
    this.read = read;
  }
}

/** `find` and `holderOf` throw `MissedRead` if the request should wait for the disk, and the errors of a sorted file. */
export class KeysOnDisk {
  readonly #ports: KeysOnDiskPorts;
  #noNoteBefore = 0;

  constructor(ports: KeysOnDiskPorts) {
    this.#ports = ports;
  }

  find(key: string): KnownKey | undefined {
    const entry = this.#mayHave(key) ? this.#read(requestEntryKey(key)) : undefined;
    return entry && { fingerprint: entry.text, outcome: null, answer: entry.position ?? entry.answer };
  }

  /**
   * For a random key `given` that a browser has made (page-keys.ts): its stored form, which names the user who sent it
   * first.
   */
  holderOf(given: string): string | undefined {
    return hasKeysOnDisk(this.#ports.state) ? this.#read(pageEntryKey(given))?.text : undefined;
  }

  /** The entries that the admission of a request with this key will read. */
  readsFor(key: string): string[] {
    if (!this.#mayHave(key) || this.#ports.state.keys.has(key)) return [];
    const given = pageKeyIn(key);
    return given === undefined ? [requestEntryKey(key)] : [requestEntryKey(key), pageEntryKey(given)];
  }

  #mayHave(key: string): boolean {
    return hasKeysOnDisk(this.#ports.state) && !isSessionKey(key);
  }

  #read(entryKey: string): IdempotencyEntry | undefined {
    const { executor, state } = this.#ports;
    const value = executor.sorted.getIfCached(entryKey);
    if (value === "not cached") throw new MissedRead(entryKey);
    if (value === undefined || isExpiredEntry(entryKey, value, state.idempotency?.expiredUpTo)) return undefined;
    return decodeEntry(value);
  }

  /** Tells the operator of a failed read, and returns the error for the caller. An earlier request with its key may have run. */
  reportFailure({ code, message, remedy, details }: MaceKenError): MaceKenError {
    const { clock } = this.#ports;
    if (clock.now >= this.#noNoteBefore) {
      this.#noNoteBefore = clock.now + noteIntervalMs;
      const text = `some idempotency keys cannot be read, so requests with them are refused: ${message}`;
      this.#ports.note({ level: "error", code, message: text, fields: { remedy } });
    }
    const text = `the node cannot tell whether this Idempotency-Key was used before, and has not run the request again: ${message}`;
    return new MaceKenError(code as ErrorCode, text, { remedy, details, certainlyDidNotRun: false });
  }
}
