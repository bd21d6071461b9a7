/**
 * Carries out an operator's commands on a node that does not run: owns its log for a moment, and adds the records of all
 * commands as one group, so that after a crash either all of them were done or none. Loads no program. If there is nothing
 * to write, the log stays as it is.
 */
import { MaceKenError } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import { findLog, type FoundLog } from "../driver/node-log.ts";
import type { FoundDatabase, OwnedLog } from "../database/owned-log.ts";
import { KernelLoader } from "../kernel/kernel-loader.ts";
import { StoppedKernel } from "../kernel/stopped-kernel.ts";
import { backupError, readManifest } from "../log/disk/data-directory.ts";
import { requireNoParent } from "../log/disk/directory-lock-node.ts";
import type { Disk } from "../log/disk/disk.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { SortedFiles } from "../log/sorted/sorted-files.ts";
import type { TurnLog } from "../log/writing/turn-log.ts";
import { kernelWithoutApp, neverStarted } from "../observe/log/read-directory.ts";
import { controlHandler } from "./operators/control-commands.ts";
import { writeAsOwner } from "./operators/directory-owner.ts";
import { randomUint32, newIncarnation } from "./process/random-name.ts";
import { lockWorkingDirectory } from "./running/storage.ts";
import { RenewableLock } from "./process/renewable-lock.ts";
import type { KernelView } from "../kernel/kernel-view.ts";

/** Where the log is: in a data directory, or in a database under the node's name. */
export type LogLocation = { readonly directory: string } | { readonly url: string; readonly node: string };

interface OwnedLocation {
  readonly directory: string;
  readonly disk: Disk;
  /** Rejects when what is written now may never become durable. */
  fails?(): Promise<never>;
  /** Call it before the log is closed. */
  settle?(): Promise<void>;
  /** Resolves when all changes so far are in the database. */
  store?(): Promise<void>;
  release(): Promise<void>;
}

/** How long to wait for a database that has just answered. */
const databaseTimeoutMs = 10_000;

export class StoppedNode {
  readonly #location: OwnedLocation;
  readonly #log: FoundLog;
  readonly #kernel: StoppedKernel;
  readonly #sorted: SortedFiles;
  /** Answers commands like a running node (control-commands.ts). Nothing is durable before `commit`. */
  readonly answer: (request: unknown) => Promise<unknown>;
  readonly #view: KernelView;
  readonly #written = Promise.withResolvers<void>();
  /** A purge has replaced the log by a snapshot with all operations so far. */
  #isPurged = false;

  /** Errors: MK_DIRECTORY_LOCKED if another process has the node, and those of a start. */
  static async open(where: LogLocation): Promise<StoppedNode> {
    const location = await ("url" in where ? ownDatabase(where.url, where.node) : ownDirectory(where.directory));
    try {
      return new StoppedNode(location);
    } catch (error) {
      await location.release();
      throw error;
    }
  }

  /** For a log that already belongs to this process. */
  constructor(location: OwnedLocation) {
    this.#location = location;
    const { disk, directory } = location;
    const manifest = readManifest(disk, directory);
    if (manifest === null) throw neverStarted(directory);
    const log = findLog(
      disk,
      { path: directory, name: manifest.name, salt: randomUint32 },
      { onDurable: (turn) => turn === this.#view.executed && this.#written.resolve(), onFailed: this.#written.reject },
    );
    this.#log = log;
    if (log.empty) throw neverStarted(directory);
    this.#sorted = new SortedFiles(disk, directory, { defers: () => false });
    const kernel = kernelWithoutApp(manifest, newIncarnation, undefined, this.#sorted);
    const loader = new KernelLoader(kernel);
    log.load(loader);
    loader.finishForInspection();
    log.requireAnswers(kernel);
    const stopped = new StoppedKernel(kernel, loader);
    this.#kernel = stopped;
    this.#view = kernel.view;
    this.answer = controlHandler({
      kernel: kernel.view,
      async operate(operation) {
        stopped.operate(operation);
        return { ok: true, value: null };
      },
      snapshot: () => Promise.resolve(),
      purge: async () => {
        const { purgeStopped } = await import("./running/purge.ts");
        const store = async (): Promise<void> => location.store?.();
        this.#isPurged = true;
        return purgeStopped(stopped, kernel.view, { disk, directory, salt: manifest.salt, store });
      },
      status: () => ({}),
      isStopped: true,
    });
  }

  /** Resolves when everything is durable. Errors: those of writing the log; then it is not known whether anything was done. */
  async commit(): Promise<void> {
    const { records } = this.#kernel;
    if (records.length === 0 || this.#isPurged) return;
    let log: TurnLog | undefined;
    try {
      log = this.#log.begin();
      log.append(records, this.#view.executed);
      log.flush();
      await Promise.race([this.#written.promise, this.#location.fails?.() ?? this.#written.promise]);
    } finally {
      await this.#location.settle?.();
      await new Promise<void>((done) => (log === undefined ? done() : log.close(done)));
    }
  }

  /** Pauses all effects durably, and ends the use of this object. The log stays with its owner. */
  pauseAllEffects(): Promise<void> {
    this.#kernel.pauseAllEffects();
    return this.commit().finally(() => this.#sorted.close());
  }

  /** Releases the log, so that another process can own the node. */
  release(): Promise<void> {
    this.#sorted.close();
    return this.#location.release();
  }
}

async function ownDirectory(path: string): Promise<OwnedLocation> {
  const manifest = readManifest(new NodeDisk(), path);
  if (manifest?.backup !== undefined) throw backupError(path, manifest);
  await requireNoParent(path);
  const { directory, end } = writeAsOwner(path);
  const lock = new RenewableLock(directory);
  const release = (): Promise<void> => lock.release().finally(end);
  try {
    await lock.take();
  } catch (error) {
    end();
    throw error;
  }
  return { directory, disk: new NodeDisk(), release };
}

async function ownDatabase(url: string, node: string): Promise<OwnedLocation> {
  const { findDatabase, OwnedLog } = await import("../database/owned-log.ts");
  const { lock, found } = await lockWorkingDirectory(await findDatabase(url, node, 0));
  try {
    const log = await OwnedLog.open(found, () => {});
    return { ...ownedDatabase(found, log), release: () => log.release().then(() => lock.release()) };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

export function ownedDatabase({ directory, url }: FoundDatabase, log: OwnedLog): OwnedLocation {
  const fails = async (): Promise<never> => {
    await Promise.race([
      new Promise<never>((_, reject) => log.whenLost(reject)),
      delay(databaseTimeoutMs, undefined, { ref: false }),
    ]);
    throw new MaceKenError(
      "MK_DATABASE_UNAVAILABLE",
      `${url.shown} does not answer any more; it is not known whether anything was done`,
      { remedy: "Look at the result with the command's `ls` when the database is back, before you repeat it." },
    );
  };
  const settle = (): Promise<void> => log.settle();
  return { directory, disk: log.disk, fails, settle, store: () => log.store(), release: () => log.release() };
}
