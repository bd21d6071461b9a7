/**
 * Goal: the plugins bearer, apiKey, admin, sso and stripe work with the lines of docs/recipes/product-login.md, and admit
 * nobody else. Method: a new project's real server, with the plugins from the registry and mocks of the providers.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { inflateRawSync } from "node:zlib";
import { edit, productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { startProvider, startStripe, stripeSubscription } from "./login-mocks.ts";
import { addPlugins, installPlugins, oidcProvider, sendStripeEvent, startSso, visitProvider } from "./plugins.ts";
import { password, Site, Visitor } from "./site.ts";

const root = scratchDirectory("product-plugins");
const [port, providerPort, stripePort] = await freePorts(3);
const site = new Site(productProject(root), port!);
const issuer = `http://127.0.0.1:${providerPort}`;
const mocks = [startProvider(providerPort!, []), startStripe(stripePort!)];
const nobody = new Visitor(site, "nobody");
let operator: Visitor;

before(async () => {
  const { project } = site;
  installPlugins(project);
  await site.start();
  operator = await site.user("operator");
  addPlugins(site, issuer, stripePort!);
  addFurtherOptions(project);
  await site.takeOver({ OPERATORS: await operator.id() });
});
after(async () => {
  for (const mock of mocks) mock.close();
  await site.stop();
});

/** Adds plugins that the recipe lacks, and a role of the program's own, with which admins cannot cancel invitations. */
function addFurtherOptions(project: string): void {
  const imports = `import { createAuthMiddleware } from "better-auth/api";
    import { emailOTP, magicLink, phoneNumber } from "better-auth/plugins";
    import { defaultAc, ownerAc } from "better-auth/plugins/organization/access";
    const mailCode = async (to: string, code: string) =>
      console.log("Mail to %s: http://localhost/?link=%s", to, code);`;
  edit(project, "login.ts", "import { roles }", `${imports} import { roles }`);
  const roles = 'roles: { admin: defaultAc.newRole({ ...ownerAc.statements, invitation: ["create"] }) },';
  edit(project, "login.ts", "organization: {", `organization: { ${roles}`);
  const options = `plugins: [
      emailOTP({ sendVerificationOTP: ({ email, otp }) => mailCode(email, otp) }),
      magicLink({ sendMagicLink: ({ email, token }) => mailCode(email, token) }),
      phoneNumber({ sendOTP() {} }),`;
  edit(project, "login.ts", "plugins: [", options);
  const limiting = `{ id: "limiting", hooks: { after: [{
        matcher: ({ body }: { body?: any }) => body?.name === "limited",
        handler: createAuthMiddleware(async ({ context }) => void (await context.adapter.updateMany({
          model: "apikey",
          where: [{ field: "name", value: "limited" }],
          update: { rateLimitMax: 1, rateLimitTimeWindow: 3_600_000 },
        }))),
      }] } },`;
  edit(project, "login.ts", "plugins: [", `plugins: [${limiting}`);
}

/** All these requests are equal but for `headers`. */
function add(org: string, headers: Record<string, string> = {}): Promise<number> {
  return nobody.status(`/api/orgs/${org}/add`, ["Saw"], { "x-forwarded-for": "198.51.100.1", cookie: "", ...headers });
}

async function tokenOf(user: Visitor): Promise<Record<string, string>> {
  return { authorization: `Bearer ${(await user.logIn()).headers.get("set-auth-token")}` };
}

test("the project compiles, with the types of the plugins' routes", async () => {
  edit(
    site.project,
    "server.ts",
    "const server =",
    "void [login.auth.api.createApiKey, login.auth.api.banUser, login.auth.api.addMember];\nconst server =",
  );
  await site.succeed(["node_modules/typescript/bin/tsc"]);
});

test("a token acts only for its own user, until its session ends, and has ten guesses", async () => {
  const ann = await site.user("ann");
  const org = await ann.found();
  const [own, other] = [await tokenOf(ann), await tokenOf(operator)];
  assert.deepEqual([await add(org, own), await add(org), await add(org, other)], [200, 401, 403]);
  const next = await tokenOf(ann);
  await nobody.ok("/auth/revoke-other-sessions", {}, next);
  assert.deepEqual([await add(org, own), await add(org, next)], [401, 200]);
  const guesses = Array.from({ length: 11 }, () => nobody.status("/auth/delete-user", { password: "wrong" }, next));
  assert.deepEqual((await Promise.all(guesses)).sort(), [...Array(10).fill(400), 429]);
});

test("an API key works unless it is wrong, its user is banned, or it is deleted while in use", async () => {
  const ben = await site.user("ben");
  const [org, userId] = [await ben.found(), await ben.id()];
  const { id, key } = await ben.ok("/auth/api-key/create", { name: "script" });
  const headers = { "x-api-key": key };
  assert.deepEqual([await add(org, headers), await add(org)], [200, 401]);
  for (const wrong of ["short", "a".repeat(64)]) assert.equal(await add(org, { "x-api-key": wrong }), 401);
  await operator.found();
  const orgs: { id: string }[] = await operator.ok("/auth/organization/list", undefined, headers);
  assert.deepEqual(
    orgs.map((each) => each.id),
    [org],
    "a key hides a cookie",
  );

  await operator.ok("/auth/admin/ban-user", { userId });
  assert.deepEqual(
    [await add(org, headers), await nobody.status("/auth/organization/list", undefined, headers)],
    [401, 401],
  );
  assert.equal((await ben.logIn()).body.code, "BANNED_USER");
  await operator.ok("/auth/admin/unban-user", { userId });
  await ben.logIn();
  let isBusy = true;
  const scripts = [1, 2, 3, 4].map(async () => {
    while (isBusy) assert.match(String(await add(org, headers)), /200|401/);
  });
  assert.equal(await add(org, headers), 200);
  const status = await ben.status("/auth/api-key/delete", { keyId: id });
  isBusy = false;
  await Promise.all(scripts);
  assert.deepEqual([status, await add(org, headers)], [200, 401]);
});

test("a limited API key is told when its period ends, and so is a limited address", async () => {
  const ivy = await site.user("ivy");
  const org = await ivy.found();
  const { key } = await ivy.ok("/auth/api-key/create", { name: "limited" });
  const headers = { "x-api-key": key };
  assert.equal(await add(org, headers), 200);
  for (const [path, body] of [[`/api/orgs/${org}/add`, ["Saw"]], ["/auth/organization/list"]] as const) {
    const answer = await nobody.ask(path, body, headers);
    const seconds = Number(answer.headers.get("retry-after"));
    assert.ok(answer.status === 429 && seconds > 3_000 && seconds <= 3_600, `${path}: ${answer.status}, ${seconds}`);
  }
  const guess = () =>
    ivy.ask("/auth/request-password-reset", { email: ivy.email }, { "x-forwarded-for": "198.51.100.9" });
  const refused = (await Promise.all(Array.from({ length: 9 }, guess))).find(({ headers }) =>
    headers.has("x-retry-after"),
  )!;
  assert.equal(refused.headers.get("retry-after"), refused.headers.get("x-retry-after"));
});

test("an operator creates, promotes, demotes and deletes users, but not the last admin", async () => {
  const cy = new Visitor(site, "cy");
  const userId = (await operator.ok("/auth/admin/create-user", { name: "Cy", email: cy.email, password })).user.id;
  await cy.logIn();
  const org = await cy.found();
  for (const role of ["admin", "user"]) await operator.ok("/auth/admin/set-role", { userId, role });
  assert.equal(await cy.status("/auth/admin/list-users"), 403);
  assert.match((await operator.ask("/auth/admin/remove-user", { userId })).body.message, /only admin/);
  await cy.admit(org, operator, "admin");
  await operator.ok("/auth/admin/remove-user", { userId });
  assert.equal((await operator.ok(`/api/orgs/${org}/members/${await operator.id()}/all`, [])).length, 1);
});

test("a role of the program replaces the built-in one", async () => {
  const invitationId = await operator.invite(await operator.found(), nobody);
  assert.equal(await operator.status("/auth/organization/cancel-invitation", { invitationId }), 403);
});

test("a phone number has ten guesses", async () => {
  const guess = { phoneNumber: "+15550100", password };
  const guesses = Array.from({ length: 11 }, () => nobody.status("/auth/sign-in/phone-number", guess));
  assert.deepEqual((await Promise.all(guesses)).sort(), [...Array(10).fill(401), 429]);
});

test("the ban of an operator ends their impersonation", async () => {
  const [deputy, customer] = [await site.user("deputy"), await site.user("customer")];
  const [userId, org] = [await deputy.id(), await customer.found()];
  await operator.ok("/auth/admin/set-role", { userId, role: "admin" });
  const { headers } = await deputy.ask("/auth/admin/impersonate-user", { userId: await customer.id() });
  deputy.cookie = /^.*session_token=[^;]+/m.exec(headers.getSetCookie().join("\n"))![0];
  assert.equal(await add(org, { cookie: deputy.cookie }), 200);
  await operator.ok("/auth/admin/ban-user", { userId });
  assert.deepEqual(await Promise.all([deputy, customer].map(({ cookie }) => add(org, { cookie }))), [401, 200]);
});

async function oidcUser(name: string, providerId = "oidc"): Promise<Visitor> {
  const user = new Visitor(site, name);
  const comeBack = await visitProvider(user, providerId);
  await comeBack();
  return user;
}

test("a user of OpenID Connect works at once, and joins by the link of an invitation", async () => {
  await operator.ok("/auth/sso/register", oidcProvider("oidc", issuer));
  const dee = await oidcUser("dee");
  await dee.ok(`/api/orgs/${await dee.found()}/add`, ["Saw"]);
  const org = await operator.found();
  const token = await dee.mailedToken(() => operator.invite(org, dee));
  const accept = (): Promise<number> =>
    dee.status("/auth/organization/accept-invitation", { invitationId: token.split(".")[0] });
  assert.equal(await accept(), 403);
  await dee.ok("/auth/sign-up/finish", { token });
  assert.equal(await accept(), 200);
  await (await oidcUser("dee")).ok(`/api/orgs/${org}/items`, ["free"]);
});

test("an account without a password is deleted without one", async () => {
  await (await oidcUser("eve")).ok("/auth/delete-user", { password: "" });
});

test("a provider that has claimed an address loses the account to its owner", async () => {
  const claimant = await oidcUser("fay");
  assert.equal((await claimant.ask("/auth/api-key/create", {})).body.code, "EMAIL_NOT_VERIFIED");
  const fay = new Visitor(site, "fay");
  const token = await fay.mailedToken(() => fay.ok("/auth/request-password-reset", { email: fay.email }));
  await fay.ok("/auth/sign-up/finish", { token, name: "Fay", newPassword: password });
  for (const each of [claimant, await oidcUser("fay")]) assert.equal(await each.ok("/auth/get-session"), null);
  assert.equal((await fay.logIn()).status, 200);
});

test("a provider keeps the account that has registered it, and goes with its organisation", async () => {
  const hal = await site.user("hal");
  await site.takeOver({ OPERATORS: [await operator.id(), await hal.id()].join() });
  const organizationId = await operator.found();
  await operator.admit(organizationId, hal, "admin");
  await hal.ok("/auth/sso/register", { ...oidcProvider("leaving", issuer), organizationId });
  await (await oidcUser("ida", "leaving")).ok(`/api/orgs/${organizationId}/items`, ["free"]);
  assert.match((await hal.ask("/auth/delete-user", { password })).body.message, /registered a provider/);
  await hal.ok("/auth/organization/delete", { organizationId });
  await hal.ok("/auth/delete-user", { password });
  await operator.ok("/auth/sso/register", oidcProvider("leaving", issuer));
  assert.equal(await (await oidcUser("ida", "leaving")).ok("/auth/get-session"), null, "a namesake opens no account");
});

const mailedCode = (owner: Visitor, route: string): Promise<string> =>
  owner.mailedToken(() => owner.ok(`/auth/${route}`, { email: owner.email, type: "sign-in" }));
/** Each of these confirms the address, and logs its owner in. */
const confirmations: Record<string, (owner: Visitor, userId: string) => Promise<unknown>> = {
  async reset(owner) {
    const otp = await mailedCode(owner, "email-otp/request-password-reset");
    await owner.ok("/auth/email-otp/reset-password", { email: owner.email, otp, password });
    await owner.logIn();
  },
  async code(owner) {
    const otp = await mailedCode(owner, "email-otp/send-verification-otp");
    await owner.ok("/auth/sign-in/email-otp", { email: owner.email, otp });
  },
  link: async (owner) => owner.ask(`/auth/magic-link/verify?token=${await mailedCode(owner, "sign-in/magic-link")}`),
  async operator(owner, userId) {
    await operator.ok("/auth/admin/update-user", { userId, data: { emailVerified: true } });
    await owner.ok("/auth/reset-password", { token: await owner.resetToken(), newPassword: password });
    await owner.logIn();
  },
};
for (const [way, confirm] of Object.entries(confirmations))
  test(`a provider loses a claimed address at its first confirmation, by ${way}`, async () => {
    const [claimant, owner] = [await oidcUser(`by-${way}`), new Visitor(site, `by-${way}`)];
    const userId = await claimant.id();
    await confirm(owner, userId);
    for (const each of [claimant, await oidcUser(`by-${way}`)]) assert.equal(await each.ok("/auth/get-session"), null);
    await operator.ok("/auth/admin/update-user", { userId, data: { emailVerified: true } });
    assert.equal(await owner.id(), userId);
  });

test("a mailed code has three guesses", async () => {
  const code = await mailedCode(nobody, "email-otp/send-verification-otp");
  const statuses: number[] = [];
  for (const otp of ["a", "b", "c", code])
    statuses.push(await nobody.status("/auth/sign-in/email-otp", { email: nobody.email, otp }));
  assert.deepEqual(statuses, [400, 400, 400, 403]);
});

test("a user logs in by SAML", async () => {
  const certificate = "req -x509 -newkey rsa:4096 -nodes -subj /CN=localhost -keyout saml.key -out saml.pem";
  execFileSync("openssl", certificate.split(" "), { cwd: root, stdio: "ignore" });
  const [privateKey, cert] = ["saml.key", "saml.pem"].map((name) => readFileSync(join(root, name), "utf8"));
  const saml = createRequire(join(root, "package.json"))("samlify");
  const services = [{ Binding: saml.Constants.namespace.binding.redirect, Location: issuer }];
  const provider = saml.IdentityProvider({
    entityID: issuer,
    privateKey,
    signingCert: cert,
    singleSignOnService: services,
    singleLogoutService: services,
  });
  const samlConfig = { entryPoint: issuer, cert, idpMetadata: { metadata: provider.getMetadata() } };
  await operator.ok("/auth/sso/register", { providerId: "saml", issuer: site.url, domain: "example.com", samlConfig });
  const metadata = await (await fetch(`${site.localUrl}/auth/sso/saml2/sp/metadata?providerId=saml`)).text();

  const gil = new Visitor(site, "gil");
  const { url, cookie } = await startSso(gil, "saml");
  const request = inflateRawSync(Buffer.from(url.searchParams.get("SAMLRequest")!, "base64")).toString();
  const extract = { request: { id: / ID="(.+?)"/.exec(request)![1] } };
  const { context } = await provider.createLoginResponse(saml.ServiceProvider({ metadata }), { extract }, "post", gil);
  const { headers } = await fetch(`${site.localUrl}/auth/sso/saml2/sp/acs/saml`, {
    method: "POST",
    headers: { cookie, origin: issuer, "sec-fetch-site": "cross-site" },
    body: new URLSearchParams({
      SAMLResponse: context.padEnd(20_000),
      RelayState: url.searchParams.get("RelayState")!,
    }),
    redirect: "manual",
  });
  assert.doesNotMatch(headers.get("location")!, /error/);
  gil.cookie = headers
    .getSetCookie()
    .find((each) => each.includes("session_token"))!
    .split(";")[0]!;
  await gil.ok(`/api/orgs/${await gil.found()}/add`, ["Saw"]);
});

test("a user starts a checkout, and a large signed event activates a subscription once", async () => {
  const checkout = await operator.ok("/auth/subscription/upgrade", { plan: "pro", disableRedirect: true });
  assert.match(checkout.url, /checkout/);
  const object = { ...stripeSubscription("sub"), customer: checkout.customer, description: "x".repeat(50_000) };
  const send = async (secret: string): Promise<number> =>
    (await sendStripeEvent(nobody, "customer.subscription.created", object, secret)).status;
  assert.deepEqual(await Promise.all(["wrong", "secret", "secret"].map(send)), [400, 200, 200]);
  const subscriptions: { plan: string }[] = await operator.ok("/auth/subscription/list");
  assert.deepEqual(
    subscriptions.map(({ plan }) => plan),
    ["pro"],
  );
});
