/**
 * Installs what compiled modules need at run time: the write barrier, durable async functions and the catch guard. Once per process.
 */
import { installBarrier } from "../heap/install.ts";
import { abortCount, throwIfAbortedSince } from "./aborted-turn.ts";
import { asyncRuntime } from "./compiled-functions.ts";

export function installRuntime(): void {
  installBarrier({ d: { value: asyncRuntime }, g: { get: abortCount }, t: { value: throwIfAbortedSince } });
}
