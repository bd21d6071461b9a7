/** The rules of organisations that Better Auth lacks. They hold under races, because each request is a transaction. */
import { timingSafeEqual } from "node:crypto";
import type { GenericEndpointContext } from "better-auth";
import type { Invitation, Member, OrganizationOptions } from "better-auth/plugins/organization";
import { invalidLink, type LoginContext, whereEqual } from "./context.ts";
import { postMail } from "./outbox.ts";

export async function organizationOptions(login: LoginContext): Promise<OrganizationOptions> {
  const { memberAc, ownerAc } = await import("better-auth/plugins/organization/access");

  // Better Auth lists only the oldest invitations, so closed ones would hide the open ones.
  const forget = ({
    invitation: { organizationId, email },
  }: {
    invitation: Pick<Invitation, "organizationId" | "email">;
  }) => login.remove("invitation", { organizationId, email });

  return {
    creatorRole: "admin",
    roles: Object.fromEntries(login.options.roles.map((role) => [role, role === "admin" ? ownerAc : memberAc])),
    requireEmailVerificationOnInvitation: true,
    cancelPendingInvitationsOnReInvite: true,
    sendInvitationEmail: ({ id, email, inviter, organization }) =>
      postMail(login, {
        kind: "invitation",
        to: email,
        url: `${login.options.siteUrl}/?link=${id}.${login.sign(`invitation ${id}`)}~${organization.id}`,
        inviter: inviter.user.email,
        organization: withoutLinks(organization.name),
      }),
    organizationHooks: {
      async beforeAcceptInvitation({ invitation, user }) {
        if (await login.roleOf(user.id, invitation.organizationId)) throw login.refusal("You are already a member.");
        if (!(await isValid(login, invitation))) throw login.refusal("This invitation is no longer valid.");
      },
      beforeCreateInvitation: forget,
      afterAcceptInvitation: forget,
      afterRejectInvitation: forget,
      afterCancelInvitation: forget,
      // A member who has joined in another way may still have an invitation.
      afterRemoveMember: ({ organization, user }) =>
        forget({ invitation: { organizationId: organization.id, email: user.email } }),
    },
  };
}

/** An invitation holds only while its sender is an admin. */
async function isValid(
  login: LoginContext,
  { status, expiresAt, inviterId, organizationId }: Invitation,
): Promise<boolean> {
  return status === "pending" && expiresAt > new Date() && (await login.roleOf(inviterId, organizationId)) === "admin";
}

/** The hook after the routes that show invitations to their recipient. It leaves only the valid ones. */
export async function hideInvalid(login: LoginContext, returned: unknown): Promise<Invitation[] | undefined> {
  if (login.api.isAPIError(returned)) return undefined;
  const valid: Invitation[] = [];
  for (const each of [returned].flat() as Invitation[]) if (await isValid(login, each)) valid.push(each);
  if (Array.isArray(returned)) return valid;
  if (valid.length > 0) return undefined;
  throw login.refusal("This invitation is no longer valid.", "INVITATION_NOT_FOUND");
}

/** Admins can read the ID of an invitation, so only its signature shows that the reader has got the mail. A used link still names its organisation. */
export async function readInvitation(
  login: LoginContext,
  token: string,
): Promise<{ email: string; invitation: object }> {
  const [, id, signature, named] = /^(.+)\.([\w-]{43})(?:~(.+))?$/.exec(token) ?? [];
  if (!id || !timingSafeEqual(Buffer.from(signature!), Buffer.from(login.sign(`invitation ${id}`))))
    throw invalidLink(login);
  const invitation = await login.find<Invitation>("invitation", { id });
  const organization =
    invitation && (await login.find<{ name: string }>("organization", { id: invitation.organizationId }));
  if (!organization || !(await isValid(login, invitation))) throw invalidLink(login, named);
  return { email: invitation.email, invitation: { ...invitation, organizationName: organization.name } };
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
