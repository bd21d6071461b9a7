/**
 * A fence keeps the calls that a process has given up from running after its later call to the same owner (K10). The turn of that later call
 * stores it, so it outlasts a restart or a take-over. codec/call-stamp.ts says what the numbers mean.
 */
import type { CallStamp } from "../../codec/call-stamp.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import type { NodeState } from "./node-state.ts";
import { digestOfKey } from "./request-keys.ts";

/** Beyond this number, the oldest fence is widened to all owners of its process. If it is that wide already, it is dropped. */
const maxFences = 10_000;

/** The name is `PROCESS OWNER`, or only `PROCESS` for all owners. */
export type Fence = readonly [name: string, expiry: number];

/** A digest stands for the owner, whose name must not outlast its erasure. */
export function fenceName({ process }: CallStamp, owner: string): string {
  return `${process} ${digestOfKey(owner)}`;
}

/** Calls with this expiry or a lower one may not run any more. */
export function fencedUpTo({ fences }: NodeState, name: string): number {
  return fences === undefined ? 0 : Math.max(fences.get(name) ?? 0, fences.get(processIn(name)) ?? 0);
}

/** Runs inside a turn. */
export function raiseFence(state: NodeState, heap: Heap, [name, expiry]: Fence): void {
  const fences = state.fences ?? new Map<string, number>();
  if (state.fences === undefined) {
    touch(state).fences = fences;
    heap.declareUnordered(fences);
  }
  const highest = Math.max(expiry, fences.get(name) ?? 0);
  fences.delete(name);
  fences.set(name, highest);
  if (fences.size <= maxFences) return;
  const [oldest, upTo] = fences.entries().next().value!;
  const wide = processIn(oldest);
  fences.delete(oldest);
  if (wide !== oldest) raiseFence(state, heap, [wide, upTo]);
}

function processIn(name: string): string {
  return name.split(" ", 1)[0]!;
}
