/**
 * Reads sleeping keys for operators. A *sleeper* is a key that is only in the sorted files on disk. This file decodes
 * copies, which are not added to the node's state, so no key wakes. The functions that read files may throw
 * MK_LOG_DAMAGED.
 */
import { watchGroup } from "../../heap/loading/group-reader.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { workTablesOf } from "../../turn/keys/sleeper-work.ts";
import { allCalls, allSleepers, decodeTexts, type Sleeper, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";

export type SleeperSource = Pick<KernelView, "state" | "executor">;

export interface KeyCopy {
  readonly name: string;
  readonly service: object;
  /** The node's state as if this were its only key, and the key's timers and calls its only work. All reports can be made of it. */
  readonly state: NodeState;
}

const noEntries = new Map<never, never>();

/**
 * Decodes a sleeper. No upgrade that needs code of the program is applied, and volatile fields are missing.
 * `isMeasured` prepares the copy so that `ImageMeter` can measure its size.
 */
export function copyOfSleeper({ state, executor }: SleeperSource, sleeper: Sleeper, isMeasured = false): KeyCopy {
  const { name } = sleeper;
  const group = executor.sleepers.load(sleeper, { decodes: true });
  const outdated = executor.sleepers.findOutdated(sleeper, group);
  if (outdated?.areUniform === true) outdated.bringUpToDate();
  if (isMeasured) watchGroup(group);
  const service = group.roots[0]!;
  noteKeyed(service, name);
  const own: NodeState = {
    ...state,
    ...workTablesOf(group.roots, group.objects),
    keyed: new Map([[name, service]]),
    local: noEntries,
    deferred: noEntries,
    effects: noEntries,
  };
  return { name, service, state: own };
}

export function sleeperNamed({ state, executor }: SleeperSource, name: string): Sleeper | undefined {
  return state.sleep === undefined ? undefined : executor.sleepers.find(name);
}

/** A state that has this key: the node's own if the key is awake. Undefined if there is no such key. */
export function stateWithKey(source: SleeperSource, name: string): NodeState | undefined {
  if (source.state.keyed?.has(name) === true) return source.state;
  const sleeper = sleeperNamed(source, name);
  return sleeper && copyOfSleeper(source, sleeper).state;
}

/**
 * The sleeping keys behind the one with the name `after`, in the order of the files; all of them for the empty name. Turns may run between
 * two of them, although a merge then removes the files that were being read.
 */
export function* sleepersAfter({ state, executor }: SleeperSource, after = ""): Generator<Sleeper, void> {
  let last = after;
  let files: unknown;
  while (state.sleep !== undefined && files !== state.sorted!.files) {
    files = state.sorted!.files;
    const range = last === "" ? allSleepers : { ...allSleepers, from: `${sleeperKey(last)}\0` };
    for (const sleeper of executor.sleepers.all(range)) {
      last = sleeper.name;
      yield sleeper;
      if (files !== state.sorted!.files) break;
    }
  }
}

/** In the limit of `firstSleepers`, a large key counts as one more key for each multiple of this size. */
const bytesPerKey = 4_096;

/** The first of these sleepers, up to about `maxKeys` small ones. */
export function* firstSleepers(sleepers: Iterable<Sleeper>, maxKeys: number): Generator<Sleeper, void> {
  let remaining = maxKeys;
  if (remaining <= 0) return;
  for (const sleeper of sleepers) {
    yield sleeper;
    remaining -= 1 + Math.floor(sleeper.image.length / bytesPerKey);
    if (remaining <= 0) return;
  }
}

/** The sleeping keys that wait for the outcomes of the oldest `maxCalls` calls. */
export function* oldestWaiters(source: SleeperSource, maxCalls: number): Generator<Sleeper, void> {
  if (source.state.sleep === undefined) return;
  const names: string[] = [];
  for (const [, bytes] of source.executor.sleepers.store.scan(allCalls)) {
    names.push(decodeTexts(bytes)[0]!);
    if (names.length === maxCalls) break;
  }
  for (const name of new Set(names)) {
    const sleeper = sleeperNamed(source, name);
    if (sleeper !== undefined) yield sleeper;
  }
}

export function hasAnyTag({ tags }: Sleeper, wanted: readonly string[]): boolean {
  return wanted.some((tag) => tags.includes(tag));
}
