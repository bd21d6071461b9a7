/**
 * Tells whether the function of a list is the one that has computed the stored rows. All releases store a hash of its text, the *source*.
 * Since 0.6.0 the compiler's *stamp* is stored beside it, which survives formatters and minifiers, and shows which slice has changed.
 */
import { contentHash, hash53 } from "../../base/hash.ts";
import { withoutHints } from "../../heap/changes/write-hints.ts";
import { Writer } from "../../codec/writer.ts";
import { type ListDefinition, type Slice, slices, type SliceStamp } from "../../service/list.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import { searchVersion } from "../../service/words.ts";

type SliceIdentity = Pick<SliceStamp, "hash" | "fields">;

type SliceIdentities = Readonly<Record<Slice, SliceIdentity>>;

/** `StoredList.stamp` has this as JSON. */
interface StoredStamp extends SliceIdentities {
  /** An earlier release may have changed the list's source without its stamp, which then no longer counts. */
  readonly source: string;
  readonly isUnique: boolean;
  /** The hash of the program that ran last. Absent if 0.6.0 ran last, which counts as a change. Without a stamp, only this is stored. */
  readonly program?: string;
  /** The hash of that program's helpers. Absent if a release before 0.8.0 ran last. */
  readonly helpers?: string;
  /** The rules by which that program has folded words. Absent for 1. */
  readonly searchVersion?: number;
}

export interface FunctionChange {
  /** The first slice that differs. With `isSameText`, only an outer value or a helper in the same module has changed. */
  readonly slice: Slice | undefined;
  readonly isSameText: boolean;
  /** Whether both functions have a stamp, so that `slice` also covers their helpers. */
  readonly hasStamps: boolean;
  /** The hashes of the program that ran last and of its helpers, if they are known. */
  readonly program: string | undefined;
  readonly helpers: string | undefined;
  /** Whether the stored list was unique. It is only known if the function is unchanged. */
  readonly wasUnique: boolean;
  /** The fields that the former function has read under their former names. */
  readonly followed: readonly string[];
}

// The texts of compile/module/catch-guard.ts without white space. A bundler may choose other names, quotes and semicolons.
const catchGuardStart =
  /\{(?:const|let|var)[\w$]+=typeof__macekenBarrier===?["'`]object["'`]&&__macekenBarrier\.g;try\{/g;
const catchGuardEnd = /\}finally\{[\w$]+&&__macekenBarrier\.t\([\w$]+\);?\}\}/g;

/** The source of a list: a hash of the text of its function, and of `unique`. White space and catch guards do not count. */
export function hashOfFunction({ entry, isUnique }: ListDefinition): string {
  const writer = new Writer();
  writer.string(textOf(entry).replace(/\s+/g, "").replace(catchGuardStart, "").replace(catchGuardEnd, ""));
  if (isUnique) writer.string("unique");
  return hash53(writer.view()).toString(36);
}

function textOf(entry: ListDefinition["entry"]): string {
  return withoutHints(Function.prototype.toString.call(entry));
}

/** `program`, `helpers`: their hashes. Undefined if there is nothing to store. */
export function stampToStore(definition: ListDefinition, program?: string, helpers?: string): string {
  const { stamp, isUnique } = definition;
  const ofFunction = stamp && { source: hashOfFunction(definition), isUnique, ...identitiesOf(definition) };
  return JSON.stringify({ ...ofFunction, program, helpers, searchVersion });
}

/** Whether the words in the list's rows, if it has any, were folded by other rules than today's. */
export function hasOtherWords({ stamp = "{}" }: StoredList): boolean {
  return (JSON.parse(stamp) as StoredStamp).searchVersion !== searchVersion;
}

/** The slices of a stamped function, with their outer values in their hashes. If those are unknown, the function's text stands for them. */
function identitiesOf({ stamp, entry }: ListDefinition): SliceIdentities {
  const identify = ({ hash, fields, outerValues }: SliceStamp): SliceIdentity => {
    if (outerValues === undefined) return { hash, fields };
    const values = outerValues === "unknown" ? withNumberedNames(textOf(entry)) : outerValues.map(textOfOuterValue);
    return { hash: contentHash(JSON.stringify([hash, values])), fields };
  };
  return { group: identify(stamp!.group), order: identify(stamp!.order), row: identify(stamp!.row) };
}

/** Strings, regular expressions and properties, which stay as they are, or a name that a minifier may have chosen. */
const literalOrShortName = /(["'`/])(?:\\.|(?!\1)[^\\])*\1|\.\.\.|\.[\w$]+|(?<![\w$])([A-Za-z_$][\w$]{0,2})(?![\w$])/gs;

function withNumberedNames(text: string): string {
  const names: string[] = [];
  return text.replace(literalOrShortName, (match: string, _quote: string, name: string | undefined): string => {
    if (name === undefined) return match;
    if (!names.includes(name)) names.push(name);
    return `$${names.indexOf(name)}`;
  });
}

function textOfOuterValue(read: () => unknown): string | undefined {
  try {
    const value = read();
    const hasNoJson = typeof value === "bigint" || typeof value === "number" || value instanceof RegExp;
    return hasNoJson ? String(value) : JSON.stringify(value);
  } catch {
    // A value that does not exist, or has a cycle, is nothing that a bundler could have written.
    return undefined;
  }
}

/** `renames`: the new names that this start gives to fields of all keys of the kind. */
export function compareFunction(
  definition: ListDefinition,
  stored: StoredList,
  renames: ReadonlyMap<string, string>,
): FunctionChange {
  const { stamp, isUnique } = definition;
  const before = stored.stamp === undefined ? undefined : (JSON.parse(stored.stamp) as StoredStamp);
  const hashes = { program: before?.program, helpers: before?.helpers };
  const hasSourceWith = (unique: boolean): boolean =>
    hashOfFunction({ ...definition, isUnique: unique }) === stored.source;
  const isToggled = hasSourceWith(!isUnique);
  const isSameText = isToggled || hasSourceWith(isUnique);
  if (stamp === undefined || before?.source !== stored.source) {
    const wasUnique = isToggled ? !isUnique : isUnique;
    return {
      slice: isSameText ? undefined : "group",
      isSameText,
      hasStamps: false,
      ...hashes,
      wasUnique,
      followed: [],
    };
  }
  return {
    slice: firstDifference(before, identitiesOf(definition), renames),
    isSameText,
    hasStamps: true,
    ...hashes,
    wasUnique: before.isUnique,
    followed: slices.flatMap((slice) => before[slice].fields.flatMap((field) => renames.get(field) ?? [])),
  };
}

export function haveSameStamp(a: ListDefinition, b: ListDefinition): boolean {
  return a.stamp !== undefined && b.stamp !== undefined && firstDifference(a.stamp, b.stamp, new Map()) === undefined;
}

function firstDifference(
  before: SliceIdentities,
  now: SliceIdentities,
  renames: ReadonlyMap<string, string>,
): Slice | undefined {
  return slices.find((slice) => {
    const fields = before[slice].fields.map((field) => renames.get(field) ?? field);
    return before[slice].hash !== now[slice].hash || JSON.stringify(fields) !== JSON.stringify(now[slice].fields);
  });
}
