/**
 * Goal: an operator can help a node that cannot run: effects and dead letters are retried and dropped, calls cancelled and peers forgotten in its directory, and
 * the next start finds that done. Method: the real commands on directories of nodes that were killed or stopped, which are then started again.
 */
import assert from "node:assert/strict";
import { chownSync, cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { EffectReport } from "#maceken/observe/state/effects.js";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { call, Folder, type Started } from "../lib/harness.ts";

const shop = `import { appendFileSync, existsSync } from "node:fs";
import { app, effect, Service, type EffectContext, type Messages } from "maceken";
const mail = ({ idempotencyKey }: EffectContext, to: string) => {
  if (!existsSync("up")) throw new Error("no answer");
  appendFileSync("mails", \`\${to} \${idempotencyKey}\\n\`);
  return \`sent to \${to}\`;
};
const effects = {
  mail: effect(mail, { tries: 2, retryDelayMs: 1 }),
  deadly: () => { if (existsSync("deadly")) process.abort(); return "survived"; },
  hang: () => new Promise<void>(() => {}),
};
class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = { tell: true, order: { failure: "hold" }, wait: true, die: true, swallow: true, done: true, again: true };
  log: string[] = [];
  tell(who: string) { this.turn.outside("mail", who); }
  async order(who: string) {
    try { return await this.turn.outside("mail", who); }
    catch (error) { this.log.push(\`\${who}: \${(error as Error).message}\`); throw error; }
  }
  async wait(who: string) {
    try { await this.turn.outside("hang"); } finally { this.log.push(\`\${who} waits no longer\`); }
  }
  async die() {
    try { this.log.push(await this.turn.outside("deadly")); } catch (error) { this.log.push((error as { code: string }).code); }
  }
  swallow(what: string) { this.turn.send(this.digest, what); }
  private digest(what: string) { if (!existsSync("up")) throw new Error("cannot swallow"); this.log.push(what); }
  again(ms: number) { this.turn.schedule(this.digest, ms, "late"); }
  done() { return this.log; }
}
export default app({ version: 1 }).service("shop", () => new Shop()).outside(effects);
`;

const run = ["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0", "--peer", "bank"];

class Shop extends Folder {
  constructor() {
    super();
    this.write("shop.ts", shop);
  }
  node(): Started {
    return this.start(run);
  }
  async say(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    assert.deepEqual([code, stderr], [0, ""]);
    return stdout;
  }
  async effects(): Promise<EffectReport[]> {
    return JSON.parse(await this.say("effects", "ls", "data", "--json")) as EffectReport[];
  }
}

test("an effect that ends the process at each start is dropped, and the node starts", async () => {
  const folder = new Shop();
  const node = folder.node();
  folder.write("deadly", "");
  await call(await node.url(), "/shop/die").catch(() => {});
  await node.ended;
  assert.notEqual((await folder.node().ended).code, 0);
  assert.equal(
    await folder.say("effects", "drop", "data", "--effect", "deadly"),
    "1 effect is dropped; calls that wait for it get an error when the node starts\n",
  );
  assert.deepEqual(await folder.effects(), []);
  const again = folder.node();
  assert.deepEqual((await call(await again.url(), "/shop/done")).body, ["MK_CANCELLED"]);
});

for (const signal of ["SIGKILL", "SIGTERM"] as const)
  test(`after ${signal}: effects, dead letters and calls are retried, dropped and cancelled, and callers get their answers`, async () => {
    const folder = new Shop();
    const node = folder.node();
    const url = await node.url();
    const order = (where: string, who: string): Promise<Response> =>
      post(`${where}/shop/order`, [who], { "idempotency-key": who });
    await call(url, "/shop/tell", "ann");
    for (const who of ["bob", "cid"]) assert.equal((await order(url, who)).status, 503);
    for (const who of ["dan", "eve"]) void call(url, "/shop/wait", who).catch(() => {});
    for (const what of ["apple", "pear"]) await call(url, "/shop/swallow", what);
    await call(url, "/shop/again", 1);
    const letters = async (): Promise<{ id: number; what: string; args: string }[]> =>
      JSON.parse(await folder.say("dead", "ls", "data", "--json"));
    await until("all have failed", async () => (await letters()).length === 6);
    const idOf = async (args: string): Promise<string> =>
      String((await letters()).find((letter) => letter.args === args)!.id);
    await node.kill(signal);

    const effectOf = async (what: string): Promise<string> =>
      String((await folder.effects()).find((effect) => effect.what === what)!.id);
    const keys = (await folder.effects()).map(({ key }) => key);
    assert.equal(
      await folder.say("effects", "retry", "data", await effectOf('mail("ann")'), await effectOf('mail("bob")')),
      "2 effects are tried again when the node starts\n",
    );
    assert.equal(
      await folder.say("effects", "retry", "data", "--effect", "hang"),
      "no effect is tried again; 2 effects wait, and run when the node starts\n",
    );
    assert.match(
      await folder.say("effects", "drop", "data", await effectOf('mail("cid")')),
      /^1 effect is dropped; calls/,
    );
    const frames = JSON.parse(await folder.say("calls", "ls", "data", "--json")) as { id: number; what: string }[];
    const [dan] = frames.filter(({ what }) => what === "shop.wait");
    assert.match(
      await folder.say("calls", "cancel", "data", String(dan!.id)),
      /^cancelled \d+; they end when the node starts/,
    );
    assert.match(await folder.say("dead", "retry", "data", await idOf('"apple"')), /^dead letter \d+ runs again when/);
    assert.match(await folder.say("dead", "retry", "data", await idOf('"late"')), /^dead letter \d+ runs again when/);
    // The call whose effect was dropped is still held.
    assert.match(await folder.say("dead", "drop", "data", "--all"), /^2 dead letters are dropped/);
    assert.deepEqual(await letters(), []);

    folder.write("up", "");
    const again = folder.node();
    const next = await again.url();
    assert.deepEqual(await (await order(next, "bob")).json(), "sent to bob");
    assert.equal(((await (await order(next, "cid")).json()) as { code: string }).code, "MK_PARKED");
    await until(
      "the mails are sent",
      async () => readFileSync(join(folder.path, "mails"), "utf8").split("\n").length === 3,
    );
    const mails = readFileSync(join(folder.path, "mails"), "utf8").trim().split("\n");
    assert.deepEqual(mails.sort(), [`ann ${keys[0]}`, `bob ${keys[1]}`]);
    let log: string[] = [];
    await until(
      "everything has run",
      async () => (log = (await call(next, "/shop/done")).body as string[]).length === 4,
    );
    assert.deepEqual(log.map((line) => line.replace(/: .*/, "")).sort(), [
      "apple",
      "cid",
      "dan waits no longer",
      "late",
    ]);
    assert.deepEqual(await letters(), []);
    await again.kill("SIGKILL");
    const { running } = JSON.parse(await folder.say("effects", "drop", "data", "--all", "--json")) as {
      running: boolean;
    };
    assert.equal(running, false);
  });

test("what was retried or cancelled while the node was stopped, and has no code in the next version, keeps it from starting as little as before", async () => {
  const folder = new Shop();
  const node = folder.node();
  const url = await node.url();
  const ask = (where: string, path: string): Promise<Response> =>
    post(`${where}/shop/${path}`, ["bob"], { "idempotency-key": path });
  assert.equal((await ask(url, "order")).status, 503);
  void ask(url, "wait").catch(() => {});
  await call(url, "/shop/swallow", "apple");
  await call(url, "/shop/again", 1);
  const letters = async (): Promise<string[]> =>
    (JSON.parse(await folder.say("dead", "ls", "data", "--json")) as { what: string }[]).map(({ what }) => what).sort();
  await until("all have failed", async () => (await letters()).length === 3);
  const before = await letters();
  await node.kill("SIGKILL");
  assert.match(await folder.say("dead", "retry", "data", "--all"), /^3 dead letters run again when the node starts\n/);
  const frames = JSON.parse(await folder.say("calls", "ls", "data", "--json")) as { id: number; what: string }[];
  await folder.say("calls", "cancel", "data", String(frames.find(({ what }) => what === "shop.wait")!.id));

  folder.write(
    "shop.ts",
    shop
      .replaceAll("digest", "eat")
      .replace(
        "try { return await this.turn",
        "for (const _ of [1, 2]) try { await this.done(); return await this.turn",
      )
      .replace(
        'try { await this.turn.outside("hang"); }',
        'for (const _ of [1, 2]) try { await this.done(); await this.turn.outside("hang"); }',
      ),
  );
  const next = folder.node();
  const nextUrl = await next.url();
  assert.deepEqual(await letters(), before);
  assert.equal(((await (await ask(nextUrl, "wait")).json()) as { code: string }).code, "MK_CANCELLED");
  await next.kill("SIGKILL");

  // The earlier version still has the code.
  folder.write("shop.ts", shop);
  folder.write("up", "");
  const back = folder.node();
  const backUrl = await back.url();
  assert.match(await folder.say("dead", "retry", "data", "--all"), /^3 dead letters run again\n/);
  assert.deepEqual(await (await ask(backUrl, "order")).json(), "sent to bob");
  await until("the others have run", async () => ((await call(backUrl, "/shop/done")).body as string[]).length === 2);
});

test("a directory that cannot be changed stays as it is, and the error says why", async () => {
  const folder = new Shop();
  const node = folder.node();
  void call(await node.url(), "/shop/wait", "ann").catch(() => {});
  await until("it waits", async () => (await folder.effects()).length === 1);
  await folder.say("backup", "data", "backup");
  await node.kill("SIGKILL");
  const path = (name: string): string => join(folder.path, name);
  /** Without the number of the process that was killed. */
  const filesOf = (name: string): string[] =>
    readdirSync(path(name))
      .filter((file) => file !== "maceken.owner")
      .map((file) => `${file} ${statSync(path(`${name}/${file}`)).mtimeMs}`);
  const copy = (name: string): void =>
    cpSync(path("data"), path(name), { recursive: true, filter: (file) => !file.includes("maceken.lock-") });
  const refused = async (name: string): Promise<string> => {
    const before = filesOf(name);
    const { stdout, stderr } = await folder.start(["effects", "drop", name, "--all"]).ended;
    assert.equal(stdout, "");
    assert.deepEqual(filesOf(name), before);
    return stderr;
  };
  assert.match(await refused("backup"), /^MK_DIRECTORY_BACKUP: /);
  copy("damaged");
  const log = readdirSync(path("damaged")).find((name) => name.startsWith("snapshot-"));
  const bytes = readFileSync(path(`damaged/${log}`));
  bytes[100]! ^= 1;
  writeFileSync(path(`damaged/${log}`), bytes);
  assert.match(await refused("damaged"), /^MK_LOG_DAMAGED: /);
  mkdirSync(path("empty"));
  assert.match(await refused("empty"), /^MK_DIRECTORY_FOREIGN: /);
  if (process.getuid?.() !== 0) return;

  // Root writes in the name of the user who runs the node.
  copy("theirs");
  const other = 65_534;
  for (const file of [".", ...readdirSync(path("theirs"))]) chownSync(path(`theirs/${file}`), other, other);
  assert.match(await folder.say("effects", "drop", "theirs", "--all"), /^1 effect is dropped/);
  for (const file of readdirSync(path("theirs"))) assert.equal(statSync(path(`theirs/${file}`)).uid, other, file);
});
