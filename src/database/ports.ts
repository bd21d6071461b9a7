/**
 * What a log in a database needs of its process: time, connections, a thread, and a disk for the working copy. In
 * production they are Node's (node-ports.ts). A simulated world has its own, and runs the rest of this room as it is.
 */
import type * as Pg from "pg";
import type { Disk } from "../log/disk/disk.ts";

export interface DatabasePorts {
  /** Monotonic, in ms. */
  nowMs(): number;
  /** Monotonic, in ms, and the same in all threads of the process. */
  sharedMs(): number;
  /** In ms since 1970. */
  wallMs(): number;
  /** Does not keep the process alive. Returns a function that cancels the action. */
  after(delayMs: number, action: () => void): () => void;
  /** Keeps the process alive. */
  delay(delayMs: number): Promise<void>;
  /** Errors: MK_PACKAGE_MISSING. */
  client(config: Pg.ClientConfig): DatabaseClient;
  /** Runs the text of a CommonJS module in a thread. Errors: MK_PACKAGE_MISSING. */
  thread(program: string, data: object): DatabaseThread;
  /** Has the working directory. */
  readonly disk: Disk;
  /** Removes everything in the working directory but locks. */
  clear(directory: string): void;
}

export type DatabaseResult = Pg.QueryResult<Record<string, unknown>>;

/** A client of the package `pg`, as far as it is used. */
export interface DatabaseClient {
  /** Truthy if it uses TLS. */
  readonly ssl?: unknown;
  /** The server's process, or what a pooler has made up. */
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
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: (code: number) => void): unknown;
  terminate(): unknown;
}
