/** The rules of organisations that Better Auth lacks. They hold under races, because each request is a transaction. */
import type { GenericEndpointContext } from "better-auth";
import type { Invitation, Member, OrganizationOptions } from "better-auth/plugins/organization";
import { invitationUrl } from "./addresses.ts";
import { type LoginContext, whereEqual } from "./context.ts";

export async function organizationOptions(login: LoginContext): Promise<OrganizationOptions> {
  const { memberAc, ownerAc } = await import("better-auth/plugins/organization/access");

  async function forget(fields: Readonly<Record<string, string>>): Promise<void> {
    await login.internals.adapter.deleteMany({ model: "invitation", where: whereEqual(fields) });
  }
  // Better Auth lists only the oldest invitations, so closed ones would hide the open ones.
  const forgetClosed = ({ invitation: { organizationId, email } }: { invitation: Invitation }): Promise<void> =>
    forget({ organizationId, email });

  return {
    creatorRole: "admin",
    roles: Object.fromEntries(login.options.roles.map((role) => [role, role === "admin" ? ownerAc : memberAc])),
    requireEmailVerificationOnInvitation: true,
    cancelPendingInvitationsOnReInvite: true,
    sendInvitationEmail: ({ id, email, inviter, organization }) =>
      login.mail({
        kind: "invitation",
        to: email,
        url: invitationUrl(login, id, organization.id),
        inviter: inviter.user.email,
        organization: withoutLinks(organization.name),
      }),
    organizationHooks: {
      async beforeAcceptInvitation({ invitation: { organizationId, inviterId }, user }) {
        if (await login.roleOf(user.id, organizationId)) throw login.refusal("You are already a member.");
        if ((await login.roleOf(inviterId, organizationId)) !== "admin")
          throw login.refusal("This invitation is no longer valid.");
      },
      beforeCreateInvitation: ({ invitation: { organizationId, email } }) => forget({ organizationId, email }),
      afterAcceptInvitation: forgetClosed,
      afterRejectInvitation: forgetClosed,
      afterCancelInvitation: forgetClosed,
      // A member who has joined in another way may still have an invitation.
      afterRemoveMember: ({ organization, user }) => forget({ organizationId: organization.id, email: user.email }),
    },
  };
}

/** Anybody can choose a name and have it mailed to strangers, whose programs would make links of URLs and domains. */
function withoutLinks(name: string): string {
  return name.replace(/[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}<>]|(?<=:)[/\\]+/gu, " ").replace(/\.(?=[^\s.]{2})/g, ". ");
}

/** Whether the caller has sent the open invitation that this call names. */
export async function isOwnInvitation(
  login: LoginContext,
  { body, context, headers }: GenericEndpointContext,
): Promise<boolean> {
  const caller = context.session ?? (headers && (await login.auth.api.getSession({ headers })));
  if (!caller) return false;
  const organizationId = String(body.organizationId || Reflect.get(caller.session, "activeOrganizationId"));
  const email = String(body.email).toLowerCase();
  return (await login.find("invitation", { organizationId, email, inviterId: caller.user.id })) !== null;
}

/** Better Auth itself keeps the last admin from leaving and from stepping down, but not from being deleted. */
export async function refuseLastAdmin(login: LoginContext, userId: string): Promise<void> {
  const { adapter } = login.internals;
  const where = whereEqual({ userId, role: "admin" });
  for (const { organizationId } of await adapter.findMany<Member>({ model: "member", where, limit: Infinity }))
    if ((await adapter.count({ model: "member", where: whereEqual({ organizationId, role: "admin" }) })) === 1) {
      const { name } = (await login.find<{ name: string }>("organization", { id: organizationId }))!;
      throw login.refusal(`This account is the only admin of ${name}, which needs another admin first.`);
    }
}
