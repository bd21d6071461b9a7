/**
 * Stores the long answers of requests with idempotency keys: in memory while they take little, otherwise in files
 * beside the log. A file is durable before the turn that records which answers are in it, so a recovery finds every
 * answer that the state refers to (K1, K8, K10). Files are never removed by name: after each snapshot, all files that
 * nothing needs any more are removed. This file also decides when there is no room for one more answer.
 */
import { Queue } from "../../base/queue.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { DecodeError, Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import {
  answersInFile,
  decodeAnswer,
  getOrCreateAnswers,
  encodeAnswer,
  isOpenKey,
  keepLongAnswer,
  longAnswerBytes,
} from "../../turn/state/kept-answers.ts";
import type { KeyState, NodeState } from "../../turn/state/node-state.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { KernelLimits } from "../contract/kernel-options.ts";
import type { UnsentAnswers } from "./unsent-answers.ts";

export interface AnswerPorts extends KernelContext {
  readonly unsentAnswers: UnsentAnswers;
}

/** A file that is being written, and the answers in it, in order. */
interface Writing {
  readonly file: number;
  readonly answers: readonly { readonly key: string; readonly bytes: Uint8Array }[];
  readonly bytes: number;
}

/** If the disk is busy, long answers may take this many times `answerMemoryBytes`. Then no new key is accepted. */
const waitingFactor = 8;
/**
 * The usual length of a file, so that reading an answer back is quick. Files are longer only while the disk is behind,
 * because each file costs a sync.
 */
const fileBytes = 1024 * 1024;
/** The backoff after a file could not be written, after which the disk may have space again. */
const retryMs = 1000;
const visitedPerTurn = 10_000;

export class AnswerStorage {
  /** Whether `flush` may have anything to do. */
  hasWork = true;
  /** How many requests have waited for their answer to be read from a file. */
  readCount = 0;
  readonly #limits: KernelLimits;
  readonly #ports: AnswerPorts;
  /** Keys whose long answers were in memory when they were added, the oldest first. */
  readonly #inMemory = new Queue<string>();
  #writing: Writing | undefined;
  #lastFile = 0;
  #notBefore = -Infinity;
  readonly #reading = new Map<number, { readonly request: number; readonly at: number }[]>();
  /** Iterates over the keys of a directory in which an earlier version has stored long answers as values. */
  #unconverted: Iterator<[string, KeyState]> | undefined;
  #isConversionQueued = false;

  constructor(ports: AnswerPorts) {
    this.#limits = ports.options.durable ? ports.limits : { ...ports.limits, answerMemoryBytes: Infinity };
    this.#ports = ports;
  }

  /** Called after birth or recovery. */
  begin(): void {
    const state = this.#ports.state;
    const { answers, keys } = state;
    this.#lastFile = answers?.lastFile ?? 0;
    const mayHaveLongValues = state.usesFormatsOf === undefined;
    if (!mayHaveLongValues && (answers?.memoryBytes ?? 0) === 0) return;
    for (const [key, entry] of keys) {
      if (typeof entry.answer === "object") this.#inMemory.push(key);
      else if (mayHaveLongValues && hasLongValue(entry)) this.#unconverted ??= keys.entries();
    }
  }

  /**
   * Whether the long answers of an earlier version are still being moved out of memory. They may nearly fill it, so the
   * node accepts no requests until they are gone.
   */
  get isSorting(): boolean {
    return this.#unconverted !== undefined;
  }

  /** Why no new key can be accepted; undefined when one can. */
  refusal({ answers, idempotency }: NodeState): string | undefined {
    const { answerMemoryBytes, answersQuotaBytes } = this.#limits;
    if (answers === undefined) return undefined;
    if (answers.memoryBytes >= waitingFactor * answerMemoryBytes)
      return `${answers.memoryBytes} bytes of answers to requests with idempotency keys are waiting to be written to disk`;
    const bytes = answers.memoryBytes + answers.fileBytes + (idempotency?.answerBytes ?? 0);
    return bytes < answersQuotaBytes
      ? undefined
      : `the stored answers to requests with idempotency keys have ${bytes} bytes, which is the limit`;
  }

  /** Called when a turn has given a long answer. */
  kept(key: string): void {
    const { keys } = this.#ports.state;
    // Most answers in a client's session are soon acknowledged and dropped.
    for (let next = this.#inMemory.peek(); next !== undefined && !keys.has(next); next = this.#inMemory.peek())
      this.#inMemory.shift();
    this.#inMemory.push(key);
    this.hasWork = true;
  }

  /** Whether the long answers in memory exceed their limit. */
  #isFull(): boolean {
    const { answers } = this.#ports.state;
    return answers !== undefined && answers.memoryBytes > this.#limits.answerMemoryBytes;
  }

  /** Called at the end of a step. Returns when to try again to write a file that could not be written, or Infinity. */
  flush(): number {
    const isFull = this.#isFull();
    const mayWrite = this.#ports.clock.now >= this.#notBefore;
    if (isFull && this.#writing === undefined && mayWrite) this.#write();
    // If the disk has no room, the conversion of an earlier version's answers goes on all the same, because a full disk
    // must not keep the node from starting. As bytes, the answers take less memory, and none of the engine's heap.
    if (this.#unconverted !== undefined && !this.#isConversionQueued && !(isFull && mayWrite))
      this.#queueConversion(this.#unconverted);
    this.hasWork = isFull || this.#unconverted !== undefined;
    return isFull && this.#writing === undefined ? this.#notBefore : Infinity;
  }

  // ---- from memory into files

  #write(): void {
    const { keys, answers } = this.#ports.state;
    const enoughBytes = Math.max(fileBytes, answers!.memoryBytes / 4);
    const writer = new Writer(fileBytes);
    const moving: { key: string; bytes: Uint8Array }[] = [];
    while (moving.length < answersInFile && writer.length < enoughBytes) {
      const key = this.#inMemory.shift();
      if (key === undefined) break;
      const bytes = keys.get(key)?.answer;
      if (typeof bytes !== "object") continue;
      writer.blob(bytes);
      moving.push({ key, bytes });
    }
    if (moving.length === 0) {
      this.#notBefore = this.#ports.clock.now + retryMs;
      return;
    }
    const file = ++this.#lastFile;
    this.#writing = { file, answers: moving, bytes: writer.length };
    this.#ports.emit({ kind: "writeAnswers", file, bytes: writer.view() });
  }

  /** Called when the file is durable, or when there was no space for it. */
  wrote(file: number, isKept: boolean): void {
    const writing = this.#writing;
    if (writing?.file !== file) return;
    if (isKept) {
      this.#ports.queue.addSystem({
        kind: "system",
        what: "long answers move to a file",
        run: () => this.#move(writing),
      });
      return;
    }
    this.#writing = undefined;
    this.#notBefore = this.#ports.clock.now + retryMs;
    for (const { key } of writing.answers) this.#inMemory.push(key);
  }

  #move({ file, answers: moving, bytes }: Writing): void {
    const state = this.#ports.state;
    const answers = touch(getOrCreateAnswers(state));
    let live = 0;
    for (const [at, answer] of moving.entries()) {
      const entry = state.keys.get(answer.key);
      // The answer may have expired in the meantime, and its key may have been used again.
      if (entry?.answer !== answer.bytes) continue;
      answers.memoryBytes -= answer.bytes.length;
      touch(entry).answer = file * answersInFile + at;
      live++;
    }
    answers.lastFile = file;
    if (live > 0) {
      answers.files.set(file, { bytes, live });
      answers.fileBytes += bytes;
    }
    this.#writing = undefined;
  }

  // ---- from files back into memory

  /** Reads the answer to this request from its file. */
  read(request: number, position: number): void {
    const file = Math.floor(position / answersInFile);
    this.readCount++;
    // The answer's own length is not known before it is read, so the length of its file stands for it.
    this.#ports.unsentAnswers.add(this.#ports.state.answers?.files.get(file)?.bytes ?? 0);
    const waiting = this.#reading.getOrInsert(file, []);
    waiting.push({ request, at: position % answersInFile });
    if (waiting.length === 1) this.#ports.emit({ kind: "readAnswers", file });
  }

  /** If the file cannot be read, only these requests fail, and the node continues. */
  haveRead(file: number, bytes: Uint8Array | MaceKenError): void {
    const waiting = this.#reading.get(file) ?? [];
    this.#reading.delete(file);
    if (!(bytes instanceof MaceKenError)) this.#ports.unsentAnswers.add(bytes.length * waiting.length);
    for (const { request, at } of waiting) {
      const outcome: Outcome<unknown> =
        bytes instanceof MaceKenError ? { ok: false, error: bytes } : answerAt(bytes, at);
      this.#ports.emitWhenDurable({ kind: "answer", request, outcome });
    }
  }

  // ---- directories of a version that kept every answer as a value

  #queueConversion(unconverted: Iterator<[string, KeyState]>): void {
    this.#isConversionQueued = true;
    this.#ports.queue.addSystem({
      kind: "system",
      what: "long answers are sorted out",
      run: () => {
        this.#isConversionQueued = false;
        if (this.#convertBatch(unconverted)) this.#unconverted = undefined;
      },
    });
  }

  /** Converts the next batch of answers to bytes. Returns true when no answers are left. */
  #convertBatch(unconverted: Iterator<[string, KeyState]>): boolean {
    const state = this.#ports.state;
    const answers = getOrCreateAnswers(state);
    const until = answers.memoryBytes + fileBytes;
    for (let visited = 0; visited < visitedPerTurn && answers.memoryBytes < until; visited++) {
      const next = unconverted.next();
      if (next.done === true) return true;
      const [key, entry] = next.value;
      if (!hasLongValue(entry)) continue;
      keepLongAnswer(state, entry, encodeAnswer(entry.outcome!, scratch.view()));
      this.#inMemory.push(key);
    }
    return false;
  }
}

const scratch = new Writer(1024);

/** Whether the key has a long answer that is stored as a value. If it has, the encoded bytes are left in `scratch`. */
function hasLongValue(entry: KeyState): boolean {
  if (entry.answer !== undefined || isOpenKey(entry)) return false;
  const outcome = entry.outcome!;
  const value = outcome.ok ? outcome.value : outcome.error;
  if (typeof value === "number" || value === null || value === undefined) return false;
  scratch.reset();
  writeMessageValue(scratch, value, "answer", true);
  return scratch.length > longAnswerBytes;
}

function answerAt(bytes: Uint8Array, at: number): Outcome<unknown> {
  const reader = new Reader(bytes);
  try {
    for (let i = 0; i < at; i++) reader.blob();
    return decodeAnswer(reader.blob());
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return {
      ok: false,
      error: new MaceKenError("MK_LOG_DAMAGED", `the stored answer cannot be read: ${error.message}`),
    };
  }
}
