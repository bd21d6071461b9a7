/**
 * Goal: on every route of every plugin in docs/recipes/product-login.md, an API key reaches no credential, and bad input
 * gets no 503. Method: a new project's real server lists its routes, so a new one fails here until it is classified.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { buildPage, edit, followSection, productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { startProvider, startStripe } from "./login-mocks.ts";
import { addPlugins, installPlugins } from "./plugins.ts";
import { type Answer, Site, Visitor } from "./site.ts";

const [port, providerPort, stripePort] = await freePorts(3);
const site = new Site(productProject(scratchDirectory("product-routes")), port!);
const issuer = `http://127.0.0.1:${providerPort}`;
const mocks = [startProvider(providerPort!, []), startStripe(stripePort!)];
const nobody = new Visitor(site, "nobody");
/** She is an operator and an admin, so no route refuses her key for lack of a role. */
let ann: Visitor;
let routes: [method: string, path: string][];

before(async () => {
  const { project } = site;
  installPlugins(project);
  await site.start();
  ann = await site.user("ann");
  for (const heading of ["OAuth", "A second factor"]) followSection(project, "docs/recipes/product-login.md", heading);
  addPlugins(site, issuer, stripePort!);
  edit(
    project,
    "login.ts",
    "import { roles }",
    'import { emailOTP, magicLink } from "better-auth/plugins"; import { roles }',
  );
  const mailers = "emailOTP({ async sendVerificationOTP() {} }), magicLink({ sendMagicLink() {} }),";
  edit(
    project,
    "login.ts",
    "plugins: [",
    `apiKeyRoutes: ["/organization/update", "/api-key/create"], plugins: [${mailers}`,
  );
  const listing = `if (path === "/routes") return response.end(JSON.stringify(Object.values(login.auth.api)
    .filter(({ path }) => path).flatMap(({ path, options }) => [options.method].flat().map((method) => [method, path]))));
    if (path === "/slow-key") return login.auth.api.createApiKey({ body: {
      userId: process.env["OPERATORS"], rateLimitMax: 4, rateLimitTimeWindow: 4_000 } }).then((key) => response.end(JSON.stringify(key)));`;
  edit(project, "server.ts", "const file =", `${listing} const file =`);
  buildPage(project);
  const provider = { SSO_URL: `${issuer}/.well-known/openid-configuration`, SSO_ID: "a", SSO_SECRET: "b" };
  Object.assign(site.env, provider, { OPERATORS: await ann.id() });
  await site.takeOver();
  routes = await nobody.ok("/routes");
  assert.ok(routes.length > 110, `${routes.length} routes`);
});
after(async () => {
  for (const mock of mocks) mock.close();
  await site.stop();
});

const newKey = async (): Promise<Record<string, string>> => ({
  "x-api-key": (await ann.ok("/auth/api-key/create", {})).key,
});

/** Returns the routes that do not refuse a key. A cookie or a token beside it must make no difference. */
async function routesOpenToKeys(): Promise<string[]> {
  const key = await newKey();
  const authorization = `Bearer ${(await ann.logIn()).headers.get("set-auth-token")}`;
  const open = new Set<string>();
  for (const [method, path] of routes) {
    const outcomes = new Set<boolean>();
    for (const beside of [{}, { cookie: ann.cookie }, { authorization }]) {
      const url = `/auth${path.replace(/:\w+/, "a")}`;
      const { status, body } = await nobody.ask(url, method === "POST" ? {} : undefined, {
        cookie: "",
        ...key,
        ...beside,
      });
      const isDisabled = status === 404 && body === undefined;
      outcomes.add(isDisabled || (status === 403 && body.code === "NEEDS_LOGIN"));
    }
    assert.equal(outcomes.size, 1, path);
    if (outcomes.has(false)) open.add(path);
  }
  return [...open].sort();
}

const inOrganization = (names: string): string[] => names.split(/\s+/).map((name) => `/organization/${name}`);
const listed = [
  "/get-session",
  ...inOrganization("list list-members get-organization get-active-member-role has-permission update"),
];

test("an API key reaches only the listed routes, and no option opens a credential to it", async () => {
  assert.deepEqual(await routesOpenToKeys(), listed.sort());
  const [key, org] = [await newKey(), await ann.found()];
  assert.equal((await nobody.ok(`/auth/organization/list-members?organizationId=${org}`, undefined, key)).total, 1);
  const { session } = await ann.ok("/auth/get-session", undefined, key);
  assert.equal(session.token, key["x-api-key"], "it gets no token of the cookie beside it");
});

test("a steady key is never refused, and a fast one only until its period ends", async () => {
  const org = await ann.found();
  const use = (key: string): Promise<number> => nobody.status(`/api/orgs/${org}/items`, ["free"], { "x-api-key": key });
  const steady = (await nobody.ok("/slow-key")).key;
  for (let count = 0; count < 6; count++, await delay(1_500)) assert.equal(await use(steady), 200);
  const fast = (await nobody.ok("/slow-key")).key;
  const nextPeriod = delay(4_000);
  const burst = async (): Promise<number[]> => (await Promise.all([1, 2, 3, 4, 5, 6].map(() => use(fast)))).sort();
  assert.deepEqual(await burst(), [200, 200, 200, 200, 429, 429]);
  await nextPeriod;
  assert.deepEqual(await burst(), [200, 200, 200, 200, 429, 429]);
});

test("a listed session gives no token, and a bearer needs the signed one", async () => {
  const { token } = (await ann.ok("/auth/get-session")).session;
  const laptop = new Visitor(site, "ann");
  await laptop.logIn();
  assert.doesNotMatch(JSON.stringify(await laptop.ok("/auth/list-sessions")), new RegExp(token));
  assert.equal(await nobody.ok("/auth/get-session", undefined, { cookie: "", authorization: `Bearer ${token}` }), null);
});

test("bad input gets no 503 on any route", async () => {
  const organizationId = await ann.found();
  const fields = `id token userId memberId memberIdOrEmail invitationId keyId providerId accountId organizationSlug slug sortBy
    filterField filterValue searchValue limit offset code otp state email newEmail callbackURL referenceId plan sessionToken role`;
  const failures: string[] = [];
  async function send(method: string, path: string, input: Record<string, unknown>): Promise<void> {
    // Some routes end the session.
    if ((await ann.ok("/auth/get-session")) === null) await ann.logIn();
    const url = `/auth${path.replace(/:\w+/, "%E0%A4%A")}`;
    const query = new URLSearchParams(input as Record<string, string>);
    const { status, body }: Answer = await (method === "POST" ? ann.ask(url, input) : ann.ask(`${url}?${query}`));
    if (status >= 500) failures.push(`${path} ${JSON.stringify(input).slice(0, 120)}: ${status} ${body?.message}`);
  }
  for (const [method, path] of routes)
    for (const value of ["nothing", "", "a".repeat(250), "a\0\ud800", -1, null, {}]) {
      const all = Object.fromEntries(fields.split(/\s+/).map((field) => [field, value]));
      const { callbackURL, organizationSlug, ...others } = all;
      await send(method, path, { ...others, organizationId: value });
      await send(method, path, { organizationId, name: "N", slug: value, userId: value, data: { slug: value } });
    }
  for (const path of ["/organization/list-members", "/admin/list-users", "/api-key/list"])
    for (const field of ["nothing", "constructor", "__proto__", "createdAt", "id", "role"]) {
      await send("GET", path, { organizationId, sortBy: field });
      for (const filterOperator of ["eq", "in", "not_in", "contains", "lt", "starts_with"])
        await send("GET", path, { organizationId, filterField: field, filterOperator, filterValue: "a" });
    }
  await send("POST", "/organization/create", { name: "N", slug: "a".repeat(5_000) });
  await send("POST", "/organization/invite-member", {
    organizationId,
    role: "member",
    email: `${"a".repeat(5_000)}@example.com`,
  });
  await send("POST", "/sign-up/start", { email: `${"a".repeat(5_000)}@example.com` });
  await send("POST", "/organization/accept-invitation", { invitationId: "a".repeat(5_000) });
  await send("GET", "/organization/get-invitation", { id: "a".repeat(10_000) });
  await send("POST", "/admin/update-user", { userId: await ann.id(), data: { email: (await site.user("ben")).email } });
  assert.deepEqual(failures, []);
});
