/** Finds what a turn has changed in the sleeping keys that it has visited. Their objects are not in its patch. It reads no sorted file. */
import { Reader } from "../../codec/reader.ts";
import { type HeapView, heapToMeasure } from "../../heap/heap.ts";
import { GroupReader } from "../../heap/loading/group-reader.ts";
import { decodeEarlierImage } from "../../turn/sleep/earlier-images.ts";
import { decodeEntry, keyInRequestEntry } from "../../turn/sorted/idempotency-format.ts";
import { decodeSleeper, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import { bytesOfText } from "../../turn/sorted/write-buffer.ts";
import { KeyState, type NodeState, TimerState } from "../../turn/state/node-state.ts";
import { changesBetween } from "./describe-copies.ts";
import type { Change } from "../state/describe-patch.ts";

/** The idempotency key of a visit's request goes straight into the write buffer. Undefined for any other entry of that. */
export function bufferedRequest({ sorted }: NodeState, entryKey: string): { key: string; known: KeyState } | undefined {
  const key = keyInRequestEntry(entryKey);
  if (key === undefined) return undefined;
  const { text, at } = decodeEntry(bytesOfText(sorted!.buffer!.entries.get(entryKey)!));
  return { key, known: new KeyState(text, at) };
}

export interface VisitedKeys {
  readonly names: Set<string>;
  /** The timers that these keys had before the turn. They come into the node's table if their key wakes. */
  readonly timerIds: Set<number>;
  readonly changes: Change[];
}

/** `state`: after the turn. */
export function describeVisits(heap: HeapView, state: NodeState, earlierImages: readonly Uint8Array[]): VisitedKeys {
  const visited: VisitedKeys = { names: new Set(), timerIds: new Set(), changes: [] };
  for (const { name, restore } of earlierImages.map(decodeEarlierImage)) {
    // A key that shares objects is never visited.
    const groups = new GroupReader(heapToMeasure(heap), () => undefined);
    const rootsIn = (image: Uint8Array): readonly object[] => groups.read(new Reader(image), name).roots;
    const entry = state.sorted!.buffer!.entries.get(sleeperKey(name));
    const image = entry === undefined ? undefined : decodeSleeper(name, bytesOfText(entry)).image;
    const roots = rootsIn(restore(image));
    const service = image === undefined ? state.keyed!.get(name) : rootsIn(image)[0];
    visited.names.add(name);
    for (const root of roots) if (root instanceof TimerState) visited.timerIds.add(root.id);
    if (service !== undefined) visited.changes.push(...changesBetween(name, roots[0]!, service));
  }
  return visited;
}
