/** Goal: `compile` and the dry run show what the compiler warns of, what `resume` matches, and which calls keep their arguments. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const shop = (delay: string, members = ""): string => `import { createHash } from "node:crypto";
import { app, Service, type Messages } from "maceken";
import { sendMail } from "./mail.ts";
export class Shop extends Service {
  static readonly messages: Messages<Shop> = { bill: true };
  async bill() {
    try { await this.turn.sleep(1); } catch {}
    await this.turn.sleep("${delay}");
  }
  ${members}
}
export default app({ version: 1 }).service("shop", () => new Shop());
`;

test("warnings about code, entries of resume and changed arguments", async () => {
  const folder = new Folder();
  folder.write("package.json", JSON.stringify({ name: "shop", type: "module" }));
  folder.write("mail.ts", "export async function sendMail() {}");
  folder.write("shop.ts", shop("3 d"));
  const node = folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0"]);
  void call(await node.url(), "/shop/bill").catch(() => {});
  await until("the call sleeps", async () =>
    /shop\.ts:8|line 8/.test((await folder.run("calls", "ls", "data")).stdout),
  );
  await node.kill("SIGKILL");
  const dryRun = async (members: string, ...flags: string[]) => {
    folder.write("shop.ts", shop("5 d", members));
    return await folder.run("upgrade", "--dry-run", "data", "shop.ts", ...flags);
  };

  const harmless = await dryRun('static resume = { "gone#1": "bill" };', "--strict");
  assert.equal(harmless.code, 0, harmless.stdout + harmless.stderr);
  assert.match(harmless.stdout, /Shop.bill, waiting at its await 2: goes on in the new text, .*with what it asked for/);
  assert.match(harmless.stdout, /go on in changed code; `maceken check APP --deployed REV`/);
  assert.match(harmless.stdout, /"gone#1" of Shop matches no suspended call/);

  const missed = await dryRun('static resume = { "bill@2": "bill" };', "--strict");
  assert.equal(missed.code, 6);
  assert.match(missed.stdout, /! the entry "bill@2" of Shop.resume matches no suspended call\n.*match "bill#2"/);

  const faulty = 'async sign() { await sendMail(); return createHash("sha1").update(String(await this.bill())); }';
  const { code, stdout, stderr } = await dryRun(faulty, "--json");
  const { warnings } = JSON.parse(stdout);
  assert.deepEqual([code, stderr, warnings.length], [0, "", 2]);
  assert.match(warnings[0].message, /shop\.ts:10: MK_VALUE_NOT_PERSISTENT: `createHash\("sha1"\)`/);
  assert.equal(warnings[0].remedy, "Await first, into a variable.");
  assert.match(warnings[1].message, /MK_AWAIT_FOREIGN: `sendMail\(\)`/);
  assert.equal((await dryRun(faulty, "--strict")).code, 6);
  assert.equal((await folder.run("compile", "shop.ts")).code, 0);
  const compiled = await folder.run("compile", "shop.ts", "--strict");
  assert.equal(compiled.code, 6);
  assert.match(compiled.stdout, /warning: .*shop\.ts:10: .*Await first/);
});

test("a new kind whose class is invalid fails the strict dry run, and the node starts with a warning", async () => {
  const folder = new Folder();
  const withSeats = (exclusive: string): string => `import { app, Service } from "maceken";
class Hall extends Service { static messages = {}; constructor(_id: string) { super(); } }
class Seat extends Service { static messages = { take: true }; static exclusive = ${exclusive}; constructor(_id: string) { super(); } take() {} }
const halls = app({ version: 1 }).keyed("halls/:id", Hall);
export default ${exclusive === "undefined" ? "halls" : 'halls.keyed("seats/:id", Seat)'};`;
  const startAndStop = async (): Promise<string> => {
    const node = folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0"]);
    await node.url();
    await node.kill("SIGTERM");
    return node.stderr;
  };
  folder.write("package.json", JSON.stringify({ name: "shop", type: "module" }));
  folder.write("shop.ts", withSeats("undefined"));
  await startAndStop();
  folder.write("shop.ts", withSeats('["take"]'));
  const valid = await folder.run("upgrade", "--dry-run", "--strict", "data", "shop.ts");
  assert.equal(valid.code, 0, valid.stdout + valid.stderr);
  assert.doesNotMatch(valid.stdout, /--deployed/);
  folder.write("shop.ts", withSeats('["taek"]'));
  const invalid = await folder.run("upgrade", "--dry-run", "--strict", "data", "shop.ts");
  assert.equal(invalid.code, 6);
  assert.match(invalid.stdout, /! no key of seats\/:id can be made: `exclusive` of Seat names taek/);
  assert.match(await startAndStop(), /no key of seats\/:id can be made/);
});
