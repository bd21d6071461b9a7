/**
 * Migrates a suspended function to a later version of its source. Its frame was loaded with a stand-in (a placeholder
 * for a class that the program no longer has), together with the stored description of the old version's awaits
 * (base/frame-class.ts). If the new version has the same await (same-awaits.ts), and the frame holds every value that
 * is needed after it, a frame of the new version replaces the old one. The caller
 * decides which frames to move.
 */
import { unusedValuesField } from "../base/frame-class.ts";
import { touch } from "../heap/changes/barrier.ts";
import { classOfInstance, type StandInRecord } from "../heap/classes/class-registry.ts";
import { type CallFrame, frameFields } from "./call-frame.ts";
import { type DurablePromise, replaceWaiter } from "./durable-promise.ts";
import { fileOf } from "./passages.ts";
import { findSameSite, judgeHelpers, type SameSite, storedSiteOf } from "./same-awaits.ts";

type Fields = Record<string, unknown>;
type FrameClass = new (result: DurablePromise, self: unknown, captured: readonly object[]) => CallFrame & Fields;

/** Where a suspended function resumes in the new code. */
export interface FrameMove {
  readonly type: FrameClass;
  readonly at: number;
  /** For each field of the new frame, the function that returns its value. Call these only in a turn. */
  readonly fields: ReadonlyMap<string, (frame: object) => unknown>;
  readonly file: string;
  readonly line: number;
  /**
   * The new code makes the call with other arguments. The function keeps waiting for the call that it has already made.
   */
  readonly hasOtherArguments: boolean;
  /** What a person should check, because the place may be wrong. */
  readonly note: string | undefined;
  /** Whether only the helpers of the function have changed. */
  readonly isInPlace?: true;
}

/** A value of the old frame. `home` is the object that holds it, if it is shared with inner functions. */
interface Kept {
  readonly value: unknown;
  readonly home: Fields | undefined;
  /** Whether `home` has it under another name than the new code uses. */
  readonly isRenamed?: boolean;
}

/** Returns where the function can resume, or else a message that says why it cannot. */
export function findMove(stored: object): FrameMove | string {
  const frame = stored as CallFrame & Fields;
  const { successor } = classOfInstance(frame) as StandInRecord;
  if (successor !== undefined) return stayInPlace(frame, successor.type as unknown as FrameClass);
  const { same, fallback } = findSameSite(frame);
  const move = typeof same === "string" ? same : moveTo(frame, same);
  if (typeof move !== "string" || fallback === undefined) return move;
  const other = moveTo(frame, fallback);
  return typeof other === "string" ? move : other;
}

/** The function has the same text, so the new frame is a copy of the old one. */
function stayInPlace(frame: CallFrame & Fields, type: FrameClass): FrameMove | string {
  const verdict = judgeHelpers(frame);
  if (typeof verdict === "string") return verdict;
  const names = Object.keys(frame).filter((name) => !frameFields.has(name));
  const fields = new Map(names.map((name) => [name, (copy: object) => (frame[name] === frame ? copy : frame[name])]));
  return { ...locationOf(type, frame.$at), fields, hasOtherArguments: false, note: verdict.note, isInPlace: true };
}

function locationOf(type: FrameClass, at: number): Pick<FrameMove, "type" | "at" | "file" | "line"> {
  const { $facts } = type.prototype as CallFrame;
  return { type, at, file: fileOf($facts), line: $facts.lines[at] ?? 0 };
}

function moveTo(frame: Fields, same: SameSite): FrameMove | string {
  const { now, hasOtherArguments, note } = same;
  const [at, , , ...fields] = now;
  const taken = matchFields(keptBy(frame, same), fields);
  if (typeof taken === "string") return taken;
  return { ...locationOf(same.type as FrameClass, at), fields: taken, hasOtherArguments, note };
}

/** The names of the variables that every call at the await of this outdated frame has stored. */
export function keptVariablesOf(frame: object): string[] {
  const fields = (storedSiteOf(frame as CallFrame)?.slice(3) ?? []) as string[];
  const needed = fields
    .map(parseField)
    .flatMap(({ content, isUnused }) => (isUnused ? [] : (sharedIn(content) ?? content)));
  return [...new Set(needed.filter((content) => !/[ ?]|^arguments$/.test(content)).map(propertyOf))];
}

interface Field {
  readonly name: string;
  readonly content: string;
  /** The function does not use the field after this await, so it may be missing. */
  readonly isUnused: boolean;
}

/** Parses `name`, `name=content`, or either after `~` for an unused variable (compile/awaits/await-sites.ts). */
function parseField(field: string): Field {
  const isUnused = field.startsWith("~");
  const [name, content = name] = field.slice(isUnused ? 1 : 0).split("=") as [string, string?];
  return { name, content, isUnused };
}

/** The variables in `{a,b}` or `[a,b]`; undefined for any other content. */
function sharedIn(content: string): readonly string[] | undefined {
  if (!/^[{[]/.test(content)) return undefined;
  return content.length === 2 ? [] : content.slice(1, -1).split(",");
}

/**
 * The property that holds a shared variable. This strips the markers `?` (no value yet) and `^` (rank among equal
 * names) from its description.
 */
function propertyOf(variable: string): string {
  return variable.replace(/[?^].*/, "");
}

/** Returns the frame's values, keyed by the new code's description of their content. */
function keptBy(frame: Fields, { before, contents, initial = [], counters = [] }: SameSite): Map<string, Kept> {
  const [, , , ...fields] = before;
  const renamed = (content: string): string => contents?.get(content) ?? content;
  const kept = new Map<string, Kept>();
  const hasUnusedValues = frame[unusedValuesField] !== undefined;
  for (const { name, content, isUnused } of fields.map(parseField)) {
    const shared = sharedIn(content);
    // A field that holds the frame itself marks a value that was not kept (unused-values.ts).
    if (isUnused && (!hasUnusedValues || frame[name] === frame)) continue;
    // Earlier releases have given a finished block with `using` the name of the block around it.
    if (isUnused && kept.has(renamed(content))) continue;
    if (shared === undefined) kept.set(renamed(content), { value: frame[name], home: undefined });
    else {
      const home = frame[name] as Fields;
      for (const variable of shared) {
        const isRenamed = propertyOf(renamed(variable)) !== propertyOf(variable);
        kept.set(renamed(variable), { value: home[propertyOf(variable)], home, isRenamed });
      }
    }
  }
  // A variable that the call has had, but not kept, may have had another value.
  const old = new Set([...kept.keys(), ...fields.map((field) => renamed(parseField(field).content))]);
  for (const { content, value } of initial)
    if (!old.has(content) || counters.includes(content))
      kept.set(content, { value: Array.isArray(value) ? [...value] : value, home: undefined });
  return kept;
}

/** Finds a value for each field of the new frame, or returns a message that says what is missing. */
function matchFields(
  kept: ReadonlyMap<string, Kept>,
  fields: readonly string[],
): Map<string, (frame: object) => unknown> | string {
  const taken = new Map<string, (frame: object) => unknown>();
  const missing: string[] = [];
  for (const { name, content, isUnused } of fields.map(parseField)) {
    const shared = sharedIn(content);
    if (shared === undefined) {
      const value = kept.get(content);
      if (value !== undefined) taken.set(name, () => value.value);
      else if (isUnused) taken.set(name, (frame) => frame);
      else missing.push(content);
      continue;
    }
    const absent = shared.filter((variable) => !variable.endsWith("?") && !kept.has(variable));
    missing.push(...absent);
    if (absent.length > 0) continue;
    const object = sharedObject(kept, shared, content.startsWith("["));
    if (object === undefined) return `inner functions share ${formatContents(shared)} in another way now`;
    taken.set(name, object);
  }
  return missing.length === 0
    ? taken
    : `the new code needs ${formatContents(missing)} after it, which the call did not keep`;
}

/**
 * Finds the object for variables that inner functions use. Frames that share such an object must keep sharing it, so a
 * new one is created only if the old function shared none of the variables. `isCaptured` means that the object belongs
 * to an enclosing function.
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
    if (home !== undefined && (added.length > 0 || known.some((each) => each?.isRenamed))) touch(home);
    for (const variable of added) object[propertyOf(variable)] = kept.get(variable)?.value;
    // All values were read before the first frame moved, so frames that share the object write the same here.
    for (const [index, each] of known.entries())
      if (each?.isRenamed) object[propertyOf(variables[index]!)] = each.value;
    return object;
  };
}

/** Returns text such as "`a`, `b` and a value of an unfinished expression". */
function formatContents(contents: readonly string[]): string {
  const words = contents.map((content) =>
    content.includes(" ") ? "a value of an unfinished expression" : `\`${propertyOf(content)}\``,
  );
  return [...new Set(words)].join(", ").replace(/, ([^,]*)$/, " and $1");
}

/** Replaces the old frame by a frame of the new code, which waits for the same promise. Call this only in a turn. */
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
