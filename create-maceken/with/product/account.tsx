// The forms for logging in, and for a user's own account.
import { loginChanged } from "maceken/browser";
import { useEffect, useState } from "react";
import { api, auth, Form, notify, refresh } from "./client.tsx";
import { roleNames, type Invitation } from "./members.tsx";

export type Profile = { id: string; name: string; email: string; emailVerified: boolean };
export type Link = { email: string; hasAccount: boolean; invitation?: Invitation };

const email = <label>Email <input name="email" type="email" autoComplete="username" required /></label>;
const knownEmail = (address: string) => <input hidden readOnly name="email" autoComplete="username" value={address} />;
const ownName = (name?: string) =>
  <label>Your name <input key={name} name="name" autoComplete="name" defaultValue={name} required maxLength={100} /></label>;
const password = (name: string) =>
  <label>Password <input name={name} type="password" autoComplete="current-password" required /></label>;
const newPassword = (name: string) =>
  <label>New password <input name={name} type="password" autoComplete="new-password" placeholder="15+ characters" minLength={15} required /></label>;

const loginFields = <>{password("password")}</>;

async function logIn(fields: object) {
  await auth("sign-in/email", fields);
}

/** Leaves a mailed link behind, and draws the page for whoever is logged in now. */
export function enter(org = "") {
  history.replaceState(null, "", org ? `/#${org}` : "/");
  loginChanged(api);
  refresh();
}

/** Says what has become of a mailed link. */
export function outcomeOfLink(query: URLSearchParams, user?: Profile): string | undefined {
  if (query.get("error") === "LOG_IN_FIRST") return "Log in, and then open the link again.";
  if (query.get("error") === "MK_NOT_UNIQUE") return "That address now has an account of its own.";
  if (query.has("error")) return "That has not worked. If you came by a link, it has been used, or has expired.";
  if (!query.has("address") || !user) return undefined;
  return query.get("address") === user.email ? "Your address is changed." : "Now open the link that we have sent to your new address.";
}

function Forgotten({ address }: { address?: string }) {
  return (
    <details>
      <summary>Forgot your password?</summary>
      <Form label="Mail me a link" done="If this address has an account, a link is on its way."
        send={(fields) => auth("request-password-reset", { ...fields, redirectTo: "/" })}>{address ? knownEmail(address) : email}</Form>
    </details>
  );
}

export function Login() {
  return (
    <>
      <h1>{document.title}</h1>
      <section>
        <h2>Log in</h2>
        <Form label="Log in" send={(fields) => logIn(fields).then(() => enter(location.hash.slice(1)))}>{email}{loginFields}</Form>
        <Forgotten />
      </section>
      <section>
        <h2>Sign up</h2>
        <Form label="Sign up" done="We have sent you a mail. Open its link to continue." send={(fields) => auth("sign-up/start", fields)}>{email}</Form>
      </section>
    </>
  );
}

/** The one form behind the link of a sign-up or an invitation. */
export function Arrival({ token, link, user }: { token: string; link: Link; user?: Profile }) {
  const { invitation, hasAccount } = link;
  const isLoggedIn = user?.email === link.email;
  async function send(fields: object) {
    if (!hasAccount) await auth("sign-up/finish", { ...fields, token });
    else if (!isLoggedIn) await logIn(fields);
    try {
      if (invitation) await auth("organization/accept-invitation", { invitationId: invitation.id });
    } catch (error) {
      refresh(); // The user is logged in now, so the next try needs no fields.
      throw error;
    }
    enter(invitation?.organizationId);
  }
  return (
    <>
      <h1>{document.title}</h1>
      <section>
        <h2>{invitation ? `Join ${invitation.organizationName}` : "Finish signing up"}</h2>
        <p>{invitation ? `${link.email} is invited as ${roleNames[invitation.role]}.` : `Your address is ${link.email}.`}</p>
        {user && !isLoggedIn && <p>This will replace your login as {user.email}.</p>}
        <Form label={invitation ? "Join" : "Continue"} look="primary" send={send}>
          {knownEmail(link.email)}
          {!isLoggedIn && (hasAccount ? loginFields : <>{ownName()}{newPassword("newPassword")}</>)}
        </Form>
        {!isLoggedIn && hasAccount && <Forgotten address={link.email} />}
      </section>
      {!isLoggedIn && <a href="/">Log in another way</a>}
    </>
  );
}

export function NewPassword({ token, link }: { token: string; link: Link }) {
  async function send(fields: object) {
    await auth("reset-password", { ...fields, token });
    enter();
    notify(`The password of ${link.email} is changed. You can log in with it now.`);
  }
  return (
    <>
      <h1>{document.title}</h1>
      <section>
        <h2>Choose a password</h2>
        <p>This is for the account {link.email}.</p>
        <Form label="Save" send={send}>{knownEmail(link.email)}{newPassword("newPassword")}</Form>
      </section>
      <a href="/">Back</a>
    </>
  );
}

/** For a user whose address only their provider of single sign-on has claimed. */
export function Unconfirmed({ user }: { user: Profile }) {
  return (
    <section>
      <Form label="Confirm your address" look="primary" done="We have sent you a mail. Open its link in this browser."
        send={() => auth("sign-up/start", { email: user.email })}>
        <p>To send and see invitations, show that {user.email} is yours.</p>
      </Form>
    </section>
  );
}

type Session = { id: string; token: string; createdAt: string; ipAddress?: string; userAgent?: string };

/** Shows where the user is logged in, and ends the other sessions. */
function Sessions({ user }: { user: Profile }) {
  const [{ ownId, sessions }, setShown] = useState({ ownId: "", sessions: [] as Session[] });
  async function load() {
    const sessions = await auth<Session[]>("list-sessions");
    setShown({ ownId: (await auth<{ session: Session }>("get-session")).session.id, sessions });
  }
  // After each change of a session, the page gets the user again. It also notices if that was this session.
  useEffect(() => { if (ownId) load().catch(() => {}); }, [user]);
  return (
    <section>
      {!ownId && <Form label="Show your logins" send={load} />}
      {sessions.map(({ id, token, createdAt, ipAddress, userAgent }) => (
        <article key={id}>
          <b>{new Date(createdAt).toLocaleString()} {ipAddress}<small>{userAgent}</small></b>
          {id === ownId ? "This browser" : <Form label="End login" send={() => auth("revoke-session", { token }).then(load)} />}
        </article>
      ))}
      <Form label="End all other logins" done="Your other logins have ended." send={() => auth("revoke-other-sessions", {}).then(load)} />
    </section>
  );
}

export function Account({ user }: { user: Profile }) {
  function changeAddress({ newEmail = "" }: Record<string, string>) {
    return auth("change-email", { newEmail, callbackURL: `/?address=${encodeURIComponent(newEmail.toLowerCase())}` });
  }
  return (
    <details>
      <summary>Your account</summary>
      <Form label="Change name" done="Your name is changed." send={(fields) => auth("update-user", fields).then(refresh)}>{ownName(user.name)}</Form>
      <Form label="Change address" done={`If that address is free, a link is on its way to ${user.email}.`} send={changeAddress}>
        <label>New email <input name="newEmail" type="email" required /></label>
      </Form>
      <Form label="Change password" done="Your password is changed, and your other logins have ended."
        send={(fields) => auth("change-password", fields).then(() => loginChanged(api)).then(refresh)}>
        {knownEmail(user.email)}{password("currentPassword")}{newPassword("newPassword")}
      </Form>
      <Sessions user={user} />
      <Form label="Delete account" look="danger"
        send={(fields) => confirm("Delete your account for good?") &&
          auth("delete-user", fields).then(() => enter()).then(() => notify("Your account is deleted."))}>
        {knownEmail(user.email)}
        <label>Password, if you have one <input name="password" type="password" autoComplete="current-password" /></label>
      </Form>
    </details>
  );
}
