/** One kernel with real sorted files on a disk in memory. The test decides when a file is complete, and whether reads are slow. */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";
import type { Outcome } from "#maceken/base/rejection.js";
import { NotCached, type SortedFileSize, type SortedRead, type SortedReader } from "#maceken/base/sorted-files.js";
import type { EffectRequest, KernelEffect, Note } from "#maceken/kernel/contract/kernel-effect.js";
import type { ExternalRequest, KernelInput, Operation } from "#maceken/kernel/contract/kernel-input.js";
import { type KernelLimits, type MemoryVerdict, noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { KernelCore } from "#maceken/kernel/kernel-core.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { listLogFiles } from "#maceken/log/disk/file-names.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { mergeSortedFiles, writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { directory, newDisk, pathOf } from "../log/sorted-harness.ts";

export interface KernelSetting {
  readonly limits?: Partial<KernelLimits>;
  readonly sleepsNow?: () => boolean;
  readonly audit?: "off";
  readonly random?: () => number;
}

export type RequestOptions = Partial<Pick<ExternalRequest, "key" | "caller" | "session" | "repetition">>;

export class KernelOnFiles {
  readonly disk = newDisk();
  readonly notes: Note[] = [];
  /** The tries of effects that have started. A test may empty it. */
  readonly tries: EffectRequest[] = [];
  kernel!: KernelCore;
  /** While this is set, new sorted files and prefetches are not completed. */
  isDiskBusy = false;
  isDiskFull = false;
  /** A read that may defer does so until it has been prefetched. */
  isDiskSlow = false;
  deferredScans = 0;
  scannedEntries = 0;
  readonly #setting: KernelSetting;
  readonly #records: Uint8Array[] = [];
  readonly #answerFiles = new Map<number, Uint8Array>();
  readonly #answers = new Map<number, Outcome<unknown>>();
  readonly #prefetching: SortedRead[] = [];
  readonly #prefetched = new Set<SortedRead>();
  /** The numbers of the files that the state lists, by the last turn of each append that is not durable yet. */
  readonly #listedAt = new Map<number, number[]>();
  /** The keys of the effects that have started. */
  readonly #started: string[] = [];
  #durablyListed: number[] = [];
  #inputs: KernelInput[] = [];
  #waitingForDisk: KernelInput[] = [];
  #files!: SortedFiles;
  #app: unknown;
  #nowMs = 1_700_000_000_000;
  #alarmAt = Infinity;
  #lastRequest = 0;

  constructor(app: unknown, setting: KernelSetting = {}) {
    this.#setting = setting;
    this.restart(app);
  }

  /** Loses all but the records and the files. */
  restart(app = this.#app, { settles = true } = {}): void {
    this.#app = app;
    this.#inputs = [];
    this.#waitingForDisk = [];
    this.#started.length = 0;
    this.#alarmAt = Infinity;
    this.#files = new SortedFiles(this.disk, directory);
    this.kernel = this.#newKernel(app);
    const loader = this.#records.length === 0 ? undefined : new KernelLoader(this.kernel);
    for (const bytes of this.#records) loader!.records(bytes);
    this.#perform(loader?.finish(this.#time) ?? this.kernel.birth(this.#time));
    if (settles) this.settle();
  }

  /** Loads the records into a second kernel, which runs no turns. `finish` makes its state readable. */
  load(app: unknown, finish: (loader: KernelLoader) => unknown): KernelCore {
    const kernel = this.#newKernel(app);
    const loader = new KernelLoader(kernel);
    for (const bytes of this.#records) loader.records(bytes);
    finish(loader);
    return kernel;
  }

  #newKernel(app: unknown): KernelCore {
    return new KernelCore({
      name: "node",
      app: app as AppDefinition,
      peering: noPeers,
      random: () => 0.5,
      newIncarnation: () => "first",
      durable: true,
      audit: "full",
      sorted: this.#reader(),
      ...this.#setting,
    });
  }

  #reader(): SortedReader {
    return {
      get: (files, key, mayDefer) => {
        if (mayDefer && this.isDiskSlow && !this.#prefetched.has(key)) throw new NotCached();
        return this.#files.get(files, key, false);
      },
      scan: (files, range, mayDefer) => this.#scan(files, range, mayDefer),
    };
  }

  *#scan(...[files, range, mayDefer]: Parameters<SortedReader["scan"]>): ReturnType<SortedReader["scan"]> {
    const isInRange = (read: SortedRead): boolean =>
      typeof read === "object" && read.from === range.from && read.below === range.below;
    if (mayDefer && this.isDiskSlow && ![...this.#prefetched].some(isInRange)) {
      this.deferredScans++;
      throw new NotCached();
    }
    for (const entry of this.#files.scan(files, range, false)) {
      this.scannedEntries++;
      yield entry;
    }
  }

  get #time(): { monotonicMs: number; wallMs: number } {
    return { monotonicMs: this.#nowMs, wallMs: this.#nowMs };
  }

  /** Queues a request, and returns what shows its outcome, once there is one. `target`: `SERVICE.METHOD`. */
  ask(target: string, args: readonly unknown[] = [], options: RequestOptions = {}): () => Outcome<unknown> | undefined {
    const dot = target.lastIndexOf(".");
    const names = { service: target.slice(0, dot), method: target.slice(dot + 1) };
    const request = ++this.#lastRequest;
    this.#inputs.push({ kind: "request", request, via: "http", args, ...names, ...options });
    return () => this.#answers.get(request);
  }

  /** Returns the value, the code or message of the error, or "no answer". */
  call(target: string, args: readonly unknown[] = [], options: RequestOptions = {}): unknown {
    const outcome = this.ask(target, args, options);
    this.settle();
    return shown(outcome());
  }

  operate(operation: Operation): void {
    const request = ++this.#lastRequest;
    this.#inputs.push({ kind: "operate", request, operation });
    this.settle();
    assert.equal(this.#answers.get(request)?.ok, true);
  }

  setMemory(verdict: MemoryVerdict): void {
    this.#inputs.push({ kind: "memory", verdict });
    this.settle();
  }

  /** Runs until nothing is left to do at this time. */
  settle(): void {
    this.settleUntil(() => false);
  }

  /** Like `settle`, but stops as soon as `isDone`. */
  settleUntil(isDone: () => boolean): void {
    if (!this.isDiskBusy) this.#inputs.push(...this.#waitingForDisk.splice(0));
    for (let steps = 0; this.#inputs.length > 0 && !isDone(); steps++) {
      assert.ok(steps < 100_000, "the kernel comes to rest");
      const input = this.#inputs.shift()!;
      if (input.kind === "prefetched") for (const read of this.#prefetching.splice(0)) this.#prefetched.add(read);
      if (input.kind === "durable") this.#becameDurable(input.turn);
      this.#perform(this.kernel.step(input, this.#time));
    }
  }

  #becameDurable(turn: number): void {
    this.#durablyListed = this.#listedAt.get(turn)!;
    this.#listedAt.delete(turn);
  }

  /** Lets time pass at once, so that all timers of that time are due together. Runs nothing yet. */
  jump(ms: number): void {
    this.settle();
    this.#nowMs += ms;
    this.#alarmAt = Infinity;
    this.#inputs.push({ kind: "tick" });
  }

  /** Gives the outcome to all effects that have started, or that start meanwhile. */
  finishEffects(outcome: Outcome<unknown> = { ok: true, value: null }): void {
    for (let key = this.#started.shift(); key !== undefined; key = this.#started.shift()) {
      this.#inputs.push({ kind: "effectDone", key, outcome });
      this.settle();
    }
  }

  /** The tries that are under way never end. */
  hangEffects(): void {
    this.#started.length = 0;
  }

  /** Lets the tries succeed that are under way, and runs a single step after this time. */
  step(ms: number): void {
    const outcome = { ok: true, value: null } as const;
    for (const key of this.#started.splice(0)) this.#inputs.push({ kind: "effectDone", key, outcome });
    this.#nowMs += ms;
    if (this.#inputs.length === 0) this.#inputs.push({ kind: "tick" });
    let steps = 0;
    this.settleUntil(() => steps++ === 1);
  }

  /** Lets the first try fail that is under way. */
  failEffect(afterMs: number): void {
    const event = {
      kind: "failed",
      cause: "error",
      afterMs,
      error: "down",
      stack: undefined,
      keepsValues: false,
    } as const;
    this.#inputs.push({ kind: "effectEvent", key: this.#started.shift()!, event });
    this.settle();
  }

  /** The kernel gets no input but its own alarms. */
  pass(ms: number): void {
    const until = this.#nowMs + ms;
    while (this.#alarmAt <= until) {
      this.#nowMs = this.#alarmAt;
      this.#alarmAt = Infinity;
      this.#inputs.push({ kind: "tick" });
      this.settle();
    }
    this.#nowMs = until;
  }

  get fileNumbers(): number[] {
    return listLogFiles(this.disk, directory).sorted.map(({ number }) => number);
  }

  /** Merges all files, flips a bit in the first or last occurrence of the text, and restarts. Returns what repairs the file. */
  damage(text: string, search: "indexOf" | "lastIndexOf" = "lastIndexOf"): () => void {
    this.operate({ kind: "compact" });
    return this.damageAt(Buffer.from(this.disk.contents(pathOf(this.fileNumbers[0]!)))[search](text));
  }

  /** Flips a bit in the oldest file, and restarts. Returns what repairs the file. */
  damageAt(offset: number): () => void {
    assert.ok(offset > 0);
    const path = pathOf(this.fileNumbers[0]!);
    const flip = (): void => {
      this.disk.flipBit(path, 8 * offset);
      this.restart();
    };
    flip();
    return flip;
  }

  /** Whether any sorted file contains the text. */
  filesContain(text: string): boolean {
    return this.fileNumbers.some((number) => Buffer.from(this.disk.contents(pathOf(number))).includes(text));
  }

  #perform(effects: readonly KernelEffect[]): void {
    for (const effect of effects) this.#performOne(effect);
  }

  #performOne(effect: KernelEffect): void {
    const { disk } = this;
    if (effect.kind === "append") {
      this.#records.push(effect.bytes.slice());
      this.#listedAt.set(effect.turn, this.kernel.state.sorted?.files.map(({ number }) => number) ?? []);
      this.#inputs.push({ kind: "durable", turn: effect.turn });
    } else if (effect.kind === "answer") this.#answers.set(effect.request, effect.outcome);
    else if (effect.kind === "outside") {
      this.#started.push(effect.key);
      this.tries.push(effect);
    } else if (effect.kind === "note") this.notes.push(effect.note);
    else if (effect.kind === "alarm") this.#alarmAt = this.#nowMs + effect.afterMs;
    else if (effect.kind === "again") {
      if (!this.#inputs.some(({ kind }) => kind === "tick")) this.#inputs.push({ kind: "tick" });
    } else if (effect.kind === "writeAnswers") {
      this.#answerFiles.set(effect.file, effect.bytes);
      this.#inputs.push({ kind: "answersWritten", file: effect.file, isKept: true });
    } else if (effect.kind === "readAnswers") {
      assert.ok(this.kernel.state.answers!.files.has(effect.file), "the state keeps a file of answers that is needed");
      this.#inputs.push({ kind: "answersRead", file: effect.file, bytes: this.#answerFiles.get(effect.file)! });
    } else if (effect.kind === "writeSorted")
      this.#write(effect.file.number, () => writeSortedFile(disk, directory, effect.file, effect.entries));
    else if (effect.kind === "mergeSorted")
      this.#write(effect.merge.into.number, () => mergeSortedFiles(disk, directory, effect.merge));
    else if (effect.kind === "prefetch") {
      this.#prefetching.push(...effect.reads);
      this.#afterDisk({ kind: "prefetched" });
    } else if (effect.kind === "keepSorted")
      for (const number of this.fileNumbers) {
        if (number > effect.last || effect.needed.has(number)) continue;
        assert.ok(!this.#durablyListed.includes(number), "no file is removed that a recovery would need");
        this.#files.forget(number);
        disk.unlink(pathOf(number));
      }
  }

  #write(file: number, write: () => SortedFileSize): void {
    const result = this.isDiskFull ? new MaceKenError("MK_LOG_WRITE_FAILED", "the disk is full") : resultOf(write);
    this.#afterDisk({ kind: "sortedWritten", file, result });
  }

  #afterDisk(input: KernelInput): void {
    const queue = this.isDiskBusy ? this.#waitingForDisk : this.#inputs;
    queue.push(input);
  }
}

function resultOf(write: () => SortedFileSize): SortedFileSize | MaceKenError {
  try {
    return write();
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return error;
  }
}

export function shown(outcome: Outcome<unknown> | undefined): unknown {
  if (outcome === undefined) return "no answer";
  if (outcome.ok) return outcome.value;
  return outcome.error instanceof MaceKenError ? outcome.error.code : outcome.error.message;
}
