/** `tenantLogin`, which puts Better Auth together with the rules on which the security of a product depends. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Auth, BetterAuthPlugin } from "better-auth";
import type { DefaultOrganizationPlugin, OrganizationOptions } from "better-auth/plugins/organization";
import { type AskedMessage, MaceKenError, type OptionType, validateOptions } from "maceken";
import { addressOptions } from "./addresses.ts";
import { LoginContext, loginError, isBanned } from "./context.ts";
import { guardPlugin } from "./guards.ts";
import { mergeOptions, siteOptions, type TenantLoginOptions } from "./options.ts";
import { organizationOptions } from "./organizations.ts";
import { watchOutbox } from "./outbox.ts";
import { withAddressLimits, withKeyPeriods, withRetryAfter } from "./rate-limits.ts";
import { answerLogin, transact } from "./serving.ts";

/**
 * A caller whom `tenantLogin` has admitted. Outside of an organisation, the role is "user".
 * @group Supporting types
 */
export type TenantUser<Role extends string = string> = { id: string; role: Role | "user" };

/**
 * What `tenantLogin` returns.
 * @group Supporting types
 */
export interface TenantLogin<Role extends string = string, Plugin extends BetterAuthPlugin = never> {
  /** Better Auth itself. Give it no requests, and put the calls of its `api` that write into `atomically`. */
  readonly auth: Auth<{ plugins: (Plugin | DefaultOrganizationPlugin<OrganizationOptions>)[] }>;
  /** Makes `work` one transaction, as in `MaceKenAdapter`. The mails of the login follow its commit. */
  atomically<T>(work: () => Promise<T>): Promise<T>;
  /** Answers a request below /auth/. The rate limit goes by the last address in X-Forwarded-For. */
  serve(request: IncomingMessage, response: ServerResponse): void;
  /** For `app.http`: admits a message if `rights` has the caller's role in the path's `:org`. */
  authenticate(request: Request, asked: AskedMessage): Promise<TenantUser<Role> | Response | undefined>;
  /** For the program's own routes: returns the caller, or undefined unless they are logged in and a member of `org`. */
  userOf(request: Request | IncomingMessage, org?: string): Promise<TenantUser<Role> | undefined>;
}

/**
 * Starts the login of a product whose tenants are organisations: sign-up by a mailed link, invitations, roles and
 * limits on guessing. Each of its requests is one transaction. Errors: MK_USAGE.
 * @example
 * async function start(options: TenantLoginOptions) {
 *   const { authenticate } = await tenantLogin(options);
 *   return app({ version: 1 }).http({ authenticate });
 * }
 */
export async function tenantLogin<Role extends string, Plugins extends readonly BetterAuthPlugin[] = []>(
  options: TenantLoginOptions<Role, Plugins>,
): Promise<TenantLogin<Role, Plugins[number]>> {
  checkLoginOptions(options);
  // These take long to load, and an app that only declares the store needs none of them.
  const { betterAuth } = await import("better-auth/minimal");
  const { fromNodeHeaders, toNodeHandler } = await import("better-auth/node");
  const { organization } = await import("better-auth/plugins/organization");
  const api = { ...(await import("better-auth/api")), ...(await import("better-auth/cookies")) };

  const login = new LoginContext({ ...options, siteUrl: new URL(options.siteUrl).origin }, api);
  const organizations = organization(mergeOptions(await organizationOptions(login), options.organization));
  const plugins = [organizations, ...(options.plugins ?? []), guardPlugin(login)] as BetterAuthPlugin[];
  const database = (given: Auth["options"]) => withKeyPeriods(login.database(given));
  const rules = { ...siteOptions(login.options), ...addressOptions(login), database, plugins };
  login.auth = betterAuth(withAddressLimits(login, mergeOptions<Auth["options"]>(rules, options.betterAuth)));
  login.internals = await login.auth.$context;
  watchOutbox(login);
  const answer = toNodeHandler((request) => answerLogin(login, request));

  return {
    auth: login.auth as never,
    atomically: (work) => transact(login, work),
    serve(request, response) {
      const { headers, socket } = request;
      // The proxy has added the last address. A client can invent the others.
      const addresses = String(headers["x-forwarded-for"] ?? socket.remoteAddress).split(",");
      headers["x-forwarded-for"] = addresses.at(-1)!.trim();
      // `answerLogin` never throws, so this is a method or a host that no `Request` can have.
      answer(request, response).catch(() =>
        response.headersSent ? response.destroy() : response.writeHead(400).end(),
      );
    },
    async authenticate(request, { params, kind, service, message }) {
      const caller = await findCaller(login, request, params?.["org"]);
      if (caller === undefined || caller instanceof Response) return caller;
      const role = caller.role as Role | undefined;
      const right = `${kind ?? service}.${message}`;
      // With the service "-", a page only asks who is logged in.
      if (role && (service === "-" || options.rights[right]?.includes(role))) return { id: caller.id, role };
      return loginError(403, "FORBIDDEN", "You may not do this.", { right, role });
    },
    async userOf({ method, headers: given }, org) {
      const headers = given instanceof Headers ? given : fromNodeHeaders(given);
      const caller = await findCaller(login, { method, headers }, org);
      return caller instanceof Response || !caller?.role ? undefined : { id: caller.id, role: caller.role as Role };
    },
  };
}

/** The members of `betterAuth` and `organization` pass through to Better Auth. */
const loginOptionTypes: Readonly<Record<keyof TenantLoginOptions, OptionType>> = {
  name: "a string",
  siteUrl: "a string",
  secret: "a string",
  store: "a function",
  guesses: "a function",
  roles: "a list of strings",
  rights: "an object",
  sendMail: "a function",
  expireUnused: "a boolean",
  plugins: "a list",
  apiKeyRoutes: "a list of strings",
  betterAuth: "an object",
  organization: "an object",
};

function checkLoginOptions(options: TenantLoginOptions): void {
  validateOptions("tenantLogin", options, loginOptionTypes);
  const { name, siteUrl, secret, roles, rights, plugins, store, guesses, sendMail } = { ...options };
  const needs: Record<string, boolean> = {
    "a `name` and `rights`": name !== undefined && rights !== undefined,
    "the functions `store`, `guesses` and `sendMail`": [store, guesses, sendMail].every(Boolean),
    "a `siteUrl` that begins with http:// or https://": /^https?:\/\//.test(siteUrl) && URL.canParse(siteUrl),
    "a `secret` of at least 32 characters": secret?.length >= 32,
    '`roles` with "admin", and without "user"': roles?.includes("admin") && !roles.includes("user"),
    "the option `organization` instead of that plugin": !plugins?.some(({ id }) => id === "organization"),
  };
  for (const [need, isMet] of Object.entries(needs))
    if (!isMet) throw new MaceKenError("MK_USAGE", `tenantLogin needs ${need}`, { remedy: "Correct its options." });
}

// Finds out who sends a request to the program, and with which role.

/**
 * A plugin may take any header as a credential, so a remembered login is keyed by all headers that Better Auth gets.
 * It does not get these, which differ between the requests of one client.
 */
const varyingHeaders: readonly RegExp[] = [
  /^(accept|content-|if-|sec-|maceken-)/,
  /^(idempotency-key|last-event-id|referer|priority)$/,
  /trace|request-(id|start)|^(x-b3-|baggage|cf-ray)/,
];

interface LoginCaller {
  readonly id: string;
  /** Undefined if the user is no member of the organisation. */
  readonly role: string | undefined;
}

/** Returns undefined without a valid login, and a Response if the request is refused for another reason. */
async function findCaller(
  login: LoginContext,
  { method, headers }: { readonly method: string | undefined; readonly headers: Headers },
  org: string | undefined,
): Promise<LoginCaller | Response | undefined> {
  // Other sites may link to this one, but must not act with the user's cookie.
  const isLink = method === "GET" && headers.get("sec-fetch-dest") === "document";
  if (headers.get("sec-fetch-site")?.includes("-site") && !isLink)
    return loginError(403, "FORBIDDEN", "Other sites may not do this.");
  const credentials = [...headers].filter(([name]) => !varyingHeaders.some((pattern) => pattern.test(name)));
  const lookUp = async (): Promise<LoginCaller | undefined> => {
    const user = await login.userWith(new Headers(credentials));
    if (user === undefined || isBanned(user)) return undefined;
    return { id: user.id, role: org === undefined ? "user" : await login.roleOf(user.id, org) };
  };
  // Plugins refuse a wrong credential by throwing.
  const refusal = (error: unknown): Response | undefined => {
    if (!login.api.isAPIError(error) || error.statusCode >= 500) throw error;
    return error.statusCode === 429 ? loginError(429, "TOO_MANY_REQUESTS", error.message) : undefined;
  };
  return withRetryAfter(() => login.database.remember(JSON.stringify([org, credentials]), lookUp).catch(refusal));
}
