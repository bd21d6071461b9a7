/**
 * The mark of a call that was made with `finalCall`. It is part of the call's number, which every version stores with a
 * request, wherever that waits, and sends back unchanged. So a version that does not know the mark treats the call like any other.
 */
import type { Origin } from "./node-state.ts";

/** Added to the number of a final call. No node makes this many calls, so no other number is as large. */
const finalMark = 2 ** 52;

export function withFinalMark(call: number): number {
  return withoutFinalMark(call) + finalMark;
}

export function withoutFinalMark(call: number): number {
  return call < finalMark ? call : call - finalMark;
}

/** Whether the request with this origin is a final call. */
export function isFinalCall(origin: Origin | null): boolean {
  return origin !== null && origin.kind !== "external" && origin.call >= finalMark;
}
