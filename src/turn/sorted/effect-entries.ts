/**
 * The entries of the effects that sleep with their keys. The effect itself is in its key's image. Stored data depend on this format.
 *
 *   q EFFECT LANE PROCESS DUE CALL   its place in the queue: the NAME of its key and the time at which it was asked for.
 *                                    After a failed try, the entry ends in "+", and also has the tries, the error and its stack,
 *                                    and after a throttled one its `ThrottledStreak` as JSON
 *   e CALL                           NAME, the entry `q`, and the effect's own key
 *
 * EFFECT and LANE are written as JSON, so none is a prefix of another. DUE counts from the start of the process whose first turn was
 * PROCESS. Backoffs and tries end with their process, so the entries of earlier processes come first, and are all due.
 */
import { hash53 } from "../../base/hash.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { Writer } from "../../codec/writer.ts";
import type { EffectState, NodeState } from "../state/node-state.ts";
import type { LastTry, QueuePlace } from "../state/queue-place.ts";
import { countGiven } from "./code-tags.ts";
import { decodeTexts, encodeTexts, fixedWidth, numberWidth } from "./sleeper-format.ts";
import type { OnDamage, SortedStore } from "./sorted-store.ts";

/** An error and its stack are cut to this many characters. */
const maxErrorLength = 2_000;
/** The rest of a longer `perKey` key is replaced by a hash. */
const maxLaneLength = 200;

export type { LastTry, QueuePlace };

export interface SleepingEffect extends QueuePlace {
  readonly effect: string;
  /** The key of its entry `q`, and the name of the key that has asked for it. */
  readonly entry: string;
  readonly name: string;
  readonly call: number;
  /** Node time at which it was asked for. */
  readonly at: number;
}

/** What the entry `e` says. */
export interface EffectOfSleeper {
  readonly call: number;
  readonly name: string;
  readonly entry: string;
  readonly key: string;
}

type Store = Pick<SortedStore, "get" | "scan">;

/** The first character of a lane's ID says whether an owner or a `perKey` key follows. */
export function laneOfOwner(owner: string): string {
  return `o${owner}`;
}

export function laneOfKey(key: string): string {
  if (key.length <= maxLaneLength) return `k${key}`;
  const writer = new Writer();
  writer.string(key);
  return `k${key.slice(0, maxLaneLength)}${hash53(writer.view())}`;
}

/** Undefined for the lane of a `perKey` key. */
export function ownerOfLane(lane: string): string | undefined {
  return lane.startsWith("o") ? lane.slice(1) : undefined;
}

export function keyLanesRange(effect: string): KeyRange {
  const { from } = queueRange(effect);
  return { from: `${from}k`, below: `${from}l` };
}

export function queueRange(effect: string): KeyRange {
  const prefix = `q${JSON.stringify(effect)}`;
  return { from: `${prefix}"`, below: `${prefix}#` };
}

export function laneRange(effect: string, lane: string): KeyRange {
  const from = `q${JSON.stringify(effect)}${JSON.stringify(lane)}`;
  return { from, below: `${from}~` };
}

export function queueEntryKey({ name, call }: EffectState, { lane, process, dueAt, lastTry }: QueuePlace): string {
  const numbers = fixedWidth(process) + fixedWidth(Math.ceil(dueAt)) + fixedWidth(call);
  return `${laneRange(name, lane).from}${numbers}${lastTry === undefined ? "" : "+"}`;
}

export function effectEntryKey(call: number): string {
  return `e${fixedWidth(call)}`;
}

/** Adds both entries of an effect of the key `name`. */
export function packEffect(
  entries: Map<string, Uint8Array>,
  name: string,
  effect: EffectState,
  place: QueuePlace,
): void {
  const entry = queueEntryKey(effect, place);
  const { tries, error, stack = "", throttled } = place.lastTry ?? {};
  const ofTry = error === undefined ? [] : [`${tries}`, error.slice(0, maxErrorLength), stack.slice(0, maxErrorLength)];
  if (throttled !== undefined) ofTry.push(JSON.stringify(throttled));
  entries.set(entry, encodeTexts([name, `${effect.at ?? 0}`, ...ofTry]));
  entries.set(effectEntryKey(effect.call), encodeTexts([name, entry, effect.key]));
}

function placeInEntry(entry: string, texts: readonly string[]): Omit<SleepingEffect, "entry" | "name" | "at"> {
  const hasTry = entry.endsWith("+");
  const start = entry.length - 3 * numberWidth - (hasTry ? 1 : 0);
  const numberAt = (index: number): number =>
    Number.parseInt(entry.slice(start + index * numberWidth, start + (index + 1) * numberWidth), 36);
  const laneStart = /^q"(?:[^"\\]|\\.)*"/s.exec(entry)![0].length;
  const effect = JSON.parse(entry.slice(1, laneStart)) as string;
  const lane = JSON.parse(entry.slice(laneStart, start)) as string;
  const [, , tries = "0", error = "its last error cannot be read", stack, streak] = texts;
  const throttled = streak === undefined ? {} : { throttled: JSON.parse(streak) as LastTry["throttled"] };
  const lastTry = hasTry ? { tries: Number(tries), error, stack: stack || undefined, ...throttled } : undefined;
  return { effect, lane, process: numberAt(0), dueAt: numberAt(1), call: numberAt(2), lastTry };
}

function decodeEffect(entry: string, bytes: Uint8Array): SleepingEffect {
  const texts = decodeTexts(bytes);
  return { ...placeInEntry(entry, texts), entry, name: texts[0]!, at: Number(texts[1]) };
}

/** The effects in a range of one queue, by lane and then by time. It reads lazily. `damaged`: see `SortedStore.scan`. */
export function* sleepingEffectsIn(store: Store, range: KeyRange, damaged?: OnDamage): Iterable<SleepingEffect> {
  for (const [entry, bytes] of store.scan(range, damaged)) yield decodeEffect(entry, bytes);
}

/** The effects with numbers above `after`, in the order of their numbers. It reads lazily. */
export function* effectsOfSleepers(store: Store, after: number, damaged?: OnDamage): Iterable<EffectOfSleeper> {
  for (const [key, bytes] of store.scan({ from: effectEntryKey(after + 1), below: "f" }, damaged))
    yield decodeNumbered(Number.parseInt(key.slice(1), 36), bytes);
}

/** Undefined unless the effect with this number sleeps. Errors: MK_LOG_DAMAGED. */
export function findEffectOfSleeper(store: Store, call: number): EffectOfSleeper | undefined {
  const bytes = store.get(effectEntryKey(call));
  return bytes && decodeNumbered(call, bytes);
}

function decodeNumbered(call: number, bytes: Uint8Array): EffectOfSleeper {
  const [name, entry, key] = decodeTexts(bytes) as [string, string, string];
  return { call, name, entry, key };
}

/** Undefined if the effect has left its queue, because its key could not wake. */
export function placeOfEffect(store: Store, { entry }: EffectOfSleeper): SleepingEffect | undefined {
  const bytes = store.get(entry);
  return bytes && decodeEffect(entry, bytes);
}

/** The places of a sleeper's effects by their numbers, without those that an operator has dropped. Call it before its `entries` are deleted. */
export function placesOfSleeper(store: SortedStore, entries: readonly string[]): Map<number, QueuePlace> {
  const places = new Map<number, QueuePlace>();
  for (const entry of entries) {
    if (!entry.startsWith("q")) continue;
    const bytes = entry.endsWith("+") ? store.getUnlessDamaged(entry) : undefined;
    const place = placeInEntry(entry, bytes === undefined ? [] : decodeTexts(bytes));
    if (!store.buffer!.hasTombstone(effectEntryKey(place.call))) places.set(place.call, place);
  }
  return places;
}

// ---- tags

/** The effects of sleepers that have the same name and number of arguments, as their tag `E COUNT GIVEN YIELDS NAME` says. */
export interface SleepingEffectTally {
  readonly tag: string;
  readonly count: number;
  readonly name: string;
  /** Stand-ins for the arguments. */
  readonly args: readonly unknown[];
  readonly yields: boolean;
}

export function effectTagOf({ name, args, yielded }: EffectState): string {
  return `E ${args.length} ${countGiven(args)} ${yielded === undefined ? 0 : 1} ${name}`;
}

/** Reads no file. */
export function sleepingEffectTallies({ sleep }: Pick<NodeState, "sleep">): SleepingEffectTally[] {
  const tallies: SleepingEffectTally[] = [];
  for (const [tag, count] of sleep?.counts ?? []) {
    if (!tag.startsWith("E ")) continue;
    const [, length, given, yields, ...name] = tag.split(" ");
    const args = Array.from({ length: Number(length) }, (_, at) => (at < Number(given) ? null : undefined));
    tallies.push({ tag, count, name: name.join(" "), args, yields: yields === "1" });
  }
  return tallies;
}

/** Whether a call of this effect is pending, awake or asleep. It reads no file, and does not copy the table, which may fill the heap. */
export function hasPendingEffect(state: Pick<NodeState, "effects" | "sleep">, name: string): boolean {
  for (const effect of state.effects.values()) if (effect.name === name) return true;
  return sleepingEffectTallies(state).some((tally) => tally.name === name);
}

/** The tag that counts the effects of forgotten keys. With " NAME" behind it, it counts those of one name. */
export const forgottenEffectTag = "-effect";

/** How many effects of this name sleep. Reads no file. */
export function countSleepingEffects(state: Pick<NodeState, "sleep">, name: string): number {
  const tagged = sleepingEffectTallies(state).reduce((sum, tally) => sum + (tally.name === name ? tally.count : 0), 0);
  return tagged - (state.sleep?.counts.get(`${forgottenEffectTag} ${name}`) ?? 0);
}

/**
 * In a system turn, before the entries of a lost key are deleted: counts its effects as forgotten. Their own tags stay, because only the
 * lost header says which they are. Either entry of an effect is enough.
 */
export function countForgottenEffects({ sleep }: NodeState, store: SortedStore, entries: readonly string[]): void {
  const places = new Set<string>();
  for (const entry of entries) {
    if (entry.startsWith("q")) places.add(entry);
    const bytes = entry.startsWith("e") ? store.getUnlessDamaged(entry) : undefined;
    if (bytes !== undefined) places.add(decodeTexts(bytes)[1]!);
  }
  for (const place of places) addForgotten(sleep!.counts, effectInEntry(place), 1);
}

/**
 * A new part has no tags of lost keys, but it has the entries of their effects. This counts them, as a negative number of forgotten ones.
 * `entryCounts` says by name how many effects have entries.
 */
export function countUntaggedEffects(state: NodeState, entryCounts: ReadonlyMap<string, number>): void {
  for (const [name, count] of entryCounts) {
    const untagged = count - countSleepingEffects(state, name);
    if (untagged > 0) addForgotten(state.sleep!.counts, name, -untagged);
  }
}

function addForgotten(counts: Map<string, number>, name: string, change: number): void {
  for (const tag of [forgottenEffectTag, `${forgottenEffectTag} ${name}`])
    counts.set(tag, (counts.get(tag) ?? 0) + change);
}

/** The name of the effect in the key of an entry `q`. */
export function effectInEntry(entry: string): string {
  return placeInEntry(entry, []).effect;
}
