/**
 * The log of a node. Its owner is the process that has locked the directory, or that the database names. The log is
 * opened at the start, closed for a process that takes over, and opened again if that process fails.
 */
import type { Driver } from "../../driver/driver.ts";
import { findLog, type FoundLog } from "../../driver/node-log.ts";
import { SpaceWatch } from "../../driver/space-watch.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { controlFileName } from "../../log/disk/data-directory.ts";
import type { KnownSegments } from "../../log/format/scan.ts";
import type { HistoryQuota } from "../../log/writing/history.ts";
import type { TurnLog } from "../../log/writing/turn-log.ts";
import { identityName } from "../../transport/identity-node.ts";
import { endedAfterFirstTurn } from "../handover/new-process.ts";
import { ThreadOffloader } from "../merging/merge-offloader.ts";
import { crashNoteName } from "../process/crash-note-file.ts";
import { nodeScheduler } from "../process/node-time.ts";
import { randomUint32 } from "../process/random-name.ts";
import type { NodeStorage } from "./storage.ts";

/** How long to wait for the lock of a process that could not take over. */
const lockAgainMs = 10_000;
/** The nodes of a process share one thread for their merges. */
const offloader = new ThreadOffloader();

export class LockedLog {
  readonly #name: string;
  readonly #storage: NodeStorage;
  readonly #driver: Driver;
  readonly #onNote: (note: Note) => void;
  readonly #space: SpaceWatch;
  #log!: TurnLog;
  #history: HistoryQuota = 0;

  constructor(name: string, storage: NodeStorage, driver: Driver, onNote: (note: Note) => void) {
    this.#name = name;
    this.#storage = storage;
    this.#driver = driver;
    this.#onNote = onNote;
    this.#space = new SpaceWatch(nodeScheduler, onNote);
  }

  /**
   * Reads the log, and changes nothing. `known` has the segments that earlier calls have found, and `blocks` the outbox
   * blocks that a running kernel needs.
   */
  find(known?: KnownSegments, blocks: Iterable<number> = []): FoundLog {
    const { disk, directory, archive } = this.#storage;
    const alsoOurs = [controlFileName, crashNoteName, identityName, `${identityName}.tmp`];
    return findLog(
      disk,
      { path: directory, name: this.#name, salt: randomUint32, alsoOurs },
      {
        blocks,
        known,
        onDurable: (turn) => this.#driver.becameDurable(turn),
        onFailed: (error) => this.#driver.fail(error),
        onReserved: (reserved) => this.#space.reserved(reserved),
        archive: archive?.kept,
        offloader,
      },
    );
  }

  /** Opens the log for writing. `kernel` has the state that was found, if there was any. */
  begin(found: FoundLog, kernel: KernelView): TurnLog {
    this.#storage.lock.announce();
    const usual = kernel.hasState && kernel.state.keepsNoHistory === true ? 0 : "unused";
    this.#history = this.#storage.history ?? usual;
    return (this.#space.log = this.#log = found.begin({ history: this.#history }));
  }

  /** Whether turns that a snapshot replaces are kept. */
  get keepsHistory(): boolean {
    return this.#history !== 0;
  }

  async close(): Promise<void> {
    this.#space.stop();
    await this.#storage.log?.settle();
    await new Promise<void>((done) => this.#log.close(done));
  }

  /** Closes the log and releases the lock for another process. Call it when everything is durable. */
  async letGo(): Promise<void> {
    const { log, lock } = this.#storage;
    this.#space.stop();
    await new Promise<void>((done) => this.#log.close(done));
    if (log === undefined) await lock.release();
    else await log.letGo();
  }

  /**
   * Opens the log again for the kernel that wrote it. Errors: MK_TAKE_OVER_FAILED if the other process has written a
   * turn.
   */
  async takeBack(kernel: KernelView): Promise<TurnLog> {
    const { log, lock } = this.#storage;
    const find = (): FoundLog => this.find(undefined, blocksOf(kernel));
    if (log === undefined) await lock.take(lockAgainMs, this.#onNote);
    else await log.takeBack(() => find().lastTurn === kernel.executed);
    const found = find();
    if (found.lastTurn === kernel.executed) return this.begin(found, kernel);
    throw endedAfterFirstTurn();
  }
}

/** The blocks of messages that a running kernel needs. */
function* blocksOf({ channels }: KernelView): Generator<number> {
  for (const outbox of channels.outboxes()) for (const { block } of outbox.blocks) yield block;
}
