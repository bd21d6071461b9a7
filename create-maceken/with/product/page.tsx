// The page. `Home` is your product, and `load` decides what the visitor sees.
import { CallError } from "maceken/browser";
import { useLive } from "maceken/react";
import { useEffect, type ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Account, Arrival, enter, Login, NewPassword, outcomeOfLink, Unconfirmed, type Link, type Profile } from "./account.tsx";
import { api, auth, Form, notify, Problem, refresh } from "./client.tsx";
import { Items } from "./items.tsx";
import type { Person } from "./member.ts";
import { Members, Organisations, type Invitation, type Organisation } from "./members.tsx";

function Home({ org, me, nameOf }: { org: Organisation; me: Person; nameOf(userId: string): string }) {
  return (
    <>
      {me.role === "admin" && (
        <Form label="Add" send={({ name }) => api.orgs(org.id).add(name!)}>
          <label>New item <input name="name" required maxLength={100} /></label>
        </Form>
      )}
      <Items org={org.id} status="free" me={me} nameOf={nameOf} />
      <Items org={org.id} status="lent" me={me} nameOf={nameOf} />
    </>
  );
}

function Tenant({ org, user, invited }: { org: Organisation; user: Profile; invited: Invitation[] }) {
  const own = api.members(org.id, user.id);
  const { value: members, error } = useLive(own.all.live());
  const me = members?.find(({ id }) => id === user.id);
  const { value: former } = useLive(me?.role === "admin" ? own.former.live() : undefined);
  if (!members || !me) return <Problem error={error} />;
  function nameOf(userId: string) {
    const gone = former?.find(({ id }) => id === userId);
    return members!.find(({ id }) => id === userId)?.name ?? (gone ? `${gone.name} (no longer a member)` : "a former member");
  }
  return <><Home org={org} me={me} nameOf={nameOf} /><Members org={org} me={me} members={members} invited={invited} /></>;
}

const outageNotice = <p id="outage" role="alert">The server does not answer, so this page may be out of date. It reconnects by itself.</p>;

/** Keeps all that comes from the login live: the user, their organisations, invitations and sessions. */
function Connection({ user }: { user: Profile }) {
  const { value, error, outage } = useLive(api.contacts(user.id).changes.live());
  useEffect(() => { if (value !== undefined || error) refresh(); }, [value, String(error)]);
  return outage && outageNotice;
}

async function invitationsOf(org: Organisation): Promise<Invitation[]> {
  const { role } = await auth<{ role: string }>(`organization/get-active-member-role?organizationId=${org.id}`);
  return role === "admin" ? auth(`organization/list-invitations?organizationId=${org.id}`) : [];
}

/** Returns the form behind a mailed link. A link that has no more use leaves the URL, and the user is told why. */
async function formOfLink(user?: Profile): Promise<ReactNode> {
  const query = new URLSearchParams(location.search);
  const token = query.get("token") ?? query.get("link");
  let outcome = outcomeOfLink(query, user);
  let hash = location.hash;
  try {
    const link = token && (await auth<Link>(`read-link?token=${encodeURIComponent(token)}`));
    if (link && query.has("token")) return <NewPassword token={token} link={link} />;
    if (link && (link.invitation || !link.hasAccount)) return <Arrival token={token} link={link} user={user} />;
    if (link) outcome = `This link has been used: ${link.email} has an account.`;
  } catch (error) {
    if (!(error instanceof CallError && error.code === "INVALID_TOKEN")) throw error;
    const org = (error.details as { organizationId?: string }).organizationId;
    const isMember = user && (await auth<Organisation[]>("organization/list")).some(({ id }) => id === org);
    if (isMember || (org && !user)) hash = `#${org}`;
    outcome = isMember ? "You are already a member." : "This link has been used or withdrawn, or has expired.";
  }
  if (!outcome) return undefined;
  history.replaceState(null, "", `/${hash}`);
  notify(outcome);
  return undefined;
}

/** The users and organisations that this page has shown together. */
const visited = new Set<string>();

async function load(): Promise<ReactNode> {
  // This also renews the session, so a login lasts until a week after the last visit.
  const user = (await auth<{ user: Profile } | null>("get-session"))?.user;
  const form = await formOfLink(user);
  if (form || !user) return form ?? <Login />;
  const [orgs, invitations] = await Promise.all([
    auth<Organisation[]>("organization/list"),
    user.emailVerified ? auth<Invitation[]>("organization/list-user-invitations") : [],
  ]);
  // The URL names the organisation, so each tab can show another one.
  if (!location.hash && orgs[0]) history.replaceState(null, "", `#${orgs[0].id}`);
  const org = orgs.find(({ id }) => `#${id}` === location.hash);
  const invited = org ? await invitationsOf(org) : [];
  if (org) visited.add(user.id + location.hash);
  const not = visited.has(user.id + location.hash) ? "no longer" : "not";
  return (
    <div key={`${user.id} ${org?.id}`}>
      <header><h1>{org?.name ?? "Welcome"}</h1> {user.email} <Form label="Log out" send={() => auth("sign-out", {}).then(() => enter())} /></header>
      <Connection user={user} />
      {!user.emailVerified && <Unconfirmed user={user} />}
      {location.hash && !org && <p role="alert">You are {not} a member of that organisation. <a href="/">Continue</a></p>}
      <Organisations orgs={orgs} current={org} invitations={invitations} />
      {org && <Tenant org={org} user={user} invited={invited.filter(({ expiresAt }) => Date.parse(expiresAt) > Date.now())} />}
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
  const timer = setTimeout(() => latest === loading && root.render(<>{outageNotice}{page}</>), 3_000);
  const [result] = await Promise.allSettled([loading]);
  clearTimeout(timer);
  if (latest !== loading) return;
  if (result.status === "fulfilled") page = result.value;
  const retry = result.status === "rejected" && <Form label="Try again" send={show}><Problem error={result.reason} /></Form>;
  root.render(<>{retry}{page}</>);
}

for (const event of ["refresh", "hashchange", "focus"]) addEventListener(event, show);
setInterval(show, 3_600_000);
void show();
