/**
 * Goal: the recipe frees calls after a bad commit. Method: its app, its fix and its commands, as they stand on the page, with a real
 * node that is killed between the steps.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { installedProject, packInto, writeFiles } from "../lib/consumer-project.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { post } from "../lib/post.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { spawnPiped, Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";

test("a held charge gets the card after the fix and the redo", async (context) => {
  const blocks = codeBlocks(readDocument("docs/recipes/bad-commit.md")).map(({ text }) => text.trimEnd());
  const [source, diff, dryRun, printed, redo] = blocks as [string, string, string, string, string];
  const [wrong, right] = diff.split("\n").map((line) => line.slice(1)) as [string, string];
  const folder = scratchDirectory("bad-commit");
  installedProject(folder, packInto(folder));
  const charges = new Map<unknown, unknown>();
  const provider = createServer(async (request, response) => {
    const charge = (await json(request)) as { readonly card: string };
    if (charge.card !== "") charges.set(request.headers["idempotency-key"], charge);
    response.writeHead(charge.card === "" ? 400 : 200).end();
  }).listen(0, "127.0.0.1");
  await once(provider, "listening");
  const env = { PROVIDER_URL: `http://127.0.0.1:${(provider.address() as AddressInfo).port}` };
  const bin = join(folder, "node_modules/maceken/bin/maceken.js");
  const type = (line: string): Started =>
    new Started(spawnPiped([process.execPath, bin, ...line.split(" ").slice(1)], { cwd: folder, env }));
  let node: Started | undefined;
  context.after(async () => {
    provider.close().closeAllConnections();
    await node?.kill("SIGKILL");
  });
  const deploy = async (text: string): Promise<string> => {
    await node?.kill("SIGKILL");
    writeFiles(folder, { "billing.ts": text });
    node = type("maceken run billing.ts --name billing --data data --http 127.0.0.1:0");
    return node.url();
  };

  assert.ok((await post(`${await deploy(source)}/invoices/1/issue`, ["visa", 1900])).ok);
  await until("the call is held", async () => (await type("maceken dead ls data").ended).stdout.includes("invoices/1"));
  await deploy(source.replace(wrong, right));
  const plan = await type(dryRun).ended;
  assert.ok(plan.stdout.includes(printed), plan.stdout + plan.stderr);
  assert.match((await type(redo).ended).stdout, /^redid 1 call$/m);
  const url = await deploy(source.replace(wrong, right));
  await until("it is paid", async () => (await (await post(`${url}/invoices/1/isPaid`)).json()) === true);
  assert.deepEqual([...charges.values()], [{ card: "visa", cents: 1900 }]);
});
