/**
 * Puts the groups of all segments into one sequence, and decides whether the sequence ends with a torn write or whether
 * durable turns are damaged. Does no I/O.
 *
 * A *group* is the records of one group commit. On disk it is a *frame*, and a frame without records is a *mark*.
 * Groups are chained by number, not by position: bytes between two consecutive groups have no effect. Groups are
 * written one at a time, so every frame can name a group up to which everything was durable (`durableGroup`). If the
 * sequence ends before the highest group named in this way, a durable group is missing, and the node must not start
 * (K1). If it ends at that group or one later, nothing that was reported durable is missing.
 */
import type { MaceKenError } from "../../base/error.ts";
import { damaged } from "../disk/log-error.ts";
import type { Frame } from "./segment-walk.ts";

export interface ChainAnchor {
  /** The group before the first one to read. */
  readonly group: number;
  readonly turn: number;
  readonly durableGroup: number;
}

export class Chain {
  lastGroup: number;
  lastTurn: number;
  /** The highest group that a frame or the snapshot says was durable. */
  durableGroup: number;
  /** The highest recovery epoch seen. */
  epoch = 0;
  readonly #anchorGroup: number;
  /** Where the highest `durableGroup` was found, for the error message. */
  #claimant = "the snapshot";
  #lastPayloadCrc = 0;
  /**
   * Where the next group was expected; and the first position after that where something is wrong: a torn frame, or
   * bytes that are no frame although frames follow.
   */
  #expected: { file: string; offset: number };
  #suspect: { file: string; offset: number } | null = null;

  constructor(anchor: ChainAnchor, firstFile: string) {
    this.#anchorGroup = anchor.group;
    this.lastGroup = anchor.group;
    this.lastTurn = anchor.turn;
    this.durableGroup = anchor.durableGroup;
    this.#expected = { file: firstFile, offset: 0 };
  }

  /**
   * Takes the next frame, in the order of segments and offsets. Returns true if it is the next group of the sequence.
   * `skippedFrom` is the offset where bytes that are no frame began before it, or -1.
   */
  accept(file: string, frame: Frame, skippedFrom: number): boolean {
    if (frame.epoch < this.epoch)
      throw damaged(file, frame.offset, "it was written by an earlier run of the process than the segment before it");
    this.epoch = frame.epoch;
    if (frame.durableGroup > this.durableGroup) {
      this.durableGroup = frame.durableGroup;
      this.#claimant = `${file} at byte ${frame.offset}`;
    }
    if (skippedFrom >= 0) this.#suspect ??= { file, offset: skippedFrom };
    if (!frame.whole) {
      this.#suspect ??= { file, offset: frame.offset };
      return false;
    }
    // A mark, or a group that the snapshot has replaced.
    if (frame.payloadBytes === 0 || frame.group <= this.#anchorGroup) return false;
    if (frame.group !== this.lastGroup + 1) {
      // Recovery copies the last group into a new segment. The copy must have the same content; otherwise one of the
      // two was changed after it was written.
      if (frame.group === this.lastGroup && frame.payloadCrc !== this.#lastPayloadCrc) {
        throw damaged(file, frame.offset, `group ${frame.group} occurs twice with different content`);
      }
      return false;
    }
    this.lastGroup = frame.group;
    this.lastTurn = frame.lastTurn;
    this.#lastPayloadCrc = frame.payloadCrc;
    this.#expected = { file, offset: frame.end };
    this.#suspect = null;
    return true;
  }

  /**
   * The error to refuse the start with if durable groups are missing; null if all missing groups were never reported
   * durable.
   */
  damage(): MaceKenError | null {
    if (this.durableGroup <= this.lastGroup) return null;
    const { file, offset } = this.#suspect ?? this.#expected;
    const missing = this.lastGroup + 1;
    const what = `group ${missing} (the turns after ${this.lastTurn}) should be here`;
    return damaged(file, offset, `${what}: ${this.#claimant} says that it was durable`);
  }
}
