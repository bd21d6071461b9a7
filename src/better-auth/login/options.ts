/** What a product chooses about its login, and the options of Better Auth that follow from it. */
import type { BetterAuthOptions, BetterAuthPlugin } from "better-auth";
import type { OrganizationOptions } from "better-auth/plugins/organization";
import type { Client } from "maceken";
import type { LoginsClient } from "../adapter/adapter.ts";
import type { LoginGuesses } from "../store/login-guesses.ts";

/**
 * A mail that `tenantLogin` wants sent. Its `url` can open an account, so show it to nobody but the recipient.
 * @group Supporting types
 */
export type LoginMail = MailContent & { readonly idempotencyKey: string };

export type MailContent = { readonly to: string; readonly url: string } & (
  | { readonly kind: "signUp" | "hasAccount" | "resetPassword" | "confirmAddress" }
  | { readonly kind: "changeAddress"; readonly newAddress: string }
  | { readonly kind: "invitation"; readonly inviter: string; readonly organization: string }
);

/**
 * The options of `tenantLogin`.
 * @group Supporting types
 */
export interface TenantLoginOptions<
  Role extends string = string,
  Plugins extends readonly BetterAuthPlugin[] = readonly BetterAuthPlugin[],
> {
  /** The product's name, with which the names of the cookies begin. */
  readonly name: string;
  /** The origin that users open. Mailed links lead to its front page. */
  readonly siteUrl: string;
  /** At least 32 random characters. */
  readonly secret: string;
  /** Returns the client of a key of `TenantLogins`. */
  readonly store: LoginsClient;
  /** Returns the client of a key of `LoginGuesses`. */
  readonly guesses: (account: string) => Pick<Client<LoginGuesses>, "take" | "refund" | "clear">;
  /** The roles in an organisation. One must be "admin", which manages the members. */
  readonly roles: readonly Role[];
  /** The roles that may send each message, by names like "orgs.add". Without an `:org`, the role is "user". */
  readonly rights: Readonly<Record<string, readonly (NoInfer<Role> | "user")[]>>;
  /** Is called after the request's commit, and again after a crash or a failure, so pass on the mail's `idempotencyKey`. */
  readonly sendMail: (mail: LoginMail) => PromiseLike<unknown>;
  /** See `MaceKenAdapterOptions`. */
  readonly expireUnused?: boolean | undefined;
  /** Plugins of Better Auth, besides `organization`. */
  readonly plugins?: Plugins | undefined;
  /** Further routes that an API key may use, such as "/organization/invite-member". Those of credentials stay closed. */
  readonly apiKeyRoutes?: readonly string[] | undefined;
  /** Further options of Better Auth. Values replace those of `tenantLogin`, but arrays and hooks are added to them. */
  readonly betterAuth?: Omit<BetterAuthOptions, "database" | "plugins"> | undefined;
  /** Further options of the plugin `organization`, which are added in the same way. A role is replaced whole. */
  readonly organization?: OrganizationOptions | undefined;
}

export function siteOptions({ name, siteUrl, secret }: TenantLoginOptions): BetterAuthOptions {
  const secure = siteUrl.startsWith("https:");
  const cookieName = name.replace(/\W/g, "-");
  return {
    secret,
    appName: name,
    baseURL: siteUrl,
    basePath: "/auth",
    trustedOrigins: [siteUrl.replace("//localhost:", "//127.0.0.1:")],
    telemetry: { enabled: false },
    // Otherwise Better Auth would log each conflict as an error, and hide the message of a Rejection.
    onAPIError: { errorURL: "/", throw: true },
    rateLimit: { enabled: true, customRules: { "/sign-in/*": { max: 10, window: 30 } } },
    // The store deletes expired tokens itself. Inside a transaction, that would only cause conflicts.
    verification: { storeIdentifier: "hashed", disableCleanup: true },
    advanced: {
      // No other site can set a cookie whose name begins with "__Host-". `useSecureCookies` would add a weaker prefix.
      cookiePrefix: secure ? `__Host-${cookieName}` : cookieName,
      useSecureCookies: false,
      defaultCookieAttributes: { secure },
      database: { defaultFindManyLimit: 1_000 },
    },
  };
}

/** Merges objects deeply, joins arrays and chains hooks, so that an added option removes no rule by accident. */
export function mergeOptions<T>(base: T, added: T | undefined): T {
  if (Array.isArray(base) && Array.isArray(added)) return [...base, ...added] as T;
  if (typeof base === "function" && typeof added === "function")
    return (async (...args: unknown[]) => {
      await base(...args);
      return added(...args);
    }) as T;
  if (typeof base !== "object" || typeof added !== "object" || base === null || added === null) return added ?? base;
  // A role is one value: its `authorize` is no hook, and has to answer synchronously.
  if ("authorize" in added) return added;
  const merged = { ...base } as T;
  for (const name of Object.keys(added) as (keyof T)[])
    merged[name] = mergeOptions((base as T)[name], (added as T)[name]);
  return merged;
}
