/**
 * A small node around a log, for tests: its turns carry (turn, run, filler), so that a recovered sequence shows gaps,
 * doubles and groups of another run. Keeps the truth beside it: what was appended, what was reported durable.
 */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";
import type { Disk } from "#maceken/log/disk/disk.js";
import { openTurnLog, type OpenedLog } from "../lib/open-log.ts";
import type { TurnLog } from "#maceken/log/writing/turn-log.js";
import type { TurnLogOptions } from "#maceken/log/writing/turn-log-options.js";
import { seed } from "../lib/seed.ts";

export const directory = "/node";
export const smallSegments = { segmentBytes: 1024, firstSegmentBytes: 512, sliceBytes: 256, salt: 77 };

/** A small generator of our own, so that a printed seed repeats a run. */
export function generator(seed: number): () => number {
  let state = seed >>> 0 || 1;
  return () => {
    state ^= state << 13;
    state >>>= 0;
    state ^= state >>> 17;
    state ^= state << 5;
    state >>>= 0;
    return state / 2 ** 32;
  };
}

export function encodeTurn(turn: number, run: number, filler: number): Uint8Array {
  const bytes = new Uint8Array(8 + filler);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, turn);
  view.setUint32(4, run);
  bytes.fill((turn * 31 + run * 7) & 0xff, 8);
  return bytes;
}

export function decodeTurn(bytes: Uint8Array): { turn: number; run: number } {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const turn = view.getUint32(0);
  const run = view.getUint32(4);
  for (let i = 8; i < bytes.length; i++) assert.equal(bytes[i], (turn * 31 + run * 7) & 0xff, "filler");
  return { turn, run };
}

/** What outlives a crash in the tester's head: writers[t - 1] is the run that appended turn t. */
export class Truth {
  writers: number[] = [];
  durable = 0;
  run = 0;

  copy(): Truth {
    const truth = new Truth();
    truth.writers = this.writers.slice();
    truth.durable = this.durable;
    truth.run = this.run;
    return truth;
  }
}

/** Reads everything that was recovered: the run of each turn. */
export function readAll(opened: OpenedLog): number[] {
  const writers: number[] = [];
  if (opened.snapshot !== null) {
    for (const chunk of opened.snapshot.chunks()) {
      const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.byteLength);
      for (let at = 0; at < chunk.length; at += 4) writers.push(view.getUint32(at));
    }
    assert.equal(writers.length, opened.snapshot.atTurn);
  }
  for (const { bytes, lastTurn } of opened.records) {
    const { turn, run } = decodeTurn(bytes);
    assert.equal(turn, writers.length + 1, "turns without gaps or doubles");
    assert.equal(lastTurn, turn);
    writers.push(run);
  }
  assert.equal(opened.lastTurn, writers.length);
  return writers;
}

export class TestNode {
  readonly log: TurnLog;
  readonly truth: Truth;
  readonly recovered: number;
  failure: MaceKenError | null = null;
  reservedChanges: boolean[] = [];
  onDurable: (lastTurn: number) => void = () => {};

  /**
   * Opens, reads, and holds what it read against the truth: every durable turn is there, and nothing that was not
   * appended.
   */
  constructor(disk: Disk, truth = new Truth(), options: Partial<TurnLogOptions> = {}) {
    this.truth = truth;
    const opened = openTurnLog(disk, {
      directory,
      ...smallSegments,
      ...options,
      born: truth.durable > 0,
      onDurable: (lastTurn) => {
        assert.equal(this.failure, null, "durable reported after the failure");
        assert.ok(lastTurn > truth.durable, "the durable watermark rises");
        truth.durable = lastTurn;
        this.onDurable(lastTurn);
      },
      onFailed: (error) => {
        assert.equal(this.failure, null, "failed once");
        this.failure = error;
      },
      onReserved: (reserved) => {
        this.reservedChanges.push(reserved);
        options.onReserved?.(reserved);
      },
    });
    const writers = readAll(opened);
    assert.ok(writers.length >= truth.durable, `turn ${truth.durable} was durable, ${writers.length} recovered`);
    assert.deepEqual(writers, truth.writers.slice(0, writers.length));
    this.log = opened.log;
    this.recovered = writers.length;
    truth.writers = writers;
    truth.durable = writers.length;
    truth.run++;
  }

  append(filler = 20): void {
    const { writers, run } = this.truth;
    writers.push(run);
    this.log.append(encodeTurn(writers.length, run, filler), writers.length);
  }

  /** A snapshot in chunks of `chunkTurns` turns. */
  snapshot(callback: (error: MaceKenError | null) => void = () => {}, chunkTurns = 7): void {
    const { writers } = this.truth;
    const writer = this.log.beginSnapshot(writers.length);
    for (let at = 0; at < writers.length; at += chunkTurns) {
      const part = writers.slice(at, at + chunkTurns);
      const chunk = new Uint8Array(part.length * 4);
      const view = new DataView(chunk.buffer);
      part.forEach((run, index) => view.setUint32(index * 4, run));
      writer.write(chunk);
    }
    writer.finish(new Set(), callback);
  }
}

export function codeOf(action: () => unknown): string {
  try {
    action();
  } catch (error) {
    if (error instanceof MaceKenError) return error.code;
    throw error;
  }
  return "none";
}

/** Prints the seed of a randomised test, and returns it. */
export function testSeed(name: string): number {
  console.log(`# ${name}: MACEKEN_SEED=${seed}`);
  return seed;
}

/** How many times longer than in CI randomised tests run. */
export const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
