/**
 * The dashboard's tables: a page of the keys of one kind with their fields, and the summary of one key. It reads through the view of keys,
 * so a sleeping key is shown like any other, and stays asleep.
 */
import { MaceKenError } from "../base/error.ts";
import type { Scan } from "../base/first-items.ts";
import {
  escapeText,
  formatName,
  formatPath,
  keyOfName,
  maxKeyLength,
  nameOfKey,
  pathOfName,
  pathSeparator,
} from "../base/service-key.ts";
import type { KernelView } from "../kernel/kernel-view.ts";
import { type KindDefinition, type Kinds, prefixBelow, segmentsOfKey } from "../service/kinds.ts";
import type { KeyView } from "../keys/view/key-view.ts";
import { fieldText } from "./format/field-text.ts";
import { typedSegments } from "./format/typed-keys.ts";
import { lazyFieldsOf, type View, viewOf } from "./format/view.ts";
import { hasHistory } from "./state/history.ts";
import { pendingOfKey } from "./state/key-reports.ts";
import type { PendingReport } from "./state/pending.ts";

export interface KeyTableQuery {
  /** Empty for keys without a kind. */
  readonly kind: string;
  /** The first parameter, for a kind below an owner. */
  readonly owner?: string | undefined;
  /** The beginning of the next parameter, or of a whole path, which may be of another kind. */
  readonly search?: string | undefined;
  /** The stored name of the last key of the previous page. */
  readonly after?: string | undefined;
}

export interface NamedKey {
  /** The stored name. */
  readonly service: string;
  /** Such as `orgs/acme/tickets/17`. */
  readonly path: string;
  readonly params: readonly string[];
  /** The stored name of the owner, which need not exist. */
  readonly owner?: string | undefined;
}

export interface KeyTableRow extends NamedKey {
  readonly fields: readonly (readonly [name: string, view: View])[];
  readonly asleep?: true;
  /** Why the fields are not shown. */
  readonly problem?: string;
}

export interface KeyTable {
  /** The kind and the owner that the search has led to. */
  readonly kind: string;
  readonly owner?: string | undefined;
  readonly rows: readonly KeyTableRow[];
  readonly more: boolean;
}

export interface KeySummary extends NamedKey {
  readonly kind: string;
  readonly state: "awake" | "asleep" | "erasing" | "absent";
  readonly hasHistory?: true;
  /** Only for a key that is awake or asleep. */
  readonly work?: PendingReport;
  /** Only in a node with parts. */
  readonly part?: number | undefined;
}

export const tablePageRows = 50;
const maxFields = 60;
const maxWorkEntries = 50;
const cellBounds = { depth: 1, items: 5, stringUnits: 200, total: 20, isLive: true };

/**
 * `scan` lets turns run during a scan of names. `readEach` lets them run between two keys, and may end early, which shortens the page.
 * Errors: MK_USAGE, MK_ADDRESS_INVALID.
 */
export async function keyTable(
  { keys }: KernelView,
  query: KeyTableQuery,
  scan: Scan,
  readEach: Scan,
): Promise<KeyTable> {
  const search = resolveSearch(keys.kinds, query);
  const { items, more } = await namesOf(keys, search, query.after ?? "", scan);
  const rows: KeyTableRow[] = [];
  let count = 0;
  await readEach(items, (name) => {
    count++;
    const row = tableRow(keys, name);
    if (row !== undefined) rows.push(row);
  });
  return { kind: search.kind?.name ?? "", owner: search.owner, rows, more: more || count < items.length };
}

/** The keys of a kind, perhaps below one owner, whose next parameter begins with `start`. */
interface TableSearch {
  readonly kind: KindDefinition | undefined;
  readonly owner?: string | undefined;
  readonly start: string;
}

function resolveSearch(kinds: Kinds, { kind: name, owner, search = "" }: KeyTableQuery): TableSearch {
  const segments = pathOfName(search) ?? typedSegments(search.replace(/^\//, ""));
  const [first = "", second = "", third, fourth = ""] = segments;
  // A single word is the beginning of a key, even if a kind has that name.
  const named = segments.length > 1 || search.startsWith("/") ? kinds.find(first) : undefined;
  const below = third === undefined ? undefined : kinds.find(third);
  if (named !== undefined && below?.owner === named && second !== "")
    return { kind: below, owner: second, start: segments.length > 4 ? segments.slice(3).join("/") : fourth };
  if (named?.owner !== undefined && third !== undefined && second !== "")
    return { kind: named, owner: second, start: segments.slice(2).join("/") };
  // A slash behind an owner leads to the keys below it.
  const [inner] =
    named === undefined || third === undefined ? [] : kinds.below(named).filter((each) => each.name.startsWith(third));
  if (inner !== undefined && second !== "" && segments.length === 3) return { kind: inner, owner: second, start: "" };
  if (named !== undefined) return { kind: named, start: segments.slice(1).join("/").replace(/\/$/, "") };
  const kind = kinds.find(name);
  if (kind === undefined && name !== "")
    throw new MaceKenError("MK_USAGE", `the app has no kind ${JSON.stringify(name)}`, { remedy: "Choose a kind." });
  if (kind?.owner === undefined) return { kind, start: segments.join("/") };
  if (owner !== undefined) return { kind, owner, start: segments.join("/") };
  return segments.length > 1 && first !== ""
    ? { kind, owner: first, start: segments.slice(1).join("/") }
    : { kind, start: first };
}

async function namesOf(
  keys: KeyView,
  { kind, owner, start }: TableSearch,
  after: string,
  scan: Scan,
): Promise<{ readonly items: readonly string[]; readonly more: boolean }> {
  if (start.length > maxKeyLength) return { items: [], more: false };
  const limit = tablePageRows;
  const bare = start === "" ? "" : nameOfKey(start)!;
  if (kind !== undefined) {
    const withKind = (kind.owner ?? kind).storedAs + pathSeparator;
    const prefix = (owner === undefined ? withKind : prefixBelow(kind, owner)) + escapeText(start);
    // With `wasUnnamed`, only a key that is called like a service has the kind in its stored name.
    const prefixes = !kind.wasUnnamed ? [prefix] : prefix.startsWith(bare) ? [bare] : [bare, prefix];
    return keys.names({ ranges: prefixes.map((each) => ({ kind: kind.name, prefix: each })), after, limit }, scan);
  }
  // Keys without a kind have no ranges, so the page begins at the prefix, and ends with the last name that has it.
  const page = await keys.names({ ranges: [], hasUnnamed: true, after: after < bare ? bare : after, limit }, scan);
  const found = page.items.filter((name) => name.startsWith(bare));
  const exact = after < bare && keys.has(bare) && keys.kinds.keyOf(bare) === undefined ? [bare] : [];
  return { items: [...exact, ...found], more: page.more && found.length === page.items.length };
}

export function namedKey(kinds: Kinds, service: string): NamedKey {
  const key = kinds.keyOf(service);
  if (key === undefined) return { service, path: formatName(service), params: [keyOfName(service) ?? service] };
  return { service, path: formatPath(segmentsOfKey(key)), params: key.params, owner: kinds.ownerName(key) };
}

/** Undefined if the key has ended since its name was read. A key that cannot be read does not hide the others. */
function tableRow(keys: KeyView, name: string): KeyTableRow | undefined {
  const named = namedKey(keys.kinds, name);
  if (keys.isErasing(name)) return { ...named, fields: [], problem: "being erased" };
  try {
    const key = keys.read(name);
    if (key === undefined) return undefined;
    const fields: [string, View][] = [];
    for (const [field, value] of lazyFieldsOf(key.service).each()) {
      fields.push([field, viewOf(value, cellBounds, name + fieldText(field))]);
      if (fields.length === maxFields) break;
    }
    return { ...named, fields, ...(isAsleep(keys, key) && { asleep: true }) };
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return { ...named, fields: [], problem: `cannot be read: ${error.message}` };
  }
}

function isAsleep(keys: KernelView["keys"], key: { name: string; storedVersion: number | undefined }): boolean {
  return key.storedVersion !== undefined && keys.findCached(key.name) === undefined;
}

/** `service` is a stored name. Errors: MK_LOG_DAMAGED. */
export function keySummary(kernel: KernelView, service: string): KeySummary {
  const { keys, options } = kernel;
  const kind = keys.kinds.keyOf(service)?.kind.name ?? "";
  const history = hasHistory(kernel, service) && ({ hasHistory: true } as const);
  const named = { ...namedKey(keys.kinds, service), ...history, kind, part: options.part?.index };
  if (keys.isErasing(service)) return { ...named, state: "erasing" };
  const key = keys.read(service);
  if (key === undefined) return { ...named, state: "absent" };
  const state = isAsleep(keys, key) ? "asleep" : "awake";
  return { ...named, state, work: pendingOfKey(keys, key, maxWorkEntries) };
}
