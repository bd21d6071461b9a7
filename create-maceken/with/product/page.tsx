// The page: `Home` for a user who has logged in, and `Login` for everybody else.
import { loginChanged } from "maceken/browser";
import { useState } from "react";
import { createRoot } from "react-dom/client";
import { api, auth, Form } from "./client.tsx";
import { Items } from "./items.tsx";
import type { User } from "./member.ts";

function Home({ org, email, role }: User) {
  return (
    <>
      <header><h1>{org}</h1> {email} <Form label="Log out" send={() => changeLogin("logout")} /></header>
      {role === "admin" && (
        <Form label="Add" send={({ name }) => api.orgs(org).add(name!)}>
          <label>New item <input name="name" required maxLength={100} /></label>
        </Form>
      )}
      <Items org={org} status="free" />
      <Items org={org} status="lent" />
      {role === "admin" && <Members org={org} />}
    </>
  );
}

function Members({ org }: { org: string }) {
  const [note, setNote] = useState("");
  async function invite(fields: object) {
    const invitation = new URLSearchParams(await auth("invite", fields));
    setNote(`Send them this link: ${location.origin}/#${invitation}`);
  }
  async function remove({ email }: Record<string, string>) {
    await api.members(org, email!.toLowerCase()).remove();
    setNote(`${email} was removed.`);
  }
  return (
    <section>
      <h2>Members</h2>
      <Form label="Invite" send={invite}><label>Email to invite <input name="email" type="email" required /></label></Form>
      <Form label="Remove" send={remove}><label>Email to remove <input name="email" type="email" required /></label></Form>
      <output>{note}</output>
    </section>
  );
}

function Login({ route, label, given = {} }: { route: string; label: string; given?: Record<string, string> }) {
  const autoComplete = route === "login" ? "current-password" : "new-password";
  return (
    <section>
      <h2>{label}</h2>
      <Form label={label} send={(fields) => changeLogin(route, { ...given, ...fields })}>
        <label>Organisation <input name="org" defaultValue={given["org"]} required /></label>
        <label>Email <input name="email" type="email" autoComplete="username" defaultValue={given["email"]} required /></label>
        <label>Password <input name="password" type="password" autoComplete={autoComplete} required /></label>
      </Form>
    </section>
  );
}

async function changeLogin(route: string, fields?: object) {
  await auth(route, fields);
  root.render(null);
  loginChanged(api);
  history.replaceState(null, "", "/");
  await show();
}

async function show() {
  const invitation = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  if (invitation["code"]) return root.render(<Login route="join" label="Join" given={invitation} />);
  const user: User | null = await auth("me");
  if (user) root.render(<Home {...user} />);
  else root.render(<><h1>Equipment</h1><Login route="login" label="Log in" /><Login route="signup" label="Sign up" /></>);
}

const root = createRoot(document.querySelector("main")!);
addEventListener("hashchange", show);
void show();
