/**
 * `maceken/better-auth`: stores the users, sessions and organisations of Better Auth in the node. It needs the package
 * `better-auth`, and throws MK_PACKAGE_MISSING when it is loaded beside a version that does not fit.
 */
import { requireSupportedVersion } from "./version-check.ts";

export { type LoginsClient, macekenAdapter, type MaceKenAdapter } from "./adapter/adapter.ts";
export type { LoginMail, TenantLoginOptions } from "./login/options.ts";
export { tenantLogin, type TenantLogin, type TenantUser } from "./login/tenant-login.ts";
export type { MaceKenAdapterOptions } from "./adapter/schema.ts";
export type { LoginChange, LoginRecord } from "./steps/steps.ts";
export { LoginGuesses } from "./store/login-guesses.ts";
export { LoginRow } from "./store/login-row.ts";
export { Logins } from "./store/logins.ts";
export { TenantLogins, type TenantMember } from "./store/tenant-logins.ts";

requireSupportedVersion();
