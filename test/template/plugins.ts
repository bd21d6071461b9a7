/** Adds the plugins of docs/recipes/product-login.md to a project, and plays their flows against login-mocks.ts. */
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { buildPage, edit, followSection } from "../docs/product-project.ts";
import type { Answer, Site, Visitor } from "./site.ts";

const packages = [
  "better-auth@1.7.30",
  "@better-auth/api-key@1.7.29",
  "@better-auth/sso@1.7.27",
  "@better-auth/stripe@1.7.6",
  "stripe@23.4.0",
];
const recipe = "docs/recipes/product-login.md";

/** The project finds the packages in its parent folder. */
export function installPlugins(project: string): void {
  const flags = ["--legacy-peer-deps", "--ignore-scripts", "--no-audit"];
  execFileSync("npm", ["install", ...flags, ...packages], { cwd: dirname(project) });
  for (const name of ["better-auth", "zod"]) rmSync(join(project, "node_modules", name));
}

export function addSso(project: string, issuer: string): void {
  followSection(project, recipe, "Your customers' single sign-on");
  edit(project, "login.ts", "plugins: [", `betterAuth: { trustedOrigins: ["${issuer}"] }, plugins: [`);
  buildPage(project);
}

export function addPlugins({ project, env }: Site, issuer: string, stripePort: number): void {
  for (const heading of ["Tokens and API keys", "Operators", "Subscriptions"]) followSection(project, recipe, heading);
  addSso(project, issuer);
  const mock = `{ host: "127.0.0.1", port: ${stripePort}, protocol: "http", telemetry: false }`;
  edit(project, "login.ts", 'KEY"]!', `KEY"]!, ${mock}`);
  Object.assign(env, { STRIPE_KEY: "key", STRIPE_WEBHOOK_SECRET: "secret" });
}

/** The fields of /sso/register. */
export function oidcProvider(providerId: string, issuer: string): object {
  const oidcConfig = {
    clientId: "a",
    clientSecret: "b",
    skipDiscovery: true,
    authorizationEndpoint: `${issuer}/authorize`,
    tokenEndpoint: `${issuer}/token`,
    userInfoEndpoint: `${issuer}/user`,
    jwksEndpoint: `${issuer}/keys`,
  };
  return { providerId, issuer, domain: "example.com", oidcConfig };
}

export async function startSso(user: Visitor, providerId: string): Promise<{ url: URL; cookie: string }> {
  const { body, headers } = await user.ask("/auth/sign-in/sso", { providerId, callbackURL: "/" });
  const cookies = headers.getSetCookie().map((each) => each.split(";")[0]);
  return { url: new URL(body.url), cookie: cookies.join("; ") };
}

/** Visits the provider, and returns the request with which the user comes back. */
export async function visitProvider(user: Visitor, providerId: string): Promise<() => Promise<Answer>> {
  const { url, cookie } = await startSso(user, providerId);
  await (await fetch(url)).text();
  const query = `code=${user.email}&state=${url.searchParams.get("state")}`;
  return () => user.ask(`/auth/sso/callback/${providerId}?${query}`, undefined, { cookie });
}

export function sendStripeEvent(sender: Visitor, type: string, object: object, secret = "secret"): Promise<Answer> {
  const event = { object: "event", type, data: { object } };
  const time = Math.floor(Date.now() / 1_000);
  const signature = createHmac("sha256", secret)
    .update(`${time}.${JSON.stringify(event)}`)
    .digest("hex");
  return sender.ask("/auth/stripe/webhook", event, { "stripe-signature": `t=${time},v1=${signature}` });
}
