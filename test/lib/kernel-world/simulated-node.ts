/**
 * One node of the kernel world: its process, if it is running, its disk, which only distinguishes "appended" and
 * "durable", and its outputs. world.ts runs it.
 */
import { Queue } from "#maceken/base/queue.js";
import type { Outcome } from "#maceken/base/rejection.js";
import type { SortedFileId } from "#maceken/base/sorted-files.js";
import type { CrashNote } from "#maceken/kernel/contract/crash-note.js";
import type { EffectRequest, KernelEffect, Note } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { KernelLimits, KernelOptions } from "#maceken/kernel/contract/kernel-options.js";
import type { AppDefinition } from "#maceken/service/app.js";
import type { LoggedDisk } from "./logged-disk.ts";
import type { SimulatedSpare, SpareOptions } from "./simulated-spare.ts";
import type { SortedStorage } from "./sorted-storage.ts";
import type { TestDisk } from "../test-disk.ts";
import { SimulatedCrashNote } from "#maceken/sim/machines/simulated-machine.js";
import type { KernelSnapshot } from "#maceken/kernel/kernel-snapshot.js";

export interface Append {
  readonly bytes: Uint8Array;
  readonly turn: number;
  /** The sorted files that the state lists after this turn. */
  readonly sortedFiles?: readonly SortedFileId[] | undefined;
}

export interface SimulatedNodeOptions {
  readonly app: AppDefinition;
  readonly dials: readonly string[];
  readonly limits?: Partial<KernelLimits>;
  /** Like `maceken run --drain-calls`. */
  readonly drains?: boolean;
  /** Like `maceken run --take-back-from`. */
  readonly takesBack?: number | undefined;
  readonly acceptLoss?: string | undefined;
  /** Like `maceken run --accept any`: only the nodes that it dials are listed. */
  readonly acceptsAny?: boolean;
  /** Uses the real turn log instead of the simple disk. */
  readonly logged?: LoggedDisk;
  /** Only with `logged`. */
  readonly spare?: SpareOptions | undefined;
  /** The sorted files, which must be those of the node's kind of disk. Without them, no key falls asleep. */
  readonly sorted?: SortedStorage;
  /**
   * Only for the simple disk: syncs and ticks queue up with the other inputs, as in an event loop. Otherwise the world
   * chooses among them.
   */
  readonly hasOneQueue?: boolean;
  /** Replaces options that the world gives to the kernel, or adds some. */
  readonly kernelOptions?: Partial<KernelOptions>;
}

/** An input on its way to the node. It does not arrive before `dueAt`. */
export interface Arrival {
  readonly input: KernelInput;
  readonly dueAt: number;
}

export class SimulatedNode {
  readonly name: string;
  readonly options: SimulatedNodeOptions;
  kernel: KernelCore | undefined;
  spare: SimulatedSpare | undefined;
  /** Records that are durable, and those that were appended since. */
  readonly durable: Append[] = [];
  readonly unsynced: Append[] = [];
  snapshot:
    | { readonly turn: number; readonly chunks: readonly Uint8Array[]; readonly blocks: ReadonlySet<number> }
    | undefined;
  /** Blocks of messages. `hasRoomForBlocks` says whether there is room for more. */
  readonly blocks = new Map<number, Uint8Array>();
  readonly dropped = new Set<number>();
  /** Files with long answers that are kept for idempotency keys. */
  readonly answerFiles = new Map<number, Uint8Array>();
  hasRoomForBlocks = true;
  syncing = false;
  /** When the disk completes its next operation; Infinity until that has been computed. */
  diskReadyAt = Infinity;
  /** The snapshot under way, and when its next slice is due. */
  taking:
    | { readonly snapshot: KernelSnapshot; readonly chunks: Uint8Array[]; sliceAt: number; lastTurn: number }
    | undefined;
  crashNote!: CrashNote;
  readonly #crashNotes = new SimulatedCrashNote();
  /** In the order in which they were sent. */
  readonly arrivals: Arrival[] = [];
  readonly effects = new Queue<KernelEffect>();
  readonly answers = new Map<number, Outcome<unknown>[]>();
  readonly notes: Note[] = [];
  /** The outside effects that were run, each with its key, in the order of the tries. */
  readonly outside: EffectRequest[] = [];
  alarmAt = Infinity;
  again = false;
  /** When the process started: monotonic clocks begin again with each process. */
  startedAt = 0;
  /** The error of the node's wall clock. */
  wallOffsetMs = 0;
  /**
   * The present boot of the node's machine, and when it began. If undefined, the kernel does not learn of it, and node
   * time does not follow the wall clock.
   */
  boot: { readonly name: string; readonly at: number } | undefined;
  crashes = 0;
  /** What a crash during an operation leaves on the disk; and whether the log has failed. */
  dying: DiskOutcome | undefined;
  hasFailed = false;
  /** How many incarnations have been given out. */
  incarnations = 0;
  syncs = 0;
  /** Connections that the node does not read at the moment. */
  readonly paused = new Set<number>();
  /** After a crash, the node starts only if `start` is called. */
  staysDown = false;
  /** If the data were restored from a backup: the incarnation in which the node goes on. */
  restoredAs: string | undefined;

  constructor(name: string, options: SimulatedNodeOptions) {
    this.name = name;
    this.options = options;
  }

  /** `isDying`: the process has ended, and writes nothing more. */
  openCrashNote(isDying: () => boolean): CrashNote {
    const note = this.#crashNotes.open();
    return (this.crashNote = {
      get found() {
        return note.found;
      },
      write: (running) => void (isDying() || note.write(running)),
    });
  }
}

/** A copy of everything on a node's disk. */
export interface DiskCopy {
  readonly durable: readonly Append[];
  readonly snapshot: SimulatedNode["snapshot"];
  readonly blocks: ReadonlyMap<number, Uint8Array>;
  readonly answerFiles?: ReadonlyMap<number, Uint8Array>;
  readonly restoredAs: string | undefined;
}

/**
 * How many of the appended, unsynced records survive a crash, in order. With a turn log it also says what happens to
 * the disk: "all" keeps all operations, and with "process" only the process dies.
 */
export type DiskOutcome = "none" | "all" | "first" | "process" | number | ((disk: TestDisk) => TestDisk);

export function durableTurn({ durable, snapshot, options: { logged } }: SimulatedNode): number {
  if (logged !== undefined) return logged.durableTurn;
  return durable.at(-1)?.turn ?? snapshot?.turn ?? 0;
}

/** How many of `count` unsynced records survive. */
export function keptAppends(outcome: DiskOutcome, count: number): number {
  if (outcome === "none" || typeof outcome === "function") return 0;
  if (outcome === "first") return Math.min(1, count);
  return typeof outcome === "number" ? Math.min(outcome, count) : count;
}
