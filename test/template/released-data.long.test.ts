/**
 * Goal: a project that copies the newest product template keeps its data, and its lists get their new order. Method: a new project takes
 * over from the project of the last release.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { releasedProduct } from "../compatibility/kept-product.ts";
import { buildPage, edit, productProject } from "../docs/product-project.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";
import { Site } from "./site.ts";

const { old } = await releasedProduct(lastRelease());
const site = new Site(productProject(scratchDirectory("newest-template")), Number(old.env["PORT"]));

test("the newest template opens the data of the last release's template", async (t) => {
  t.after(() => site.stop());
  // The names of classes and cookies begin with that of the package.
  edit(site.project, "package.json", '"lending"', '"product"');
  buildPage(site.project);
  Object.assign(site.env, old.env, { DATA: `${old.project}/data` });
  await old.start();
  const [ann, ben] = [await old.user("ann"), await old.user("ben")];
  const id = await ann.found();
  const org = `/api/orgs/${id}`;
  const token = await ben.mailedToken(() => ann.invite(id, ben));
  for (const name of ["Drill", "Zange", "Äxte", "Laptop 10", "Laptop 2"]) await ann.ok(`${org}/add`, [name]);
  await ann.ok(`${org}/borrow`, [["1"]]);

  await site.start();
  await until("the list is rebuilt", async () => !(await ann.ok(`${org}/items`, ["lent"])).isStale);
  await ann.ok(`${org}/items/1/giveBack`, [(await ann.ok(`${org}/items`, ["lent"])).rows[0].loan]);
  const names = (await ann.ok(`${org}/items`, ["free"])).rows.map(({ name }: { name: string }) => name);
  assert.deepEqual(names, ["Äxte", "Drill", "Laptop 2", "Laptop 10", "Zange"]);
  assert.equal(await ann.ok(`/api/contacts/${await ann.id()}/changes`, []), 0);
  await ben.ok("/auth/read-link", { token });
});
