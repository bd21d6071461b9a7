// The page. `Home` is your product, and `load` decides what the visitor sees.
import { CallError } from "maceken/browser";
import { useLive } from "maceken/react";
import { useEffect, type ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Account, Arrival, enter, Login, NewPassword, Notice, Unconfirmed, type Link, type Profile } from "./account.tsx";
import { api, auth, Form, Problem, refresh } from "./client.tsx";
import { Items } from "./items.tsx";
import type { Person } from "./member.ts";
import { isOpen, Members, Organisations, type Invitation, type Organisation } from "./members.tsx";

function Home({ org, me, members }: { org: Organisation; me: Person; members: readonly Person[] }) {
  const nameOf = (userId: string) => members.find(({ id }) => id === userId)?.name ?? "somebody else";
  return (
    <>
      {me.role === "admin" && (
        <Form label="Add" send={({ name }) => api.orgs(org.id).add(name!)}>
          <label>New item <input name="name" required maxLength={100} /></label>
        </Form>
      )}
      <Items org={org.id} status="free" nameOf={nameOf} />
      <Items org={org.id} status="lent" nameOf={nameOf} />
    </>
  );
}

function Tenant({ org, user, invited }: { org: Organisation; user: Profile; invited: Invitation[] }) {
  const { value: members, error } = useLive(api.members(org.id, user.id).all.live());
  const me = members?.find(({ id }) => id === user.id);
  // The open invitations and the user's organisations change together with the members.
  useEffect(() => { if (members || error) refresh(); }, [members?.length, me?.role, String(error)]);
  if (!members || !me) return <Problem error={error} />;
  return <><Home org={org} me={me} members={members} /><Members org={org} me={me} members={members} invited={invited} /></>;
}

async function invitationsOf(org: Organisation): Promise<Invitation[]> {
  const { role } = await auth<{ role: string }>(`organization/get-active-member-role?organizationId=${org.id}`);
  return role === "admin" ? auth(`organization/list-invitations?organizationId=${org.id}`) : [];
}

async function load(): Promise<ReactNode> {
  const query = new URLSearchParams(location.search);
  if (query.has("token")) return <NewPassword token={query.get("token")!} />;
  // This also renews the session, so a login lasts until a week after the last visit.
  const user = (await auth<{ user: Profile } | null>("get-session"))?.user;
  const token = query.get("link");
  try {
    if (token) return <Arrival token={token} link={await auth<Link>("read-link", { token })} user={user} />;
  } catch (error) {
    if (!(error instanceof CallError && error.code === "INVALID_TOKEN")) throw error;
    query.set("error", error.code);
  }
  if (!user) return <Login query={query} />;
  const [orgs, invitations] = await Promise.all([
    auth<Organisation[]>("organization/list"),
    user.emailVerified ? auth<Invitation[]>("organization/list-user-invitations") : [],
  ]);
  // The URL names the organisation, so each tab can show another one.
  if (!location.hash && orgs[0]) history.replaceState(null, "", `#${orgs[0].id}`);
  const org = orgs.find(({ id }) => `#${id}` === location.hash);
  const invited = org ? await invitationsOf(org) : [];
  return (
    <div key={`${user.id} ${org?.id}`}>
      <header><h1>{org?.name ?? "Welcome"}</h1> {user.email} <Form label="Log out" send={() => auth("sign-out", {}).then(() => enter())} /></header>
      <Notice query={query} user={user} />
      {!user.emailVerified && <Unconfirmed user={user} />}
      {location.hash && !org && <p role="alert">You are no longer a member of that organisation. <a href="/">Continue</a></p>}
      <Organisations orgs={orgs} invitations={invitations.filter(isOpen)} />
      {org && <Tenant org={org} user={user} invited={invited.filter(isOpen)} />}
      <Account user={user} />
    </div>
  );
}

const root = createRoot(document.querySelector("main")!);
let page: ReactNode;
let latest: Promise<ReactNode>;

/** After a failure, the last page stays, with whatever the user has typed. */
async function show() {
  const loading = load();
  latest = loading;
  const [result] = await Promise.allSettled([loading]);
  if (latest !== loading) return;
  if (result.status === "fulfilled") page = result.value;
  const retry = result.status === "rejected" && <Form label="Try again" send={show}><Problem error={result.reason} /></Form>;
  root.render(<>{retry}{page}</>);
}

for (const event of ["refresh", "hashchange", "focus"]) addEventListener(event, show);
setInterval(show, 3_600_000);
void show();
