/**
 * What a log in a database needs from its process: time, connections, a thread, and a disk for the working copy. In
 * production these are Node's (node-ports.ts). A simulated world has its own, and runs the rest of this room unchanged.
 */
import type * as Pg from "pg";
import type { Disk } from "../log/disk/disk.ts";

export interface DatabasePorts {
  /** Returns monotonic time in ms. */
  nowMs(): number;
  /** Returns monotonic time in ms that is the same in all threads of the process. */
  sharedMs(): number;
  /** Returns the time in ms since 1970. */
  wallMs(): number;
  /** Sets a timer that does not keep the process alive. Returns a function that cancels it. */
  after(delayMs: number, action: () => void): () => void;
  /** This timer keeps the process alive. */
  delay(delayMs: number): Promise<void>;
  /** Errors: MK_PACKAGE_MISSING. */
  client(config: Pg.ClientConfig): DatabaseClient;
  /** Runs the text of a CommonJS module in a thread. system/threads.ts explains `onFailed`. Errors: MK_PACKAGE_MISSING. */
  thread(program: string, data: object, onFailed: (why: string) => void): DatabaseThread;
  /** The disk that has the working directory. */
  readonly disk: Disk;
  /** Removes everything in the working directory but locks. With `keepsSorted`, sorted files may stay too. */
  clear(directory: string, keepsSorted: boolean): void;
}

export type DatabaseResult = Pg.QueryResult<Record<string, unknown>>;

/** A client of the package `pg`, as far as it is used. */
export interface DatabaseClient {
  /** A name, an address, or the directory of a Unix socket. */
  readonly host?: string;
  /** Truthy if the client uses TLS. */
  readonly ssl?: unknown;
  /** The ID of the server's process, or one that a pooler has made up. */
  readonly processID?: number;
  readonly connection?: {
    readonly stream: { readonly bytesRead?: number; readonly localAddress?: string | undefined };
  };
  connect(): Promise<unknown>;
  /** A text with several statements has several results. */
  query(query: Pg.QueryConfig): Promise<DatabaseResult | DatabaseResult[]>;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "notice", listener: (notice: { readonly code?: string | undefined }) => void): unknown;
  end(): Promise<void>;
}

/** A worker thread, as far as it is used. */
export interface DatabaseThread {
  postMessage(message: unknown): void;
  on(event: "message", listener: (message: unknown) => void): unknown;
  terminate(): unknown;
}

/**
 * The two clocks by which a lease is measured, in ms. Both are needed, because on some systems the monotonic clock
 * stands still while the machine is suspended.
 */
export interface BothClocks {
  readonly steadyMs: number;
  readonly wallMs: number;
}

export const longAgo: BothClocks = { steadyMs: -Infinity, wallMs: -Infinity };

/** Returns the elapsed time by whichever clock has advanced more. */
export function msSince({ steadyMs, wallMs }: BothClocks, ports: DatabasePorts): number {
  const now = readBoth(ports);
  return Math.max(now.steadyMs - steadyMs, now.wallMs - wallMs);
}

export function readBoth(ports: DatabasePorts): BothClocks {
  return { steadyMs: ports.sharedMs(), wallMs: ports.wallMs() };
}
