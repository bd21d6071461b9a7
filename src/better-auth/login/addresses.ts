/**
 * How users prove their address. Nobody chooses a password before that proof, and merely opening a link proves nothing,
 * because a stranger can have it sent.
 */
import { randomBytes } from "node:crypto";
import type { BetterAuthOptions, BetterAuthPlugin, GenericEndpointContext, User } from "better-auth";
import { invalidLink, type LoginContext } from "./context.ts";
import { readInvitation } from "./organizations.ts";
import { postMail } from "./outbox.ts";

const signUpLinkMs = 3_600_000;

export function addressOptions(login: LoginContext): BetterAuthOptions {
  return {
    disabledPaths: ["/sign-up/email", "/send-verification-email"],
    emailAndPassword: {
      enabled: true,
      minPasswordLength: 15,
      requireEmailVerification: true,
      revokeSessionsOnPasswordReset: true,
      sendResetPassword: ({ user, url }) =>
        user.emailVerified
          ? postMail(login, { kind: "resetPassword", to: user.email, url })
          : mailSignUp(login, user.email),
      onPasswordReset: ({ user }) => login.guessesOf(user.email).clear(),
    },
    emailVerification: {
      sendOnSignUp: false,
      sendVerificationEmail: ({ user, url }) =>
        user.emailVerified
          ? postMail(login, { kind: "confirmAddress", to: user.email, url })
          : mailSignUp(login, user.email),
      // This refuses /verify-email for a first address, and the routes of `emailOTP` that confirm or change one.
      beforeEmailVerification: () => Promise.reject(invalidLink(login)),
    },
    user: {
      deleteUser: { enabled: true },
      changeEmail: {
        enabled: true,
        sendChangeEmailConfirmation: ({ user, newEmail, url }) =>
          postMail(login, { kind: "changeAddress", to: user.email, newAddress: newEmail, url }),
      },
    },
  };
}

export function signUpRoutes(login: LoginContext): NonNullable<BetterAuthPlugin["endpoints"]> {
  const { createAuthEndpoint, formCsrfMiddleware, requestPasswordReset } = login.api;
  const post = { method: "POST" as const, use: [formCsrfMiddleware] };
  const withAddress = { ...post, body: requestPasswordReset.options.body };
  return {
    startSignUp: createAuthEndpoint("/sign-up/start", withAddress, async ({ body, context }) => {
      if (context.options.emailAndPassword?.disableSignUp) throw login.refusal("You need an invitation.");
      await mailSignUp(login, body.email.toLowerCase());
      return { status: true };
    }),
    readLink: createAuthEndpoint("/read-link", { ...post, method: ["GET", "POST"] }, async ({ body, query }) => {
      const link = await readLink(login, (body ?? query)?.token, true);
      return { ...link, hasAccount: (await userAt(login, link.email))?.emailVerified === true };
    }),
    finishSignUp: createAuthEndpoint("/sign-up/finish", post, async (call) => {
      const { email } = await readLink(login, call.body?.token);
      const user = await userAt(login, email);
      // A link must not bypass the password and the second factor of an account.
      if (user?.emailVerified) throw login.refusal("You already have an account. Log in.", "HAS_ACCOUNT");
      const session = await login.api.getSessionFromCtx(call);
      if (user === null || session?.user.id !== user.id) await openAccount(login, call, email, user);
      else await call.context.internalAdapter.updateUser(user.id, { emailVerified: true });
      return { status: true };
    }),
  };
}

/**
 * If this call confirms an account to which its caller is not logged in, the earlier credentials of that account go. A
 * database hook could not do that, because it does not get the user as they were before the update.
 */
export function revokeOnConfirmation(login: LoginContext, call: GenericEndpointContext): void {
  const { body, context, headers, params, path } = call;
  const records = context.internalAdapter;
  const updateUser: typeof records.updateUser = async (id, fields) => {
    const confirms = fields["emailVerified"] && !(await records.findUserById(id))?.emailVerified;
    if (confirms && (await login.userWith(headers))?.id !== id) {
      // The password that the caller has just set stays, and so does the provider that vouches for the address.
      const provider = params?.["id"] ?? params?.["providerId"] ?? body?.provider;
      const kept = path?.endsWith("/reset-password") ? "credential" : provider;
      for (const account of await records.findAccounts(id))
        if (account.providerId !== kept) await records.deleteAccount(account.id);
      await records.deleteUserSessions(id);
    }
    return records.updateUser(id, fields);
  };
  // Each call has its own copy of the context.
  context.internalAdapter = { ...records, updateUser };
}

async function mailSignUp(login: LoginContext, email: string): Promise<void> {
  // The token is stored in any case, so that the time of the answer does not tell who has an account.
  const token = randomBytes(24).toString("hex");
  const record = { identifier: `sign-up:${token}`, value: email, expiresAt: new Date(Date.now() + signUpLinkMs) };
  await login.internals.internalAdapter.createVerificationValue(record);
  const url = `${login.options.siteUrl}/`;
  if ((await userAt(login, email))?.emailVerified) await postMail(login, { kind: "hasAccount", to: email, url });
  else await postMail(login, { kind: "signUp", to: email, url: `${url}?link=${token}` });
}

async function tokenValue(login: LoginContext, kind: string, token: string): Promise<string | undefined> {
  const record = await login.internals.internalAdapter.findVerificationValue(`${kind}:${token}`);
  return record === null || record.expiresAt < new Date() ? undefined : record.value;
}

/** Only the token of an invitation has a dot. That of a new password is described, but opens no account here. */
async function readLink(login: LoginContext, token: unknown, takesReset = false): Promise<{ email: string }> {
  if (typeof token !== "string") throw invalidLink(login);
  if (token.includes(".")) return readInvitation(login, token);
  const userId = takesReset && (await tokenValue(login, "reset-password", token));
  const email = userId
    ? (await login.find<User>("user", { id: userId }))?.email
    : await tokenValue(login, "sign-up", token);
  if (email === undefined) throw invalidLink(login);
  return { email };
}

/** Gives the reader of a link a password and a session. Whoever has made an `unconfirmed` account loses it. */
async function openAccount(
  login: LoginContext,
  call: GenericEndpointContext,
  email: string,
  unconfirmed: User | null,
): Promise<void> {
  const { internalAdapter: records, password } = call.context;
  const { minPasswordLength: min, maxPasswordLength: max } = password.config;
  const { name, newPassword } = call.body;
  if (typeof name !== "string") throw login.refusal("Enter your name.");
  if (typeof newPassword !== "string" || newPassword.length < min || newPassword.length > max)
    throw login.refusal(`A password has ${min} to ${max} characters.`);
  const hash = await password.hash(newPassword);
  const fields = { email, name, emailVerified: true };
  const user = await (unconfirmed
    ? records.updateUser(unconfirmed.id, fields)
    : records.createUser(fields, { method: "email-password" }));
  if (!user) throw login.refusal("You cannot sign up with this address.");
  await records.linkAccount({ userId: user.id, providerId: "credential", accountId: user.id, password: hash });
  await login.api.setSessionCookie(call, { session: await records.createSession(user.id), user });
}

function userAt(login: LoginContext, email: string): Promise<User | null> {
  return login.find<User>("user", { email });
}
