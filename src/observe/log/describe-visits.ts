/** Finds what a turn has changed in the sleeping keys that it has visited. Their objects are not in its patch. It reads no sorted file. */
import { DurablePromise } from "../../async/durable-promise.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { operation } from "../../heap/changes/keyed-changes.ts";
import { Reader } from "../../codec/reader.ts";
import { type HeapView, heapToMeasure } from "../../heap/heap.ts";
import { SubgraphReader, type StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { decodeEarlierImage } from "../../keys/sleep/earlier-images.ts";
import { decodeEntry, keyInRequestEntry } from "../../turn/sorted/idempotency-format.ts";
import { decodeSleeper, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import { bytesOfText } from "../../turn/sorted/write-buffer.ts";
import { DeadLetter, KeyState, type NodeState } from "../../turn/state/node-state.ts";
import { type ChildMatch, compareGraphs, type ObjectPair, type PairingRules } from "./compare-graphs.ts";
import { formatValue } from "../format/print-view.ts";
import { type Change, contentOf, describeChanges, type EntryChange } from "../state/describe-patch.ts";
import { workTablesOf } from "../../keys/sleep/sleeper-work.ts";
import { waitingOriginOf } from "../../turn/work/open-answers.ts";

/** The idempotency key of a visit's request goes straight into the write buffer. Undefined for any other entry of that. */
export function bufferedRequest({ sorted }: NodeState, entryKey: string): { key: string; known: KeyState } | undefined {
  const key = keyInRequestEntry(entryKey);
  if (key === undefined) return undefined;
  const { text, at } = decodeEntry(bytesOfText(sorted!.buffer!.entries.get(entryKey)!));
  return { key, known: new KeyState(text, at) };
}

function bufferedImage({ sorted }: NodeState, name: string): Uint8Array | undefined {
  const entry = sorted?.buffer?.entries.get(sleeperKey(name));
  return entry === undefined ? undefined : decodeSleeper(name, bytesOfText(entry)).image;
}

/** A key that shares objects has no earlier image, and is not born into the buffer. */
function subgraphIn(heap: HeapView, name: string, image: Uint8Array): StoredSubgraph {
  return new SubgraphReader(heapToMeasure(heap), () => undefined).read(new Reader(image), name);
}

export interface VisitedKeys {
  readonly names: Set<string>;
  /** For some tables of the node, the entries that these keys had before the turn. They only return to the table if their key wakes. */
  readonly earlierWork: ReadonlyMap<object, Set<unknown>>;
  readonly changes: Change[];
  /** The service of a key that the turn has made and stored in the write buffer, without its entering the heap. */
  findBorn(name: string): object | undefined;
}

/** `state`: after the turn. */
export function describeVisits(heap: HeapView, state: NodeState, earlierImages: readonly Uint8Array[]): VisitedKeys {
  const tables = [state.timers, state.calls, state.effects, state.keys, state.dead];
  const earlierWork = new Map<object, Set<unknown>>(tables.map((table) => [table, new Set()]));
  const names = new Set<string>();
  const findBorn = (name: string): object | undefined => {
    const image = names.has(name) ? undefined : bufferedImage(state, name);
    return image && subgraphIn(heap, name, image).roots[0];
  };
  const visited: VisitedKeys = { names, earlierWork, changes: [], findBorn };
  for (const { name, restore } of earlierImages.map(decodeEarlierImage)) {
    const image = bufferedImage(state, name);
    const earlier = subgraphIn(heap, name, restore(image));
    const service = image === undefined ? state.keyed!.get(name) : subgraphIn(heap, name, image).roots[0];
    visited.names.add(name);
    for (const [table, key] of entriesOfWork(state, name, earlier)) earlierWork.get(table)!.add(key);
    if (service !== undefined) visited.changes.push(...changesBetween(name, earlier.roots[0]!, service));
  }
  return visited;
}

function* entriesOfWork(
  state: NodeState,
  name: string,
  { roots, objects }: StoredSubgraph,
): Iterable<[table: object, key: unknown]> {
  const work = workTablesOf(roots, objects);
  for (const table of ["timers", "calls", "effects"] as const)
    for (const key of work[table].keys()) yield [state[table], key];
  for (const object of objects) {
    const origin = waitingOriginOf(object);
    if (origin?.kind === "external") yield [state.keys, origin.key];
  }
  // A letter does not have its number.
  const times = roots.filter((root) => root instanceof DeadLetter).map(({ at }) => at);
  if (times.length === 0) return;
  for (const [id, { key, at }] of state.dead) if (key === name && times.includes(at)) yield [state.dead, id];
}

/** As in a key that is awake, promises and the frames behind them are not described. */
const rules: PairingRules = {
  tracksIdentity: true,
  isOpaque: (object) => object instanceof DurablePromise,
  textOf: formatValue,
};

/** How two copies of a key differ, in the words of describe-patch.ts. */
export function changesBetween(name: string, earlier: object, later: object): Change[] {
  return compareGraphs(name, earlier, later, rules)
    .filter((pair) => !rules.isOpaque(pair.later))
    .flatMap((pair) =>
      describeChanges(name, pair.path, pair.later, contentBefore(pair), pair.children.flatMap(entryChange)),
    );
}

/** `describeChanges` compares by identity, so an earlier object is replaced by the later one that stands for it. */
function valueBefore({ before, after, pair }: ChildMatch): unknown {
  const address = refAddress(Object(before?.value));
  if (address !== undefined && address === refAddress(Object(after?.value))) return after!.value;
  return pair?.later ?? before?.value;
}

function contentBefore({ earlier, children }: ObjectPair): unknown {
  const values = new Map(
    children.filter(({ before }) => before).map((child) => [child.before!.step.key, valueBefore(child)]),
  );
  if (Array.isArray(earlier)) return contentOf(Object.assign(new Array(earlier.length), Object.fromEntries(values)));
  const content = contentOf(earlier);
  return content instanceof Map && !ArrayBuffer.isView(earlier) ? values : content;
}

function entryChange(child: ChildMatch): EntryChange[] {
  const { before, after } = child;
  const { kind, key } = (after ?? before)!.step;
  const isSame = before && after && Object.is(valueBefore(child), after.value);
  if (isSame || (kind !== "key" && kind !== "item")) return [];
  return [{ kind: after ? operation.set : operation.delete, key, had: before !== undefined, before: before?.value }];
}
