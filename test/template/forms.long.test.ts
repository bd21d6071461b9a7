/**
 * Goal: each form of the product template takes effect once, and its page shows nothing old as current. Method: a new project runs behind a
 * proxy with TLS, which loses answers and holds requests back, and is used in Chromium while it is killed. Its mails go to a stand-in with
 * a provider's protocol. The tests build on each other. MACEKEN_PICTURES=FOLDER saves pictures.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { buildPage, edit, productProject } from "../docs/product-project.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { faintTexts } from "../lib/contrast.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { FaultyProxy, MailProvider } from "./front.ts";
import { maceken, password, Site, Visitor } from "./site.ts";

const chromium = findBrowser();
const root = scratchDirectory("product-forms");

describe("the forms of the product", { skip: chromium === undefined && "no browser" }, () => {
  let site: Site;
  let proxy: FaultyProxy;
  let provider: MailProvider;
  let browser: Browser;
  /** Ann's second login, and two other users. They reach the server without the proxy. */
  let ann: Visitor;
  let ben: Visitor;
  let cy: Visitor;
  let org: string;
  let text = "";

  before(async () => {
    const [port, proxyPort, mailPort] = (await freePorts(3)) as [number, number, number];
    site = new Site(productProject(root), port, `https://localhost:${proxyPort}`);
    const MAIL_URL = `http://127.0.0.1:${mailPort}/emails`;
    Object.assign(site.env, { MAIL_URL, MAIL_KEY: MailProvider.apiKey, MAIL_FROM: "Lending <mail@example.com>" });
    [proxy, provider] = [new FaultyProxy(root, proxyPort, port), new MailProvider(mailPort)];
    [ann, ben, cy] = ["ann", "ben", "cy"].map((name) => new Visitor(site, name)) as [Visitor, Visitor, Visitor];
    await site.start();
    browser = await Browser.start(chromium!, { width: 390, height: 800 });
    await browser.acceptAnyCertificate();
    await browser.prefersDark(true);
  });
  afterEach(async (t) => {
    Object.assign(proxy, { loses: undefined, holds: undefined, latencyMs: 0 });
    const folder = process.env["MACEKEN_PICTURES"];
    if (folder)
      writeFileSync(join(folder, `forms-${t.name.slice(0, 30).replace(/\W/g, "-")}.png`), await browser.picture());
  });
  after(async () => {
    proxy.close();
    provider.close();
    await Promise.all([browser.close(), site.stop()]);
  });

  const evaluate = <T>(code: string): Promise<T | undefined> => browser.evaluate<T>(code).catch(() => undefined);
  const report = (): string => [text, ...browser.errors.slice(-2), site.server.stderr].join("\n");
  async function shows(pattern: RegExp): Promise<void> {
    const has = async (): Promise<boolean> => {
      text = ((await evaluate<string>("document.body.innerText")) ?? "").replace(/\s+/g, " ");
      return pattern.test(text);
    };
    await until(String(pattern), has, report);
  }
  const button = (label: string, row = ""): string =>
    `[...document.querySelectorAll("button")].find((each) => each.textContent === "${label}" && (each.closest("article")?.textContent ?? "").startsWith("${row}"))`;
  /** Fills in the form of a button, and presses it. `row` is how the text of the button's row begins. */
  async function press(label: string, fields: object = {}, row = ""): Promise<void> {
    const act = `{
      const button = ${button(label, row)};
      for (const [name, value] of Object.entries(${JSON.stringify(fields)})) button.form.elements[name].value = value;
      window.confirm = () => true;
      button.closest("details")?.setAttribute("open", "");
      button.click();
      true;
    }`;
    await until(`the button ${label}`, () => evaluate(act), report);
  }
  async function type(selector: string, keys: readonly string[]): Promise<void> {
    await browser.evaluate(`document.querySelector(${JSON.stringify(selector)}).focus()`);
    for (const key of keys) await browser.press(key);
  }
  /** Runs `act`, loses the answer of its request, and kills the server. Then the server is back, and the answers are still lost. */
  async function interrupt(route: RegExp, act: () => Promise<void>): Promise<void> {
    proxy.lose(route);
    await act();
    await until("an answer is lost", () => proxy.lost > 0, report);
    await site.server.kill("SIGKILL");
    await shows(/There is no answer yet/);
    assert.doesNotMatch(text, /try again/i);
    await site.start();
  }
  const recover = (): void => proxy.lose(undefined);
  const mailsTo = (to: string, subject: string) =>
    provider.sent.filter((mail) => mail.to === to && mail.subject.includes(subject));
  /** Returns the link in the only such mail. */
  async function onlyLink(to: string, subject: string): Promise<string> {
    // The mailer keeps its order, so a second mail would have come before this one.
    const last = `${crypto.randomUUID()}@example.com`;
    await new Visitor(site, "nobody").ok("/auth/sign-up/start", { email: last });
    await until("the mails", () => mailsTo(last, "").length * mailsTo(to, subject).length, report);
    assert.equal(mailsTo(to, subject).length, 1);
    return /http\S+$/.exec(mailsTo(to, subject)[0]!.text)?.[0] ?? "";
  }
  const names = async (status = "free", search = ""): Promise<string[]> =>
    (await ann.ok(`/api/orgs/${org}/items`, [status, search])).rows.map(({ name }: { name: string }) => name);
  const organisations = async (): Promise<string[]> =>
    (await ann.ok("/auth/organization/list")).map(({ name }: { name: string }) => name).sort();

  test("signing up sends one mail through kills and a provider's troubles, and its link says when it is used", async () => {
    await browser.visit(site.url);
    provider.troubles.push("rate limit", "failure", "no answer");
    await interrupt(/sign-up\/start/, async () => {
      await press("Sign up", { email: ann.email });
      await until("the provider has the mail", () => provider.sent.length === 1, report);
    });
    recover();
    await shows(/We have sent you a mail/);
    const link = await onlyLink(ann.email, "Finish signing up");
    assert.deepEqual(provider.statuses.slice(0, 4), [429, 500, 200, 200]);
    await browser.visit(link);
    await interrupt(/sign-up\/finish/, () => press("Continue", { name: "Ann", newPassword: password }));
    recover();
    await shows(/Welcome/);
    await browser.visit(link);
    await shows(/Welcome.*This link has been used/);
    await ann.logIn();
    for (const each of [ben, cy]) {
      await each.ok("/auth/sign-up/start", { email: each.email });
      const token = (await onlyLink(each.email, "Finish")).split("?link=")[1];
      await each.ok("/auth/sign-up/finish", { token, name: each === ben ? "Ben" : "Cy", newPassword: password });
    }
  });

  test("an organisation is created once, despite a kill and a second try", async () => {
    await interrupt(/organization\/create/, () => press("Create", { name: "Acme" }));
    await press("Create", { name: "Acme" });
    recover();
    await shows(/^Acme.*0 free/);
    org = await browser.evaluate("location.hash.slice(1)");
    assert.deepEqual(await organisations(), ["Acme"]);
    assert.equal(await browser.evaluate('document.querySelector("a[aria-current=true]").textContent'), "Acme");
  });

  test("after a reload, the page says whether a form of the login has run, and a late request cannot run", async () => {
    await interrupt(/organization\/create/, () => press("Create", { name: "Made" }));
    await browser.visit(`${site.url}/?1#${org}`);
    await shows(/Your last change before the reload was made/);
    proxy.holds = /organization\/create/;
    await press("Create", { name: "Late" });
    await until("the request is held", () => proxy.held.length > 0);
    await browser.visit(`${site.url}/?2#${org}`);
    await shows(/has not worked. Nothing was changed/);
    recover();
    for (const deliver of proxy.held.splice(0)) await deliver();
    assert.deepEqual(await organisations(), ["Acme", "Made"]);
  });

  test("an item is added once, also if the user reloads and enters it again", async () => {
    await interrupt(/POST .*\/add/, () => press("Add", { name: "Drill" }));
    await press("Add", { name: "Drill" });
    await browser.visit(`${site.url}/?3#${org}`);
    await press("Add", { name: "Drill" });
    await shows(/There is no answer yet/);
    recover();
    await shows(/^(?!.*no answer yet).*1 free/);
    assert.deepEqual(await names(), ["Drill"]);
    await press("Add", { name: "Drill" });
    await shows(/2 free/);
  });

  test("names that are typed without waiting stay apart, and sort as people expect", async () => {
    proxy.latencyMs = 400;
    await type("main > div > form input", [..."Zange", "Enter", "Enter", ..."Laptop 10", "Enter"]);
    for (const name of ["Öl", "Äxte", "Laptop 2"]) await ann.ok(`/api/orgs/${org}/add`, [name]);
    await shows(/7 free/);
    assert.deepEqual(await names(), ["Äxte", "Drill", "Drill", "Laptop 2", "Laptop 10", "Öl", "Zange"]);
    await until("the field is empty", () => evaluate('document.querySelector("main > div > form input").value === ""'));
  });

  test("an admin renames and deletes an item, through a lost answer", async () => {
    await press("Edit", {}, "Drill");
    await press("Rename item", { name: "Hammer" });
    await shows(/^(?!.*Rename item).*Hammer/);
    await press("Edit", {}, "Hammer");
    proxy.lose(/remove/);
    await press("Delete item");
    await until("an answer is lost", () => proxy.lost > 0, report);
    recover();
    await shows(/6 free.*Hammer is deleted/);
    const low =
      '[...document.querySelectorAll("button, input, summary")].filter((each) => each.offsetHeight && each.offsetHeight < 44)';
    assert.equal(await browser.evaluate(`${low}.length`), 0);
  });

  test("an invitation is mailed once, its link works, and the list of invitations is live", async () => {
    await interrupt(/invite-member/, () => press("Invite", { email: ben.email, role: "admin" }));
    recover();
    await shows(/ben@example.com invited as admin/);
    const token = (await onlyLink(ben.email, "Join Acme")).split("?link=")[1];
    const invitationId = (await ben.ok("/auth/read-link", { token })).invitation.id;
    const memberId = (await ben.ok("/auth/organization/accept-invitation", { invitationId })).member.id;
    await shows(/^(?!.*invited as).*ben@example.com · admin/);

    const ofBen = await ben.invite(org, cy);
    await ben.ok("/auth/organization/update", { organizationId: org, data: { name: "Acme Ltd" } });
    await shows(/^Acme Ltd.*cy@example.com invited as member/);
    await ann.ok("/auth/organization/update-member-role", { organizationId: org, memberId, role: "member" });
    await shows(/cy@example.com This invitation is no longer valid/);
    await cy.ok("/auth/organization/reject-invitation", { invitationId: ofBen });
    await shows(/^(?!.*cy@)/);
    await ann.admit(org, cy);
  });

  test("an invitation appears by itself, and its used link leads to the organisation", async () => {
    const other = await ben.found("Workshop");
    await browser.visit(`${site.url}/?4#${other}`);
    await shows(/You are not a member/);
    const setRole = async (role: string) =>
      cy.ok("/auth/organization/update-member-role", { organizationId: other, memberId, role });
    await ben.admit(other, cy, "admin");
    const memberId = (await ben.ok(`/auth/organization/list-members?organizationId=${other}`)).members[0].id;
    const invitationId = await ben.invite(other, ann);
    await shows(/You are invited to Workshop/);
    await setRole("member");
    await shows(/^(?!.*You are invited)/);
    assert.equal(await ann.status(`/auth/organization/get-invitation?id=${invitationId}`), 400);
    await setRole("admin");
    await cy.ok("/auth/organization/update", { organizationId: other, data: { name: "Workshop 2" } });
    await shows(/You are invited to Workshop 2/);
    await cy.ok("/auth/organization/remove-member", { organizationId: other, memberIdOrEmail: memberId });
    await shows(/^(?!.*You are invited)/);
    await cy.admit(other, ben, "admin");
    assert.equal((await ann.ok(`/auth/organization/get-invitation?id=${invitationId}`)).email, ann.email);
    await press("Join");
    await shows(/^Workshop/);
    await browser.visit(await onlyLink(ann.email, "Join Workshop"));
    await shows(/^Workshop.*already a member/);
    assert.equal(await browser.evaluate("location.search"), "");
    await browser.visit(`${site.url}/?5#${org}`);
  });

  test("a late Return does not end the next loan, and a removed member keeps their name until their account goes", async () => {
    const { id } = (await ann.ok(`/api/orgs/${org}/items`, ["free", "Zange"])).rows[0];
    await ben.ok(`/api/orgs/${org}/borrow`, [[id]]);
    proxy.holds = /giveBack/;
    await press("Return");
    await ben.ok(`/api/orgs/${org}/items/${id}/giveBack`, [1]);
    await cy.ok(`/api/orgs/${org}/borrow`, [[id]]);
    await shows(/Zange Cy/);
    proxy.holds = undefined;
    proxy.held.length = 0;
    await shows(/Zange Cy.*That loan has ended/);
    await press("Remove", {}, "Cy");
    await shows(/Zange Cy \(no longer a member\)/);
    // One of the former organisations is gone.
    const gone = await ben.found("Gone");
    await ben.admit(gone, cy);
    await ben.ok("/auth/organization/delete", { organizationId: gone });
    await cy.ok("/auth/delete-user", { password });
    await shows(/Zange a former member/);
    assert.doesNotMatch(site.server.stderr, /dead letter|MK_(?!\w*SLOW)/);
  });

  test("two clicks on Next reach the third page, and no page is left empty", async () => {
    for (let at = 1; at <= 36; at++) await ann.ok(`/api/orgs/${org}/add`, [`Saw ${at}`]);
    await shows(/41 free/);
    proxy.latencyMs = 400;
    await browser.clickOn(button("Next"), 2);
    await shows(/41 free Previous Page 3 Next Saw 36 Borrow/);
    await press("Borrow");
    await shows(/40 free Previous Page 2 Next Saw 16 /);
    await press("Previous");
    await shows(/Page 1 Next Äxte/);
  });

  test("a search says when it has no hits, and when the server is away", async () => {
    await type("[type=search]", [..."öl"]);
    await shows(/1 free Öl/);
    await site.server.kill("SIGKILL");
    await type("[type=search]", [..."x"]);
    await shows(/^(?!.*Öl Borrow).*The server does not answer.* free \(no connection\)/);
    await site.start();
    await shows(/^(?!.*does not answer).*0 free Nothing matches “ölx”/);
  });

  test("an item is added once through an outage that outlasts the usual deadline of a call", async () => {
    proxy.lose(/POST .*\/add/);
    await press("Add", { name: "Ladder" });
    await until("an answer is lost", () => proxy.lost > 0, report);
    await site.server.kill("SIGKILL");
    await delay(35_000);
    await shows(/The server does not answer.*There is no answer yet/);
    assert.doesNotMatch(text, /try again|gone wrong/i);
    await press("Add", { name: "Ladder" });
    await browser.evaluate('document.querySelectorAll("details").forEach((each) => (each.open = true))');
    assert.deepEqual(await faintTexts(browser), []);
    recover();
    await site.start();
    await shows(/^(?!.*no answer yet|.*does not answer)/);
    assert.deepEqual(await names("free", "Ladder"), ["Ladder"]);
    await browser.visit(`${site.url}/?ladder#${org}`);
    await shows(/Äxte/);
    await browser.evaluate('document.querySelectorAll("details").forEach((each) => (each.open = true))');
    assert.deepEqual(await faintTexts(browser), []);
  });

  test("a call that meets a bug blocks no other, also after a reload, and runs once after the repair", async () => {
    edit(
      site.project,
      "org.ts",
      "    // After a restore",
      'if (process.env["HAS_BUG"]) throw new TypeError("a bug");\n//',
    );
    buildPage(site.project);
    await site.takeOver({ HAS_BUG: "1" });
    await press("Add", { name: "Vice" });
    await shows(/There is no answer yet/);
    await browser.visit(`${site.url}/?6#${org}`);
    await press("Borrow", {}, "Äxte");
    await shows(/3 lent/);
    await site.takeOver();
    await site.succeed([maceken, "dead", "retry", "data", "--all"]);
    await shows(/before the reload was made/);
    assert.deepEqual(await names("free", "Vice"), ["Vice"]);
  });

  test("a new password survives its lost answer and a reload, and the list of logins is live", async () => {
    await press("Show your logins");
    await shows(/End login/);
    const newPassword = `new ${password}`;
    await interrupt(/change-password/, () => press("Change password", { currentPassword: password, newPassword }));
    recover();
    await shows(/^(?!.*End login).*Your password is changed.*This browser/);
    await onlyLink(ann.email, "Your password has changed");
    await ann.logIn(newPassword);
    await shows(/End login/);

    await interrupt(/change-password/, () =>
      press("Change password", { currentPassword: newPassword, newPassword: password }),
    );
    assert.doesNotMatch(await browser.evaluate("JSON.stringify([sessionStorage, localStorage])"), /horse/);
    await browser.visit(`${site.url}/?7#${org}`);
    await shows(/^Acme Ltd.* free.*before the reload was made/);
    assert.ok(!site.stored().includes("horse"));
  });

  test("a logout reaches the other tab, and an ended login the other browser", async () => {
    const close = await browser.inNewWindow(async () => {
      await browser.acceptAnyCertificate();
      await browser.visit(`${site.url}/#${org}`);
      await shows(/^Acme Ltd.* free/);
      await press("Log out");
    });
    await shows(/Log in.*Sign up/);
    await close();
    await press("Log in", { email: ann.email, password });
    await shows(/^Acme Ltd.* free/);
    await ann.logIn();
    await ann.ok("/auth/revoke-other-sessions", {});
    await shows(/Log in.*Sign up/);

    // The login also ends while a form is waiting.
    await press("Log in", { email: ann.email, password });
    proxy.holds = /organization\/create/;
    await press("Create", { name: "Never" });
    await until("the request is held", () => proxy.held.length > 0);
    await ann.ok("/auth/revoke-other-sessions", {});
    proxy.holds = undefined;
    await shows(/Log in.*Sign up/);
    assert.deepEqual(
      browser.errors.filter((error) => !error.includes('"source":"network"')),
      [],
    );
  });

  test("a key gives its answer only to its sender and its request, and racing tries run once", async () => {
    const key = { "idempotency-key": crypto.randomUUID() };
    const fields = { name: "Once", slug: "once" };
    const create = (by: Visitor, body = fields, headers = key) => by.ask("/auth/organization/create", body, headers);
    const answers = await Promise.all([1, 2, 3].map(() => create(ann)));
    assert.deepEqual(
      answers.map(({ body }) => body.name),
      ["Once", "Once", "Once"],
    );
    assert.deepEqual(
      (await organisations()).filter((name) => name === "Once"),
      ["Once"],
    );
    assert.deepEqual((await create(ben)).body, {});
    assert.equal((await create(ann, { ...fields, name: "Twice" })).status, 422);
    assert.equal((await create(ann, fields, { "idempotency-key": "1" as never })).status, 400);

    const ofLogin = { "idempotency-key": crypto.randomUUID() };
    await new Visitor(site, "ben").ok("/auth/sign-in/email", { email: ben.email, password }, ofLogin);
    const { headers } = await new Visitor(site, "stranger").ask("/auth/outcome", {}, ofLogin);
    assert.deepEqual(headers.getSetCookie(), []);
    assert.equal(await ben.status(`/api/contacts/${await ann.id()}/changes`, []), 409);
  });

  test("a repetition of a creation that the tenant has refused is no success", async () => {
    edit(site.project, "org.ts", "{ direct,", "{ Rejection, direct,");
    edit(site.project, "org.ts", "create() {", 'create() { throw new Rejection("We are full.");');
    await site.takeOver();
    const key = { "idempotency-key": crypto.randomUUID() };
    for (const _ of [1, 2])
      assert.equal(
        (await ann.ask("/auth/organization/create", { name: "More", slug: "more" }, key)).body.message,
        "We are full.",
      );
  });
});
