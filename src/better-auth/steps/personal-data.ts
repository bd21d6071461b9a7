/** Finds the records that name a user without a foreign key, so that erasing the user leaves no address behind. */
import type { LoginChange, LoginRecord, LoginSchema, LoginStep, ModelNames, WhereClause } from "./steps.ts";

/** The steps that follow from the deletion of a user, or from a new address. */
export function personalDataSteps(schema: LoginSchema, { model, before, after }: LoginChange): LoginStep[] {
  const { users, invitations, tokens } = schema;
  if (model !== users?.model || before === undefined) return [];
  const address = before[users.email];
  if (typeof address !== "string" || address === after?.[users.email]) return [];
  const steps: LoginStep[] = [];
  if (invitations !== undefined) {
    const isInvited: WhereClause = { field: invitations.email, value: address, mode: "insensitive" };
    if (after === undefined) steps.push({ action: "remove", model: invitations.model, where: [isInvited] });
    else {
      // Closed invitations follow the user, so that an erasure finds them. An open one is still meant for the old mailbox.
      const isClosed: WhereClause = { field: invitations.status, operator: "ne", value: "pending" };
      const set = { [invitations.email]: after[users.email] };
      steps.push({ action: "update", model: invitations.model, where: [isInvited, isClosed], set });
    }
  }
  if (tokens !== undefined && after === undefined)
    steps.push({ action: "remove", model: tokens.model, where: tokensOf(tokens, before, address) });
  return steps;
}

/** Each pattern has delimiters, because one address can be the end of another. */
function tokensOf(tokens: ModelNames<"identifier" | "value">, user: LoginRecord, address: string): WhereClause[] {
  const patterns: WhereClause[] = [
    { field: tokens.value, value: address },
    { field: tokens.identifier, value: address },
    // Magic links and the state of OAuth are JSON.
    { field: tokens.value, operator: "contains", value: JSON.stringify(address) },
    // One-time passwords have names such as `sign-in-otp-ADDRESS` and `change-email-otp-OLD-NEW`.
    { field: tokens.identifier, operator: "ends_with", value: `-otp-${address}` },
    { field: tokens.identifier, operator: "contains", value: `-otp-${address}-` },
  ];
  return [
    { field: tokens.value, value: user.id, connector: "OR" },
    ...patterns.map((pattern): WhereClause => ({ ...pattern, connector: "OR", mode: "insensitive" })),
  ];
}
