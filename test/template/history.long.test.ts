/**
 * Goal: whoever reads the histories of the product template cannot log in as one of its users. Method: a new project's
 * real server mails its links, and the history of each of its keys is searched for them.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { maceken, password, Site } from "./site.ts";

test("no history has a login link, a session or a password", async () => {
  const [port] = await freePorts(1);
  const site = new Site(productProject(scratchDirectory("product-history")), port!);
  after(() => site.stop());
  await site.start();
  const [ann, ben] = [await site.user("ann"), await site.user("ben")];
  const org = await ann.found();
  await ann.admit(org, ben);
  await ben.ok(`/api/orgs/${org}/borrow`, [[await ann.ok(`/api/orgs/${org}/add`, ["Drill"])]]);
  await ben.resetToken();

  const links = Array.from(site.server.stdout.matchAll(/^Mail to .*(http\S+)$/gm), ([, link]) => link!);
  // An invitation's link ends with the ID of its organisation, which is no secret.
  const texts = [...links.map((link) => link.replace(`~${org}`, "")), ann.cookie, ben.cookie];
  const secrets = texts.flatMap((text) => text.match(/[\w-]{20,}/g) ?? []);
  assert.ok(links.length >= 3 && secrets.length >= 5, site.server.stdout);
  const { keys } = JSON.parse(await site.succeed([maceken, "keys", "data", "--limit", "1000", "--json"]));
  let histories = "";
  for (const { service: key } of keys) {
    const asked = callControl(join(site.project, "data"), { command: "history", key });
    histories += JSON.stringify(await asked.catch(({ code }) => assert.equal(code, "MK_USAGE")));
  }
  assert.match(histories, /"Drill".*"lend"/);
  for (const secret of [...secrets, password, site.url]) assert.ok(!histories.includes(secret), secret);
});
