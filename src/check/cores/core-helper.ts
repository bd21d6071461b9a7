/**
 * The worker threads of a search on several cores: what such a thread does, and the messages between it and the main
 * thread. Nothing here starts a thread or loads the world's file. Errors are sent as data, because a cloned error loses
 * its class.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { installTraps } from "../../sim/time/turn-traps.ts";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import type { SearchBounds } from "../search/breadth-first.ts";
import { SharedNames } from "../tables/naming.ts";
import { PartSearch, type PartMemory, type PartViolation } from "./part-search.ts";
import { SharedLog } from "../tables/shared-log.ts";
import { AppModel, type ModelOptions } from "../world/app-model.ts";

/** What a thread gets when it starts. It can be cloned. */
export interface HelperStart {
  readonly part: number;
  readonly memory: PartMemory;
  readonly bounds: SearchBounds;
  readonly options: Omit<ModelOptions, "from">;
}

/** Sent by the main thread to ask how the state with this number was reached. */
export interface AskForPath {
  readonly state: number;
}

export type FromHelper =
  | { readonly kind: "done"; readonly violation: PartViolation | undefined }
  | { readonly kind: "path"; readonly source: number; readonly parent: number; readonly action: number }
  | {
      readonly kind: "failed";
      readonly error: unknown;
      readonly code: MaceKenError["code"] | undefined;
      readonly remedy: string | undefined;
    };

/** A worker thread, as in `node:worker_threads`. */
export interface HelperThread {
  postMessage(message: AskForPath): void;
  on(event: "message", listener: (message: FromHelper) => void): unknown;
  on(event: "error", listener: (error: unknown) => void): unknown;
  on(event: "exit", listener: (code: number) => void): unknown;
  terminate(): Promise<unknown>;
}

export interface Cores {
  /** The number of cores, including the one that runs this thread. */
  readonly count: number;
  /**
   * The search first finds this many states on one core: one that is over by then is not worth the threads. Default
   * 50,000.
   */
  readonly from?: number;
  /** Starts a thread that loads the same world and calls `helpSearch`. */
  start(start: HelperStart): HelperThread;
}

/** The thread's end of its channel to the main thread, as in `node:worker_threads`. */
export interface HelperPort {
  postMessage(message: FromHelper): void;
  on(event: "message", listener: (message: AskForPath) => void): unknown;
}

/**
 * Searches this thread's part of the states, then answers the main thread's questions about it until the thread is
 * terminated.
 */
export async function helpSearch(
  definition: WorldDefinition,
  { part, memory, bounds, options }: HelperStart,
  port: HelperPort,
): Promise<void> {
  const remove = installTraps();
  try {
    const names = new SharedNames(new SharedLog(memory.names));
    const search = new PartSearch(new AppModel(definition, options, names), names, bounds, memory, part);
    await search.begin();
    while ((await search.round()) === undefined);
    port.on("message", ({ state }) => port.postMessage({ kind: "path", ...search.pathTo(state) }));
    port.postMessage({ kind: "done", violation: search.violation });
  } finally {
    remove();
  }
}

export function failedWith(error: unknown): FromHelper {
  if (error instanceof MaceKenError)
    return { kind: "failed", error: error.message, code: error.code, remedy: error.remedy };
  return { kind: "failed", error, code: undefined, remedy: undefined };
}

export function errorOf({ error, code, remedy }: FromHelper & { readonly kind: "failed" }): unknown {
  if (code === undefined) return error;
  return new MaceKenError(code as ErrorCode, String(error), remedy === undefined ? {} : { remedy });
}
