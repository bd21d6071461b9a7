/**
 * Goal: the login of the product template keeps tenants and accounts apart, always leaves an admin, limits guessing, and forgets deleted
 * users. Method: a new project's real server, used over HTTP.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { buildPage, edit, followSection, productProject } from "../docs/product-project.ts";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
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
    `${org}/members/a/set`,
    "/api/contacts/a/set",
    "/api/mailer/send",
    "/api/guesses/a/clear",
    "/api/logins/main/read",
  ])
    assert.match(String(await ann.status(path, [])), /40[34]/, path);
  for (const path of ["/metrics", "/api/metrics", "/.env"]) assert.notEqual(await ann.status(path), 200, path);

  const memberId = await ann.admit(organizationId, ben);
  await ann.ok(`${org}/borrow`, [[item]]);
  assert.equal(await ben.status(`${org}/items/${item}/giveBack`, [1]), 409);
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
  for (const route of ["organization//leave", "organization/%6ceave", "Organization/Leave"])
    assert.equal(await ann.status(`/auth/${route}`, {}), 404, route);
  assert.equal(await nobody.status("/auth/sign-in/email", { email: "a".repeat(9000) }), 413);
  const tooLarge = await nobody.ask("/auth/sign-in/email", { email: "a".repeat(2e6) });
  assert.deepEqual([tooLarge.status, tooLarge.body.code], [413, "TOO_LARGE"]);
  const valid = { token: await nobody.signUpToken(), name: "N", newPassword: password };
  for (const wrong of [{ newPassword: "fourteen chars" }, { newPassword: 1 }, { name: undefined }, { token: {} }])
    assert.equal(await nobody.status("/auth/sign-up/finish", { ...valid, ...wrong }), 400);
  for (const route of ["sign-up/start", "sign-up/finish", "read-link"])
    for (const body of [null, [], { email: "a", token: "a.b" }])
      assert.equal(await nobody.status(`/auth/${route}`, body), 400);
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

  const reset = { token: await dee.resetToken(), newPassword: `new ${password}` };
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

test("an office behind one address reads and logs in freely, and its logins give a guesser nothing back", async () => {
  const office = { "x-forwarded-for": "198.51.100.2" };
  const [lea, organizationId] = [await site.user("lea"), await ann.found()];
  for (const route of [
    "get-session",
    "organization/list",
    `organization/get-active-member-role?organizationId=${organizationId}`,
  ])
    await Promise.all(Array.from({ length: 110 }, () => ann.ok(`/auth/${route}`, undefined, office)));
  for (let count = 0; count < 4; count++) {
    const fields = { token: await new Visitor(site, `clerk${count}`).signUpToken(), name: "N", newPassword: password };
    await new Visitor(site, "clerk").ok("/auth/sign-up/finish", fields, office);
  }
  const logIn = (email: string): Promise<number> => lea.status("/auth/sign-in/email", { email, password }, office);
  for (let count = 0; count < 10; count++)
    assert.deepEqual([await logIn(lea.email), await logIn(`wrong${count}@example.com`)], [200, 401]);
  assert.equal(await logIn("wrong@example.com"), 429);
});

test("a limit counts per period, so a steady client never reaches it", async () => {
  // The limit is three in ten seconds.
  for (let count = 0; count < 4; count++, await delay(4_000))
    await nobody.ok("/auth/sign-up/start", { email: "steady@example.com" }, { "x-forwarded-for": "198.51.100.3" });
});

test("deleting an account needs its password, and each new password is reported by mail", async () => {
  const max = await site.user("max");
  for (const body of [{}, { password: "" }, { password: null }, { token: "" }, { token: "a" }, { callbackURL: "/" }])
    assert.match(String(await max.status("/auth/delete-user", body)), /40[04]/, JSON.stringify(body));
  await max.ok("/auth/change-password", { currentPassword: password, newPassword: `new ${password}` });
  await max.ok("/auth/reset-password", { token: await max.resetToken(), newPassword: password });
  await max.logIn();
  await max.resetToken();
  assert.equal(site.server.stdout.split(`Mail to ${max.email}: [Your password has changed]`).length - 1, 2);
  await max.ok("/auth/delete-user", { password });
});

test("a user sees their sessions without the others' tokens, and ends only their own", async () => {
  const [ned, laptop] = [await site.user("ned"), new Visitor(site, "ned")];
  await laptop.logIn();
  const { id } = (await laptop.ok("/auth/get-session")).session;
  const sessions: { id: string; token: string }[] = await ned.ok("/auth/list-sessions");
  assert.deepEqual([sessions.length, sessions.find((each) => each.id === id)?.token], [2, id]);
  await ben.ok("/auth/revoke-session", { token: id });
  assert.notEqual(await laptop.ok("/auth/get-session"), null);
  await ned.ok("/auth/revoke-session", { token: id });
  assert.equal(await laptop.ok("/auth/get-session"), null);
});

test("the link to an address that was taken meanwhile leads to the page", async () => {
  const [oli, newEmail] = [await site.user("oli"), "taken@example.com"];
  const consent = await site.mailedLink(oli.email, newEmail, () => oli.ok("/auth/change-email", { newEmail }));
  const link = await site.mailedLink(newEmail, "Confirm", () => oli.ask(consent));
  await site.user("taken");
  assert.equal((await oli.ask(link)).headers.get("location"), "/?error=MK_NOT_UNIQUE");
  assert.equal((await oli.ok("/auth/get-session")).user.email, oli.email);
});

test("another admin's resent invitation is a new one, and no name brings a link into a mail", async () => {
  const name = "Visit https://evil.example/a\u202e\u001b or evil.example, Acme S.A.";
  const [organizationId, guest] = [await ann.found(name), new Visitor(site, "guest")];
  const memberId = await ann.admit(organizationId, ben, "admin");
  const fields = { organizationId, email: guest.email, role: "member", resend: true };
  const resend = (): Promise<string> => guest.mailedToken(() => ann.ok("/auth/organization/invite-member", fields));
  await guest.mailedToken(() => ben.invite(organizationId, guest, "admin"));
  await ann.ok("/auth/organization/update-member-role", { organizationId, memberId, role: "member" });
  const token = await resend();
  assert.equal((await guest.ok("/auth/read-link", { token })).invitation.role, "member");
  assert.equal(await resend(), token, "her own invitation keeps its link");
  assert.match(site.server.stdout, /\[Join Visit https: evil\. example\/a {3}or evil\. example, Acme S\.A\.\]/);
});

test("signing up and asking for a link do not tell who has an account", async () => {
  for (const route of ["request-password-reset", "sign-up/start"]) {
    const ask = async (email: string): Promise<unknown> => {
      const body = await nobody.ok(`/auth/${route}`, { email, name: "N", password });
      return JSON.stringify(body, (name, value) => (/^(?:id|email|\w+At)$/.test(name) ? value.length : value));
    };
    assert.equal(await ask(ben.email), await ask("new@example.com"), route);
  }
  const [unconfirmed, taken] = [await new Visitor(site, "new").logIn(), await ben.logIn("wrong")];
  assert.deepEqual([unconfirmed.status, unconfirmed.body], [401, taken.body]);
});

test("only the reader of a link chooses a password, and only once", async () => {
  const gil = new Visitor(site, "gil");
  const early = { name: "N", email: gil.email, password: `other ${password}` };
  assert.equal(await nobody.status("/auth/sign-up/email", early), 404);
  const first = await gil.mailedToken(() => nobody.ok("/auth/sign-up/start", early));
  const org = await ann.found();
  const token = await gil.mailedToken(() => ann.invite(org, gil, "admin"));
  const { invitation } = await gil.ok("/auth/read-link", { token });
  const finish = (token: string): Promise<number> =>
    nobody.status("/auth/sign-up/finish", { token, name: "N", newPassword: early.password });
  for (const known of [invitation.id, `${invitation.id}.${"a".repeat(43)}`]) assert.equal(await finish(known), 400);
  await gil.ok("/auth/sign-up/finish", { token, name: "Gil", newPassword: password });
  for (const used of [first, token]) assert.equal(await finish(used), 400);
  await gil.ok("/auth/organization/accept-invitation", { invitationId: invitation.id });
  await gil.ok(`/api/orgs/${org}/add`, ["Saw"]);
  assert.deepEqual([(await gil.logIn(early.password)).status, (await gil.logIn()).status], [401, 200]);
});

test("a new password or address ends earlier links, and an address moves only while its user is logged in", async () => {
  const hal = await site.user("hal");
  const reset = (token: string): Promise<number> =>
    nobody.status("/auth/reset-password", { token, newPassword: password });
  const [first, second] = [await hal.resetToken(), await hal.resetToken()];
  assert.deepEqual([await reset(second), await reset(first)], [200, 400]);
  const elsewhere = new Visitor(site, "hal");
  await Promise.all([hal.logIn(), elsewhere.logIn()]);
  const third = await hal.resetToken();
  await hal.ok("/auth/change-password", { currentPassword: password, newPassword: password });
  assert.deepEqual([await reset(third), await elsewhere.ok("/auth/get-session")], [400, null]);

  const fourth = await hal.resetToken();
  const copy = `/api/orgs/${await hal.found()}/members/${await hal.id()}/all`;
  const newEmail = "moved@example.com";
  const consent = await site.mailedLink(hal.email, newEmail, () => hal.ok("/auth/change-email", { newEmail }));
  const link = await site.mailedLink(newEmail, "Confirm", () => hal.ask(consent));
  for (const other of [nobody, ben]) assert.match((await other.ask(link)).headers.get("location")!, /error=/);
  assert.equal((await hal.ok(copy, []))[0].email, hal.email);
  await hal.ask(link);
  assert.deepEqual([(await hal.ok(copy, []))[0].email, await reset(fourth)], [newEmail, 400]);
});

test("a late answer to the old session does not delete the cookie of the new one, but a logout does", async () => {
  const ivy = await site.user("late-ivy");
  const old = { cookie: ivy.cookie };
  await ivy.ok("/auth/change-password", { currentPassword: password, newPassword: password });
  const deletesCookie = async (...args: Parameters<Visitor["ask"]>): Promise<boolean> =>
    /session_token=;/.test((await ivy.ask(...args)).headers.getSetCookie().join());
  assert.equal(await deletesCookie("/auth/get-session", undefined, old), false);
  assert.equal(await deletesCookie("/auth/organization/list", undefined, old), false);
  assert.equal(await deletesCookie("/auth/update-user", { name: "Ivy" }, old), false);
  assert.equal(await deletesCookie("/auth/sign-out", {}), true);
});

test("no login with the old password outlives a reset", async () => {
  const kim = await site.user("kim");
  let current = password;
  for (const delayMs of [10, 40, 80, 160]) {
    const reset = { token: await kim.resetToken(), newPassword: password + delayMs };
    await Promise.all([nobody.ok("/auth/reset-password", reset), delay(delayMs).then(() => kim.logIn(current))]);
    assert.equal(await kim.ok("/auth/get-session"), null);
    current = reset.newPassword;
  }
});

test("a session that keeps writing cannot prevent a reset", async () => {
  const ida = await site.user("ida");
  const token = await ida.resetToken();
  let isReset = false;
  const writers = [1, 2, 3].map(async () => {
    while (!isReset) await ida.ask("/auth/update-user", { name: crypto.randomUUID() });
  });
  const status = await nobody.status("/auth/reset-password", { token, newPassword: password });
  isReset = true;
  await Promise.all(writers);
  assert.deepEqual([status, await ida.ok("/auth/get-session")], [200, null]);
});

test("old invitations hide no new one, and none readmits a removed member", async () => {
  const [organizationId, jo] = await Promise.all([ann.found(), site.user("jo")]);
  for (let count = 0; count < 100; count++) await ann.invite(organizationId, jo);
  const ids = await Promise.all([1, 2, 3].map(() => ann.invite(organizationId, jo)));
  const [open, ...others] = await jo.ok("/auth/organization/list-user-invitations");
  assert.deepEqual([ids.includes(open.id), others], [true, []]);
  assert.equal((await ann.ok(`/auth/organization/list-invitations?organizationId=${organizationId}`)).length, 1);
  await jo.ok("/auth/organization/accept-invitation", { invitationId: open.id });
  await ann.ok("/auth/organization/remove-member", { organizationId, memberIdOrEmail: jo.email });
  for (const invitationId of ids)
    assert.equal(await jo.status("/auth/organization/accept-invitation", { invitationId }), 400);
  assert.equal(site.server.stdout.split(`Mail to ${jo.email}: [Join`).length - 1, 103, "a retry sends no second mail");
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
  await gone.resetToken();
  const storedOf = (...texts: string[]): string[] => texts.filter((text) => site.stored().includes(text));
  const personal = ["rare.user", "rare.guest", "Rare Ltd", "Rare tool"];
  assert.deepEqual(storedOf(...personal, "horse"), personal);

  await gone.ok("/auth/delete-user", { password });
  await ann.ok("/auth/organization/delete", { organizationId: closed });
  assert.equal(await ann.status(`/api/orgs/${closed}/items`, ["free"]), 403);
  await site.succeed([maceken, "purge", "data"]);
  assert.deepEqual(storedOf(...personal, "Theodolite"), ["Theodolite"]);
});

test("a tenant can refuse its creation and deletion, and a route of the program gets its user", async () => {
  const { project } = site;
  const organizationId = await ann.found();
  const org = `/api/orgs/${organizationId}`;
  edit(project, "org.ts", "{ direct,", "{ Rejection, direct,");
  edit(project, "org.ts", "create() {", 'create() { if (process.env["IS_FULL"]) throw new Rejection("We are full.");');
  edit(project, "org.ts", "close() {", 'close() { if (this.items("lent").total) throw new Rejection("Still lent.");');
  const route = `if (path.startsWith("/me/"))
    return login.userOf(request, path.slice(4)).then((user) => response.end(JSON.stringify(user)));`;
  edit(project, "server.ts", "const file =", `${route} const file =`);
  await site.takeOver({ IS_FULL: "1" });
  const users = await Promise.all([ann, ben, nobody].map((each) => each.ok(`/me/${organizationId}`)));
  assert.deepEqual(users, [{ id: await ann.id(), role: "admin" }, undefined, undefined]);
  assert.equal(await ann.ok(`/me/${organizationId}`, {}, { "sec-fetch-site": "cross-site" }), undefined);

  const orgs = await ann.ok("/auth/organization/list");
  const creation = await ann.ask("/auth/organization/create", { name: "More", slug: "more" });
  assert.deepEqual([creation.status, creation.body.message], [409, "We are full."]);
  await ann.ok(`${org}/borrow`, [[await ann.ok(`${org}/add`, ["Drill"])]]);
  const deletion = await ann.ask("/auth/organization/delete", { organizationId });
  assert.deepEqual([deletion.status, deletion.body.message], [409, "Still lent."]);
  assert.deepEqual(await ann.ok("/auth/organization/list"), orgs);
  await ann.ok(`${org}/items/1/giveBack`, [1]);
  await ann.ok("/auth/organization/delete", { organizationId });
  assert.doesNotMatch(site.server.stderr, /dead letter|MK_(?!\w*SLOW)/);
});

test("an organisation with 320 members lists them all with their roles, and can be deleted", async () => {
  edit(site.project, "login.ts", "membershipLimit: 100", "membershipLimit: 500");
  const route = `if (path.startsWith("/fill/")) return login.auth.$context.then(async ({ adapter }) => {
    await Promise.all(Array.from({ length: 318 }, async (_, at) => {
      const user = await adapter.create({ model: "user", data: { name: "A", email: at + "@example.org" } });
      const data = { organizationId: path.slice(6), userId: user.id, role: "member", createdAt: new Date() };
      await adapter.create({ model: "member", data });
    }));
    response.end();
  });`;
  edit(site.project, "server.ts", "const file =", `${route} const file =`);
  await site.takeOver();
  const organizationId = await ann.found();
  await ann.ok(`/fill/${organizationId}`);
  await ann.admit(organizationId, ben, "admin");
  const all = `/api/orgs/${organizationId}/members/${await ben.id()}/all`;
  const members = await ben.ok(all, []);
  assert.deepEqual([members.length, members.at(-1).name, members.at(-1).role], [320, "ben", "admin"]);
  await ann.ok("/auth/organization/leave", { organizationId });
  await ben.ok("/auth/organization/delete", { organizationId });
  assert.equal(await ben.status(all, []), 403);
  assert.doesNotMatch(site.server.stderr, /dead letter|MK_(?!\w*SLOW)/);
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
  buildPage(project);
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

test("a session of any age lists the others, and a bug in a tenant gets 503 until it is repaired", async () => {
  const { project } = site;
  edit(project, "login.ts", "betterAuth: {", "betterAuth: { session: { freshAge: 0.001 },");
  const bug = 'if (process.env["HAS_BUG"]) throw new TypeError("a bug");';
  for (const method of ["create", "close"]) edit(project, "org.ts", `  ${method}() {`, `  ${method}() { ${bug}`);
  buildPage(project);
  const organizationId = await ann.found();
  await site.takeOver({ HAS_BUG: "1" });
  await ann.ok("/auth/list-sessions");
  const statuses = await Promise.all([
    ann.status("/auth/organization/create", { name: "Late", slug: "late" }),
    ann.status("/auth/organization/delete", { organizationId }),
  ]);
  assert.deepEqual(statuses, [503, 503]);
  await site.takeOver();
  await site.succeed([maceken, "dead", "retry", "data", "--all"]);
  const listed = (): Promise<{ id: string; slug: string }[]> => ann.ok("/auth/organization/list");
  await until("the deletion", async () => !(await listed()).some(({ id }) => id === organizationId));
  await ann.ok(`/api/orgs/${(await listed()).find(({ slug }) => slug === "late")!.id}/add`, ["Saw"]);
});
