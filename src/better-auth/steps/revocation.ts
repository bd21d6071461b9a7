/** The option `revokeOnChange`. It follows the records and not the routes, so it also holds for every plugin. */
import type { LoginChange, LoginSchema, LoginStep } from "./steps.ts";

/** The steps that follow from a new password or a new address, and from an operator's loss of access. */
export function revocationSteps(schema: LoginSchema, { model, before, after }: LoginChange): LoginStep[] {
  const { revoking, users, tokens } = schema;
  if (revoking === undefined) return [];
  const { accounts, sessions, impersonations, operators } = revoking;
  const isNew = (field: string): boolean => (before?.[field] ?? null) !== (after?.[field] ?? null);
  const tokensOf = (user: unknown): LoginStep[] => (tokens ? [removal(tokens.model, tokens.value, String(user))] : []);
  const impersonationsBy = (user: unknown): LoginStep[] =>
    impersonations ? [removal(impersonations.model, impersonations.impersonatedBy, String(user))] : [];
  // An impersonation does not record which session of its operator has begun it.
  if (model === sessions?.model && after === undefined) return impersonationsBy(before![sessions.userId]);
  if (model === users?.model && before !== undefined) {
    if (after === undefined) return impersonationsBy(before.id);
    const hasOtherRights = operators !== undefined && [operators.banned, operators.role].some(isNew);
    return [...(isNew(users.email) ? tokensOf(after.id) : []), ...(hasOtherRights ? impersonationsBy(after.id) : [])];
  }
  if (model !== accounts?.model || after === undefined || !isNew(accounts.password)) return [];
  const user = after[accounts.userId];
  const steps = [...tokensOf(user), ...impersonationsBy(user)];
  // A first password replaces none, so no session depends on an old one.
  if (before === undefined || sessions === undefined) return steps;
  return [...steps, removal(sessions.model, sessions.userId, user)];
}

/** The steps that delete the credentials of a deleted record. */
export function dependentSteps({ revoking }: LoginSchema, { model, before, after }: LoginChange): LoginStep[] {
  if (after !== undefined) return [];
  const keys = revoking?.dependents?.filter(({ parent }) => parent === model) ?? [];
  return keys.map((key) => removal(key.model, key.field, String(before![key.parentField])));
}

function removal(model: string, field: string, value: unknown): LoginStep {
  return { action: "remove", model, where: [{ field, value }] };
}
