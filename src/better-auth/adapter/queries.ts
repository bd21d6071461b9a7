/** Turns Better Auth's queries into steps, one for each page. Sorting by other fields than `createdAt` happens here, outside of turns. */
import type { CustomAdapter } from "better-auth/adapters";
import { isRejection } from "maceken";
import { type AdapterHelpers, emptyFieldsOf } from "./schema.ts";
import { compareFields } from "../steps/matching.ts";
import { expiryField } from "../steps/steps.ts";
import type { LoginRecord, LoginResult, LoginSchema, LoginStep, StepCursor, StepRunner } from "../steps/steps.ts";

type ListQuery = Parameters<CustomAdapter["findMany"]>[0];

/** The forms of Better Auth's own IDs: 32 random characters, a UUID, or a serial number. */
const generatedId = /^(?:[a-zA-Z\d]{32}|[a-f\d-]{36}|\d{1,16})$/;

export function adapterQueries(run: StepRunner, schema: LoginSchema, helpers: AdapterHelpers): CustomAdapter {
  // Absent fields read as null, as in SQL. Better Auth answers a sign-up with a taken address with a made-up user of that
  // shape, so any other would tell who has an account.
  const emptyFields = emptyFieldsOf(helpers);

  async function first<T>(step: LoginStep): Promise<T | null> {
    for await (const { records } of pages({ ...step, limit: 1 })) if (records.length > 0) return records[0] as T;
    return null;
  }

  /** Without a condition, it changes nothing rather than an arbitrary record. */
  async function changeOne<T>(step: LoginStep): Promise<T | null> {
    return step.where.length === 0 ? null : first(step);
  }

  async function countAll(step: LoginStep): Promise<number> {
    let sum = 0;
    for await (const { count } of pages(step)) sum += count;
    return sum;
  }

  async function list<T>(query: ListQuery): Promise<T[]> {
    const { model, modelKey = model, select = [] } = query;
    // These numbers often come from the query string of a request.
    const page = await range(query, wholeNumber(query.offset), wholeNumber(query.limit));
    if (select.length === 0) return page as T[];
    const names = select.map((field) => helpers.getFieldName({ model: modelKey, field }));
    return page.map((record) => Object.fromEntries(names.map((name) => [name, record[name]])) as T);
  }

  /** Returns `limit` matches from `offset` on. To sort, it also holds the earlier ones and one page in memory. */
  async function range(query: ListQuery, offset: number, limit: number): Promise<LoginRecord[]> {
    if (limit === 0) return [];
    const { model, modelKey = model, where = [], sortBy } = query;
    const count = offset + limit;
    const step: LoginStep = { action: "find", model, where, direction: sortBy?.direction };
    const field = sortBy && helpers.getFieldName({ model: modelKey, field: sortBy.field });
    const records: LoginRecord[] = [];
    if (field === undefined || isIndexOrder(step, modelKey, field)) {
      let seen = 0;
      for await (const page of pages({ ...step, offset, limit: count })) {
        records.push(...page.records.slice(Math.max(0, offset - seen)));
        seen += page.count;
      }
      return records;
    }
    const sign = step.direction === "desc" ? -1 : 1;
    for await (const page of pages(step)) {
      records.push(...page.records);
      records.sort((a, b) => sign * compareFields(a[field], b[field]));
      records.splice(count);
    }
    return records.slice(offset);
  }

  /** The index of values is sorted by `createdAt`, but the store does not use it for a condition on IDs or on expiry. */
  function isIndexOrder(step: LoginStep, table: string, field: string): boolean {
    if (field !== "createdAt" || helpers.schema[table]?.fields[field]?.type !== "date") return false;
    return expiryBound(step) === undefined && step.where.every((clause) => clause.field !== "id");
  }

  async function* pages(step: LoginStep): AsyncGenerator<LoginResult> {
    const hints = { expiresBefore: expiryBound(step), parent: parentOf(step) };
    let { limit, offset } = step;
    let after: StepCursor | undefined;
    do {
      const page = await run(schema, { ...step, ...hints, limit, offset, after }).catch(markDuplicate);
      yield { ...page, records: page.records.map((record) => ({ ...emptyFields.get(step.model), ...record })) };
      if (limit !== undefined) limit -= page.count;
      if (offset !== undefined) offset -= page.count;
      after = page.next;
    } while (after !== undefined);
  }

  function parentOf({ model, where: [clause] }: LoginStep): string | undefined {
    if (typeof helpers.options.advanced?.database?.generateId === "function") return undefined;
    if (clause === undefined || typeof clause.value === "object" || !generatedId.test(String(clause.value)))
      return undefined;
    const key = schema.foreignKeys.find((each) => each.model === model && each.field === clause.field);
    return key?.parentField === "id" ? key.parent : undefined;
  }

  /** Better Auth deletes the expired tokens whenever it looks one up, which must not scan the others. */
  function expiryBound({ model, where }: LoginStep): number | undefined {
    const expiry = expiryField(schema, model);
    const bound = where.find(
      ({ field, operator, connector }) => field === expiry && operator === "lt" && connector !== "OR",
    );
    return bound?.value instanceof Date ? bound.value.getTime() || 0 : undefined;
  }

  return {
    create: async ({ model, data }) => (await first<typeof data>({ action: "create", model, where: [], set: data }))!,
    findOne: ({ model, where }) => first({ action: "find", model, where }),
    findMany: list,
    count: ({ model, where = [] }) => countAll({ action: "count", model, where }),
    update: ({ model, where, update }) =>
      changeOne({ action: "update", model, where, set: update as LoginStep["set"] }),
    updateMany: ({ model, where, update }) => countAll({ action: "update", model, where, set: update }),
    incrementOne: ({ model, where, increment, set }) => changeOne({ action: "update", model, where, increment, set }),
    consumeOne: ({ model, where }) => changeOne({ action: "remove", model, where }),
    // Like Better Auth's SQL adapters, this deletes every match.
    async delete({ model, where }) {
      if (where.length > 0) await countAll({ action: "remove", model, where });
    },
    deleteMany: ({ model, where }) => countAll({ action: "remove", model, where }),
  };
}

/** Better Auth recognises a duplicate only by the codes of the databases that it knows, so the error also gets that of PostgreSQL. */
function markDuplicate(error: unknown): never {
  if (isRejection(error, "MK_NOT_UNIQUE")) Object.assign(error, { errno: 23505 });
  throw error;
}

/** The result is finite, because the store's messages refuse other numbers. */
function wholeNumber(value: unknown): number {
  return Math.min(Math.max(0, Math.floor(Number(value)) || 0), Number.MAX_SAFE_INTEGER);
}
