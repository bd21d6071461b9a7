/** The adapter without the rest of Better Auth, which takes seconds to load. */
import type { BetterAuthOptions } from "better-auth";
import type { DBTransactionAdapter, Where } from "better-auth/adapters";

const text = { type: "string", required: false } as const;
const organizationId = { ...text, references: { model: "organization", field: "id" } } as const;

/** The tables of organisations, and one for the other kinds of constraints. */
export const tables: BetterAuthOptions = {
  plugins: [
    {
      id: "tables",
      schema: {
        organization: { fields: { name: text } },
        invitation: { fields: { organizationId, email: text, status: text } },
        note: {
          fields: {
            author: { ...text, references: { model: "user", field: "id", onDelete: "set null" } },
            keeper: { ...text, references: { model: "user", field: "id", onDelete: "restrict" } },
          },
        },
      },
    },
  ],
};

export function where(fields: Readonly<Record<string, unknown>>): Where[] {
  return Object.entries(fields).map(([field, value]) => ({ field, value }) as Where);
}

export function insert(db: DBTransactionAdapter, model: string, id: string, fields: object = {}): Promise<unknown> {
  return db.create({ model, data: { id, ...fields }, forceAllowId: true });
}

export function insertUser(db: DBTransactionAdapter, id: string, fields: object = {}): Promise<unknown> {
  return insert(db, "user", id, { name: id, email: `${id}@example.org`, ...fields });
}

export async function idsOf(db: DBTransactionAdapter, model: string): Promise<string[]> {
  const records = await db.findMany<{ id: string }>({ model });
  return records.map(({ id }) => id).sort();
}
