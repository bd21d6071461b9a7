/**
 * Keeps track of what the log lacks in order to grow. Each part of the log reports here what it lacks, and when it has
 * it again. Such a lack can pass, and durable data are in no danger meanwhile. Calls back when the log begins to lack
 * something, and when it lacks nothing any more.
 */
import type { DiskError } from "../disk/disk.ts";

/**
 * What can be missing: room for a group that waits to be written, the next segment, a block of messages, or free space
 * on a file system where overwriting takes new space.
 */
export type Lacking = "group" | "segment" | "block" | "spare";

export class LogRoom {
  readonly #errors = new Map<Lacking, DiskError>();
  readonly #onChange: (hasRoom: boolean) => void;

  constructor(onChange: (hasRoom: boolean) => void) {
    this.#onChange = onChange;
  }

  /** The error of one part that lacks something; null if none does. */
  get error(): DiskError | null {
    // Fast path, because this is read for each request.
    if (this.#errors.size === 0) return null;
    for (const error of this.#errors.values()) return error;
    return null;
  }

  lacks(part: Lacking): boolean {
    return this.#errors.has(part);
  }

  /** `error` is the reason why the part lacks something; null means that it has what it needs. */
  report(part: Lacking, error: DiskError | null): void {
    const had = this.#errors.size === 0;
    if (had && error === null) return;
    if (error === null) this.#errors.delete(part);
    else this.#errors.set(part, error);
    const has = this.#errors.size === 0;
    if (has !== had) this.#onChange(has);
  }
}

/** The error in words, for operators and for clients whose requests are refused. */
export function lackInWords({ code }: DiskError): string {
  switch (code) {
    case "EMFILE":
      return "the process has no file descriptors left for the log";
    case "ENFILE":
      return "the machine has no file descriptors left for the log";
    case "ENOSPC":
    case "EDQUOT":
      return "the disk has no space for the log to grow";
    case "EFBIG":
      return "a limit on the size of files keeps the log from growing";
    default:
      return `the log cannot grow: the system says ${code}`;
  }
}
