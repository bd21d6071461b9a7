/** What a caller with an API key may do in the login. Nothing that it gets there may outlive the key's revocation. */
import type { GenericEndpointContext } from "better-auth";
import type { LoginContext } from "./context.ts";

/** The routes of Better Auth and its plugins that make, change or show a credential. No option opens them to a key. */
const credentialRoutes: readonly RegExp[] = [
  /^\/(sign-in|sign-up|callback|api-key|two-factor|sso|admin(?!\/has-permission))(\/|$)/,
  /^\/(email-otp|magic-link|phone-number|passkey|siwe|one-tap|one-time-token|multi-session|device|oauth2|mcp|token)(\/|$)/,
  /^\/(list|revoke|revoke-other)-sessions?$/,
  /^\/((request-password|forget|reset|change|verify)-(reset|password|email)|delete-user)(\/|$)/,
  /^\/(link-social|unlink-account|list-accounts|account-info|get-access-token|refresh-token)$/,
];
/** From `defaults: "0.9"` on, a key reaches only these, /get-session and the option `apiKeyRoutes`. */
const openRoutes = /^\/organization\/(list|list-members|get-organization|get-active-member-role|has-permission)$/;

/** The plugin `apiKey` admits its caller with a session that is not stored. */
export async function hasApiKey({ context }: GenericEndpointContext): Promise<boolean> {
  return Boolean(context.session) && !(await context.internalAdapter.findSession(context.session!.session.token));
}

export async function checkKeyRoute(login: LoginContext, call: GenericEndpointContext): Promise<void> {
  const refusal = (message: string): Error => new login.api.APIError("FORBIDDEN", { code: "NEEDS_LOGIN", message });
  if (touchesCredential(call)) throw refusal("An API key cannot make, change or read credentials. Log in.");
  // Without a request, the program itself has chosen the route.
  const isListed = !call.request || openRoutes.test(call.path) || login.options.apiKeyRoutes?.includes(call.path);
  if (!isListed && (await login.isStrict())) throw refusal("This route is not open to API keys. Log in.");
}

function touchesCredential({ body, context, path, query }: GenericEndpointContext): boolean {
  if (path === "/api-key/get") return query?.["id"] !== context.session!.session.id;
  if (path === "/update-user") return body?.username !== undefined || body?.phoneNumber !== undefined;
  return credentialRoutes.some((pattern) => pattern.test(path));
}
