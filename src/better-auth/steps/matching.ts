/** Evaluates and sorts by the fields of a record, with the results that Better Auth's SQL adapters give. */
import type { LoginRecord, WhereClause } from "./steps.ts";

type Comparable = string | number | boolean | null;

/** A Date counts as its time, and a missing field as null. */
export function comparableField(value: unknown): Comparable {
  return value instanceof Date ? value.getTime() : ((value ?? null) as Comparable);
}

/** Null sorts first. */
export function compareFields(first: unknown, second: unknown): number {
  const left = comparableField(first);
  const right = comparableField(second);
  if (left === right) return 0;
  if (left === null) return -1;
  if (right === null) return 1;
  return left < right ? -1 : 1;
}

/** A record must satisfy all AND clauses, and one of the OR clauses if there are any. */
export function matchesWhere(record: LoginRecord, where: readonly WhereClause[]): boolean {
  const alternatives = where.filter(({ connector }) => connector === "OR");
  return (
    where.every((clause) => clause.connector === "OR" || satisfies(record, clause)) &&
    (alternatives.length === 0 || alternatives.some((clause) => satisfies(record, clause)))
  );
}

function satisfies(record: LoginRecord, { field, value, operator = "eq", mode }: WhereClause): boolean {
  // A token that is missing from a request must not match a record that has none.
  if (value === undefined) return false;
  const normalize = (each: unknown): Comparable =>
    mode === "insensitive" && typeof each === "string" ? each.toLowerCase() : comparableField(each);
  const actual = normalize(record[field]);
  const wanted = normalize(value);
  if (operator === "eq") return actual === wanted;
  if (actual === null) return false;
  if (operator === "ne") return actual !== wanted;
  if (wanted === null) return false;
  if (operator === "in") return [value].flat().some((each) => normalize(each) === actual);
  if (operator === "not_in") return [value].flat().every((each) => normalize(each) !== actual);
  // An object from a request may have no `toString`, and would make the operators below throw.
  if (typeof actual === "object" && !Array.isArray(actual)) return false;
  if (typeof wanted === "object") return false;
  if (operator === "lt") return actual < wanted;
  if (operator === "lte") return actual <= wanted;
  if (operator === "gt") return actual > wanted;
  if (operator === "gte") return actual >= wanted;
  if (operator === "contains") return String(actual).includes(String(wanted));
  if (operator === "starts_with") return String(actual).startsWith(String(wanted));
  return operator === "ends_with" && String(actual).endsWith(String(wanted));
}
