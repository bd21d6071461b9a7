/**
 * What the adapter asks of the store. A step examines one page of records, so no turn grows with a table. Steps and schemas
 * are stored with unfinished cascades, and cross releases in a take-over, so their fields must keep their meaning.
 */
import { createHash } from "node:crypto";

/**
 * A record of Better Auth, such as a user or a session. Its fields have the names that columns would have.
 * @example
 * const user: LoginRecord = { id: "17", name: "Ann" };
 */
export type LoginRecord = { id: string | number } & Record<string, unknown>;

/**
 * The creation, update or deletion of one record, as `Logins.changed` gets it.
 * @example
 * const isSignUp = ({ model, before }: LoginChange) =>
 *   model === "user" && before === undefined;
 */
export interface LoginChange {
  /** The name that the record's table would have, such as "user", "session" or "organization". */
  readonly model: string;
  /** Absent if the record is new. */
  readonly before?: LoginRecord;
  /** Absent if the record was deleted. */
  readonly after?: LoginRecord;
}

/** One condition of a query, as Better Auth writes it. */
export interface WhereClause {
  readonly field: string;
  readonly value: unknown;
  readonly operator?: string | undefined;
  readonly connector?: "AND" | "OR" | undefined;
  readonly mode?: "sensitive" | "insensitive" | undefined;
}

export interface LoginStep {
  readonly action: "find" | "count" | "create" | "update" | "remove";
  readonly model: string;
  readonly where: readonly WhereClause[];
  /** The step ends after this many matches. */
  readonly limit?: number | undefined;
  /** The caller will drop so many matches, so the store may count them without returning them. */
  readonly offset?: number | undefined;
  /** Set if the order of `createdAt` matters. */
  readonly direction?: "asc" | "desc" | undefined;
  readonly after?: StepCursor | undefined;
  /** Says that `where` admits only records that expire before this time. */
  readonly expiresBefore?: number | undefined;
  /** Says that `where` compares a foreign key with an ID that Better Auth has generated for this model. */
  readonly parent?: string | undefined;
  /** The fields to assign. */
  readonly set?: Readonly<Record<string, unknown>> | undefined;
  /** The amounts to add to fields. */
  readonly increment?: Readonly<Record<string, number>> | undefined;
  /** The store goes through all pages by itself, and leaves those that do not fit into this turn to later turns. */
  readonly isBulk?: boolean | undefined;
}

export interface StepCursor {
  /** The position in `where` of the clause whose index was chosen for the first page, or -1. */
  readonly clause: number;
  readonly position: string;
}

export interface LoginResult {
  /** Empty for a count, a bulk step, and a page before the offset. */
  readonly records: readonly LoginRecord[];
  readonly count: number;
  /** Absent on the last page. */
  readonly next?: StepCursor | undefined;
}

export interface ForeignKey {
  readonly model: string;
  readonly field: string;
  readonly parent: string;
  readonly parentField: string;
  readonly onDelete: string;
}

/** The stored names of a model and of some of its fields. */
export type ModelNames<Field extends string> = Readonly<Record<"model" | Field, string>>;

/** The constraints of Better Auth's tables. Each write brings them along, so a new plugin needs no migration. */
export interface LoginSchema {
  readonly unique: readonly { readonly model: string; readonly fields: readonly string[] }[];
  readonly foreignKeys: readonly ForeignKey[];
  readonly expiring: readonly ModelNames<"expiresAt">[];
  readonly users: ModelNames<"email"> | undefined;
  readonly invitations: ModelNames<"email" | "status"> | undefined;
  readonly tokens: ModelNames<"identifier" | "value"> | undefined;
  /** Set by the option `revokeOnChange`. */
  readonly revoking?: {
    readonly accounts: ModelNames<"userId" | "password"> | undefined;
    readonly sessions: ModelNames<"userId"> | undefined;
    /** These two are set with the plugin `admin`. */
    readonly impersonations: ModelNames<"impersonatedBy"> | undefined;
    readonly operators: ModelNames<"banned" | "role"> | undefined;
    /** The credentials of plugins that go with another record, although no foreign key says so. */
    readonly dependents?: readonly Omit<ForeignKey, "onDelete">[];
  };
  /** Set by the option `expireUnused`. */
  readonly unused?: {
    readonly invitations: ModelNames<"expiresAt"> | undefined;
    readonly users: ModelNames<"emailVerified"> | undefined;
    /** The model of passwords, which even an unused account has. */
    readonly accounts: string;
  };
}

/** Steps that run in one turn. */
export interface LoginBatch {
  readonly schema: LoginSchema;
  readonly steps: readonly LoginStep[];
  /** The digests of the results that the first steps have had before. If one differs now, the batch fails with `conflictCode`. */
  readonly expected: readonly string[];
  /** A trial is undone by a Rejection with `trialCode`, whose details have the last step's `result`. */
  readonly isTrial: boolean;
}

export type StepRunner = (schema: LoginSchema, step: LoginStep) => Promise<LoginResult>;

/** A record as somebody has seen it. */
export type RecordVersion = readonly [model: string, id: string | number, digest: string];

export const trialCode = "LOGIN_TRIAL";
export const conflictCode = "LOGIN_CONFLICT";

export function isReadStep({ action }: LoginStep): boolean {
  return action === "find" || action === "count";
}

export function expiryField(schema: LoginSchema, model: string): string | undefined {
  return schema.expiring.find((each) => each.model === model)?.expiresAt;
}

/** Returns the time in ms since 1970, or null if the record does not expire. */
export function expiryOfRecord(schema: LoginSchema, model: string, record: LoginRecord): number | null {
  const field = expiryField(schema, model);
  const time = field === undefined ? undefined : record[field];
  return time instanceof Date && !Number.isNaN(time.getTime()) ? time.getTime() : null;
}

/** 128 bits that identify a value. Unlike a version number, a digest stays valid when a backup is restored. */
export function contentDigest(value: unknown): string {
  const text = JSON.stringify(value, (_name, each: unknown) => (typeof each === "bigint" ? `${each}n` : each));
  return createHash("sha256").update(text).digest().toString("base64url", 0, 16);
}
