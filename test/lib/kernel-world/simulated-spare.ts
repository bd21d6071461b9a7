/**
 * The spare process of a node with a turn log: a second kernel that reads the log between the node's steps. It outlives the
 * death of the node's process, but not that of the machine.
 */
import { MaceKenError } from "#maceken/base/error.js";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { LoggedDisk } from "./logged-disk.ts";
import { salt } from "./logged-disk.ts";
import { directory } from "./sorted-storage.ts";

export interface SpareOptions {
  /** The spare reads the log after every so many steps of the node. */
  readonly readsEvery: number;
  /** It is killed after so many reads, and another one starts. */
  readonly diesAfter: number;
}

/** Stands for an object that each process of the node opens anew. */
export function current<T extends object>(get: () => T): T {
  return new Proxy({} as T, {
    get(_, name) {
      const value = get()[name as keyof T];
      return typeof value === "function" ? value.bind(get()) : value;
    },
  });
}

export class SimulatedSpare {
  promotions = 0;
  readonly #options: SpareOptions;
  readonly #logged: LoggedDisk;
  readonly #newKernel: () => KernelCore;
  #process: { readonly kernel: KernelCore; readonly follower: KernelFollower; reads: number } | undefined;
  #steps = 0;

  constructor(options: SpareOptions, logged: LoggedDisk, newKernel: () => KernelCore) {
    this.#options = options;
    this.#logged = logged;
    this.#newKernel = newKernel;
  }

  /** Call it after each step of a node whose first record is durable. */
  follow(): void {
    if (++this.#steps % this.#options.readsEvery !== 0) return;
    if (this.#process?.reads === this.#options.diesAfter) this.kill();
    this.#orStartAgain(() => {
      if (this.#process === undefined) {
        const kernel = this.#newKernel();
        const disk = current(() => this.#logged.disk);
        this.#process = { kernel, follower: new KernelFollower(kernel, disk, directory, salt), reads: 0 };
      }
      const { follower } = this.#process;
      this.#process.reads++;
      follower.catchUp();
      follower.prepare();
      follower.isBloated();
    });
  }

  kill(): void {
    this.#process = undefined;
  }

  /** Returns the spare if it has read exactly this last turn of the log. Otherwise the node starts in the ordinary way. */
  promote(lastTurn: number): { readonly kernel: KernelCore; readonly follower: KernelFollower } | undefined {
    this.#orStartAgain(() => this.#process?.follower.catchUp());
    const promoted = this.#process?.kernel.executed === lastTurn ? this.#process : undefined;
    this.kill();
    if (promoted !== undefined) this.promotions++;
    return promoted;
  }

  #orStartAgain(action: () => void): void {
    try {
      action();
    } catch (error) {
      if (!(error instanceof MaceKenError) || error.code !== "MK_LOG_READ_FAILED") throw error;
      this.kill();
    }
  }
}
