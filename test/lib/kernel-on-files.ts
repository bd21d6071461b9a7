/**
 * Conveniences for tests of one node with sorted files in the kernel's world (test/lib/kernel-world/). The node takes its inputs in the
 * order of their arrival, and the test decides when time passes and when effects end.
 */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";
import type { Outcome } from "#maceken/base/rejection.js";
import type { EffectRequest, KernelEffect, Note } from "#maceken/kernel/contract/kernel-effect.js";
import type { ExternalRequest, Operation, TryFailure } from "#maceken/kernel/contract/kernel-input.js";
import { type KernelOptions, type MemoryVerdict, noPeers } from "#maceken/kernel/contract/kernel-options.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { PlainSortedFiles } from "./kernel-world/plain-sorted-files.ts";
import type { SimulatedNode } from "./kernel-world/simulated-node.ts";
import { sortedFileNumbers, sortedPath } from "./kernel-world/sorted-storage.ts";
import { KernelWorld } from "./kernel-world/world.ts";

export type KernelSetting = Partial<
  Pick<
    KernelOptions,
    "limits" | "sleepsNow" | "audit" | "random" | "memory" | "programHash" | "helpersHash" | "keepsOutline" | "watch"
  >
>;
export type RequestOptions = Partial<Pick<ExternalRequest, "key" | "caller" | "session" | "repetition" | "mustRead">>;

const maxSteps = 100_000;
const success = { ok: true, value: null } as const;

export class KernelOnFiles {
  /** A test may make this disk busy, full or slow. */
  readonly files = new PlainSortedFiles();
  readonly notes: Note[];
  /** The tries of effects that have started. A test may empty it. */
  readonly tries: EffectRequest[];
  readonly #world = new KernelWorld(() => 0);
  readonly #node: SimulatedNode;
  readonly #setting: KernelSetting;
  /** The keys of the effects whose tries are under way. */
  readonly #running: string[] = [];

  /** Each start reads the setting anew. */
  constructor(app: unknown, setting: KernelSetting = {}) {
    this.#setting = setting;
    this.#world.perform = () => undefined;
    this.#world.crashBefore = (_, effect) => void this.#observe(effect);
    this.#node = this.#world.add("node", {
      app: app as AppDefinition,
      dials: [],
      sorted: this.files,
      hasOneQueue: true,
      kernelOptions: this.#kernelOptions,
    });
    this.notes = this.#node.notes;
    this.tries = this.#node.outside;
    this.settle();
  }

  get #kernelOptions(): Partial<KernelOptions> {
    return { peering: noPeers, crashNote: undefined, random: () => 0.5, audit: "full", ...this.#setting };
  }

  #observe(effect: KernelEffect): void {
    if (effect.kind === "outside") this.#running.push(effect.key);
    else if (effect.kind === "readAnswers")
      assert.ok(this.kernel.state.answers!.files.has(effect.file), "the state keeps a file of answers that is needed");
  }

  get kernel(): KernelCore {
    return this.#node.kernel!;
  }

  /** The durable appends of the log. */
  get records(): Uint8Array[] {
    return this.#node.durable.map(({ bytes }) => bytes);
  }

  /** Loses all but the records and the files. */
  restart(app: unknown = this.#node.options.app, { settles = true } = {}): void {
    this.#world.crash(this.#node, "all");
    this.#running.length = 0;
    Object.assign(this.#node.options, { app, kernelOptions: this.#kernelOptions });
    this.#world.start(this.#node);
    this.settleUntil(() => !settles);
  }

  load(app: unknown, finish: (loader: KernelLoader) => unknown): KernelCore {
    return this.#world.load(this.#node, app as AppDefinition, finish);
  }

  /** Queues a request, and returns what shows its outcome, once there is one. `target`: `SERVICE.METHOD`. */
  ask(target: string, args: readonly unknown[] = [], options: RequestOptions = {}): () => Outcome<unknown> | undefined {
    const dot = target.lastIndexOf(".");
    const names = { service: target.slice(0, dot), method: target.slice(dot + 1) };
    const request = this.#world.request(this.#node, { via: "http", args, ...names, ...options });
    return () => this.#node.answers.get(request)?.at(-1);
  }

  /** Returns the value, the code or message of the error, or "no answer". */
  call(target: string, args: readonly unknown[] = [], options: RequestOptions = {}): unknown {
    const outcome = this.ask(target, args, options);
    this.settle();
    return shown(outcome());
  }

  /** Queues an operator's command, and runs nothing yet. */
  queue(operation: Operation): void {
    this.#world.operate(this.#node, operation);
  }

  operate(operation: Operation): void {
    const request = this.#world.operate(this.#node, operation);
    this.settle();
    assert.equal(this.#node.answers.get(request)?.at(-1)?.ok, true);
  }

  setMemory(verdict: MemoryVerdict): void {
    this.#world.send(this.#node, { kind: "memory", verdict });
    this.settle();
  }

  // ---- time

  /** Runs until no input is left. No alarm rings. */
  settle(): void {
    this.settleUntil(() => false);
  }

  /** Like `settle`, but asks `isDone` before each step of the kernel. */
  settleUntil(isDone: () => boolean): void {
    const { effects, arrivals } = this.#node;
    this.files.reportHeld();
    for (let steps = 0; steps < maxSteps; steps++) {
      while (effects.length > 0) this.#world.run(0, 1);
      if (arrivals.length === 0 || isDone()) return;
      this.#world.run(0, 1);
    }
    assert.fail("the kernel does not come to rest");
  }

  /** Lets time pass, with the kernel's alarms. */
  pass(ms: number): void {
    this.files.reportHeld();
    assert.ok(this.#world.run(ms, 10 * maxSteps), "the kernel comes to rest");
  }

  /** Restarts on a machine with a steady clock, by which the node notices that the time of day is set. */
  restartWithSteadyClock(): void {
    this.#node.boot = { name: "boot", at: 0 };
    this.restart();
  }

  setClockForward(ms: number): void {
    this.#node.wallOffsetMs += ms;
  }

  /** Lets time pass at once, so that all timers of that time are due together. Runs nothing yet. */
  jump(ms: number): void {
    this.settle();
    this.#world.nowMs += ms;
    this.#node.alarmAt = Infinity;
    this.#world.send(this.#node, { kind: "tick" });
  }

  /** Lets the tries succeed that are under way, and runs a single step after this time. */
  step(ms: number): void {
    for (const key of this.#running.splice(0)) this.#world.finishEffect(this.#node, key, success);
    this.#world.nowMs += ms;
    if (this.#node.arrivals.length === 0) this.#world.send(this.#node, { kind: "tick" });
    let steps = 0;
    this.settleUntil(() => steps++ === 1);
  }

  // ---- effects

  /** Gives the outcome to all effects that have started, or that start meanwhile. */
  finishEffects(outcome: Outcome<unknown> = success): void {
    while (this.#running.length > 0) {
      this.#world.finishEffect(this.#node, this.#running.shift()!, outcome);
      this.settle();
    }
  }

  /** The tries that are under way never end. */
  hangEffects(): void {
    this.#running.length = 0;
  }

  /** Lets the first try fail that is under way. */
  failEffect(afterMs: number, how: Partial<TryFailure> = {}): void {
    const failure = { cause: "error", afterMs, error: "down", stack: undefined, keepsValues: false } as const;
    const key = this.#running.shift()!;
    this.#world.send(this.#node, { kind: "effectEvent", key, event: { kind: "failed", ...failure, ...how } });
    this.settle();
  }

  // ---- files

  get fileNumbers(): number[] {
    return sortedFileNumbers(this.files.disk);
  }

  #contentsOf(number: number): Buffer {
    return Buffer.from(this.files.disk.contents(sortedPath(number)));
  }

  /** Whether any sorted file contains the text. */
  filesContain(text: string): boolean {
    return this.fileNumbers.some((number) => this.#contentsOf(number).includes(text));
  }

  /** Merges all files, flips a bit in the first or last occurrence of the text, and restarts. Returns what repairs the file. */
  damage(text: string, search: "indexOf" | "lastIndexOf" = "lastIndexOf"): () => void {
    this.operate({ kind: "compact" });
    return this.damageAt(this.#contentsOf(this.fileNumbers[0]!)[search](text));
  }

  /** Flips a bit in the oldest file, and restarts. Returns what repairs the file. */
  damageAt(offset: number): () => void {
    assert.ok(offset > 0);
    const path = sortedPath(this.fileNumbers[0]!);
    const flip = (): void => {
      this.files.disk.flipBit(path, 8 * offset);
      this.restart();
    };
    flip();
    return flip;
  }
}

export function shown(outcome: Outcome<unknown> | undefined): unknown {
  if (outcome === undefined) return "no answer";
  if (outcome.ok) return outcome.value;
  return outcome.error instanceof MaceKenError ? outcome.error.code : outcome.error.message;
}
