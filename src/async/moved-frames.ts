/**
 * Lets a suspended function go on in a later text of its function. Its frame was loaded with a stand-in for its class,
 * together with what the log has kept of the old text's awaits (base/frame-class.ts). If the new text has the same
 * await (same-awaits.ts), and the frame holds all that is needed after it, a frame of the new text takes its place. Whatever
 * is not certain is refused, with the reason. Does not decide which frames to move.
 */
import { type AwaitSite, unusedValuesField } from "../base/frame-class.ts";
import { touch } from "../heap/changes/barrier.ts";
import { classOfInstance, type StandInRecord } from "../heap/classes/class-registry.ts";
import type { CallFrame } from "./call-frame.ts";
import { type DurablePromise, replaceWaiter } from "./durable-promise.ts";
import { fileOf } from "./passages.ts";
import { findSameSite, type SameSite } from "./same-awaits.ts";

type Fields = Record<string, unknown>;
type FrameClass = new (result: DurablePromise, self: unknown, captured: readonly object[]) => CallFrame & Fields;

/** Where a suspended function goes on. */
export interface FrameMove {
  readonly type: FrameClass;
  readonly at: number;
  /** For each field of the new frame, the function that returns its value. Only in a turn. */
  readonly fields: ReadonlyMap<string, (frame: object) => unknown>;
  readonly file: string;
  readonly line: number;
  /** The new text makes the call with other arguments. The function goes on with the call that it has made. */
  readonly hasOtherArguments: boolean;
}

/** A value of the old frame. `home`: the object that it shares with inner functions. */
interface Kept {
  readonly value: unknown;
  readonly home: Fields | undefined;
}

/** By stand-in and await: thousands of calls may wait at the same place. */
const found = new WeakMap<StandInRecord, Map<number, SameSite | string>>();

/** Returns where the function can go on; otherwise, for people, why it cannot. */
export function findMove(stored: object): FrameMove | string {
  const frame = stored as CallFrame & Fields;
  const record = classOfInstance(frame) as StandInRecord;
  let sites = found.get(record);
  if (sites === undefined) found.set(record, (sites = new Map()));
  let same = sites.get(frame.$at);
  if (same === undefined) sites.set(frame.$at, (same = findSameSite(record, frame.$at)));
  if (typeof same === "string") return same;
  const { before, now, hasOtherArguments } = same;
  const [at, , , ...fields] = now;
  const taken = takeOver(keptBy(frame, before), fields);
  if (typeof taken === "string") return taken;
  const type = same.type as FrameClass;
  const { $facts } = type.prototype as CallFrame;
  return { type, at, fields: taken, file: fileOf($facts), line: $facts.lines[at] ?? 0, hasOtherArguments };
}

interface Field {
  readonly name: string;
  readonly content: string;
  /** It is not needed, and may be missing. */
  readonly isSpare: boolean;
}

function childrenOf(field: string): Field {
  const isSpare = field.startsWith("~");
  const [name, content = name] = field.slice(isSpare ? 1 : 0).split("=") as [string, string?];
  return { name, content, isSpare };
}

/** The variables in `{a,b}` or `[a,b]`; undefined for any other content. */
function sharedIn(content: string): readonly string[] | undefined {
  if (!/^[{[]/.test(content)) return undefined;
  return content.length === 2 ? [] : content.slice(1, -1).split(",");
}

/** The property that holds a shared variable. */
function propertyOf(variable: string): string {
  return variable.replace(/[?^].*/, "");
}

/** What the frame holds, by what it is. */
function keptBy(frame: Fields, [, , , ...fields]: AwaitSite): Map<string, Kept> {
  const kept = new Map<string, Kept>();
  const hasUnusedValues = frame[unusedValuesField] !== undefined;
  for (const { name, content, isSpare } of fields.map(childrenOf)) {
    const shared = sharedIn(content);
    if (isSpare && (!hasUnusedValues || frame[name] === frame)) continue;
    // Earlier releases have given a finished block with `using` the name of the block around it.
    if (isSpare && kept.has(content)) continue;
    if (shared === undefined) kept.set(content, { value: frame[name], home: undefined });
    else {
      const home = frame[name] as Fields;
      for (const variable of shared) kept.set(variable, { value: home[propertyOf(variable)], home });
    }
  }
  return kept;
}

/** Finds a value for each field of the new frame. */
function takeOver(
  kept: ReadonlyMap<string, Kept>,
  fields: readonly string[],
): Map<string, (frame: object) => unknown> | string {
  const taken = new Map<string, (frame: object) => unknown>();
  const missing: string[] = [];
  for (const { name, content, isSpare } of fields.map(childrenOf)) {
    const shared = sharedIn(content);
    if (shared === undefined) {
      const value = kept.get(content);
      if (value !== undefined) taken.set(name, () => value.value);
      else if (isSpare) taken.set(name, (frame) => frame);
      else missing.push(content);
      continue;
    }
    const lacks = shared.filter((variable) => !variable.endsWith("?") && !kept.has(variable));
    missing.push(...lacks);
    if (lacks.length > 0) continue;
    const object = sharedObject(kept, shared, content.startsWith("["));
    if (object === undefined) return `inner functions share ${formatContents(shared)} in another way now`;
    taken.set(name, object);
  }
  return missing.length === 0
    ? taken
    : `the new code needs ${formatContents(missing)} after it, which the call did not keep`;
}

/**
 * The object for variables that inner functions use. Frames that share one go on sharing it, so it is only made anew if
 * the old function shared none of them. `isCaptured`: it belongs to a function around this one.
 */
function sharedObject(
  kept: ReadonlyMap<string, Kept>,
  variables: readonly string[],
  isCaptured: boolean,
): (() => Fields) | undefined {
  const known = variables.map((variable) => kept.get(variable) ?? kept.get(variable.replace("?", "")));
  const [home, other] = new Set(known.flatMap((each): Fields[] => (each?.home === undefined ? [] : [each.home])));
  const isNew = (variable: string, index: number): boolean =>
    known[index] !== undefined && known[index].home === undefined;
  const added = variables.filter(isNew);
  if (other !== undefined || (isCaptured && (home === undefined || added.length > 0))) return undefined;
  if (home !== undefined && added.some((variable) => Object.hasOwn(home, propertyOf(variable)))) return undefined;
  return () => {
    const object = home ?? {};
    if (home !== undefined && added.length > 0) touch(home);
    for (const variable of added) object[propertyOf(variable)] = kept.get(variable)?.value;
    return object;
  };
}

/** `a`, `b` and a value of an unfinished expression. */
function formatContents(contents: readonly string[]): string {
  const words = contents.map((content) =>
    content.includes(" ") ? "a value of an unfinished expression" : `\`${propertyOf(content)}\``,
  );
  return [...new Set(words)].join(", ").replace(/, ([^,]*)$/, " and $1");
}

/** In a turn: a frame of the new text waits in the place of the old one. */
export function moveFrame(stored: object, { type, at, fields }: FrameMove): void {
  const before = stored as CallFrame;
  const { $result, $awaits, $this } = before;
  const frame = new type($result, $this, []);
  frame.$at = at;
  frame.$awaits = $awaits;
  for (const [name, valueOf] of fields) (frame as Fields)[name] = valueOf(frame);
  touch($result).source = frame;
  if ($awaits !== null) replaceWaiter($awaits, before, frame);
}
