/**
 * Node's timers and wall clock as they were when MaceKen was loaded. Test runners replace them for the program that
 * they test, and a node must keep running on real time.
 */
import * as timers from "node:timers";
import * as promises from "node:timers/promises";

export const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers;
export const delay = promises.setTimeout;
/** Returns the milliseconds since 1970. */
export const wallMs = Date.now;
/** Reads a monotonic clock that all threads of the process share. */
export const sharedClockNs = process.hrtime.bigint;
