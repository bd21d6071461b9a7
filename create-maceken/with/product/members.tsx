// The forms for a user's organisations, and for the members of one.
import { auth, Form, notify, refresh } from "./client.tsx";
import type { Person } from "./member.ts";
import type { Role } from "./user.ts";

export type Organisation = { id: string; name: string };
export type Invitation = { id: string; email: string; role: Role; expiresAt: string; organizationId: string; inviterId: string; organizationName?: string };

export const roleNames: Record<Role, string> = { member: "member", admin: "admin" };
const change = (route: string, fields: object) => auth(`organization/${route}`, fields).then(refresh);

export function Organisations({ orgs, current, invitations }: { orgs: Organisation[]; current?: Organisation; invitations: Invitation[] }) {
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
      {invitations.map((invitation) => (
        <article key={invitation.id}>
          <b>You are invited to {invitation.organizationName} <small>as {roleNames[invitation.role]}</small></b>
          <Form label="Join" look="primary" send={() => join(invitation)} />
          <Form label="Decline" send={() => change("reject-invitation", { invitationId: invitation.id })} />
        </article>
      ))}
      <details open={orgs.length + invitations.length === 0}>
        <summary>Your organisations</summary>
        <nav>{orgs.map(({ id, name }) => <a key={id} href={`#${id}`} aria-current={id === current?.id}>{name}</a>)}</nav>
        <Form label="Create" send={create}><label>New organisation <input name="name" required maxLength={100} /></label></Form>
      </details>
    </>
  );
}

export function Members({ org, me, members, invited }: { org: Organisation; me: Person; members: readonly Person[]; invited: Invitation[] }) {
  const changeHere = (route: string, fields?: object) => change(route, { ...fields, organizationId: org.id });
  async function quit(route: string, done: string) {
    await auth(`organization/${route}`, { organizationId: org.id });
    history.replaceState(null, "", "/");
    notify(done);
    refresh();
  }
  const isAdmin = me.role === "admin";
  return (
    <>
      <section>
        <h2>Members</h2>
        {members.map(({ id, memberId, name, email, role: current }) => (
          <article key={id}>
            <b>{name} <small>{email} · {roleNames[current]}</small></b>
            {isAdmin && Object.entries(roleNames).map(([role, roleName]) => role !== current &&
              <Form key={role} label={`Make ${roleName}`} send={() => changeHere("update-member-role", { memberId, role })} />)}
            {id === me.id
              ? <Form label="Leave" send={() => confirm(`Leave ${org.name}?`) && quit("leave", `You have left ${org.name}.`)} />
              : isAdmin && <Form label="Remove"
                send={() => confirm(`Remove ${name} from ${org.name}?`) && changeHere("remove-member", { memberIdOrEmail: memberId })} />}
          </article>
        ))}
        {invited.map(({ id, email, role, inviterId }) => (
          <article key={id}>
            <b>
              {email} <small>{members.some((each) => each.id === inviterId && each.role === "admin")
                ? `invited as ${roleNames[role]}` : "This invitation is no longer valid, because its sender is no admin now."}</small>
            </b>
            <Form label="Cancel" send={() => change("cancel-invitation", { invitationId: id })} />
          </article>
        ))}
        {isAdmin && (
          <Form label="Invite" send={(fields) => changeHere("invite-member", fields)}>
            <label>Email to invite <input name="email" type="email" required /></label>
            <label>Role <select name="role">{Object.entries(roleNames).map(([role, name]) => <option key={role} value={role}>{name}</option>)}</select></label>
          </Form>
        )}
      </section>
      {isAdmin && (
        <details>
          <summary>This organisation</summary>
          <Form label="Rename" done="The name is changed." send={(data) => changeHere("update", { data })}>
            <label>Name <input key={org.name} name="name" defaultValue={org.name} required maxLength={100} /></label>
          </Form>
          <Form label="Delete organisation" look="danger"
            send={() => confirm(`Delete ${org.name} with all its data?`) && quit("delete", `${org.name} is deleted.`)} />
        </details>
      )}
    </>
  );
}
