/**
 * Keeps a process for each part that this machine is to run or follow. One that ends starts again, unless it needs a person. Until one
 * has loaded its part, no other starts, so that a mistake is made once. Which parts are wanted is decided by the caller.
 */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { HttpPort } from "../../node/server/node-http.ts";
import type { SocketHandle } from "../../node/server/paused-connections.ts";
import { exitCode } from "../command/exit-codes.ts";
import { type ChildEnd, PartChild } from "./part-child.ts";
import type { FromChild, ReadyPart, RunOrder } from "./part-messages.ts";
import type { Spare } from "./spare.ts";

/** "following": a standby that has loaded the state and could take over at once. "starting" includes the pause after a crash. */
export type PartState = "none" | "starting" | "following" | "owning" | "stopping";

/** As the options of `maceken run`. They count until a process has become the owner. */
export interface HowToStart {
  readonly takeOver?: boolean;
  readonly takeBack?: boolean;
}

export interface PartProcesses {
  readonly count: number;
  stateOf(index: number): PartState;
  /** Keeps a process for this part, also after a crash, until `stop` or until another process has taken the part over from it. */
  start(index: number, how?: HowToStart): void;
  /** Cleanly. Resolves when the process has ended. */
  stop(index: number): Promise<void>;
  onChange(listener: () => void): void;
  /** The parts whose start was refused since the last call, because their data have a higher version. */
  takeOutdated(): number[];
}

export interface PartChildrenOptions {
  readonly count: number;
  readonly entry: URL;
  readonly spare?: Spare | undefined;
  orderOf(index: number, how: HowToStart): RunOrder;
  onNote(note: Note): void;
  /** A connection that a part does not serve any more. */
  returned(port: HttpPort, handle: SocketHandle): void;
  /** This part is not started again. */
  failed(index: number, end: ChildEnd): void;
}

/** The pause before a process starts again. It doubles until one has run for `steadyMs`. */
const leastPauseMs = 50;
const mostPauseMs = 10_000;
const steadyMs = 10_000;
/** Requests that have come get a second for their answers. */
const mostCloseMs = 2_000;

/** The exit codes after which a supervisor should not start a node again. */
const needsPerson: ReadonlySet<number> = new Set([exitCode.usage, exitCode.logDamaged, exitCode.appFailed]);

export interface PartRun {
  readonly child: PartChild;
  state: Exclude<PartState, "none">;
  /** Set when it has become the owner. */
  ready?: ReadyPart;
  /** It has handed its part over, and passes requests on. */
  forwards?: boolean;
  isDrained?: boolean;
  closed?(): void;
}

interface Slot {
  isWanted: boolean;
  how: HowToStart;
  run: PartRun | undefined;
  pause: NodeJS.Timeout | undefined;
  pauseMs: number;
}

export class PartChildren implements PartProcesses {
  readonly count: number;
  /** While it is set, any part that refuses its start has failed. */
  isStrict = true;
  /** While it is set, the parent decides when a process stops that has got a signal. */
  isLeaving = false;
  readonly #outdated = new Set<number>();
  readonly #options: PartChildrenOptions;
  readonly #slots: readonly Slot[];
  readonly #listeners: (() => void)[] = [];
  /** Whether any process has loaded its part. */
  #hasWorked = false;
  #isClosed = false;

  constructor(options: PartChildrenOptions) {
    this.#options = options;
    this.count = options.count;
    this.#slots = Array.from({ length: options.count }, () => ({
      isWanted: false,
      how: {},
      run: undefined,
      pause: undefined,
      pauseMs: leastPauseMs,
    }));
  }

  /** By part. */
  get runs(): readonly (Readonly<PartRun> | undefined)[] {
    return this.#slots.map(({ run }) => run);
  }

  /** Whether a part is likely to have its owner here in a moment. */
  get expectsOwner(): boolean {
    const following = this.#slots.filter(({ run }) => run?.state === "following");
    if (following.length > 0) return following.some(({ how }) => how.takeOver);
    return this.#slots.some(({ isWanted }) => isWanted);
  }

  stateOf(index: number): PartState {
    const { run, isWanted } = this.#slots[index]!;
    return run?.state ?? (isWanted ? "starting" : "none");
  }

  start(index: number, how: HowToStart = {}): void {
    const slot = this.#slots[index]!;
    if (slot.isWanted || this.#isClosed) return;
    slot.isWanted = true;
    slot.how = how;
    this.#changed();
  }

  async stop(index: number): Promise<void> {
    this.release(index);
    await this.restart(index);
  }

  /** Stops the process cleanly, and resolves when it has ended. Another one starts if the part is wanted. */
  async restart(index: number): Promise<void> {
    const { run } = this.#slots[index]!;
    if (run === undefined) return;
    if (run.state !== "stopping" || run.forwards === true) run.child.stop();
    run.state = "stopping";
    run.forwards = false;
    this.#changed();
    await run.child.ended;
  }

  /** Leaves the process running, but starts no other. */
  release(index: number): void {
    const slot = this.#slots[index]!;
    slot.isWanted = false;
    clearTimeout(slot.pause);
    slot.pause = undefined;
    this.#changed();
  }

  /** Lets all answer the requests that they have, for which they need each other. No process starts any more. */
  async closeHttp(): Promise<void> {
    this.#isClosed = true;
    const closed = this.#slots.map(({ run }) => {
      if (run?.state !== "owning") return undefined;
      run.child.send({ say: "close" });
      return Promise.race([new Promise<void>((resolve) => (run.closed = resolve)), run.child.ended]);
    });
    await Promise.race([Promise.all(closed), new Promise((resolve) => setTimeout(resolve, mostCloseMs))]);
  }

  async stopAll(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#options.spare?.close(), ...this.#slots.map((_, index) => this.stop(index))]);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  takeOutdated(): number[] {
    const parts = [...this.#outdated];
    this.#outdated.clear();
    return parts;
  }

  /** Resolves when `holds` does, which is asked now and after each change. */
  until(holds: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      let isDone = false;
      const look = (): void => {
        if ((isDone ||= holds())) resolve();
      };
      this.onChange(look);
      look();
    });
  }

  #changed(): void {
    for (const [index, slot] of this.#slots.entries()) {
      if (this.#isClosed || (!this.#hasWorked && this.#slots.some(({ run }) => run !== undefined))) break;
      if (slot.isWanted && slot.run === undefined && slot.pause === undefined) this.#launch(index, slot);
    }
    // Later, because listeners start and stop parts.
    queueMicrotask(() => {
      for (const listener of this.#listeners) listener();
    });
  }

  #launch(index: number, slot: Slot, spare?: PartChild): void {
    const { entry, orderOf } = this.#options;
    const order = orderOf(index, slot.how);
    const hear = (message: FromChild, handle?: SocketHandle): void => this.#hear(index, run, message, handle);
    const child = spare?.run(order, hear) ?? new PartChild(entry, order, hear);
    const run: PartRun = { child, state: "starting" };
    const beganMs = performance.now();
    slot.run = run;
    void child.ended.then((end) => {
      slot.run = undefined;
      if (run.ready !== undefined && performance.now() - beganMs > steadyMs) slot.pauseMs = leastPauseMs;
      if (slot.isWanted && !this.#isClosed && run.state !== "stopping") this.#died(index, slot, end);
      this.#changed();
    });
  }

  #hear(index: number, run: PartRun, message: FromChild, handle: SocketHandle | undefined): void {
    const slot = this.#slots[index]!;
    switch (message.say) {
      case "returned":
        run.child.send({ say: "received" });
        return handle && this.#options.returned(message.port, handle);
      case "closed":
        return run.closed?.();
      case "signalled":
        // A terminal or a supervisor signals all processes at once, and then the parent stops them in order.
        return void setTimeout(
          () => slot.run === run && !this.#isClosed && !this.isLeaving && void this.restart(index),
          leastPauseMs,
        );
      case "following":
        this.#hasWorked = true;
        if (run.state === "starting" || run.state === "following")
          run.state = message.isClose ? "following" : "starting";
        break;
      case "ready":
        this.#hasWorked = true;
        slot.how = {};
        run.ready = message.part;
        this.#options.spare?.keep();
        if (run.state !== "stopping") run.state = "owning";
        break;
      case "moved":
        if (run.state === "stopping") return;
        slot.isWanted = false;
        run.state = "stopping";
        run.forwards = message.forwards;
        break;
      case "drained":
        run.isDrained = true;
    }
    this.#changed();
  }

  #died(index: number, slot: Slot, end: ChildEnd): void {
    const { code, how, refusal } = end;
    const isSignalled = code === exitCode.ok || code > 128;
    // Another machine has upgraded the part. This one may still have to hand over others.
    const isOutdated =
      refusal?.code === "MK_VERSION_LOWER" && this.#options.orderOf(index, {}).input.values["log"] !== undefined;
    const isRefused = this.isStrict && (refusal !== undefined || (!this.#hasWorked && !isSignalled));
    if (isRefused || (needsPerson.has(code) && !isOutdated)) {
      this.#isClosed = true;
      return this.#options.failed(index, end);
    }
    if (isOutdated) this.#outdated.add(index);
    const what = refusal === undefined ? how : `did not start: ${refusal.message}`;
    const spare = this.#options.spare?.take();
    if (spare !== undefined) this.#launch(index, slot, spare);
    const when = slot.pauseMs < 1000 ? "" : ` in ${Math.round(slot.pauseMs / 1000)} s`;
    const next = spare === undefined ? `it starts again${when}` : "the spare process takes its place";
    this.#options.onNote({
      level: "warn",
      ...(refusal && { code: refusal.code }),
      message: `${this.count === 1 ? "the node" : `part ${index}`} ${what}: ${next}`,
    });
    if (spare !== undefined) return;
    slot.pause = setTimeout(() => {
      slot.pause = undefined;
      this.#changed();
    }, slot.pauseMs);
    slot.pauseMs = Math.min(2 * slot.pauseMs, mostPauseMs);
  }
}
