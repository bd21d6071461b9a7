/**
 * Keeps a tenant for each organisation, and a copy of each member below it. A tenant is another owner, which no turn of
 * the store can include, so its creation and deletion are sagas. Calls can be suspended in the async methods while a
 * user upgrades MaceKen, so these must keep their names and their text.
 */
import { isRejection, MaceKenError } from "maceken";
import { trialCode } from "../steps/steps.ts";
import type { LoginBatch, LoginChange, LoginRecord, LoginResult, LoginSchema, LoginStep } from "../steps/steps.ts";
import { Logins } from "./logins.ts";
import { indexedRecords, loadRecord } from "./reading.ts";

/** A provider can give a user any name, but the copy has to fit into the row of a list. */
const maxTextLength = 254;

/**
 * What `TenantLogins` tells a tenant about one of its members.
 * @group Supporting types
 */
export interface TenantMember<Role extends string = string> {
  /** The ID of the user. */
  readonly id: string;
  /** The ID of the membership, which Better Auth's routes ask for. */
  readonly memberId: string;
  /** The user's name. */
  readonly name: string;
  /** The user's mail address. */
  readonly email: string;
  /** The user's role in this organisation. */
  readonly role: Role;
}

/**
 * The store of `tenantLogin`. Each organisation has its tenant and the reverse, also after a crash. An override of
 * `changed` must return the result of `super.changed(change)`.
 * @example
 * class Org extends Service {
 *   static readonly messages: Messages<Org> = {
 *     create: { creates: true, from: "peers" },
 *     close: { from: "peers" },
 *   };
 *   constructor(_org: string) {
 *     super();
 *   }
 *   create() {}
 *   close() {
 *     this.turn.erase();
 *   }
 * }
 * class Accounts extends TenantLogins {
 *   protected tenant(org: string) {
 *     return ref(Org, org);
 *   }
 * }
 * export default app({ version: 1 })
 *   .keyed("orgs/:org", Org)
 *   .keyed("logins/:realm", Accounts)
 *   .keyed("logins/:realm/loginRows/:id", LoginRow);
 */
export abstract class TenantLogins extends Logins {
  /** Returns the `ref` of a tenant. Both messages may refuse with a Rejection, whose message the user then gets. */
  protected abstract tenant(org: string): { create(): PromiseLike<unknown>; close(): PromiseLike<unknown> };

  /** Returns the `ref` of the key that keeps the copy of a member. `set` gets undefined when the member has gone. */
  protected member?(org: string, user: string): { set(member: TenantMember | undefined): PromiseLike<unknown> };

  /** Is called for each user whose profile, sessions, organisations or invitations have changed, so that their page can ask again. */
  protected userChanged?(user: string): void;

  /** Creates the tenant of a new organisation, and sends the changes of members to their copies. */
  protected override changed({ model, before, after }: LoginChange): PromiseLike<unknown> | void {
    const record = (after ?? before)!;
    if (this.userChanged) for (const user of usersWhoSee(this.realm, model, record)) this.userChanged(String(user));
    if (model === "organization" && before === undefined) return this.createTenant(record.id);
    if (model === "member") return this.#copy([record]);
    if (model !== "user" || before === undefined || after === undefined) return;
    if (before["name"] !== after["name"] || before["email"] !== after["email"])
      return this.#copyAll("userId", after.id);
  }

  /** For the adapter: like that of `Logins`, but an organisation is deleted only after its tenant has closed. */
  override write(batch: LoginBatch): LoginResult | Promise<LoginResult> {
    const { steps, isTrial } = batch;
    const removal = steps.find(({ action, model }) => action === "remove" && model === "organization");
    if (isTrial || removal === undefined) return super.write(batch);
    const ids = indexedRecords(this.realm, removal.model, removal.where, removal.limit).map(({ id }) => String(id));
    return this.closeTenants(ids, batch);
  }

  private tryBatch(batch: LoginBatch): void {
    void super.write({ ...batch, isTrial: true });
  }

  private async createTenant(id: LoginRecord["id"]): Promise<void> {
    try {
      await this.tenant(String(id)).create();
    } catch (error) {
      await this.#apply([{ action: "remove", model: "organization", where: [{ field: "id", value: id }] }]);
      throw error;
    }
    // The founder's copy is dropped if it arrives before the tenant exists.
    await this.#copyAll("organizationId", id);
  }

  private async closeTenants(ids: readonly string[], batch: LoginBatch): Promise<LoginResult> {
    // Any step may have checked the user's right. A conflict must show now, because closing cannot be undone.
    try {
      await this.turn.send(this.tryBatch, batch);
    } catch (error) {
      if (!isRejection(error, trialCode)) throw error;
    }
    await this.awaitUnlessGone(ids.map((id) => this.tenant(id).close()));
    return await this.#apply(batch.steps);
  }

  private async awaitUnlessGone(replies: readonly (PromiseLike<unknown> | undefined)[]): Promise<void> {
    const outcomes = await Promise.allSettled(replies);
    for (const outcome of outcomes) if (outcome.status === "rejected" && !isGone(outcome.reason)) throw outcome.reason;
  }

  #apply(steps: readonly LoginStep[]): LoginResult | Promise<LoginResult> {
    const schema = JSON.parse(this["schemaText"]) as LoginSchema;
    return super.write({ schema, steps, expected: [], isTrial: false });
  }

  #copyAll(field: string, value: unknown): Promise<void> {
    return this.#copy(indexedRecords(this.realm, "member", [{ field, value }]));
  }

  #copy(memberships: readonly LoginRecord[]): Promise<void> {
    const replies = memberships.map(({ id, organizationId, userId }) =>
      this.member?.(String(organizationId), String(userId)).set(currentMember(this.realm, id)),
    );
    return this.awaitUnlessGone(replies);
  }
}

/** An invitation is seen by the admins of its organisation, and by its recipient, for whom its sender's role decides whether it holds. */
function usersWhoSee(realm: string, model: string, record: LoginRecord): unknown[] {
  const find = (kind: string, fields: object): LoginRecord[] =>
    indexedRecords(
      realm,
      kind,
      Object.entries(fields).map(([field, value]) => ({ field, value })),
    );
  const members = (fields: object): unknown[] => find("member", fields).map(({ userId }) => userId);
  const recipient = ({ email }: LoginRecord): unknown[] => find("user", { email }).map(({ id }) => id);
  const invited = (fields: object): unknown[] => find("invitation", fields).flatMap(recipient);
  const { id, userId, organizationId } = record;
  if (model === "user") return [id];
  if (model === "session") return [userId];
  if (model === "member") return [userId, ...invited({ organizationId, inviterId: userId })];
  if (model === "organization") return [...members({ organizationId: id }), ...invited({ organizationId: id })];
  return model === "invitation" ? [...members({ organizationId, role: "admin" }), ...recipient(record)] : [];
}

function currentMember(realm: string, id: LoginRecord["id"]): TenantMember | undefined {
  const membership = loadRecord(realm, "member", id);
  const user = membership && loadRecord(realm, "user", String(membership["userId"]));
  if (membership === undefined || user === undefined) return undefined;
  return {
    id: String(user.id),
    memberId: String(id),
    name: String(user["name"]).slice(0, maxTextLength),
    email: String(user["email"]).slice(0, maxTextLength),
    role: String(membership["role"]),
  };
}

/** A Rejection with such a code is about another key, which the tenant has called with `direct`. */
function isGone(error: unknown): boolean {
  return error instanceof MaceKenError && (error.code === "MK_NO_SUCH_KEY" || error.code === "MK_ERASED");
}
