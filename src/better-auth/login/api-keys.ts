/** What a caller with an API key may do in the login. Nothing that it gets there may outlive the key's revocation. */
import type { GenericEndpointContext } from "better-auth";
import type { LoginContext } from "./context.ts";

/** Better Auth's own routes that make, change or show a credential. No option opens them to a key. */
const credentialRoutes: readonly RegExp[] = [
  /^\/(sign-in|sign-up|callback|delete-user|reset-password)(\/|$)/,
  /^\/(request-password-reset|change-password|verify-password|change-email|verify-email)$/,
  /^\/(list|revoke|revoke-other)-sessions?$/,
  /^\/(link-social|unlink-account|list-accounts|account-info|get-access-token|refresh-token)$/,
];
/** The IDs of the plugins whose routes do that. */
const credentialPlugins =
  /^(api-key|admin|two-factor|sso|scim|email-otp|magic-link|phone-number|passkey|siwe|one-tap|one-time-token|multi-session|device-authorization|oauth-provider|jwt)$/;
/** A key reaches only these, /get-session and the option `apiKeyRoutes`. */
const openRoutes = /^\/organization\/(list|list-members|get-organization|get-active-member-role|has-permission)$/;

/** The plugin `apiKey` admits its caller with a session that is not stored. */
export async function hasApiKey({ context }: GenericEndpointContext): Promise<boolean> {
  return Boolean(context.session) && !(await context.internalAdapter.findSession(context.session!.session.token));
}

export async function checkKeyRoute(login: LoginContext, call: GenericEndpointContext): Promise<void> {
  const refusal = (message: string): Error => new login.api.APIError("FORBIDDEN", { code: "NEEDS_LOGIN", message });
  if (touchesCredential(login, call)) throw refusal("An API key cannot make, change or read credentials. Log in.");
  // Without a request, the program itself has chosen the route.
  const isListed = !call.request || openRoutes.test(call.path) || login.options.apiKeyRoutes?.includes(call.path);
  if (!isListed) throw refusal("This route is not open to API keys. Log in.");
}

function touchesCredential(login: LoginContext, { body, context, path, query }: GenericEndpointContext): boolean {
  if (path === "/api-key/get") return query?.["id"] !== context.session!.session.id;
  if (path === "/update-user") return body?.username !== undefined || body?.phoneNumber !== undefined;
  if (!path || path === "/admin/has-permission") return false;
  const plugin = login.options.plugins?.find(({ endpoints = {} }) =>
    Object.values(endpoints).some((each) => each.path === path),
  );
  return credentialPlugins.test(plugin?.id ?? "") || credentialRoutes.some((pattern) => pattern.test(path));
}
