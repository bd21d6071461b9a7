/**
 * Goal: the guide's recipes work together: every fax is sent once, and none during the provider's pause. Method: the guide's own code, with
 * all limits, in a real node that is killed, taken over and grown, against a provider in this process.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { call, Folder } from "../lib/harness.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { until } from "../lib/until.ts";

/** The recipe for faxes, whose request is that of the recipe for `Throttled`. */
function programFor(provider: string): string {
  const blocks = modules(readDocument("docs/guide/effects.md"));
  const request = /=> \{\n(.*)\}\);\n$/s.exec(blocks.get("charges.ts")!.text)![1]!;
  const limits = 'timeoutMs: "30 d", rate: { count: 10, per: "1 s" }, perKey: { key: (to) => to, concurrency: 1 }';
  const recipe = blocks
    .get("faxes.ts")!
    .text.replace(/await fetch.*/, () => request.replace("https://pay.example", provider).replace("card", "to"))
    .replace("markStarts: true", `$&, ${limits}`);
  return `import { app, retryAfterMs, Service, Throttled } from "maceken";
${recipe}
export class Desk extends Service {
  static readonly messages = { send: true };
  send(numbers: string[]) { for (const to of numbers) void this.turn.outside("sendFax", to); }
}
export class Office extends Desk { constructor(_id: string) { super(); } }
export default app({ version: 1 }).service("desk", () => new Desk()).keyed("offices/:id", Office).outside({ sendFax });
`;
}

test("throttled faxes outlast a kill, a take-over and growing, and are sent once", async (t) => {
  const sent: string[] = [];
  let refusals = 0;
  let isBusy = true;
  const provider = createServer((request, response) => {
    if (isBusy) refusals++;
    else sent.push(request.url!.slice(1));
    response.writeHead(isBusy ? 429 : 200, { "retry-after": "3600" }).end();
  }).listen(0, "127.0.0.1");
  await once(provider, "listening");
  t.after(() => provider.close().closeAllConnections());
  const folder = new Folder();
  const program = programFor(`http://127.0.0.1:${(provider.address() as AddressInfo).port}`);
  folder.write("app.ts", program);
  folder.write("renamed.ts", program.replace("{ sendFax }", "{ fax: sendFax }").replace('"sendFax"', '"fax"'));
  const start = (...more: string[]) =>
    folder.start(["run", "app.ts", "--name", "post", "--http", "0", "--data", "data", ...more]);
  const command = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await folder.run(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const waiting = async (): Promise<number> => JSON.parse(await command("backlog", "data", "--json")).queues[0]?.count;

  let node = start();
  await call(await node.url(), "/offices/a/send", ["a"]);
  await node.until(/effect sendFax waits/, "stderr");
  for (const id of "bcdefgh") await call(await node.url(), `/offices/${id}/send`, [id]);
  const dryRun = await folder.run("upgrade", "--dry-run", "--strict", "data", "renamed.ts");
  assert.match(dryRun.stdout, /the app has no effect sendFax/);
  assert.equal(dryRun.code, 6);
  await node.kill("SIGKILL");
  const old = start();
  await old.url();
  node = start("--take-over");
  await old.ended;
  await node.until(/effect sendFax is still throttled/, "stderr");
  await call(await node.url(), "/desk/send", [..."ijklmnopqrst"]);
  await node.kill("SIGTERM");
  for (const parts of ["2", "4"]) {
    await command("backup", "data", `backup-${parts}`);
    await command("restore", `backup-${parts}`, "data", "--parts", parts, "--keep-old", `old-${parts}`);
  }

  node = start("--parts", "4");
  await node.url();
  assert.deepEqual([await waiting(), refusals], [20, 1]);
  isBusy = false;
  await command("effects", "retry", "data", "--effect", "sendFax");
  await until(
    "all faxes are sent",
    () => sent.length >= 20,
    () => `${sent} ${node.stderr}`,
  );
  assert.match(node.stderr, /a named service gets only 3 /);
  await node.kill("SIGTERM");
  assert.equal(sent.toSorted().join(""), "abcdefghijklmnopqrst");

  // A restore cannot know what the original has sent, so it gives the faxes up.
  await command("restore", "backup-2", "data", "--parts", "2", "--keep-old", "old", "--run-effects");
  node = start("--parts", "2");
  await node.url();
  await command("effects", "retry", "data", "--effect", "sendFax");
  await until("no fax waits", async () => !(await waiting()));
  await node.kill("SIGTERM");
  assert.equal(sent.length, 20);
});
