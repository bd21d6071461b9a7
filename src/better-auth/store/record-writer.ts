/**
 * Applies steps inside one turn. It enforces unique fields and foreign keys, and cascades deletions. Unique lists could not
 * do that, because a list's function would need the schema inside each key.
 */
import { isRejection, MaceKenError, Rejection } from "maceken";
import { comparableField } from "../steps/matching.ts";
import { personalDataSteps } from "../steps/personal-data.ts";
import { dependentSteps, revocationSteps } from "../steps/revocation.ts";
import { conflictCode, contentDigest, expiryOfRecord } from "../steps/steps.ts";
import type { ForeignKey, LoginChange, LoginRecord, LoginResult, LoginSchema, LoginStep } from "../steps/steps.ts";
import { findRecords, hasRecord, loadRecord, loginRow, maxRecordIdLength, recordsPerPage } from "./reading.ts";
import { trackUnusedAccounts, unusedAccountSteps, unusedModel } from "./unused.ts";

/** A turn begins no further page of a bulk step after so many records. That keeps it short, and well below the limit of `direct`. */
const maxBulkRecords = 3 * recordsPerPage;

export interface RecordOwner {
  readonly realm: string;
  readonly now: number;
  nextSerial(): number;
  changed(change: LoginChange): PromiseLike<unknown> | void;
}

export class RecordWriter {
  /** What `changed` has returned. */
  readonly replies: PromiseLike<unknown>[] = [];
  /** The rest of the bulk steps, for later turns. */
  unfinished: LoginStep[] = [];
  readonly #owner: RecordOwner;
  readonly #realm: string;
  readonly #schema: LoginSchema;
  #bulkRecords = 0;
  /** A turn cannot create a key that it has erased. So keys with these IDs are emptied, and erased only at its end. */
  #createdIds = new Set<string>();
  readonly #emptied = new Map<string, [model: string, id: LoginRecord["id"]]>();

  constructor(owner: RecordOwner, schema: LoginSchema) {
    this.#owner = owner;
    this.#realm = owner.realm;
    this.#schema = schema;
  }

  /** Returns the result of the last step. See `LoginBatch` for `expected`. */
  applyAll(steps: readonly LoginStep[], expected: readonly string[]): LoginResult {
    this.#createdIds = new Set(steps.filter(({ action }) => action === "create").map(({ set }) => String(set?.["id"])));
    try {
      const results = steps.map((step, at) =>
        at < expected.length ? this.#replay(step, expected[at]!) : this.#apply(step),
      );
      for (const key of this.#emptied.values())
        if (loadRecord(this.#realm, ...key) === undefined) loginRow(this.#realm, ...key).remove();
      return results.at(-1)!;
    } catch (error) {
      // Otherwise the node would try the batch again, and keep its password hashes in a dead letter.
      if (error instanceof MaceKenError && error.code === "MK_DIRECT_REFUSED")
        throw new Rejection(error.message, { code: error.code });
      throw error;
    }
  }

  #replay(step: LoginStep, expected: string): LoginResult {
    try {
      const result = this.#apply(step);
      if (contentDigest(result) === expected) return result;
    } catch (error) {
      // The step has succeeded before, so a refusal is a conflict too.
      if (!isRejection(error)) throw error;
    }
    throw new Rejection("another request has changed the records of this transaction", { code: conflictCode });
  }

  #apply(step: LoginStep): LoginResult {
    if (step.action === "create") return { records: [this.#create(step)], count: 1 };
    if (step.isBulk === true) return { records: [], count: this.#applyInBulk(step) };
    return this.#change(step, findRecords(this.#realm, step));
  }

  /** Returns how many records it has changed in this turn. */
  #applyInBulk(step: LoginStep): number {
    let count = 0;
    let { after } = step;
    while (this.#bulkRecords < maxBulkRecords) {
      const page = findRecords(this.#realm, { ...step, after });
      this.#bulkRecords += page.next === undefined ? page.count : recordsPerPage;
      count += this.#change(step, page).count;
      if (page.next === undefined) return count;
      after = page.next;
    }
    this.unfinished.push({ ...step, after, isBulk: true });
    return count;
  }

  #change(step: LoginStep, page: LoginResult): LoginResult {
    if (step.action === "update") return { ...page, records: page.records.map((record) => this.#update(step, record)) };
    if (step.action === "remove") for (const { id } of page.records) this.#remove(step.model, id);
    return page;
  }

  #create({ model, set }: LoginStep): LoginRecord {
    const id = set?.["id"] ?? this.#unusedSerial(model);
    if ((typeof id !== "string" && typeof id !== "number") || String(id).length > maxRecordIdLength)
      throw new Rejection(`an ID is a number, or a text of up to ${maxRecordIdLength} characters`, {
        code: "LOGIN_INVALID",
      });
    if (loadRecord(this.#realm, model, id) !== undefined) throw duplicate(model, ["id"]);
    // Earlier steps must not reach this record when they are finished later.
    const isOther = { field: "id", operator: "ne", value: id };
    this.unfinished = this.unfinished.map((step) =>
      step.model === model ? { ...step, where: [...step.where, isOther] } : step,
    );
    const after = { ...set, id };
    this.#save({ model, after });
    return after;
  }

  #unusedSerial(model: string): number {
    let serial = this.#owner.nextSerial();
    while (loadRecord(this.#realm, model, serial) !== undefined) serial = this.#owner.nextSerial();
    return serial;
  }

  #update({ model, set, increment = {} }: LoginStep, before: LoginRecord): LoginRecord {
    const sums = Object.entries(increment).map(([field, amount]) => [field, Number(before[field] ?? 0) + amount]);
    const after: LoginRecord = { ...before, ...Object.fromEntries(sums), ...set, id: before.id };
    this.#save({ model, before, after });
    return after;
  }

  #save(change: LoginChange & { readonly after: LoginRecord }): void {
    const { model, before, after } = change;
    const isSet = (field: string): boolean => comparableField(after[field]) !== null;
    const isChanged = (field: string): boolean => comparableField(before?.[field]) !== comparableField(after[field]);
    for (const { fields } of this.#schema.unique.filter((each) => each.model === model)) {
      const where = fields.map((field) => ({ field, value: after[field] }));
      if (fields.every(isSet) && fields.some(isChanged) && hasRecord(this.#realm, model, where))
        throw duplicate(model, fields);
    }
    loginRow(this.#realm, model, after.id).put(model, after, expiryOfRecord(this.#schema, model, after));
    // A record may be its own parent, so it is stored first.
    for (const { field, parent, parentField } of this.#schema.foreignKeys.filter((each) => each.model === model)) {
      const where = [{ field: parentField, value: after[field] }];
      if (isSet(field) && isChanged(field) && !hasRecord(this.#realm, parent, where))
        throw new Rejection(`${model}.${field} refers to no ${parent}`, { code: "LOGIN_NO_PARENT" });
    }
    this.#afterChange(change);
  }

  #remove(model: string, id: LoginRecord["id"]): void {
    // The cascade of an earlier record on the same page may have reached this one.
    const before = loadRecord(this.#realm, model, id);
    if (before === undefined) return;
    if (this.#createdIds.has(String(id))) {
      loginRow(this.#realm, model, id).put(model, {} as LoginRecord, null);
      this.#emptied.set(`${model}:${id}`, [model, id]);
    } else loginRow(this.#realm, model, id).remove();
    for (const key of this.#schema.foreignKeys) if (key.parent === model) this.#cascade(key, before[key.parentField]);
    this.#afterChange({ model, before });
  }

  #cascade({ model, field, parent, onDelete }: ForeignKey, value: unknown): void {
    if (comparableField(value) === null) return;
    const where = [{ field, value }];
    if (onDelete === "cascade") this.#applyInBulk({ action: "remove", model, where });
    else if (onDelete === "set null") this.#applyInBulk({ action: "update", model, where, set: { [field]: null } });
    else if (hasRecord(this.#realm, model, where))
      throw new Rejection(`${model}.${field} still refers to this ${parent}`, { code: "LOGIN_IN_USE" });
  }

  #afterChange(change: LoginChange): void {
    if (change.model === unusedModel) {
      for (const step of unusedAccountSteps(this.#realm, this.#schema, change.before!.id)) this.#apply(step);
      return;
    }
    trackUnusedAccounts(this.#realm, this.#schema, change, this.#owner.now);
    for (const step of personalDataSteps(this.#schema, change)) this.#applyInBulk(step);
    for (const step of revocationSteps(this.#schema, change)) this.#applyInBulk(step);
    for (const step of dependentSteps(this.#schema, change)) this.#applyInBulk(step);
    const reply = this.#owner.changed(change);
    if (reply !== undefined) this.replies.push(reply);
  }
}

function duplicate(model: string, fields: readonly string[]): Rejection {
  return new Rejection(`another ${model} has this ${fields.join(" and ")}`, { code: "MK_NOT_UNIQUE" });
}
