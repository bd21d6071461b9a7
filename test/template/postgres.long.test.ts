/**
 * Goal: the product template works with its log in PostgreSQL. Method: a new project's real server is killed, and a
 * second one continues from the database.
 */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { edit, productProject } from "../docs/product-project.ts";
import { repository } from "../lib/consumer-project.ts";
import { freePort } from "../lib/free-ports.ts";
import { PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Site } from "./site.ts";

const site = new Site(productProject(scratchDirectory("product-postgres")), await freePort());

test("logins, revocations, members and items outlive a kill", async (t) => {
  const postgres = await PostgresServer.create();
  t.after(() => site.stop().then(() => postgres.remove()));
  symlinkSync(join(repository, "node_modules/pg"), join(site.project, "node_modules/pg"), "junction");
  edit(site.project, "server.ts", 'data: DATA || "data"', `log: "${postgres.url}?copies=1"`);
  await site.start();
  const [ann, ben] = [await site.user("ann"), await site.user("ben")];
  const organizationId = await ann.found();
  const org = `/api/orgs/${organizationId}`;
  await ann.admit(organizationId, ben);
  await ben.ok(`${org}/borrow`, [[await ann.ok(`${org}/add`, ["Drill"])]]);
  await ben.ok("/auth/sign-out", {});
  await site.server.kill("SIGKILL");

  await site.start();
  assert.equal(await ben.status(`${org}/items`, ["lent"]), 401);
  await ben.logIn();
  assert.equal((await ben.ok(`${org}/items`, ["lent"])).total, 1);
  assert.equal((await ben.ok(`${org}/members/${await ben.id()}/all`, [])).length, 2);
  const { members, total } = await ann.ok(`/auth/organization/list-members?organizationId=${organizationId}&offset=1`);
  assert.deepEqual([total, members.length, members[0].user.name], [2, 1, "ben"]);
  await ann.ok("/auth/organization/delete", { organizationId });
  assert.equal(await ben.status(`${org}/items`, ["lent"]), 403);
});
