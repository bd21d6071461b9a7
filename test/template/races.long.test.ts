/**
 * Goal: whichever two writing routes race, and whenever the server dies, nobody acts with a revoked credential, every
 * organisation has an admin, and organisations, tenants and copies of members agree. Method: all pairs of routes on a new
 * project's real server with the recipe's plugins, in a random order and with random delays.
 * Every second batch is cut short by a kill.
 */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import fc from "../lib/fast-check.ts";
import { edit, productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { seed } from "../lib/seed.ts";
import { until } from "../lib/until.ts";
import { startProvider, startStripe, stripeSubscription } from "./login-mocks.ts";
import { addPlugins, installPlugins, oidcProvider, sendStripeEvent, visitProvider } from "./plugins.ts";
import { type Answer, password, Site, Visitor } from "./site.ts";

const root = scratchDirectory("product-races");
const [port, providerPort, stripePort] = await freePorts(3);
const site = new Site(productProject(root), port!);
const issuer = `http://127.0.0.1:${providerPort}`;
const mocks = [startProvider(providerPort!, []), startStripe(stripePort!)];
after(async () => {
  for (const mock of mocks) mock.close();
  await site.stop();
});
let operator: Visitor;

/** Ann and Ben are the admins of an organisation, and Ann has invited Cy. She is also logged in on a laptop. */
async function newScene(name: string, routes: readonly string[]) {
  const [ann, ben, cy] = await Promise.all([site.user(`a${name}`), site.user(`b${name}`), site.user(`c${name}`)]);
  const { id: organizationId, members } = await ann.ok("/auth/organization/create", { name, slug: name });
  const { id: memberId, userId } = members[0];
  await ann.admit(organizationId, ben, "admin");
  const [invitationId, token] = await Promise.all([ann.invite(organizationId, cy), ann.resetToken()]);
  // This lets the server remember the login.
  await ann.ok(`/api/orgs/${organizationId}/items`, ["free"], oneClient);
  const device = new Visitor(site, `a${name}`);
  const laptop = new Visitor(site, `a${name}`);
  assert.equal((await laptop.logIn()).status, 200);
  // Dee has no account yet, and `moved` is Ann at her next address.
  const [dee, moved] = [new Visitor(site, `d${name}`), new Visitor(site, `m${name}`)];
  const signUpToken =
    routes.includes("sign-up/finish") && (await dee.mailedToken(() => ann.invite(organizationId, dee)));
  const moveToken = routes.includes("verify-email") && (await startMove(ann, moved));
  const visitors = { ann, ben, cy, dee, device, laptop, moved };
  const signUp = { token: signUpToken, name, newPassword: password };
  const ids = { organizationId, memberId, userId, invitationId };
  const plugins = await preparePlugins(name, routes, ann, organizationId);
  return { ...visitors, ...ids, ...plugins, cookie: ann.cookie, token, signUp, moveToken };
}
type Scene = Awaited<ReturnType<typeof newScene>>;

interface Checkout {
  readonly id: string;
  readonly customer: string;
}

/** Ann's script has an API key. For some routes, a provider claims Dee's address, and Ann has a subscription. */
async function preparePlugins(name: string, routes: readonly string[], ann: Visitor, organizationId: string) {
  const has = (pattern: RegExp): boolean => routes.some((route) => pattern.test(route));
  const [script, claimant] = [new Visitor(site, `s${name}`), new Visitor(site, `d${name}`)];
  const key: { id: string; key: string } = await ann.ok("/auth/api-key/create", {});
  await script.ok(`/api/orgs/${organizationId}/items`, ["free"], { "x-api-key": key.key, ...oneClient });
  if (has(/sso/)) await ann.ok("/auth/sso/register", { ...oidcProvider(name, issuer), organizationId });
  const comeBack = has(/sso\/callback/) ? await visitProvider(claimant, name) : undefined;
  const checkouts: Checkout[] = [];
  if (has(/^stripe|^subscription\/(?!upgrade)/))
    checkouts.push(await ann.ok("/auth/subscription/upgrade", { plan: "pro" }));
  if (has(/^subscription\/(cancel|restore)/)) await activate(script, checkouts[0]!);
  return { script, claimant, key, newKey: "", providerId: name, comeBack, checkouts };
}

function activate(sender: Visitor, { id, customer }: Checkout): Promise<Answer> {
  return sendStripeEvent(sender, "customer.subscription.updated", { ...stripeSubscription(id), customer });
}

/** Returns the token that completes the change of address. */
async function startMove(user: Visitor, { email: newEmail }: Visitor): Promise<string> {
  const consent = await site.mailedLink(user.email, newEmail, () => user.ok("/auth/change-email", { newEmail }));
  return new URL(await site.mailedLink(newEmail, "Confirm", () => user.ask(consent))).searchParams.get("token")!;
}

type AnnsCredential = "address" | "password" | "session" | "laptop" | "link" | "role" | "key" | "new key";
type Credential = AnnsCredential | "ben's role" | "invitation" | "dee's link" | "provider" | "code" | "claim";
interface Act {
  readonly by: "ann" | "ben" | "cy" | "dee" | "device" | "laptop" | "operator" | "script" | "claimant";
  readonly route: string;
  readonly needs: readonly Credential[];
  readonly revokes: readonly Credential[];
  readonly fields?: (scene: Scene) => object;
}

const oneClient = { "x-forwarded-for": "198.51.100.1" };
const logins = ["password", "session", "laptop", "link"] as const;
const keys = ["key", "new key"] as const;
const act = (
  by: Act["by"],
  route: string,
  needs: Act["needs"],
  revokes: Act["revokes"],
  fields: Act["fields"] = () => ({}),
): Act => ({ by, route, needs, revokes, fields });
const acts: readonly Act[] = [
  act("device", "sign-in/email", ["address", "password"], [], ({ ann }) => ({ email: ann.email, password })),
  act("device", "reset-password", ["link"], logins, ({ token }) => ({ token })),
  act("ann", "change-password", ["session", "password"], logins, () => ({ currentPassword: password })),
  act("ann", "revoke-sessions", ["session"], ["session", "laptop"]),
  act("laptop", "revoke-other-sessions", ["laptop"], ["session"]),
  act("ann", "sign-out", [], ["session"]),
  act("ann", "verify-email", ["session", "address"], ["address", "link"]),
  act("dee", "sign-up/finish", ["dee's link", "role"], ["dee's link", "claim"], ({ signUp }) => signUp),
  act("ann", "update-user", ["session"], [], () => ({ name: crypto.randomUUID() })),
  act("ann", "delete-user", ["session", "password"], [...logins, ...keys, "role"], () => ({ password })),
  act("ann", "organization/create", ["session"], [], () => ({ name: "More", slug: crypto.randomUUID() })),
  act("ann", "organization/delete", ["session"], ["role", "provider"]),
  act("ann", "organization/invite-member", ["session", "role"], [], ({ cy }) => ({ email: cy.email, role: "admin" })),
  act("ann", "organization/cancel-invitation", ["session", "role", "invitation"], ["invitation"]),
  act("ann", "organization/remove-member", ["session", "role"], ["ben's role"], ({ ben }) => ({
    memberIdOrEmail: ben.email,
  })),
  act("ben", "organization/update-member-role", ["ben's role"], ["role"], () => ({ role: "member" })),
  act("ben", "organization/leave", ["ben's role"], ["ben's role"]),
  act("cy", "organization/accept-invitation", ["invitation"], ["invitation"]),
  act("cy", "organization/reject-invitation", ["invitation"], ["invitation"]),
  act("operator", "admin/set-user-password", [], logins),
  act("operator", "admin/ban-user", [], ["password", "session", "laptop", ...keys]),
  act("operator", "admin/remove-user", [], [...logins, ...keys, "role"]),
  act("ann", "api-key/create", ["session"], []),
  act("ann", "api-key/update", ["session"], ["key"], () => ({ enabled: false })),
  act("ann", "api-key/delete", ["session"], ["key"]),
  act("ann", "sso/register", ["session", "role"], [], ({ providerId, organizationId }) => ({
    ...oidcProvider(`${providerId}-second`, issuer),
    organizationId,
  })),
  act("script", "organization/update", ["key", "role"], [], () => ({ data: { name: "New" } })),
  act("ann", "sso/update-provider", ["session", "role", "provider"], [], () => ({ domain: "example.org" })),
  act("ann", "sso/delete-provider", ["session", "role", "provider"], ["provider"]),
  act("claimant", "sign-in/sso", ["provider"], [], () => ({ callbackURL: "/" })),
  act("claimant", "sso/callback", ["provider", "code", "claim"], ["code"]),
  act("ann", "subscription/upgrade", ["session"], [], () => ({ plan: "pro" })),
  act("ann", "subscription/success", [], []),
  act("ann", "subscription/cancel", ["session"], [], () => ({ returnUrl: "/" })),
  act("ann", "subscription/restore", ["session"], []),
  act("script", "stripe/webhook", [], []),
];

function send(scene: Scene, { by, route, fields }: Act): Promise<Answer> {
  const { organizationId, memberId, userId, invitationId, cookie, key, providerId, checkouts } = scene;
  const get = (query: string): Promise<Answer> => scene.ann.ask(`/auth/${route}?${query}`, undefined, { cookie });
  if (route === "verify-email") return get(`token=${scene.moveToken}`);
  if (route === "subscription/success") return get(`checkoutSessionId=${checkouts[0]!.id}`);
  if (route === "stripe/webhook") return activate(scene.script, checkouts[0]!);
  if (route === "sso/callback") return scene.comeBack!();
  const usual = { organizationId, memberId, userId, invitationId, newPassword: crypto.randomUUID() };
  const ids = route.startsWith("api-key/") ? { keyId: key.id } : route.includes("sso") ? { providerId } : usual;
  const headers = by === "ann" ? { cookie } : by === "script" ? { "x-api-key": key.key } : {};
  return { ...scene, operator }[by].ask(`/auth/${route}`, { ...ids, ...fields?.(scene) }, headers);
}

/** Returns the status, or 0 if the answer was lost. */
async function perform(scene: Scene, each: Act): Promise<number> {
  const answer = await send(scene, each).catch(() => undefined);
  if (answer?.status === 200 && answer.body !== undefined) {
    if (each.route === "api-key/create") scene.newKey = answer.body.key;
    if (each.route === "subscription/upgrade") scene.checkouts.push(answer.body);
  }
  return answer === undefined ? 0 : statusOf(answer);
}

/** A redirect counts as the success or the refusal that its target shows. */
function statusOf({ status, headers }: Answer): number {
  if (status !== 302) return status;
  return headers.get("location")!.includes("error=") ? 400 : 200;
}

/** However often a request has called Stripe, the checkouts that Ann has got pay for her one stored subscription. */
async function judgeCheckouts({ checkouts, userId }: Scene): Promise<void> {
  for (const { id, customer } of checkouts) {
    const stored: any[] = await operator.ok(`/records/subscription/referenceId/${userId}`);
    assert.deepEqual(
      stored.map((each) => [each.id, each.stripeCustomerId]),
      [[id, customer]],
    );
  }
}

async function judgeCredentials(scene: Scene, pair: readonly Act[], statuses: readonly number[]): Promise<void> {
  const { ann, ben, cy, dee, device, laptop, moved, cookie, organizationId, invitationId, token } = scene;
  const what = `${pair.map(({ route }) => route).join(" and ")}: ${statuses}`;
  assert.ok(
    statuses.every((status) => status < 500),
    `${what}\n${site.server.stderr}`,
  );
  assert.ok(statuses.includes(200) || statuses.includes(0), what);
  const done = pair.filter((_, at) => statuses[at] === 200);
  const prevents = (first: Act, second: Act): boolean => first.revokes.some((each) => second.needs.includes(each));
  if (done.length === 2) assert.ok(!prevents(done[0]!, done[1]!) || !prevents(done[1]!, done[0]!), what);

  const org = `/api/orgs/${organizationId}`;
  const useKey = (key: string): Promise<number> =>
    scene.script.status(`${org}/items`, ["free"], { "x-api-key": key, ...oneClient });
  const uses: Record<Credential, () => Promise<number>> = {
    key: () => useKey(scene.key.key),
    "new key": () => useKey(scene.newKey),
    async provider() {
      const status = await scene.claimant.status("/auth/sign-in/sso", {
        providerId: scene.providerId,
        callbackURL: "/",
      });
      assert.deepEqual(await operator.ok(`/records/account/providerId/${scene.providerId}`), [], what);
      return status === 404 ? 400 : status;
    },
    code: () => scene.comeBack!().then(statusOf),
    claim: () => scene.claimant.status("/auth/list-sessions"),
    address: async () => (await ann.logIn()).status,
    password: async () => (scene.moveToken && (await moved.logIn()).status === 200 ? 200 : uses.address()),
    laptop: () => laptop.status("/auth/list-sessions"),
    "dee's link": () => dee.status("/auth/sign-up/finish", scene.signUp),
    session: () => ann.status(`${org}/items`, ["free"], { cookie, ...oneClient }),
    link: () => ann.status("/auth/reset-password", { token, newPassword: password }),
    role: () => ann.status(`${org}/add`, ["Saw"]),
    "ben's role": () => ben.status(`${org}/add`, ["Saw"]),
    invitation: () => cy.status("/auth/organization/accept-invitation", { invitationId }),
  };
  for (const revoked of done.flatMap(({ revokes }) => revokes))
    assert.match(String(await uses[revoked]()), /40[013]/, `${revoked} after ${what}`);
  if (done.some(({ route }) => /(delete|remove)-user/.test(route)))
    assert.deepEqual(await operator.ok(`/records/apikey/referenceId/${scene.userId}`), [], what);
  // This also holds if the answer was lost.
  if ((await uses.password()) === 200) return;
  for (const old of [cookie, device.cookie, laptop.cookie])
    assert.equal(await ann.ok("/auth/get-session", undefined, { cookie: old }), null, what);
}

/** Returns what disagrees. After a kill, the node may still be finishing a creation or a deletion. */
async function judgeTenants(judged: Set<string>): Promise<string | undefined> {
  const tenants: string[] = await operator.ok("/tenants");
  const ids: string[] = (await operator.ok("/records/organization")).map(({ id }: { id: string }) => id);
  if (!isDeepStrictEqual(tenants.sort(), ids.sort())) return `tenants ${tenants} for the organisations ${ids}`;
  for (const id of ids.filter((each) => !judged.has(each))) {
    const members: any[] = await operator.ok(`/records/member/organizationId/${id}`);
    // A deletion may have ended since the list was read.
    if (members.length === 0) return `${id} has no members`;
    assert.ok(
      members.some(({ role }) => role === "admin"),
      `${id} has no admin`,
    );
    const wanted = members.map(({ userId, role, user }) => `${userId} ${role} ${user.name}`);
    const copies = (await operator.ok(`/copies/${id}/${members[0].userId}`)).map(
      (each: any) => `${each.id} ${each.role} ${each.name}`,
    );
    if (!isDeepStrictEqual(copies.sort(), wanted.sort())) return `copies ${copies} of the members ${wanted}`;
    judged.add(id);
  }
  return undefined;
}

/** Adds the plugins, a hash that takes time but no processor, and routes that show what is stored. */
function instrument(project: string): void {
  installPlugins(project);
  addPlugins(site, issuer, stripePort!);
  // Admins register their own providers, so that these routes race with the loss of that role.
  edit(project, "login.ts", "1_000 : 0", "1_000 : 10");
  const hashing = `betterAuth: { rateLimit: { enabled: false }, emailAndPassword: { password: {
    hash: (text) => new Promise((resolve) => setTimeout(resolve, 30, text)),
    verify: ({ hash, password }) => new Promise((resolve) => setTimeout(resolve, 30, hash === password)) } },`;
  edit(project, "login.ts", "betterAuth: {", `apiKeyRoutes: ["/organization/update"], ${hashing}`);
  edit(project, "org.ts", "{ direct,", "{ list, direct,");
  edit(project, "org.ts", "lastId = 0;", "lastId = 0; static lists = { all: list(({ org }) => ({ row: org })) };");
  edit(
    project,
    "accounts.ts",
    '"program" } };',
    '"program" }, tenants: true }; tenants() { return Org.lists.all().page({ limit: 1000 }).rows; }',
  );
  const routes = `
    const send = (value) => response.end(JSON.stringify(value));
    if (path.startsWith("/copies/")) return node.client("members")(...path.split("/").slice(2)).all().then(send, () => send([]));
    if (path === "/tenants") return node.client("mailer").tenants().then(send);
    if (path.startsWith("/records/")) return login.auth.$context.then(({ adapter }) => {
      const [model, field, value] = path.split("/").slice(2);
      const join = model === "member" ? { user: true } : undefined;
      return adapter.findMany({ model, where: field ? [{ field, value }] : [], join }).then(send);
    });`;
  edit(project, "server.ts", "const file =", `${routes} const file =`);
}

test("no race and no kill revives a credential, or separates an organisation from its admin or tenant", async (t) => {
  instrument(site.project);
  await site.start();
  operator = await site.user("operator");
  site.env["OPERATORS"] = await operator.id();
  await site.takeOver();

  const pairs = acts.flatMap((first, at) => acts.slice(at).map((second) => [first, second]));
  const queue = (await fc.sample(fc.shuffledSubarray(pairs, { minLength: pairs.length }), { seed, numRuns: 1 }))[0]!;
  const numbers = await fc.sample(fc.noBias(fc.nat(59)), { seed, numRuns: 3 * pairs.length });
  const judged = new Set<string>();
  let lost = 0;
  for (let round = 0; queue.length > 0; round++) {
    const batch = queue.splice(0, 10);
    const routes = batch.map((pair) => pair.map(({ route }) => route));
    const scenes = await Promise.all(routes.map((pair, at) => newScene(`${round}-${at}`, pair)));
    const kills = round % 2 === 1;
    let answersBeforeKill = 1 + (numbers.pop()! % batch.length);
    const race = async (scene: Scene, each: Act): Promise<number> => {
      await delay(numbers.pop());
      const status = await perform(scene, each);
      answersBeforeKill--;
      if (kills && answersBeforeKill === 0) await site.server.kill("SIGKILL");
      return status;
    };
    const statuses = await Promise.all(
      batch.map((pair, at) => Promise.all(pair.map((each) => race(scenes[at]!, each)))),
    );
    lost += statuses.flat().filter((status) => status === 0).length;
    if (kills) await site.start();
    let problem: string | undefined;
    const agrees = async (): Promise<boolean> => {
      problem = await judgeTenants(judged);
      return problem === undefined;
    };
    await until("the tenants", agrees, () => `${problem}\n${site.server.stderr}`);
    await Promise.all(batch.map((pair, at) => judgeCredentials(scenes[at]!, pair, statuses[at]!)));
    await Promise.all(scenes.map(judgeCheckouts));
    assert.doesNotMatch(site.server.stderr, /dead letter/);
  }
  assert.ok(lost > 0);
  t.diagnostic(`${pairs.length} pairs, ${lost} requests cut short`);
});
