/**
 * The key that holds one record, and the indexes over all records. The lists use only functions of this file, so a
 * deployment need not compare them with their keys.
 */
import { list, type Messages, Service } from "maceken";
import type { LoginRecord } from "../steps/steps.ts";

export const maxIndexedLength = 80;

export function isIndexable(value: unknown): boolean {
  return typeof value === "string" || typeof value === "number";
}

/** Several values can share a term, so readers filter its group. That lets the index serve long values, and searches that ignore case. */
export function indexTerm(value: unknown): string {
  const text = String(value).toLowerCase();
  // Long values, such as URLs, often differ only at their ends.
  return text.length <= maxIndexedLength
    ? text
    : text.slice(0, maxIndexedLength / 2) + text.slice(-maxIndexedLength / 2);
}

function isFromOwnNode(row: LoginRow): boolean {
  return row["turn"].sender.kind === "self";
}

/**
 * One record of Better Auth. Declare it as a kind below that of `Logins`, which is its only caller.
 * @example
 * const product = app({ version: 1 })
 *   .keyed("logins/:realm", Logins)
 *   .keyed("logins/:realm/loginRows/:id", LoginRow);
 */
export class LoginRow extends Service {
  /** Neither HTTP nor other nodes can send these messages. */
  static readonly messages: Messages<LoginRow> = {
    put: { creates: true, from: "peers", guard: isFromOwnNode },
    get: { readOnly: true, from: "peers", guard: isFromOwnNode },
    remove: { from: "peers", guard: isFromOwnNode },
  };
  /** The indexes that `Logins` reads. */
  static readonly lists = {
    // A record is found by its ID without an index, so the field `id` has one group, with all records of the model.
    byValue: list(({ model, record }: LoginRow) => {
      const order = Number(record["createdAt"]) || 0;
      return Object.entries(record)
        .filter(([, value]) => isIndexable(value))
        .map(([field, value]) => ({
          group: [model, field, field === "id" ? "" : indexTerm(value)],
          order,
          row: record.id,
        }));
    }),
    byExpiry: list(({ model, record, expiresAt }: LoginRow) =>
      expiresAt === null ? undefined : { group: [model], order: expiresAt, row: record.id },
    ),
  };
  /** The name that the record's table would have. */
  model = "";
  /** The fields, as Better Auth has written them. */
  record: LoginRecord = { id: "" };
  private expiresAt: number | null = null;

  constructor(_realm: string, _id: string) {
    super();
  }

  /** For `Logins`: replaces the record. */
  put(model: string, record: LoginRecord, expiresAt: number | null): void {
    this.model = model;
    this.record = record;
    this.expiresAt = expiresAt;
  }

  /** For `Logins`: returns the record. */
  get(): LoginRecord {
    return this.record;
  }

  /** For `Logins`: erases the record. */
  remove(): void {
    this.turn.erase();
  }
}
