// The forms for logging in, and for a user's own account.
import { loginChanged } from "maceken/browser";
import { api, auth, Form, refresh } from "./client.tsx";

const email = <label>Email <input name="email" type="email" autoComplete="username" required /></label>;
const password = (name: string) =>
  <label>Password <input name={name} type="password" autoComplete="current-password" required /></label>;
const newPassword = (name: string) =>
  <label>New password <input name={name} type="password" autoComplete="new-password" placeholder="15+ characters" minLength={15} required /></label>;

/** Calls a route that begins or ends a login. */
export async function changeLogin(route: string, fields: object) {
  await auth(route, fields);
  history.replaceState(null, "", `/${location.hash}`);
  loginChanged(api);
  refresh();
}

export function Login({ query }: { query: URLSearchParams }) {
  const callbackURL = "/?confirmed=yes";
  return (
    <>
      <h1>{document.title}</h1>
      {query.has("error") && <p role="alert">That has not worked, or the link has expired. Try again.</p>}
      {query.has("confirmed") && !query.has("error") && <p role="status">Your address is confirmed. You can log in now.</p>}
      {query.has("reset") && <p role="status">Your password is changed. You can log in now.</p>}
      <section>
        <h2>Log in</h2>
        <Form label="Log in" send={(fields) => changeLogin("sign-in/email", { ...fields, callbackURL })}>{email}{password("password")}</Form>
        <details>
          <summary>Forgot your password?</summary>
          <Form label="Mail me a link" done="If this address has an account, a link is on its way."
            send={(fields) => auth("request-password-reset", { ...fields, redirectTo: "/" })}>{email}</Form>
        </details>
      </section>
      <section>
        <h2>Sign up</h2>
        <Form label="Sign up" done="We have sent you a mail. Open its link to continue." send={(fields) => auth("sign-up/email", { ...fields, callbackURL })}>
          <label>Name <input name="name" autoComplete="name" required maxLength={100} /></label>{email}{newPassword("password")}
        </Form>
      </section>
    </>
  );
}

export function NewPassword({ token }: { token: string }) {
  async function send(fields: object) {
    await auth("reset-password", { ...fields, token });
    location.replace("/?reset");
  }
  return (
    <section>
      <h2>Choose a password</h2>
      <Form label="Save" send={send}>{newPassword("newPassword")}</Form>
      <a href="/">Back</a>
    </section>
  );
}

export function Account({ address }: { address: string }) {
  const forPasswordManagers = <input hidden readOnly autoComplete="username" value={address} />;
  return (
    <details>
      <summary>Your account</summary>
      <Form label="Change password" done="Your password is changed, and your other logins have ended."
        send={(fields) => auth("change-password", { ...fields, revokeOtherSessions: true })}>
        {forPasswordManagers}{password("currentPassword")}{newPassword("newPassword")}
      </Form>
      <Form label="Delete account" send={(fields) => confirm("Delete your account for good?") && changeLogin("delete-user", fields)}>
        {forPasswordManagers}{password("password")}
      </Form>
    </details>
  );
}
