// Configures Better Auth, which serves /auth, and checks each request to /api.
import { setTimeout as delay } from "node:timers/promises";
import { APIError, createAuthMiddleware, getSessionFromCtx, isAPIError } from "better-auth/api";
import { makeSignature } from "better-auth/crypto";
import { betterAuth } from "better-auth/minimal";
import { toNodeHandler } from "better-auth/node";
import { organization } from "better-auth/plugins/organization";
import { memberAc, ownerAc } from "better-auth/plugins/organization/access";
import type { App, AskedMessage, MaceNode } from "maceken";
import { macekenAdapter } from "maceken/better-auth";
import { rights, type default as product } from "./app.ts";
import manifest from "./package.json" with { type: "json" };
import { roles, type Role, type User } from "./user.ts";

export type ProductNode = typeof product extends App<infer Services, any, any, any> ? MaceNode<Services> : never;
type Member = { organizationId: string; userId: string; role: Role };

// Each of these routes is one transaction with its checks, so two admins cannot remove each other.
const atomicRoutes = /\/(organization\/(create|delete|accept-invitation|update-member-role|remove-member|leave)|delete-user)\b/;
// These take half a second, so that their speed does not tell who has an account.
const slowRoutes = /\/(sign-up|request-password-reset)\b/;

const cookieName = manifest.name.replace(/\W/g, "-");
const wrongLogin = "The address or password is wrong. If you have just signed up, open the link in our mail first.";
const isName = (name: unknown) => name === undefined || (typeof name === "string" && /^(?=.*\S).{1,100}$/.test(name));
const refusal = (message: string) => new APIError("BAD_REQUEST", { code: "REFUSED", message });
const membersWith = (fields: Partial<Member>) =>
  ({ model: "member", where: Object.entries(fields).map(([field, value]) => ({ field, value })) });

export async function createLogin(node: () => ProductNode, siteUrl: string, secret: string) {
  const database = macekenAdapter((options) => node().client("logins", options)("main"));
  const mail = (to: { email: string }, text: string) => node().client("mailer").send(to.email, text);
  // The key is a hash, so that the address is not stored.
  const count = async (email: string, step: "take" | "refund" | "clear") =>
    node().client("guesses")(await makeSignature(`guesses ${email.toLowerCase()}`, secret))[step]();
  const guessedAccounts = new WeakMap<object, string>();
  const secure = siteUrl.startsWith("https:");

  const auth = betterAuth({
    database,
    secret,
    appName: manifest.name,
    baseURL: siteUrl,
    trustedOrigins: [siteUrl.replace("//localhost:", "//127.0.0.1:")],
    basePath: "/auth",
    telemetry: { enabled: false },
    onAPIError: { errorURL: "/" },
    rateLimit: { enabled: true, customRules: { "/sign-in/*": { max: 10, window: 30 } } },
    verification: { storeIdentifier: "hashed" },
    advanced: {
      // No other site can set a cookie whose name begins with "__Host-". `useSecureCookies` would add a weaker prefix.
      cookiePrefix: secure ? `__Host-${cookieName}` : cookieName,
      useSecureCookies: false,
      defaultCookieAttributes: { secure },
    },
    emailAndPassword: {
      enabled: true,
      minPasswordLength: 15,
      requireEmailVerification: true,
      revokeSessionsOnPasswordReset: true,
      sendResetPassword: ({ user, url }) => mail(user, `Choose a new password within an hour: ${url}`),
      onPasswordReset: async ({ user }) => { await count(user.email, "clear"); },
      onExistingUserSignUp: ({ user }) => mail(user, `You already have an account. Log in, or reset your password: ${siteUrl}/`),
    },
    emailVerification: {
      sendOnSignIn: true,
      sendVerificationEmail: ({ user, url }) => mail(user, `Only if you have signed up yourself, confirm your address: ${url}`),
    },
    // Invitations trust the address, so an OAuth provider must have confirmed it.
    databaseHooks: { user: { create: { before: async (user, call) => user.emailVerified || call?.path === "/sign-up/email" } } },
    user: { deleteUser: { enabled: true, beforeDelete: refuseLastAdmin } },
    plugins: [
      organization({
        creatorRole: "admin",
        roles: Object.fromEntries(roles.map((role) => [role, role === "admin" ? ownerAc : memberAc])),
        cancelPendingInvitationsOnReInvite: true,
        sendInvitationEmail: (to) =>
          mail(to, `${to.inviter.user.email} invites you to ${to.organization.name}. Log in or sign up with this address: ${siteUrl}/`),
        organizationHooks: {
          async beforeAcceptInvitation({ invitation: { organizationId, inviterId }, user }) {
            if (await roleOf(user.id, organizationId)) throw refusal("You are already a member.");
            if ((await roleOf(inviterId, organizationId)) !== "admin") throw refusal("This invitation is no longer valid.");
          },
        },
      }),
    ],
    hooks: {
      before: createAuthMiddleware(async (call) => {
        const { email, password, currentPassword, role, name } = call.body ?? {};
        if (role !== undefined && !roles.includes(role)) throw refusal("There is no such role.");
        if (![name, call.body?.data?.name].every(isName)) throw refusal("A name has 1 to 100 characters.");
        if (!password && !currentPassword) return;
        const account = call.path === "/sign-in/email" ? email : (await getSessionFromCtx(call))?.user.email;
        if (typeof account !== "string") return;
        if (!(await count(account, "take"))) throw new APIError("TOO_MANY_REQUESTS", { message: "Too many attempts." });
        guessedAccounts.set(call.context, account);
      }),
      after: createAuthMiddleware(async ({ context, headers, path }) => {
        const account = guessedAccounts.get(context);
        if (account === undefined) return;
        if (!isAPIError(context.returned)) return count(account, "refund");
        console.warn(`A login from ${headers?.get("x-forwarded-for")} has failed at ${path}.`);
        // Otherwise, somebody who signs up with an address and then logs in would learn whether it was free.
        if (path === "/sign-in/email" && [401, 403].includes(context.returned.statusCode))
          return Response.json({ code: "INVALID_EMAIL_OR_PASSWORD", message: wrongLogin }, { status: 401 });
      }),
    },
  });
  const { adapter } = await auth.$context;

  async function roleOf(userId: string, organizationId: string): Promise<Role | undefined> {
    return (await adapter.findOne<Member>(membersWith({ userId, organizationId })))?.role;
  }

  async function refuseLastAdmin({ id }: { id: string }): Promise<void> {
    const own = await adapter.findMany<Member>({ ...membersWith({ userId: id, role: "admin" }), limit: Infinity });
    for (const { organizationId } of own)
      if ((await adapter.count(membersWith({ organizationId, role: "admin" }))) === 1)
        throw refusal("You are the only admin of an organisation. Name another admin, or delete it first.");
  }

  async function answer(request: Request): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (atomicRoutes.test(pathname)) return database.atomically(() => auth.handler(request.clone()));
    const [response] = await Promise.all([auth.handler(request), slowRoutes.test(pathname) && delay(500)]);
    return response;
  }

  /** Runs before each message from a browser. */
  async function authenticate({ headers }: Request, { params, kind, service, message }: AskedMessage): Promise<User | Response | undefined> {
    const org = params?.["org"];
    const user = await database.remember(JSON.stringify([org, headers.get("cookie")]), async () => {
      const id = (await auth.api.getSession({ headers, query: { disableRefresh: true } }))?.user.id;
      return id === undefined ? undefined : { id, role: org === undefined ? ("user" as const) : await roleOf(id, org) };
    });
    if (user === undefined) return undefined;
    const { id, role } = user;
    const right = `${kind ?? service}.${message}`;
    // With the service "-", a page only asks who is logged in.
    if (role && (service === "-" || rights[right]?.includes(role))) return { id, role };
    return Response.json({ code: "FORBIDDEN", message: "You may not do this.", details: { right, role } }, { status: 403 });
  }

  return { auth, serve: toNodeHandler(answer), authenticate };
}
