/** Derives the store's constraints from the tables of Better Auth and its plugins, under the names that the program has given them. */
import type { AdapterFactoryCustomizeAdapterCreator } from "better-auth/adapters";
import type { ForeignKey, LoginSchema, ModelNames } from "../steps/steps.ts";

export type AdapterHelpers = Parameters<AdapterFactoryCustomizeAdapterCreator>[0];

/**
 * The options of `macekenAdapter`.
 * @group Supporting types
 */
export interface MaceKenAdapterOptions {
  /**
   * Deletes invitations after their expiry, and new accounts that have been neither confirmed nor used for a week.
   * Accounts from before this option stay, because they may have logged in.
   */
  readonly expireUnused?: boolean | undefined;
  /**
   * A new password deletes all sessions and mailed tokens of its user, and a new address deletes the tokens. API keys
   * and providers of single sign-on are deleted with their owner.
   */
  readonly revokeOnChange?: boolean | undefined;
}

type Reference = readonly [table: string, field: string, parent: string, parentField: string];

/** The references for which the plugins `apiKey` and `sso` declare no foreign key. */
const undeclaredReferences: readonly Reference[] = [
  ["apikey", "referenceId", "user", "id"],
  ["apikey", "referenceId", "organization", "id"],
  ["ssoProvider", "organizationId", "organization", "id"],
  // Otherwise the next provider with the same name would open these accounts.
  ["account", "providerId", "ssoProvider", "providerId"],
];

export function loginSchemaOf(helpers: AdapterHelpers, options: MaceKenAdapterOptions): LoginSchema {
  const tables = Object.keys(helpers.schema);
  const sessions = namesOf(helpers, "session", ["userId"]);
  return {
    unique: tables.flatMap((table) => uniqueFieldsOf(helpers, table)),
    foreignKeys: tables.flatMap((table) => foreignKeysOf(helpers, table)),
    expiring: ["session", "verification", "apikey"].flatMap((table) => namesOf(helpers, table, ["expiresAt"]) ?? []),
    users: namesOf(helpers, "user", ["email"]),
    invitations: namesOf(helpers, "invitation", ["email", "status"]),
    tokens: namesOf(helpers, "verification", ["identifier", "value"]),
    ...(options.revokeOnChange && {
      revoking: {
        accounts: namesOf(helpers, "account", ["userId", "password"]),
        sessions,
        impersonations: namesOf(helpers, "session", ["impersonatedBy"]),
        operators: namesOf(helpers, "user", ["banned", "role"]),
        dependents: undeclaredReferences
          .filter(([table, field, parent]) => helpers.schema[table]?.fields[field] && parent in helpers.schema)
          .map((each) => storedReference(helpers, each)),
      },
    }),
    ...(options.expireUnused && {
      unused: {
        invitations: namesOf(helpers, "invitation", ["expiresAt"]),
        // If the sessions are stored elsewhere, the store cannot see who has logged in.
        users: sessions && namesOf(helpers, "user", ["emailVerified"]),
        accounts: helpers.getModelName("account"),
      },
    }),
  };
}

/** For each model, an object in which all its fields are null. */
export function emptyFieldsOf({ schema, getModelName }: AdapterHelpers): Map<string, object> {
  const entries = Object.entries(schema).map(([table, { fields }]): [string, object] => {
    const nulls = Object.entries(fields).map(([field, { fieldName }]) => [fieldName || field, null]);
    return [getModelName(table), Object.fromEntries(nulls)];
  });
  return new Map(entries);
}

function uniqueFieldsOf({ schema, getModelName, getFieldName }: AdapterHelpers, table: string): LoginSchema["unique"] {
  const { fields, indexes = [] } = schema[table]!;
  const single = Object.keys(fields).filter((field) => field !== "id" && fields[field]!.unique);
  const combinations = [
    ...single.map((field) => [field]),
    ...indexes.filter(({ unique }) => unique).map((index) => index.fields),
  ];
  return combinations.map((names) => ({
    model: getModelName(table),
    fields: names.map((field) => getFieldName({ model: table, field })),
  }));
}

function foreignKeysOf(helpers: AdapterHelpers, table: string): ForeignKey[] {
  return Object.entries(helpers.schema[table]!.fields).flatMap(([field, { references: to }]) =>
    to ? { ...storedReference(helpers, [table, field, to.model, to.field]), onDelete: to.onDelete ?? "cascade" } : [],
  );
}

function storedReference(
  { getModelName, getFieldName }: AdapterHelpers,
  [table, field, parent, parentField]: Reference,
): Omit<ForeignKey, "onDelete"> {
  return {
    model: getModelName(table),
    field: getFieldName({ model: table, field }),
    parent: getModelName(parent),
    parentField: getFieldName({ model: parent, field: parentField }),
  };
}

/** Returns undefined if this configuration has no such table. */
function namesOf<Field extends string>(
  { schema, getModelName, getFieldName }: AdapterHelpers,
  table: string,
  fields: readonly Field[],
): ModelNames<Field> | undefined {
  if (fields.some((field) => schema[table]?.fields[field] === undefined)) return undefined;
  const names = fields.map((field) => [field, getFieldName({ model: table, field })]);
  return { model: getModelName(table), ...Object.fromEntries(names) };
}
