/**
 * Tracks which effect's code is running, so that an effect that crashes the process is identified like a poison message
 * (kernel/start/poison-inputs.ts). After an unclean stop, the crash note names the effect whenever its code runs,
 * including callbacks and code after an `await`. While the effect only waits, the note is empty, so a process that is
 * killed for another reason does not count against it. The async hooks slow down all promises of the process, so
 * tracking ends after a minute.
 *
 * The *crash note* is a small file that says what is running, for the next start to read (process/crash-note-file.ts).
 */
import { AsyncLocalStorage, createHook } from "node:async_hooks";
import { stackOf } from "../../base/error.ts";
import { clearTimeout, setImmediate, setTimeout } from "../../base/timers-node.ts";
import { type Attempt, type CrashNote, type Ending, longRunMs, runOf } from "../../kernel/contract/crash-note.ts";

interface EffectRun {
  readonly key: string;
  readonly name: string;
}

export class EffectWatch implements CrashNote {
  readonly #note: CrashNote;
  readonly #context = new AsyncLocalStorage<Attempt>();
  /** The turn and the effect that are recorded as running. An effect may call its own node, so both can be set. */
  #turn: Attempt | undefined;
  #effect: Attempt | undefined;
  #isWatching = false;
  /** Effects under way that are watched. */
  #watched = 0;
  #end: NodeJS.Timeout | undefined;
  /** The effects whose callbacks are on the stack. Callbacks can nest, as when an effect starts a turn. */
  readonly #stack: (Attempt | undefined)[] = [];
  readonly #hook = createHook({
    before: () => this.#enter(this.#context.getStore()),
    after: () => this.#leave(),
  });
  readonly #onUncaught = (error: unknown): void => this.#recordUncaught(error);

  /** The effect whose function has just been called, and has not waited yet. */
  #called: EffectRun | undefined;

  constructor(note: CrashNote) {
    this.#note = note;
  }

  /** The name of the effect whose code is running. Without tracking, it is only known until the effect's first `await`. */
  get running(): string | undefined {
    return (this.#context.getStore() ?? (this.#called && runOf(this.#called)))?.handler;
  }

  get isSlow(): boolean {
    return this.#note.isSlow === true;
  }

  get found(): Ending | undefined {
    return this.#note.found;
  }

  /** Called by the kernel with the input that runs, or with undefined when none does. */
  write(running: Attempt | undefined): void {
    this.#turn = running;
    this.#note.write(running ?? this.#effect);
  }

  /** Call it after an unclean stop. Effects that begin within a minute are tracked until they end. */
  begin(): void {
    this.#isWatching = true;
    this.#hook.enable();
    process.on("uncaughtExceptionMonitor", this.#onUncaught);
    this.#end = setTimeout(() => {
      this.#isWatching = false;
      if (this.#watched === 0) this.stop();
    }, longRunMs).unref();
  }

  /** Calls the function of an effect. In normal operation this costs next to nothing. */
  call<T>(effect: EffectRun, run: () => T | Promise<T>): T | Promise<T> {
    this.#called = effect;
    try {
      return this.#isWatching ? this.#watch(runOf(effect), run) : run();
    } finally {
      this.#called = undefined;
    }
  }

  async #watch<T>(effect: Attempt, run: () => T | Promise<T>): Promise<T> {
    this.#watched++;
    try {
      return await this.#context.run(effect, () => {
        this.#enter(effect);
        try {
          return run();
        } finally {
          this.#leave();
        }
      });
    } finally {
      // Work that the effect has left behind, such as a promise that nobody awaits, may still end the process.
      if (--this.#watched === 0 && !this.#isWatching) this.stop();
    }
  }

  #enter(effect: Attempt | undefined): void {
    this.#stack.push(effect);
    this.#recordRunning(effect);
  }

  /** The note keeps the last effect until other code runs, because most effects continue at once. */
  #leave(): void {
    this.#stack.pop();
    const outer = this.#stack.at(-1);
    if (outer !== undefined) this.#recordRunning(outer);
  }

  stop(): void {
    this.#isWatching = false;
    clearTimeout(this.#end);
    this.#hook.disable();
    this.#context.disable();
    process.off("uncaughtExceptionMonitor", this.#onUncaught);
  }

  #recordRunning(effect: Attempt | undefined): void {
    if (effect === this.#effect) return;
    // The event loop may become idle before anything else runs.
    if (this.#effect === undefined) this.#context.exit(() => setImmediate(() => this.#idle()));
    this.#effect = effect;
    this.#note.write(this.#turn ?? effect);
  }

  #idle(): void {
    // An error that the program has survived leaves callbacks behind.
    this.#stack.length = 0;
    this.#recordRunning(undefined);
  }

  /** Records an uncaught error, which usually ends the process. The record is withdrawn if the process survives. */
  #recordUncaught(error: unknown): void {
    const effect = this.#context.getStore();
    if (effect === undefined) return;
    this.#effect = effect;
    this.#note.write({ ...effect, error: stackOf(error) ?? String(error) });
    setImmediate(() => this.write(this.#turn));
  }
}
