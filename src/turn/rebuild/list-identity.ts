/**
 * Tells whether the function of a list is the one that has computed the stored rows. All releases store a hash of its text, the *source*.
 * Since 0.6.0 the compiler's *stamp* is stored beside it, which survives formatters and minifiers, and shows which slice has changed.
 */
import { hash53 } from "../../base/hash.ts";
import { Writer } from "../../codec/writer.ts";
import { type ListDefinition, type ListStamp, type Slice, slices, type SliceStamp } from "../../service/list.ts";
import type { StoredList } from "../state/key-tables.ts";
import { hasRenamingWithHash } from "./minified-renaming.ts";

/** `StoredList.stamp` has this as JSON. */
interface StoredStamp extends Readonly<Record<Slice, Pick<SliceStamp, "hash" | "fields">>> {
  /** An earlier release changes the list's source without its stamp, which then no longer counts. */
  readonly source: string;
  readonly isUnique: boolean;
}

export interface FunctionChange {
  /** The first slice that differs. With `isSameText`, only a helper in the same module has changed. */
  readonly slice: Slice | undefined;
  readonly isSameText: boolean;
  /** It means nothing if the function has changed. */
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
  return hash53(hashedBytes(Function.prototype.toString.call(entry), isUnique)).toString(36);
}

function hashedBytes(text: string, isUnique: boolean): Uint8Array {
  const writer = new Writer();
  writer.string(text.replace(/\s+/g, "").replace(catchGuardStart, "").replace(catchGuardEnd, ""));
  if (isUnique) writer.string("unique");
  return writer.view();
}

/** Undefined for a function that the compiler has not stamped. */
export function stampToStore(definition: ListDefinition): string | undefined {
  const { stamp, isUnique } = definition;
  const members = ["source", "isUnique", ...slices, "hash", "fields"];
  return stamp && JSON.stringify({ ...stamp, source: hashOfFunction(definition), isUnique }, members);
}

/** `renames`: the new names that this start gives to fields of all keys of the kind. */
export function compareFunction(
  definition: ListDefinition,
  stored: StoredList,
  renames: ReadonlyMap<string, string>,
): FunctionChange {
  const { stamp, isUnique } = definition;
  const before = stored.stamp === undefined ? undefined : (JSON.parse(stored.stamp) as StoredStamp);
  const sameText = [true, false].find((each) => hashOfFunction({ ...definition, isUnique: each }) === stored.source);
  if (stamp === undefined || before?.source !== stored.source) {
    const isSameText = sameText !== undefined || wasMinifiedOtherwise(definition, stored.source);
    return { slice: isSameText ? undefined : "group", isSameText, wasUnique: sameText ?? isUnique, followed: [] };
  }
  return {
    slice: firstDifference(before, stamp, renames),
    isSameText: sameText !== undefined,
    wasUnique: before.isUnique,
    followed: slices.flatMap((slice) => before[slice].fields.flatMap((field) => renames.get(field) ?? [])),
  };
}

export function haveSameStamp(a: ListDefinition, b: ListDefinition): boolean {
  return a.stamp !== undefined && b.stamp !== undefined && firstDifference(a.stamp, b.stamp, new Map()) === undefined;
}

function firstDifference(
  before: Pick<StoredStamp, Slice>,
  now: ListStamp,
  renames: ReadonlyMap<string, string>,
): Slice | undefined {
  return slices.find((slice) => {
    const fields = before[slice].fields.map((field) => renames.get(field) ?? field);
    return before[slice].hash !== now[slice].hash || JSON.stringify(fields) !== JSON.stringify(now[slice].fields);
  });
}

function wasMinifiedOtherwise({ entry, stamp, isUnique }: ListDefinition, source: string): boolean {
  if (stamp === undefined) return false;
  const text = Function.prototype.toString.call(entry);
  const encode = (renamed: string): Uint8Array => hashedBytes(renamed, isUnique);
  return hasRenamingWithHash(text, stamp.shortWords, encode, Number.parseInt(source, 36));
}
