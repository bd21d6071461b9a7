/**
 * Knows which effect's code is running, so that one that ends the process is found, like an input of the kernel
 * (kernel/start/poison-inputs.ts). After an unclean stop, each stretch of an effect's code is written down, down to callbacks
 * and code behind an `await`; while it only waits, nothing is, so a process that is killed for other reasons does not
 * count against it. This makes all promises of the process slower, so it ends after a minute.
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
  /** Written down as running, by a turn and by an effect. An effect may call its own node, so both can be there. */
  #turn: Attempt | undefined;
  #effect: Attempt | undefined;
  #isWatching = false;
  /** Effects under way that are watched. */
  #watched = 0;
  #end: NodeJS.Timeout | undefined;
  /** Whose code the callbacks are that are on the stack: one may be within another, such as a turn that an effect sets going. */
  readonly #stack: (Attempt | undefined)[] = [];
  readonly #hook = createHook({
    before: () => this.#enter(this.#context.getStore()),
    after: () => this.#leave(),
  });
  readonly #onUncaught = (error: unknown): void => this.#dies(error);

  /** The effect whose function has just been called, and has not waited yet. */
  #called: EffectRun | undefined;

  constructor(note: CrashNote) {
    this.#note = note;
  }

  /** Known also where nobody watches, as long as the effect has not waited. */
  get running(): string | undefined {
    return (this.#context.getStore() ?? (this.#called && runOf(this.#called)))?.handler;
  }

  get isSlow(): boolean {
    return this.#note.isSlow === true;
  }

  get found(): Ending | undefined {
    return this.#note.found;
  }

  /** The kernel's part: an input runs, or nothing does. */
  write(running: Attempt | undefined): void {
    this.#turn = running;
    this.#note.write(running ?? this.#effect);
  }

  /** The process before was not stopped: effects that begin within a minute are watched until they end. */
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
      // What it has left behind, such as a promise that nobody awaits, may still end the process.
      if (--this.#watched === 0 && !this.#isWatching) this.stop();
    }
  }

  #enter(effect: Attempt | undefined): void {
    this.#stack.push(effect);
    this.#runs(effect);
  }

  /** What ran last stays written until something else runs, because most effects go on at once. */
  #leave(): void {
    this.#stack.pop();
    const outer = this.#stack.at(-1);
    if (outer !== undefined) this.#runs(outer);
  }

  stop(): void {
    this.#isWatching = false;
    clearTimeout(this.#end);
    this.#hook.disable();
    this.#context.disable();
    process.off("uncaughtExceptionMonitor", this.#onUncaught);
  }

  #runs(effect: Attempt | undefined): void {
    if (effect === this.#effect) return;
    // The event loop may become idle before anything else runs.
    if (this.#effect === undefined) this.#context.exit(() => setImmediate(() => this.#idle()));
    this.#effect = effect;
    this.#note.write(this.#turn ?? effect);
  }

  #idle(): void {
    // An error that the program has survived leaves callbacks behind.
    this.#stack.length = 0;
    this.#runs(undefined);
  }

  /** An error that nobody catches usually ends the process. If the program lets it go on, this is withdrawn. */
  #dies(error: unknown): void {
    const effect = this.#context.getStore();
    if (effect === undefined) return;
    this.#effect = effect;
    this.#note.write({ ...effect, error: stackOf(error) ?? String(error) });
    setImmediate(() => this.write(this.#turn));
  }
}
