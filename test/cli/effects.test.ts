/**
 * Goal: an operator finds the effects that wait, run or have failed, tries them again with the same keys and gives them up. Method: the real
 * command on a node whose mail server is down.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import type { EffectReport } from "#maceken/observe/state/effects.js";
import { post } from "../lib/post.ts";
import { until } from "../lib/until.ts";
import { call, Folder, servicesModule } from "../lib/harness.ts";

const shop = `import { appendFileSync, existsSync } from "node:fs";
import { effect, type EffectContext } from "maceken";
import { appOf, declaring, EffectUser } from "./services.ts";
const mail = ({ idempotencyKey }: EffectContext, to: string) => {
  if (!existsSync("up")) throw new Error("no answer", { cause: new Error("mail is down") });
  appendFileSync("mails", \`\${to} \${idempotencyKey}\\n\`);
  return \`sent to \${to}\`;
};
const effects = {
  mail: effect(mail, { tries: 2, retryDelayMs: 1 }),
  patient: effect(mail, { retryDelayMs: "1 h", maxRetryDelayMs: "1 h" }),
  hang: () => new Promise<void>(() => {}),
};
const Shop = declaring(EffectUser, { messages: { ...EffectUser.messages, forward: { failure: "hold" } } });
export default appOf({ shop: Shop }).outside(effects);
`;

test("effects that fail", async (t) => {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("shop.ts", shop);
  const node = folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0"]);
  const url = await node.url();
  const effects = async (...args: string[]): Promise<string> => (await folder.run("effects", ...args)).stdout;
  const list = async (): Promise<EffectReport[]> => JSON.parse(await effects("ls", "data", "--json")) as EffectReport[];

  for (const effect of ["mail", "patient"]) await call(url, "/shop/tell", effect, "ann");
  const waiting = call(url, "/shop/call", "hang");
  const states = async (): Promise<string> => (await list()).map(({ state }) => state).join();
  await until("the first effects are as far as they come", async () => (await states()) === "failed,waits,runs");
  const order = (): Promise<Response> =>
    post(`${url}/shop/forward`, [{ effect: "mail", idempotencyKey: "order 17" }, "bob"], { "idempotency-key": "17" });
  const held = await order();
  const before = await list();
  const [ann, patient, hang, bob] = before as [EffectReport, EffectReport, EffectReport, EffectReport];

  await t.test("have their held call answered with 503 and a time to try again", async () => {
    assert.deepEqual([held.status, Number(held.headers.get("retry-after")) > 0], [503, true]);
  });

  await t.test("are listed with their state, tries, key and error", async () => {
    const failed = "MK_OUTSIDE_FAILED: the effect mail failed 2 times: no answer: mail is down";
    assert.deepEqual(
      before.map(({ what, service, state, tries, error }) => [what, service, state, tries, error]),
      [
        ['mail("ann")', "shop", "failed", 2, failed],
        ['patient("ann")', "shop", "waits", 1, "no answer: mail is down"],
        ["hang()", "shop", "runs", 1, undefined],
        ['mail("bob")', "shop", "failed", 2, failed],
      ],
    );
    assert.ok(Date.parse(patient.nextTry!) - Date.parse(patient.since!) >= 3_600_000);
    assert.equal(bob.key, "order 17");
    assert.match(
      await effects("ls", "data", String(hang.id)),
      /^ID +EFFECT +SERVICE +STATE +SINCE +TRIES +NEXT TRY +KEY +ERROR\n *\d+ +hang\(\) +shop +runs +\S+Z +1 +- +\S+ +-\n$/,
    );
  });

  await t.test("are not tried again if one of the numbers is unknown", async () => {
    const unknown = await folder.run("effects", "retry", "data", String(ann.id), "424242");
    assert.equal(unknown.code, exitCode.usage);
    assert.match(unknown.stderr, /^MK_USAGE: there is no effect 424242\n {2}remedy: `maceken effects ls DIR` shows/);
  });

  await t.test("are tried again with the same keys", async () => {
    folder.write("up", "");
    assert.equal(await effects("retry", "data", "--all"), "3 effects are tried again\n");
    assert.deepEqual(await (await order()).json(), "sent to bob");
    assert.deepEqual(
      readFileSync(join(folder.path, "mails"), "utf8").trim().split("\n").sort(),
      [`ann ${ann.key}`, `ann ${patient.key}`, "bob order 17"].sort(),
    );
  });

  await t.test("are not tried again while they run, but can be dropped", async () => {
    assert.equal(
      await effects("retry", "data", String(hang.id)),
      "no effect is tried again; 1 effect is already under way\n",
    );
    assert.equal(await effects("drop", "data", "--effect", "hang"), "1 effect is dropped\n");
    // The call is held, and a client without an idempotency key cannot wait for it.
    assert.equal((await waiting).body.code, "MK_HANDLER_FAILED");
    assert.deepEqual(await list(), []);
  });

  await t.test("are listed when the node is stopped", async () => {
    void call(url, "/shop/call", "hang").catch(() => {});
    await until("the effect is there", async () => (await list()).length === 1);
    await node.kill("SIGKILL");
    const [stopped] = await list();
    assert.deepEqual([stopped!.what, stopped!.state, stopped!.tries], ["hang()", "waits", null]);
  });
});

test("a paused effect", async (t) => {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("shop.ts", shop);
  folder.write("up", "");
  const start = () => folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0"]);
  let node = start();
  let url = await node.url();
  const effects = async (...args: string[]) => folder.run("effects", ...args);
  const mails = (): string[] =>
    readFileSync(join(folder.path, "mails"), "utf8")
      .split("\n")
      .filter(Boolean)
      .map((line) => line.split(" ")[0]!);

  await t.test("is paused once, and only by a name that the app has", async () => {
    assert.match((await effects("pause", "data", "mail")).stdout, /^mail is paused$/m);
    assert.match((await effects("pause", "data", "--effect", "mail")).stdout, /^mail was paused before$/m);
    const unknown = await effects("pause", "data", "mial");
    assert.match(unknown.stderr, /no effect "mial"[^]*Did you mean mail\?/);
    assert.equal((await effects("pause", "data")).code, exitCode.usage);
  });

  await t.test("waits while others go on, and is shown as paused", async () => {
    await call(url, "/shop/tell", "mail", "ann");
    await call(url, "/shop/tell", "patient", "bob");
    await until("the other effect has run", () => existsSync(join(folder.path, "mails")) && mails().length > 0);
    assert.deepEqual(mails(), ["bob"]);
    const listed = (await effects("ls", "data")).stdout;
    assert.match(listed, /mail\("ann"\) +shop +paused/);
    assert.match(listed, /^paused until `effects resume`: mail$/m);
    const [report] = JSON.parse((await effects("ls", "data", "--json")).stdout) as [EffectReport];
    assert.deepEqual([report.state, report.paused], ["waits", true]);
    assert.match(await (await fetch(`${url}/metrics`)).text(), /^maceken_effects_paused\{effect="mail"\} 1$/m);
  });

  await t.test("waits over a restart, until it is resumed", async () => {
    await node.kill("SIGKILL");
    node = start();
    url = await node.url();
    await call(url, "/shop/tell", "patient", "cy");
    await until("the other effect has run again", () => mails().length === 2);
    assert.deepEqual(mails(), ["bob", "cy"]);
    assert.match((await effects("resume", "data", "mail")).stdout, /^mail goes on$/m);
    await until("the mail is sent", () => mails().length === 3);
    assert.deepEqual(mails(), ["bob", "cy", "ann"]);
  });

  await t.test("can be resumed when the node is stopped", async () => {
    await effects("pause", "data", "mail", "patient");
    await node.kill("SIGKILL");
    assert.deepEqual(JSON.parse((await effects("resume", "data", "--all", "--json")).stdout), {
      action: "resume",
      changed: ["mail", "patient"],
      running: false,
    });
    assert.equal((await effects("ls", "data")).stdout, "no effects\n");
  });
});
