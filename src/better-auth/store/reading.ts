/** Reads the records of a realm inside a turn: chooses the most selective index for a step, and filters one page of its candidates. */
import { type Direct, direct, isRejection } from "maceken";
import { matchesWhere } from "../steps/matching.ts";
import { contentDigest } from "../steps/steps.ts";
import type { LoginRecord, LoginResult, LoginStep, RecordVersion, StepCursor, WhereClause } from "../steps/steps.ts";
import { indexTerm, isIndexable, LoginRow, maxIndexedLength } from "./login-row.ts";

export const recordsPerPage = 200;
/** Leaves room for the model's name in a key's parameter, which has at most 512 characters. */
export const maxRecordIdLength = 400;
/** The limit of `anyOf`. */
const maxGroups = 1_000;
/** The limit of `page`. */
const maxRowsPerPage = 1_000;

type RecordId = LoginRecord["id"];
type Group = readonly [model: string, field: string, term: string];

interface Candidates {
  readonly ids: readonly RecordId[];
  readonly next: StepCursor | undefined;
}

/** A clause that requires its field to have one of these values. */
interface Lookup {
  readonly clause: number;
  readonly field: string;
  readonly values: readonly string[];
}

export function loginRow(realm: string, model: string, id: RecordId): Direct<LoginRow> {
  return direct(LoginRow, realm, `${model}:${id}`);
}

export function loadRecord(realm: string, model: string, id: RecordId): LoginRecord | undefined {
  if (String(id).length > maxRecordIdLength) return undefined;
  try {
    const record = loginRow(realm, model, id).get();
    // Within a turn, `RecordWriter` may leave the key of a deleted record empty.
    return "id" in record ? record : undefined;
  } catch (error) {
    if (isRejection(error, "MK_NO_SUCH_KEY")) return undefined;
    throw error;
  }
}

export function isCurrentVersion(realm: string, [model, id, digest]: RecordVersion): boolean {
  const record = loadRecord(realm, model, id);
  return record !== undefined && contentDigest(record) === digest;
}

/** Only for conditions that an index serves, because it reads all pages in this turn. */
export function indexedRecords(
  realm: string,
  model: string,
  where: readonly WhereClause[],
  limit?: number,
): LoginRecord[] {
  const records: LoginRecord[] = [];
  let after: StepCursor | undefined;
  do {
    const page = findRecords(realm, { action: "find", model, where, limit: limit && limit - records.length, after });
    records.push(...page.records);
    after = page.next;
  } while (after !== undefined);
  return records;
}

export function hasRecord(realm: string, model: string, where: readonly WhereClause[]): boolean {
  return indexedRecords(realm, model, where, 1).length > 0;
}

/** Returns the matches among the step's next page of candidates. */
export function findRecords(realm: string, step: LoginStep): LoginResult {
  const { action, model, where, limit, offset = 0 } = step;
  const group = action === "count" || offset > 0 ? exactGroup(realm, step) : undefined;
  if (group !== undefined && offset > 0) return skipRecords(group, step, offset);
  // A count that has begun as a scan, perhaps in an older release, has to end as one.
  if (group !== undefined && step.after === undefined) return { records: [], count: sizeOf([group]) };
  const { ids, next } = candidatesOf(step);
  const records: LoginRecord[] = [];
  for (const id of ids) {
    const record = loadRecord(realm, model, id);
    if (record !== undefined && matchesWhere(record, where)) records.push(record);
    if (records.length === limit) return { records, count: limit };
  }
  return { records: action === "count" ? [] : records, count: records.length, next };
}

/**
 * Returns the group whose rows are exactly the step's matches, so that these can be counted without their keys. Most
 * groups may also have records whose value differs in its case, but two generated IDs never differ only in that.
 */
function exactGroup(realm: string, { model, where, parent }: LoginStep): Group | undefined {
  if (where.length === 0) return wholeModel(model);
  const { field, value, operator = "eq", connector, mode } = where[0]!;
  if (where.length > 1 || operator !== "eq" || connector === "OR" || field === "id") return undefined;
  if (!isIndexable(value)) return undefined;
  const term = indexTerm(value);
  // Long values share their terms, and so do a number and its text.
  const ignoresCase =
    mode === "insensitive" && term.length < maxIndexedLength && String(Number(value)) !== String(value);
  const isExact = ignoresCase || (parent !== undefined && loadRecord(realm, parent, String(value))?.id === value);
  return isExact ? [model, field, term] : undefined;
}

function skipRecords(group: Group, { where, after, direction }: LoginStep, offset: number): LoginResult {
  const bounds = { limit: Math.min(offset, maxRowsPerPage), after: after?.position, reverse: direction === "desc" };
  const { rows, next } = LoginRow.lists.byValue.anyOf([group]).page(bounds);
  const clause = where.length === 0 ? -1 : 0;
  return { records: [], count: rows.length, next: next === undefined ? undefined : { clause, position: next } };
}

function candidatesOf({ model, where, after, direction, expiresBefore }: LoginStep): Candidates {
  const lookups = where.flatMap((clause, at) => lookupOf(clause, at) ?? []);
  if (lookups.some(({ values }) => values.length === 0)) return { ids: [], next: undefined };
  const byId = lookups.find(({ field }) => field === "id");
  if (byId !== undefined) return pageOfIds(byId, Number(after?.position ?? 0));
  const chosen =
    after === undefined ? narrowestLookup(model, lookups) : lookups.find(({ clause }) => clause === after.clause);
  const bounds = { limit: recordsPerPage, after: after?.position, reverse: direction === "desc" };
  const { rows, next } =
    chosen === undefined && expiresBefore !== undefined
      ? LoginRow.lists.byExpiry(model).page({ ...bounds, below: expiresBefore })
      : LoginRow.lists.byValue.anyOf(chosen === undefined ? [wholeModel(model)] : groupsOf(model, chosen)).page(bounds);
  return { ids: rows, next: next === undefined ? undefined : { clause: chosen?.clause ?? -1, position: next } };
}

/** Returns undefined if no index serves the clause. */
function lookupOf({ field, value, operator = "eq", connector, mode }: WhereClause, clause: number): Lookup | undefined {
  if (connector === "OR") return undefined;
  if (value === undefined) return { clause, field, values: [] };
  if (operator !== "eq" && operator !== "in") return undefined;
  const values = operator === "in" ? [value].flat() : [value];
  const isServed = field === "id" ? mode !== "insensitive" : values.length <= maxGroups;
  if (!isServed || !values.every(isIndexable)) return undefined;
  return { clause, field, values: [...new Set(values.map(String))] };
}

function pageOfIds({ clause, values }: Lookup, start: number): Candidates {
  const end = start + recordsPerPage;
  return { ids: values.slice(start, end), next: end < values.length ? { clause, position: String(end) } : undefined };
}

function narrowestLookup(model: string, lookups: readonly Lookup[]): Lookup | undefined {
  if (lookups.length <= 1) return lookups[0];
  const sizes = lookups.map((lookup) => sizeOf(groupsOf(model, lookup)));
  return lookups[sizes.indexOf(Math.min(...sizes))];
}

function groupsOf(model: string, { field, values }: Lookup): Group[] {
  return values.map((value) => [model, field, indexTerm(value)]);
}

function wholeModel(model: string): Group {
  return [model, "id", ""];
}

function sizeOf(groups: readonly Group[]): number {
  return groups.reduce((sum, group) => sum + LoginRow.lists.byValue(...group).count(), 0);
}
