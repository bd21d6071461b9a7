/**
 * Goal: the projects that `new --with product` of the releases has made keep their data, sessions, passwords, links and invitations. Method: the
 * newest build starts on the kept data of each older project, and takes over from the unchanged project of each release with a package.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnableReleases } from "../fixtures/releases.ts";
import { password, Visitor } from "../template/site.ts";
import { olderProduct, releasedProduct } from "./kept-product.ts";

/** Ben has just joined as a member. */
async function assertShared(org: string, ann: Visitor, ben: Visitor): Promise<void> {
  assert.equal(await ann.ok(`/api/orgs/${org}/add`, ["Saw"]), "2");
  await ben.ok(`/api/orgs/${org}/borrow`, [["1"]]);
  assert.equal(await ben.status(`/api/orgs/${org}/add`, ["Axe"]), 403);
  const { rows } = await ann.ok(`/api/orgs/${org}/items`, ["lent"]);
  assert.deepEqual(
    rows.map(({ name }: { name: string }) => name),
    ["Drill"],
  );
  await ann.ok("/page.js");
}

async function assertInvitationAndPasswords(
  org: string,
  invitationId: string,
  ann: Visitor,
  ben: Visitor,
): Promise<void> {
  await ben.ok("/auth/organization/accept-invitation", { invitationId });
  await assertShared(org, ann, ben);
  await ben.ok("/auth/change-password", { currentPassword: password, newPassword: `new ${password}` });
  assert.deepEqual([(await ann.logIn()).status, (await ben.logIn()).status], [200, 401]);
}

test("the product of 0.6.0, with a login of its own", async () => {
  const { ann, ben, org, invitation } = await olderProduct("0.6.0");
  await ben.ok("/auth/join", { ...invitation, password });
  await assertShared(org, ann, ben);
  await ann.ok("/auth/logout", {});
  assert.equal(await ann.status(`/api/orgs/${org}/items`, ["lent"]), 401);
  await ann.ok("/auth/login", { org, email: ann.email, password });
  await ann.ok(`/api/orgs/${org}/items`, ["lent"]);
});

test("the product of 0.7.0, with Better Auth", async () => {
  const { ann, ben, org, link, invitation } = await olderProduct("0.7.0");
  await ben.ask(link);
  await ben.logIn();
  await assertInvitationAndPasswords(org, invitation, ann, ben);
});

test("the product of 0.8.0, with tenantLogin", async () => {
  const { ann, ben, org, link, invitation } = await olderProduct("0.8.0");
  await ben.ok("/auth/sign-up/finish", { token: link, name: "ben", newPassword: password });
  await assertInvitationAndPasswords(org, invitation, ann, ben);
});

for (const release of runnableReleases())
  test(`the unchanged product of ${release.version} is taken over`, async () => {
    const { old, site } = await releasedProduct(release);
    await old.start();
    site.server = old.server;
    const ann = await site.user("ann");
    const org = await ann.found();
    await ann.ok(`/api/orgs/${org}/add`, ["Drill"]);
    const ben = new Visitor(site, "ben");
    const token = await ben.signUpToken();
    const invitation = await ann.invite(org, ben);
    await site.takeOver();

    await ben.ok("/auth/sign-up/finish", { token, name: "ben", newPassword: password });
    await assertInvitationAndPasswords(org, invitation, ann, ben);
  });
