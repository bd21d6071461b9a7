/** The option `revokeOnChange`. It follows the records and not the routes, so it also holds for every plugin. */
import type { LoginChange, LoginSchema, LoginStep } from "./steps.ts";

/** The steps that follow from a new password or a new address. */
export function revocationSteps(schema: LoginSchema, { model, before, after }: LoginChange): LoginStep[] {
  const { revoking, users, tokens } = schema;
  if (revoking === undefined || after === undefined) return [];
  const { accounts, sessions } = revoking;
  const isNew = (field: string): boolean => (before?.[field] ?? null) !== (after[field] ?? null);
  const tokensOf = (user: unknown): LoginStep[] => (tokens ? [removal(tokens.model, tokens.value, String(user))] : []);
  if (model === users?.model && before !== undefined && isNew(users.email)) return tokensOf(after.id);
  if (model !== accounts?.model || !isNew(accounts.password)) return [];
  const user = after[accounts.userId];
  // A first password replaces none, so no session depends on an old one.
  if (before === undefined || sessions === undefined) return tokensOf(user);
  return [...tokensOf(user), removal(sessions.model, sessions.userId, user)];
}

function removal(model: string, field: string, value: unknown): LoginStep {
  return { action: "remove", model, where: [{ field, value }] };
}
