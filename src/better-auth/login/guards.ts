/** The plugin of Better Auth that checks each call: its fields, its caller, and how often a password was guessed. */
import type { BetterAuthOptions, BetterAuthPlugin, GenericEndpointContext, Session } from "better-auth";
import { revokeOnConfirmation, signUpRoutes } from "./addresses.ts";
import { isBanned, type LoginContext } from "./context.ts";
import { hideInvalid, isOwnInvitation, refuseLastAdmin } from "./organizations.ts";
import { outboxTables } from "./outbox.ts";
import { hasApiKey, checkKeyRoute } from "./api-keys.ts";

const maxFieldsLength = 8_192;
/**
 * What a user may change whose address only their provider has claimed. They get no further credential, which would
 * outlast the arrival of the address's owner, and send no mail under that address.
 */
const openToUnconfirmed: readonly RegExp[] = [
  /^\/(sign-|callback\/|sso\/saml2\/|admin\/stop-impersonating)/,
  /^\/(read-link|request-password-reset|reset-password|update-user|delete-user)$/,
  /^\/organization\/(?!invite)/,
];
const routesOfInvitees = /^\/organization\/(list-user-invitations|get-invitation)$/;

/** It has to be the last plugin, so that it sees the callers whom the others admit. */
export function guardPlugin(login: LoginContext): BetterAuthPlugin {
  const { APIError, createAuthMiddleware, isAPIError, setShouldSkipSessionRefresh } = login.api;
  const addedRoutes = login.options.plugins?.flatMap(({ endpoints = {} }) => Object.values(endpoints));
  const addedPaths = new Set(addedRoutes?.map(({ path }) => path));
  /** The account whose guess a request holds. The next try after a conflict takes no second one. */
  const guessed = new WeakMap<object, string>();
  const requestOf = (call: GenericEndpointContext): object => login.request.getStore() ?? call.context;

  const before = createAuthMiddleware(async (call) => {
    // After a write, a transaction could no longer read a large table. So only /get-session renews a session.
    await setShouldSkipSessionRefresh(true);
    if (!addedPaths.has(call.path)) checkFields(login, call);
    // Better Auth would take "__proto__" for a field of its table.
    if (call.query?.["filterField"] in Object.prototype) throw login.refusal("There is no such field.");
    await checkCaller(login, call);
    const isKey = await hasApiKey(call);
    if (isKey) await checkKeyRoute(login, call);
    revokeOnConfirmation(login, call);
    const account = await guessedAccount(login, call);
    if (account !== undefined && !guessed.has(requestOf(call))) {
      if (!(await login.guessesOf(account).take()))
        throw new APIError("TOO_MANY_REQUESTS", { message: "Too many attempts." });
      guessed.set(requestOf(call), account);
    }
    const body = await prepareRoute(login, call);
    // Beside an API key, a cookie must not name another caller behind these checks.
    return { context: { ...(body && { body }), ...(isKey && { headers: new Headers({ cookie: "" }) }) } };
  });

  // Otherwise whoever has one session could keep the tokens of the others.
  const hideTokens = createAuthMiddleware(async ({ context: { returned, session } }) => {
    if (!Array.isArray(returned)) return;
    return returned.map((each) => (each.id === session?.session.id ? each : { ...each, token: each.id }));
  });

  const after = createAuthMiddleware(async (call) => {
    const account = guessed.get(requestOf(call));
    if (account === undefined) return;
    if (isAPIError(call.context.returned))
      return console.warn(`A login from ${call.headers?.get("x-forwarded-for")} has failed at ${call.path}.`);
    guessed.delete(requestOf(call));
    await login.guessesOf(account).refund();
  });

  return {
    id: "maceken",
    init: () => ({ options: { databaseHooks: userHooks(login) } }),
    schema: outboxTables,
    endpoints: signUpRoutes(login),
    hooks: {
      before: [{ matcher: ({ path }) => path !== "/get-session", handler: before }],
      after: [
        { matcher: hasPassword, handler: after },
        { matcher: ({ path }) => path === "/list-sessions", handler: hideTokens },
        {
          matcher: ({ path = "" }) => routesOfInvitees.test(path),
          handler: createAuthMiddleware((call) => hideInvalid(login, call.context.returned)),
        },
      ],
    },
  };
}

function checkFields(login: LoginContext, { path, body }: GenericEndpointContext): void {
  if (JSON.stringify(body ?? {}).length > maxFieldsLength)
    throw new login.api.APIError(413, { code: "TOO_LARGE", message: "This is too long." });
  if (/^\/organization\/.*member/.test(path) && body?.role !== undefined && !login.options.roles.includes(body.role))
    throw login.refusal("There is no such role.");
  for (const name of [body?.name, body?.data?.name])
    if (name !== undefined && (typeof name !== "string" || !/^(?=.*\S).{1,100}$/.test(name)))
      throw login.refusal("A name has 1 to 100 characters.");
}

async function checkCaller(login: LoginContext, call: GenericEndpointContext): Promise<void> {
  const { context, headers, path, request } = call;
  if (context.session && isBanned(context.session.user)) throw new login.api.APIError("UNAUTHORIZED");
  const changesAddress = path === "/verify-email";
  if (!changesAddress && (request?.method !== "POST" || openToUnconfirmed.some((pattern) => pattern.test(path))))
    return;
  const user = context.session?.user ?? (await login.userWith(headers));
  // Otherwise the reader of the link would give their address to a stranger's account. Better Auth compares the users.
  if (changesAddress && user === undefined) throw call.redirect("/?error=LOG_IN_FIRST");
  if (user?.emailVerified === false) throw login.refusal("Confirm your address first.", "EMAIL_NOT_VERIFIED");
}

/** Applies the rules of single routes. Returns the fields that replace those of the request. */
async function prepareRoute(login: LoginContext, call: GenericEndpointContext): Promise<object | undefined> {
  const { body, context, headers, path } = call;
  // The store ends all sessions anyway. With this field, the caller gets a new one.
  if (path === "/change-password") return { revokeOtherSessions: true };
  if (path === "/revoke-other-sessions") await revokeOtherSessions(login, call);
  // A resent invitation would keep its first sender, and die with their role.
  if (path === "/organization/invite-member" && body?.resend) return { resend: await isOwnInvitation(login, call) };
  // Without tokens, the list needs no recent login.
  if (path === "/list-sessions") context.sessionConfig = { ...context.sessionConfig, freshAge: 0 };
  if (path === "/revoke-session" && typeof body?.token === "string")
    return { token: (await login.find<Session>("session", { id: body.token }))?.token ?? body.token };
  // A `token` comes from a mail, for which the caller has given the password.
  if (path === "/delete-user" && !body?.password && !body?.token) {
    const user = await login.userWith(headers);
    const accounts = user ? await context.internalAdapter.findAccounts(user.id) : [];
    if (accounts.some(({ password }) => password)) throw login.refusal("Enter your password.", "PASSWORD_REQUIRED");
  }
  return undefined;
}

/** The passwords that an operator sets are no guesses. */
function hasPassword({ body, path }: { body?: GenericEndpointContext["body"]; path?: string | undefined }): boolean {
  return Boolean(body?.password || body?.currentPassword) && !path?.startsWith("/admin/");
}

async function guessedAccount(login: LoginContext, call: GenericEndpointContext): Promise<string | undefined> {
  const { body, context, headers, path } = call;
  if (!hasPassword(call)) return undefined;
  // Routes like /sign-in/email and /sign-in/phone-number are named after their field, which is in camel case.
  const field = /^\/sign-in\/(.+)/.exec(path)?.[1]?.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  if (field !== undefined) return typeof body[field] === "string" ? body[field] : undefined;
  return (context.session?.user ?? (await login.userWith(headers)))?.email;
}

/** Better Auth would delete only the oldest ones, with two queries for each, which is too slow in a transaction. */
async function revokeOtherSessions(login: LoginContext, { headers, context }: GenericEndpointContext): Promise<void> {
  const own = headers && (await login.auth.api.getSession({ headers }))?.session;
  if (own === undefined) return;
  const isOther = { field: "id", operator: "ne", value: own.id } as const;
  await context.adapter.deleteMany({ model: "session", where: [{ field: "userId", value: own.userId }, isOther] });
}

function userHooks(login: LoginContext): BetterAuthOptions["databaseHooks"] {
  return {
    user: {
      create: {
        async before({ emailVerified }, call) {
          // An operator vouches for the address. A provider of OAuth says whether it does, but one of SSO cannot.
          if (call?.path === "/admin/create-user") return { data: { emailVerified: emailVerified ?? true } };
          return emailVerified || !/^\/(callback\/|sign-in\/social)/.test(call?.path ?? "");
        },
      },
      delete: {
        async before({ id }) {
          await refuseLastAdmin(login, id);
          // The provider would go with this account, and lock out all its users.
          if (login.internals.hasPlugin("sso") && (await login.find("ssoProvider", { userId: id })))
            throw login.refusal("This account has registered a provider of single sign-on. Delete that first.");
        },
      },
    },
  };
}
