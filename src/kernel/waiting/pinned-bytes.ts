/** Estimates by owner how much of the heap waiting work takes (owner-load.ts). A count reads a sample of each large table. */
import { topOfName } from "../../base/service-key.ts";
import type { LocalMessage, NodeState } from "../../turn/state/node-state.ts";
import { lengthOfArguments } from "../../turn/state/payload.ts";
import type { PinnedBytes } from "./owner-load.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";

const maxSamples = 2_000;
/** An owner that a sample meets less often may have had bad luck, and is counted with the small ones. */
const minSamples = 4;
/** The arguments of this many entries of an owner are measured. Its other entries count with their mean. */
const maxMeasured = 8;
/** What an entry takes without its arguments. For an effect, that includes its reply and a waiting call. */
const entryBytes = { effect: 800, message: 400 };
/** Objects in a running node take about this many times their stored size. */
const heapBytesPerByte = 1.5;

interface Sampled {
  count: number;
  measuredBytes: number;
}

/** `pinnedKeys`: the keys that their work keeps awake, with the bytes that a loader would need for each. */
export function countPinned(
  { effects, local }: NodeState,
  pinnedKeys: Iterable<readonly [name: string, bytes: number]>,
  hasBackpressure: (service: string) => boolean,
): Map<string, PinnedBytes> {
  const pinned = new Map<string, PinnedBytes>();
  const add = (owner: string, sort: keyof PinnedBytes, bytes: number): void => {
    pinned.getOrInsert(owner, { messages: 0, work: 0, effects: 0 })[sort] += bytes;
  };
  for (const [owner, bytes] of estimate(effects, entryBytes.effect, ({ service = "", args }) => [service, args])) {
    add(owner, "work", bytes);
    add(owner, "effects", bytes);
  }
  for (const [owner, bytes] of estimate(local, entryBytes.message, (message) =>
    describeMessage(message, hasBackpressure),
  ))
    add(owner, "messages", bytes);
  for (const [name, bytes] of pinnedKeys) add(topOfName(name), "work", bytes * heapBytesPerByte);
  return pinned;
}

/**
 * A message counts for its sender, if that is stored. Otherwise it counts for its receiver, and so does one that waits
 * for a held-back owner, because it would make a shared service heavy.
 */
function describeMessage(
  message: LocalMessage,
  hasBackpressure: (service: string) => boolean,
): [service: string, args: readonly unknown[]] {
  if (!("request" in message)) return [message.by ?? "", [message.outcome.value]];
  const { service, args } = message.request;
  return [hasBackpressure(service) ? service : (message.by ?? service), args];
}

function* estimate<T>(
  table: ReadonlyMap<unknown, T>,
  bytesPerEntry: number,
  describe: (entry: T) => [service: string, args: readonly unknown[]],
): Iterable<[owner: string, bytes: number]> {
  const stride = Math.ceil(table.size / maxSamples);
  const owners = new Map<string, Sampled>();
  for (const entry of sample(table, stride)) {
    const [service, args] = describe(entry);
    const owner = topOfName(service);
    const sampled = owners.getOrInsert(owner, { count: 0, measuredBytes: 0 });
    sampled.count++;
    if (sampled.count <= maxMeasured) sampled.measuredBytes += measureArguments(entry as object, args);
  }
  for (const [owner, { count, measuredBytes }] of owners) {
    const meanBytes = bytesPerEntry + (heapBytesPerByte * measuredBytes) / Math.min(count, maxMeasured);
    yield [stride > 1 && count < minSamples ? "" : owner, count * stride * meanBytes];
  }
}

/** One entry of each `stride`. Its position varies, because the work of several owners often alternates regularly. */
function sample<T>(table: ReadonlyMap<unknown, T>, stride: number): T[] {
  const chosen: T[] = [];
  let at = 0;
  let next = 0;
  for (const entry of table.values()) {
    if (at++ !== next) continue;
    chosen.push(entry);
    next = chosen.length * stride + ((Math.imul(chosen.length, 0x9e3779b1) >>> 8) % stride);
  }
  return chosen;
}

/** A backlog is counted again and again, and its arguments may be large. */
const measured = new WeakMap<object, number>();

/** The stored size of the arguments of an effect or a message. */
export function measureArguments(entry: object, args: readonly unknown[]): number {
  // A message of the node to itself may have objects of the state, such as a dead letter that is retried. They count as nothing.
  return measured.getOrInsertComputed(entry, () => unlessThrown(MaceKenError, () => lengthOfArguments(args)) ?? 0);
}
