/**
 * The option `expireUnused`. Sessions expire, so they cannot show that an account has never logged in. Instead, a new
 * unconfirmed account gets a marker record. Its first use removes the marker, and the marker's expiry removes the
 * account.
 */
import type { ForeignKey, LoginChange, LoginRecord, LoginSchema, LoginStep } from "../steps/steps.ts";
import { hasRecord, loadRecord, loginRow } from "./reading.ts";

/** The model of the markers, which neither Better Auth nor `changed` sees. A marker has the ID of its user. */
export const unusedModel = "maceken.unused";
const maxUnusedMs = 7 * 24 * 3_600_000;

/** A use also removes the marker while the option is off, because it may be set again. */
export function trackUnusedAccounts(realm: string, schema: LoginSchema, change: LoginChange, now: number): void {
  const { model, before, after } = change;
  const users = schema.unused?.users;
  if (model === users?.model) {
    const { id } = (after ?? before)!;
    if (after === undefined || after[users.emailVerified]) removeMarker(realm, id);
    else if (before === undefined) loginRow(realm, unusedModel, id).put(unusedModel, { id }, now + maxUnusedMs);
  } else if (before === undefined) {
    for (const key of usesOfAccounts(schema)) if (key.model === model) removeMarker(realm, String(after![key.field]));
  }
}

/** Older invitations are not in the index of expiries, so their table is scanned. These steps keep it small. */
export function unusedExpirySteps({ unused }: LoginSchema, now: number): LoginStep[] {
  if (unused === undefined) return [];
  const markers: LoginStep = { action: "remove", model: unusedModel, where: [], expiresBefore: now, isBulk: true };
  if (unused.invitations === undefined) return [markers];
  const where = [{ field: unused.invitations.expiresAt, operator: "lt", value: now }];
  return [markers, { action: "remove", model: unused.invitations.model, where, isBulk: true }];
}

/** The steps that follow from an expired marker. They check again, because an older release removes no markers. */
export function unusedAccountSteps(realm: string, schema: LoginSchema, id: LoginRecord["id"]): LoginStep[] {
  const users = schema.unused?.users;
  if (users === undefined || loadRecord(realm, users.model, id)?.[users.emailVerified]) return [];
  if (usesOfAccounts(schema).some(({ model, field }) => hasRecord(realm, model, [{ field, value: id }]))) return [];
  return [{ action: "remove", model: users.model, where: [{ field: "id", value: id }] }];
}

/** Sessions, memberships, and whatever else refers to a user. */
function usesOfAccounts({ foreignKeys, users, unused }: LoginSchema): ForeignKey[] {
  return foreignKeys.filter(({ model, parent }) => parent === users?.model && model !== unused?.accounts);
}

function removeMarker(realm: string, id: LoginRecord["id"]): void {
  if (loadRecord(realm, unusedModel, id) !== undefined) loginRow(realm, unusedModel, id).remove();
}
