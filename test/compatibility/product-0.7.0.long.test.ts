/**
 * Goal: a project that `new --with product` of 0.7.0 has made keeps working, and the changelog's edits repair its login.
 * Method: the kept project writes data with the kept package, and the newest build takes over.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { edit, followSection, productPackages } from "../docs/product-project.ts";
import { password, Visitor } from "../template/site.ts";
import { keptProduct } from "./kept-product.ts";

const { old, site } = await keptProduct("0.7.0", productPackages);
const ann = new Visitor(site, "ann");
const ben = new Visitor(site, "ben");
let org: string;

/** Returns the link of the mail. */
function signUp(visitor: Visitor, given = password): Promise<string> {
  const { email } = visitor;
  return site.mailedLink(email, "", () => visitor.ok("/auth/sign-up/email", { name: "N", email, password: given }));
}

test("its data, sessions, passwords, links and invitations work in the newest build", async () => {
  await old.start();
  site.server = old.server;
  await ann.ask(await signUp(ann));
  await ann.logIn();
  org = await ann.found();
  await ann.ok(`/api/orgs/${org}/add`, ["Drill"]);
  const link = await signUp(ben);
  const invitationId = await ann.invite(org, ben);
  await site.takeOver();

  assert.equal(await ann.ok(`/api/orgs/${org}/add`, ["Saw"]), "2");
  await ben.ask(link);
  await ben.logIn();
  await ben.ok("/auth/organization/accept-invitation", { invitationId });
  await ben.ok(`/api/orgs/${org}/borrow`, [["1"]]);
  assert.equal(await ben.status(`/api/orgs/${org}/add`, ["Axe"]), 403);
  await ben.ok("/auth/organization/delete", { organizationId: await ben.found() });
  await ben.ok("/auth/change-password", { currentPassword: password, newPassword: `new ${password}` });
  assert.equal((await ben.ok(`/api/orgs/${org}/items`, ["lent"])).total, 1);
  await ann.ok("/page.js");
});

test("after the changelog's edits, no token, old password or earlier sign-up admits somebody else", async () => {
  const cy = new Visitor(site, "cy");
  const earlierLink = await signUp(cy, `other ${password}`);
  followSection(site.project, "CHANGELOG.md", "Repair a product that 0.7.0 has created");
  edit(site.project, "login.ts", "plugins: [", 'plugins: [(await import("better-auth/plugins/bearer")).bearer(),');
  await site.succeed(["node_modules/typescript/bin/tsc"]);
  await site.succeed(["--import", "maceken/register", "login.test.ts"]);
  await site.takeOver();

  const nobody = new Visitor(site, "nobody");
  const authorization = `Bearer ${(await ann.logIn()).headers.get("set-auth-token")}`;
  await nobody.ok(`/api/orgs/${org}/items`, ["free"], { authorization });
  assert.equal(await nobody.status(`/api/orgs/${org}/items`, ["free"]), 401);

  const reset = (link: string, newPassword: string): Promise<unknown> =>
    nobody.ok("/auth/reset-password", { token: /reset-password\/(\w+)/.exec(link)![1], newPassword });
  assert.equal(await cy.status(earlierLink), 404);
  await reset(await site.mailedLink(cy.email, "", () => cy.logIn(`other ${password}`)), password);
  assert.deepEqual([(await cy.logIn(`other ${password}`)).status, (await cy.logIn()).status], [401, 200]);

  let current = password;
  for (const delayMs of [20, 60, 120]) {
    const { email } = ann;
    const link = await site.mailedLink(email, "reset", () => nobody.ok("/auth/request-password-reset", { email }));
    await Promise.all([reset(link, password + delayMs), delay(delayMs).then(() => ann.logIn(current))]);
    assert.equal(await ann.ok("/auth/get-session"), null);
    current = password + delayMs;
  }
});
