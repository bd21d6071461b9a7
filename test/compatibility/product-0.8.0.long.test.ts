/**
 * Goal: a project that `new --with product` of 0.8.0 has made keeps working, and the changelog's patch repairs the rest.
 * Method: the kept project writes data with the kept package, and the newest build takes over, before and after `git apply`.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { buildPage, productPackages } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { readDocument } from "../lib/markdown.ts";
import { password, Visitor } from "../template/site.ts";
import { keptProduct } from "./kept-product.ts";

const { old, site } = await keptProduct("0.8.0", productPackages);
const [adminPort] = await freePorts(1);
const dashboard = { ADMIN_PORT: String(adminPort), MACEKEN_ADMIN_TOKEN: "the-admin-token-of-this-test" };
const ann = new Visitor(site, "ann");
let org: string;

async function dashboardStatus(): Promise<number> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"command":"status"}' };
  return (await fetch(`http://127.0.0.1:${adminPort}/ask`, request)).status;
}

test("the update alone keeps its data and rules, admits an office, and warns of the token", async () => {
  for (const { project } of [old, site]) buildPage(project);
  await old.start(dashboard);
  site.server = old.server;
  ann.cookie = (await site.user("ann")).cookie;
  org = await ann.found();
  await ann.ok(`/api/orgs/${org}/add`, ["Drill"]);
  await site.takeOver(dashboard);

  assert.equal(await ann.ok(`/api/orgs/${org}/add`, ["Saw"]), "2");
  const office = { "x-forwarded-for": "198.51.100.1" };
  for (let count = 0; count < 110; count++) await ann.ok("/auth/get-session", undefined, office);
  await (await site.user("ben")).ok("/auth/delete-user", {});
  assert.match(site.server.stderr, /ignores MACEKEN_ADMIN_TOKEN/);
  assert.equal(await dashboardStatus(), 200);
});

test("the changelog's command applies the patch, and the result compiles, passes its tests and is repaired", async () => {
  const [git, ...args] = /^git apply .+/m.exec(readDocument("CHANGELOG.md"))![0].split(" ");
  // Below the top of a repository, git would silently skip a patch that has its own headers.
  execFileSync("git", ["init", "--quiet", ".."], { cwd: site.project });
  execFileSync(git!, args, { cwd: site.project });
  await site.succeed(["node_modules/typescript/bin/tsc"]);
  for (const file of ["app.test.ts", "login.test.ts"]) await site.succeed(["--import", "maceken/register", file]);
  buildPage(site.project);
  await site.takeOver(dashboard);

  assert.equal(await ann.ok(`/api/orgs/${org}/add`, ["Axe"]), "3");
  assert.equal(await dashboardStatus(), 401);
  assert.equal(await (await site.user("cy")).status("/auth/delete-user", {}), 400);
  await ann.ok("/auth/change-password", { currentPassword: password, newPassword: `new ${password}` });
  await site.server.until(/Mail to ann@example.com: \[Your password has changed/);
  assert.match(await (await fetch(`${site.localUrl}/page.js`)).text(), /list-sessions.+revoke-session/s);
});
