/**
 * Goal: the login of the product template keeps tenants and accounts apart, always leaves an admin, limits guessing, and forgets deleted
 * users. Method: a new project's real server, used over HTTP.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { edit, followSection, productProject } from "../docs/product-project.ts";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { type Answer, maceken, password, serverCommand, Site, Visitor } from "./site.ts";

const root = temporaryDirectory("product-login");
const [port] = await freePorts(1);
const site = new Site(productProject(root), port!);
const nobody = new Visitor(site, "nobody");
let ann: Visitor;
let ben: Visitor;

before(async () => {
  await site.start();
  [ann, ben] = await Promise.all([site.user("ann+1"), site.user("ben")]);
});
after(async () => {
  await site.stop();
  removeDirectory(root);
});

async function resetToken({ email }: Visitor): Promise<string> {
  const ask = (): Promise<unknown> => nobody.ok("/auth/request-password-reset", { email, redirectTo: "/" });
  return /reset-password\/(\w+)/.exec(await site.mailedLink(email, "reset-password", ask))![1]!;
}

test("production does not start without a secret and a URL", async () => {
  for (const env of [{ LOGIN_SECRET: undefined }, { LOGIN_SECRET: "short" }, { SITE_URL: undefined }]) {
    const { code, stderr } = await site.run(serverCommand, env).ended;
    assert.equal(code, 2);
    assert.match(stderr, /SITE_URL.*LOGIN_SECRET/);
  }
});

test("one login has its own role in each tenant, and a change acts on the next request", async () => {
  const [organizationId, other] = [await ann.found(), await ben.found()];
  const org = `/api/orgs/${organizationId}`;
  const item = await ann.ok(`${org}/add`, ["Drill"]);
  for (const path of ["items", `items/${item}/giveBack`]) assert.equal(await ben.status(`${org}/${path}`, []), 403);
  assert.equal(await ben.status(`${org}/items?args=["free"]`, undefined, { accept: "text/event-stream" }), 403);
  for (const path of [
    `${org}/create`,
    `${org}/close`,
    "/api/contacts/a/set",
    "/api/mailer/send",
    "/api/guesses/a/clear",
    "/api/logins/main/read",
  ])
    assert.match(String(await ann.status(path, [])), /40[34]/, path);
  for (const path of ["/metrics", "/api/metrics", "/.env"]) assert.notEqual(await ann.status(path), 200, path);

  const memberId = await ann.admit(organizationId, ben);
  await ann.ok(`${org}/borrow`, [[item]]);
  assert.equal(await ben.status(`${org}/items/${item}/giveBack`, []), 409);
  assert.equal(await ben.status(`${org}/add`, ["Saw"]), 403);
  await ben.ok(`/api/orgs/${other}/add`, ["Saw"]);
  const promotion = { organizationId, memberId, role: "admin" };
  assert.equal(await ben.status("/auth/organization/update-member-role", promotion), 403);
  await ann.ok("/auth/organization/update-member-role", promotion);
  await ben.ok(`${org}/add`, ["Saw"]);
  await ann.ok("/auth/organization/remove-member", { organizationId, memberIdOrEmail: memberId });
  assert.equal(await ben.status(`${org}/items`, ["free"]), 403);
  await ben.ok("/auth/sign-out", {});
  assert.equal(await ben.status(`/api/orgs/${other}/items`, ["free"]), 401);
  await ben.logIn();
});

test("an admin gets nothing that opens an account, and their invitations end with their role", async () => {
  const [organizationId, cy] = await Promise.all([ann.found(), site.user("cy")]);
  const memberId = await ann.admit(organizationId, ben);
  const setRole = (role: unknown): Promise<Answer> =>
    ann.ask("/auth/organization/update-member-role", { organizationId, memberId, role });
  for (const role of ["owner", ["admin", "member"], "admin,member", "king"]) {
    assert.equal((await setRole(role)).status, 400, String(role));
    assert.equal(await ann.status("/auth/organization/invite-member", { organizationId, email: cy.email, role }), 400);
  }
  const { body } = await setRole("admin");
  assert.deepEqual(Object.keys(body).sort(), ["createdAt", "id", "organizationId", "role", "userId"]);
  const invitationId = await ben.invite(organizationId, cy, "admin");
  const accept = (by: Visitor): Promise<number> => by.status("/auth/organization/accept-invitation", { invitationId });
  assert.equal(await accept(ben), 403);
  await setRole("member");
  assert.equal(await accept(cy), 400);
  await ann.ok("/auth/organization/remove-member", { organizationId, memberIdOrEmail: memberId });
  assert.equal(await accept(cy), 400);
  const twice = await Promise.all([ann.invite(organizationId, cy), ann.invite(organizationId, cy)]);
  const joins = twice.map((invitationId) => cy.status("/auth/organization/accept-invitation", { invitationId }));
  assert.deepEqual((await Promise.all(joins)).sort(), [200, 400], "nobody is a member twice");
});

test("no two requests leave a tenant without an admin", async () => {
  type Side = { readonly by: Visitor; readonly own: string; readonly other: string; readonly organizationId: string };
  const send = ({ by, organizationId }: Side, route: string, fields?: object): Promise<number> =>
    by.status(`/auth/organization/${route}`, { organizationId, ...fields });
  const acts = Object.entries<(side: Side) => Promise<number>>({
    remove: (side) => send(side, "remove-member", { memberIdOrEmail: side.other }),
    removeSelf: (side) => send(side, "remove-member", { memberIdOrEmail: side.own }),
    demote: (side) => send(side, "update-member-role", { memberId: side.other, role: "member" }),
    stepDown: (side) => send(side, "update-member-role", { memberId: side.own, role: "member" }),
    leave: (side) => send(side, "leave"),
    deleteAccount: ({ by }) => by.status("/auth/delete-user", { password }),
  });
  for (const [at, [firstName, first]] of acts.entries())
    for (const [secondName, second] of acts.slice(at)) {
      const a = firstName === "deleteAccount" ? await site.user(`a${at}`) : ann;
      const b = secondName === "deleteAccount" ? await site.user(`b${at}`) : ben;
      const organizationId = await a.found();
      const ofA = (await a.ok(`/auth/organization/list-members?organizationId=${organizationId}`)).members[0].id;
      const ofB = await a.admit(organizationId, b, "admin");
      const statuses = await Promise.all([
        first({ by: a, own: ofA, other: ofB, organizationId }),
        second({ by: b, own: ofB, other: ofA, organizationId }),
      ]);
      const what = `${firstName} and ${secondName}: ${statuses}`;
      assert.ok(statuses.includes(200) && statuses.every((status) => status < 500), what);
      const adds = await Promise.all([a, b].map((each) => each.status(`/api/orgs/${organizationId}/add`, ["Saw"])));
      assert.equal(adds.filter((status) => status === 200).length, 1, what);
    }
});

test("cookies of other sites do not disturb a login, and other sites can only link here", async () => {
  const cookie = (await ann.logIn()).headers.get("set-cookie")!;
  for (const piece of [/^__Host-lending\./, /; HttpOnly/, /; Secure/, /; SameSite=Lax/, /; Path=\/;/])
    assert.match(cookie, piece);
  const org = `/api/orgs/${await ann.found()}`;
  const others = "session=%; better-auth.session_token=a; lending.session_token=b; __Secure-lending.session_token=c";
  for (const cookie of [`${others}; ${ann.cookie}`, `${ann.cookie}; ${others}`])
    await ann.ok(`${org}/add`, ["Saw"], { cookie });
  assert.equal(await ann.status(`${org}/add`, ["Saw"], { cookie: others }), 401);

  const navigation = { "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" };
  await ann.ok(`${org}/items?args=["free"]`, undefined, navigation);
  assert.equal(await ann.status(`${org}/add?args=["Saw"]`, undefined, navigation), 405);
  assert.equal(await ann.status(`${org}/add`, ["Saw"], navigation), 403);
  assert.equal(await ann.status(`${org}/items?args=["free"]`, undefined, { "sec-fetch-site": "same-site" }), 403);
  assert.equal(await ann.status("/auth/sign-out", {}, { origin: "https://other.example" }), 403);
});

test("the script has a validator, and malformed requests and short passwords are refused", async () => {
  const { headers } = await nobody.ask("/page.js");
  assert.equal(headers.get("x-content-type-options"), "nosniff");
  assert.equal(await nobody.status("/page.js", undefined, { "if-none-match": `W/${headers.get("etag")}` }), 304);
  for (const body of [null, [], { email: 1, password }, { email: "", password }])
    assert.equal(await nobody.status("/auth/sign-in/email", body), 400);
  for (const name of [{}, " ", "a\nb"]) assert.equal(await ann.status("/auth/update-user", { name }), 400);
  // Another spelling of a route would run outside its transaction.
  for (const route of ["organization//leave", "organization/%6ceave", "Organization/Leave"])
    assert.equal(await ann.status(`/auth/${route}`, {}), 404, route);
  assert.equal(await nobody.status("/auth/sign-in/email", { email: "a".repeat(9000) }), 413);
  assert.equal(
    await nobody.status("/auth/sign-up/email", { name: "N", email: nobody.email, password: "fourteen chars" }),
    400,
  );
});

test("an account allows ten guesses from all clients together, and answers like an unknown address", async () => {
  const dee = await site.user("dee");
  const guess = async ({ email }: Visitor): Promise<string[]> => {
    const spellings = Array.from({ length: 13 }, (_, at) => (at % 2 === 0 ? email : email.toUpperCase()));
    const answers = await Promise.all(
      spellings.map((email) => nobody.ask("/auth/sign-in/email", { email, password: "wrong" })),
    );
    return answers.map(({ status, body }) => `${status} ${JSON.stringify(body)}`).sort();
  };
  const answers = await guess(dee);
  assert.deepEqual(
    answers.map((answer) => answer.slice(0, 3)),
    [...Array(10).fill("401"), "429", "429", "429"],
  );
  assert.deepEqual(await guess(nobody), answers);
  await site.server.until(/A login from 192\.0\.2\.\d+ has failed/, "stderr");
  await site.server.kill("SIGKILL");
  await site.start();
  assert.equal((await dee.logIn()).status, 429);
  assert.equal(
    await dee.status("/auth/change-password", {
      email: "other@example.com",
      currentPassword: password,
      newPassword: password,
    }),
    429,
  );

  const reset = { token: await resetToken(dee), newPassword: `new ${password}` };
  await nobody.ok("/auth/reset-password", reset);
  assert.equal(await nobody.status("/auth/reset-password", reset), 400, "a link works once");
  assert.equal(await dee.ok("/auth/get-session"), null, "a new password ends the sessions");
  assert.equal((await dee.logIn(reset.newPassword)).status, 200, "it also ends the lockout");
});

test("a client has few guesses for all accounts together, whatever addresses it puts before the proxy's", async () => {
  const statuses = await Promise.all(
    Array.from({ length: 15 }, (_, at) =>
      nobody.status(
        "/auth/sign-in/email",
        { email: `${at}@example.com`, password },
        { "x-forwarded-for": `192.0.2.${at}, 198.51.100.1` },
      ),
    ),
  );
  assert.deepEqual(statuses.sort(), [...Array(10).fill(401), ...Array(5).fill(429)]);
});

test("signing up and asking for a link do not tell who has an account", async () => {
  for (const route of ["request-password-reset", "send-verification-email", "sign-up/email"]) {
    const ask = async (email: string): Promise<unknown> => {
      const body = await nobody.ok(`/auth/${route}`, { email, name: "N", password });
      return JSON.stringify(body, (name, value) => (/^(?:id|email|\w+At)$/.test(name) ? value.length : value));
    };
    assert.equal(await ask(ben.email), await ask("new@example.com"), route);
  }
  const [unconfirmed, taken] = [await new Visitor(site, "new").logIn(), await ben.logIn("wrong")];
  assert.deepEqual([unconfirmed.status, unconfirmed.body], [401, taken.body]);
});

test("after a purge, no file has a deleted user or tenant, and none ever has a password", async () => {
  const [kept, closed, gone] = await Promise.all([ann.found(), ann.found("Rare Ltd"), site.user("rare.user")]);
  const withKey = (): Record<string, string> => ({ "idempotency-key": crypto.randomUUID() });
  await ann.admit(kept, gone);
  await ann.invite(await ann.found(), gone);
  await ann.invite(closed, new Visitor(site, "rare.guest"));
  await ann.ok(`/api/orgs/${closed}/add`, ["Rare tool"], withKey());
  await gone.ok(`/api/orgs/${kept}/borrow`, [[await ann.ok(`/api/orgs/${kept}/add`, ["Theodolite"])]], withKey());
  await gone.logIn("wrong horse");
  await resetToken(gone);
  const storedOf = (...texts: string[]): string[] => texts.filter((text) => site.stored().includes(text));
  const personal = ["rare.user", "rare.guest", "Rare Ltd", "Rare tool"];
  assert.deepEqual(storedOf(...personal, "horse"), personal);

  await gone.ok("/auth/delete-user", { password });
  await ann.ok("/auth/organization/delete", { organizationId: closed });
  assert.equal(await ann.status(`/api/orgs/${closed}/items`, ["free"]), 403);
  await site.succeed([maceken, "purge", "data"]);
  assert.deepEqual(storedOf(...personal, "Theodolite"), ["Theodolite"]);
});

const rates = `
import { Service, type Messages } from "maceken";
export class Rates extends Service {
  static readonly messages: Messages<Rates> = { get: true, set: true };
  get() { return 7; }
  set() {}
}`;

test("a product can add shared data and a role, and raise the cost of its hashes", async () => {
  const { project } = site;
  writeFiles(project, { "rates.ts": rates });
  edit(project, "app.ts", "version: 1", "version: 2");
  edit(project, "app.ts", "export default", 'import { Rates } from "./rates.ts";\nexport default');
  edit(project, "app.ts", ".outside(", '.service("rates", () => new Rates()).outside(');
  edit(
    project,
    "app.ts",
    '"orgs.add": [',
    '"rates.get": ["user"], "rates.set": ["admin"], "orgs.add": ["user", "manager", ',
  );
  for (const heading of ["A further role", "A costlier hash"])
    followSection(project, "docs/recipes/product-login.md", heading);
  await site.succeed(["node_modules/typescript/bin/tsc"]);
  await site.takeOver();
  assert.equal(await ann.ok("/api/rates/get", []), 7);
  assert.deepEqual([await nobody.status("/api/rates/get", []), await ann.status("/api/rates/set", [])], [401, 403]);
  const [org, fay] = await Promise.all([ann.found(), site.user("fay")]);
  assert.equal(await fay.status(`/api/orgs/${org}/add`, ["Saw"]), 403);
  await ann.admit(org, fay, "manager");
  await fay.ok(`/api/orgs/${org}/add`, ["Saw"]);

  edit(project, "password.ts", "cost = 17", "cost = 18");
  await site.takeOver();
  for (const each of [ann, fay])
    assert.deepEqual([(await each.logIn("wrong")).status, (await each.logIn()).status], [401, 200]);
});
