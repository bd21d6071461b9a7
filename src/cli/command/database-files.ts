/**
 * Reads the sorted files of a log in PostgreSQL on demand, so that a command costs what it reads and not the size of the node.
 * Readers of sorted files are synchronous, so a thread runs the queries (database-thread.ts) while the caller blocks.
 */
import { MessageChannel, receiveMessageOnPort, type Worker } from "node:worker_threads";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { readCopy } from "../../database/read-copy.ts";
import { type RemoteFiles, remoteFiles } from "../../log/disk/pinning-disk-node.ts";
import { endThread, startThread } from "../../system/threads.ts";
import type { CopyNeeds } from "./log-option.ts";
import type { RangeAnswer, RangeRequest, RemoteThreadData } from "./database-thread.ts";
import type { DatabaseSession } from "../../database/session.ts";
import { ByteProgress } from "./progress-line.ts";

interface RemoteFile {
  readonly id: string;
  readonly sizeBytes: number;
  /** The range that was fetched last. */
  position: number;
  bytes: Uint8Array;
}

/** The thread has its own timeouts. This one is for a thread that was ended from outside. */
const answerTimeoutMs = 600_000;
/** A read that continues the last range fetches twice as much, so a scan needs few queries. */
const minRangeBytes = 8 * 1024;
const maxRangeBytes = 1024 * 1024;

const sizesOfFiles = `SELECT name, file, position + length(bytes) AS size FROM maceken_files named, LATERAL (
    SELECT position, bytes FROM maceken_pieces WHERE node = $1 AND file = named.file ORDER BY seq DESC, part DESC LIMIT 1
  ) last WHERE node = $1 AND name LIKE 'sorted-%'`;

/** Calls `action` with a directory in which the log can be read. Errors: those of `readCopy`. */
export async function withCopy<T>(
  url: string,
  node: string,
  { orStandby, skipsSorted = false, fetchesOnDemand = false }: CopyNeeds,
  action: (directory: string) => Promise<T>,
): Promise<T> {
  let files: DatabaseFiles | undefined;
  const inSnapshot = async (session: DatabaseSession): Promise<void> => {
    if (fetchesOnDemand) files = await DatabaseFiles.open(session, url, node);
  };
  const progress = new ByteProgress("fetched from the database");
  const options = { orStandby, skipsSorted: skipsSorted || fetchesOnDemand, inSnapshot, onFetched: progress.set };
  const { directory, remove } = await readCopy(url, node, options).finally(progress.clear);
  if (files !== undefined) remoteFiles.set(directory, files);
  try {
    return await action(directory);
  } finally {
    remoteFiles.delete(directory);
    files?.release();
    remove();
  }
}

class DatabaseFiles implements RemoteFiles {
  readonly #files: ReadonlyMap<string, RemoteFile>;
  readonly #thread: Worker;
  readonly #channel = new MessageChannel();
  readonly #signal = new Int32Array(new SharedArrayBuffer(4));
  readonly #started: Promise<void>;
  #users = 1;

  /**
   * The files as the open transaction of `session` sees them; undefined if there are none. The caller must release them.
   * Errors: those of the database.
   */
  static async open(session: DatabaseSession, url: string, node: string): Promise<DatabaseFiles | undefined> {
    const { rows } = await session.query(sizesOfFiles, [node]);
    if (rows.length === 0) return undefined;
    const files = new Map<string, RemoteFile>();
    for (const { name, file, size } of rows)
      files.set(name as string, { id: file as string, sizeBytes: Number(size), position: 0, bytes: new Uint8Array(0) });
    const exported = await session.query("SELECT pg_export_snapshot() AS snapshot");
    const opened = new DatabaseFiles(files, { url, node, snapshot: exported.rows[0]!["snapshot"] as string });
    await opened.#started;
    opened.#thread.unref();
    return opened;
  }

  private constructor(files: ReadonlyMap<string, RemoteFile>, data: Omit<RemoteThreadData, "answers" | "signal">) {
    this.#files = files;
    const answers = this.#channel.port2;
    let onFailed: (why: string) => void;
    try {
      this.#thread = startThread(new URL("./database-thread.js", import.meta.url), {
        name: "database",
        workerData: { ...data, answers, signal: this.#signal } satisfies RemoteThreadData,
        transferList: [answers],
        onFailed: (why) => onFailed(why),
      });
    } catch (error) {
      throw threadFailed(messageOf(error));
    }
    this.#started = new Promise((resolve, reject) => {
      this.#thread.once("message", () => resolve());
      onFailed = (why) => {
        Atomics.store(this.#signal, 0, 2);
        reject(threadFailed(why));
      };
    });
  }

  get names(): Iterable<string> {
    return this.#files.keys();
  }

  size(name: string): number {
    return this.#files.get(name)!.sizeBytes;
  }

  /** Errors: MK_DATABASE_UNAVAILABLE. */
  read(name: string, position: number, into: Uint8Array): number {
    const file = this.#files.get(name)!;
    const end = Math.min(position + into.length, file.sizeBytes);
    if (end <= position) return 0;
    const fetchedEnd = file.position + file.bytes.length;
    if (position < file.position || end > fetchedEnd) {
      const continues = position >= file.position && position <= fetchedEnd + minRangeBytes;
      const aheadBytes = Math.min(maxRangeBytes, Math.max(minRangeBytes, continues ? 2 * file.bytes.length : 0));
      file.bytes = this.#fetch({ file: file.id, position, length: Math.max(end - position, aheadBytes) });
      file.position = position;
    }
    const bytes = file.bytes.subarray(position - file.position, end - file.position);
    into.set(bytes);
    return bytes.length;
  }

  #fetch(request: RangeRequest): Uint8Array {
    Atomics.compareExchange(this.#signal, 0, 1, 0);
    this.#thread.postMessage(request);
    Atomics.wait(this.#signal, 0, 0, answerTimeoutMs);
    const answer = receiveMessageOnPort(this.#channel.port1)?.message as RangeAnswer | undefined;
    if (answer === undefined) throw threadFailed("it does not answer");
    if (typeof answer !== "string") return answer;
    throw new MaceKenError("MK_DATABASE_UNAVAILABLE", `sleeping keys cannot be read from the database: ${answer}`, {
      remedy: "Repeat the command when the database answers again.",
    });
  }

  retain(): void {
    this.#users++;
  }

  release(): void {
    this.#users--;
    if (this.#users === 0) void endThread(this.#thread);
  }
}

function threadFailed(why: string): MaceKenError {
  const message = `sleeping keys cannot be read from the database: the database thread cannot run: ${why}`;
  return new MaceKenError("MK_DATABASE_UNAVAILABLE", message, {
    remedy: "Repeat the command. If a file is missing, install maceken again.",
  });
}
