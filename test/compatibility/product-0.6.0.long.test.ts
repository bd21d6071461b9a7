/**
 * Goal: a project that `new --with product` of 0.6.0 has made keeps working, and the changelog's edits repair its login. Method: the kept
 * project writes data with the kept package, and the newest build takes over.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { followSection, productPackages } from "../docs/product-project.ts";
import { password, Visitor } from "../template/site.ts";
import { keptProduct } from "./kept-product.ts";

const packages = productPackages.filter((each) => each !== "better-auth");
const { old, site } = await keptProduct("0.6.0", packages);
const ann = new Visitor(site, "ann");
const ben = new Visitor(site, "ben");
const stranger = new Visitor(site, "eve");
const invite = async (by: Visitor, { email }: Visitor, role: string): Promise<object> => ({
  ...(await by.ok("/auth/invite", { email, role })),
  password,
});

test("its data, sessions, passwords and invitations work in the newest build", async () => {
  await old.start();
  site.server = old.server;
  const account = { org: "acme", email: ann.email, password };
  await ann.ok("/auth/signup", account);
  await ann.ok("/api/orgs/acme/add", ["Drill"]);
  const invitation = await invite(ann, ben, "member");
  await site.takeOver();

  assert.equal(await ann.ok("/api/orgs/acme/add", ["Saw"]), "2");
  await ben.ok("/auth/join", invitation);
  await ben.ok("/api/orgs/acme/borrow", [["1"]]);
  assert.equal(await ben.status("/api/orgs/acme/add", ["Axe"]), 403);
  await ann.ok("/auth/logout", {});
  assert.equal(await ann.status("/api/orgs/acme/items", ["lent"]), 401);
  await ann.ok("/auth/login", account);
  assert.deepEqual((await ann.ok("/api/orgs/acme/items", ["lent"])).rows, [
    { id: "1", name: "Drill", borrower: ben.email },
  ]);
  await ann.ok("/page.js");
});

test("after the changelog's edits, no code opens a member's account, and an admin remains", async () => {
  const earlier = await invite(ann, ben, "member");
  followSection(site.project, "CHANGELOG.md", "Repair a product that 0.6.0 has created");
  await site.succeed(["node_modules/typescript/bin/tsc"]);
  await site.takeOver();
  assert.equal(await stranger.status("/auth/join", earlier), 409);
  assert.equal(await stranger.status("/auth/join", await invite(ann, ben, "admin")), 409);
  const ofFormerAdmin = await invite(ben, stranger, "admin");
  await invite(ann, ben, "member");
  assert.equal(await stranger.status("/auth/join", ofFormerAdmin), 409);
  await stranger.ok("/auth/join", await invite(ann, stranger, "member"));

  await invite(ann, ben, "admin");
  const demote = (by: Visitor, { email }: Visitor): Promise<unknown> =>
    by.ask("/auth/invite", { email, role: "member" });
  const remove = (by: Visitor, { email }: Visitor): Promise<unknown> =>
    by.ask(`/api/orgs/acme/members/${encodeURIComponent(email)}/remove`, []);
  for (const act of [demote, demote, demote, remove]) {
    await Promise.all([act(ann, ben), act(ben, ann)]);
    const [ofAnn, ofBen] = await Promise.all([ann, ben].map(async (each) => (await each.ok("/auth/me", {}))?.role));
    assert.notEqual(ofAnn === "admin", ofBen === "admin");
    await (ofAnn === "admin" ? invite(ann, ben, "admin") : invite(ben, ann, "admin"));
  }
});
