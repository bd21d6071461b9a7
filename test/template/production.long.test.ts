/** Goal: the product template is safe in production. Method: its real server, with the settings in `.env`. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { productProject } from "../docs/product-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { serverCommand, Site } from "./site.ts";

const [port] = await freePorts(1);
const site = new Site(productProject(scratchDirectory("product-production")), port!);
after(() => site.stop());

test("it does not start without a way to send mail", async () => {
  for (const env of [{ MAIL_URL: undefined }, { MAIL_URL: " ", NODE_ENV: "production" }]) {
    const { code, stderr } = await site.run(serverCommand, env).ended;
    assert.deepEqual([code, /MAIL_URL/.test(stderr)], [2, true], stderr);
  }
});

test("the server and the check read the first setting of a file with a byte order mark", async () => {
  writeFileSync(join(site.project, ".env"), "\ufeffDATA=volume\r\n");
  await site.start();
  assert.deepEqual(
    ["volume", "data"].map((name) => existsSync(join(site.project, name))),
    [true, false],
  );
  await site.succeed(["upgrade-check.js", "DATA", "data", "app.ts"]);
});
