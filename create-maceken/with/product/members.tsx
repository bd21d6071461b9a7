// The forms for a user's organisations, and for the members of one.
import { auth, Form, refresh } from "./client.tsx";
import type { Role } from "./user.ts";

type Member = { id: string; userId: string; role: Role; user: { name: string; email: string } };
export type Invitation = { id: string; email: string; status: string; expiresAt: string; organizationId: string; organizationName?: string };
export type Organisation = { id: string; name: string; members: Member[]; invitations: Invitation[] };

const roleNames: Record<Role, string> = { member: "member", admin: "admin" };
const isOpen = ({ status, expiresAt }: Invitation) => status === "pending" && Date.parse(expiresAt) > Date.now();
const change = (route: string, fields: object) => auth(`organization/${route}`, fields).then(refresh);

export function Organisations({ orgs, invitations }: { orgs: { id: string; name: string }[]; invitations: Invitation[] }) {
  async function create({ name }: Record<string, string>) {
    // Better Auth wants a unique slug. A random one lets two customers have the same name.
    const { id } = await auth<Organisation>("organization/create", { name, slug: crypto.randomUUID() });
    location.hash = id;
  }
  async function join({ id, organizationId }: Invitation) {
    await change("accept-invitation", { invitationId: id });
    location.hash = organizationId;
  }
  return (
    <>
      {invitations.filter(isOpen).map((invitation) => (
        <article key={invitation.id}>
          <b>You are invited to {invitation.organizationName}.</b>
          <Form label="Join" send={() => join(invitation)} />
          <Form label="Decline" send={() => change("reject-invitation", { invitationId: invitation.id })} />
        </article>
      ))}
      <details open={orgs.length === 0}>
        <summary>Your organisations</summary>
        <nav>{orgs.map(({ id, name }) => <a key={id} href={`#${id}`}>{name}</a>)}</nav>
        <Form label="Create" send={create}><label>New organisation <input name="name" required maxLength={100} /></label></Form>
      </details>
    </>
  );
}

export function Members({ org, userId, isAdmin }: { org: Organisation; userId: string; isAdmin: boolean }) {
  const changeHere = (route: string, fields?: object) => change(route, { ...fields, organizationId: org.id });
  return (
    <section>
      <h2>Members</h2>
      {org.members.map((member) => (
        <article key={member.id}>
          <b>{member.user.email}</b> {roleNames[member.role]}
          {isAdmin && Object.entries(roleNames).map(([role, name]) => role !== member.role &&
            <Form key={role} label={`Make ${name}`} send={() => changeHere("update-member-role", { memberId: member.id, role })} />)}
          {member.userId === userId
            ? <Form label="Leave" send={() => confirm(`Leave ${org.name}?`) && changeHere("leave")} />
            : isAdmin && <Form label="Remove" send={() => changeHere("remove-member", { memberIdOrEmail: member.id })} />}
        </article>
      ))}
      {isAdmin && (
        <>
          {org.invitations.filter(isOpen).map(({ id, email }) => (
            <article key={id}><b>{email}</b> invited <Form label="Cancel" send={() => change("cancel-invitation", { invitationId: id })} /></article>
          ))}
          <Form label="Invite" send={({ email }) => changeHere("invite-member", { email, role: "member" })}>
            <label>Email to invite <input name="email" type="email" required /></label>
          </Form>
          <Form label="Delete organisation" send={() => confirm(`Delete ${org.name} with all its data?`) && changeHere("delete")} />
        </>
      )}
    </section>
  );
}
