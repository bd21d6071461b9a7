// The page. `Home` is your product, and `load` decides what the visitor sees.
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Account, changeLogin, Login, NewPassword } from "./account.tsx";
import { api, auth, Form, Problem } from "./client.tsx";
import { Items } from "./items.tsx";
import { Members, Organisations, type Invitation, type Organisation } from "./members.tsx";

function Home({ org, isAdmin }: { org: Organisation; isAdmin: boolean }) {
  const nameOf = (id: string) => org.members.find(({ userId }) => userId === id)?.user.name ?? "somebody else";
  return (
    <>
      {isAdmin && (
        <Form label="Add" send={({ name }) => api.orgs(org.id).add(name!)}>
          <label>New item <input name="name" required maxLength={100} /></label>
        </Form>
      )}
      <Items org={org.id} status="free" nameOf={nameOf} />
      <Items org={org.id} status="lent" nameOf={nameOf} />
    </>
  );
}

async function load(): Promise<ReactNode> {
  const query = new URLSearchParams(location.search);
  if (query.has("token")) return <NewPassword token={query.get("token")!} />;
  // This also renews the session, so a login lasts until a week after the last visit.
  const session = await auth<{ user: { id: string; email: string } } | null>("get-session");
  if (!session) return <Login query={query} />;
  const { user } = session;
  const [orgs, invitations] = await Promise.all([
    auth<{ id: string; name: string }[]>("organization/list"),
    auth<Invitation[]>("organization/list-user-invitations"),
  ]);
  // The URL names the organisation, so each tab can show another one.
  const chosen = orgs.find(({ id }) => `#${id}` === location.hash) ?? orgs[0];
  const org = chosen && (await auth<Organisation>(`organization/get-full-organization?organizationId=${chosen.id}`));
  const isAdmin = org?.members.find(({ userId }) => userId === user.id)?.role === "admin";
  return (
    <div key={`${user.id} ${org?.id}`}>
      <header><h1>{org?.name ?? "Welcome"}</h1> {user.email} <Form label="Log out" send={() => changeLogin("sign-out", {})} /></header>
      <Organisations orgs={orgs} invitations={invitations} />
      {org && <Home org={org} isAdmin={isAdmin} />}
      {org && <Members org={org} userId={user.id} isAdmin={isAdmin} />}
      <Account address={user.email} />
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
