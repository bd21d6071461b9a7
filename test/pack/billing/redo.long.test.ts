/**
 * Goal: invoices that a bad commit has left stuck are each charged once after the fix and a redo, through kills, and no JSON has the
 * stored name of a key. Method: the packed package runs three commits of a billing app, in one piece and in parts. The provider is
 * in this process: it refuses an empty card, counts the charges by their idempotency keys, and signs its webhooks.
 */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { installedProject, packInto, writeFiles } from "../../lib/consumer-project.ts";
import { freePort } from "../../lib/free-ports.ts";
import { post } from "../../lib/post.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { spawnPiped, Started } from "../../lib/started.ts";
import { until } from "../../lib/until.ts";
import { billingText, type Commit } from "./billing-text.ts";

interface Charge {
  readonly idempotencyKey: string;
  readonly reference: string;
  readonly card: string;
  readonly cents: number;
}

const ids = ["1", "2", "3", "4", "5", "ann@example.org"];
/** A value of the program that looks like a stored name. */
const card = "visa.--1";
const storedName = /invoices\.--/;

for (const parts of [1, 2])
  test(`stuck invoices are charged once, in ${parts === 1 ? "one piece" : "parts, while they sleep"}`, async (context) => {
    const folder = scratchDirectory("billing");
    installedProject(folder, packInto(folder));
    const url = `http://127.0.0.1:${await freePort()}`;
    const charges = new Map<string, Charge>();
    let hangs = false;
    const provider = createServer(async (request, response) => {
      const charge = (await json(request)) as Charge;
      if (charge.card === "") return void response.writeHead(400).end();
      charges.set(charge.idempotencyKey, charge);
      if (!hangs) response.end();
    }).listen(0, "127.0.0.1");
    await once(provider, "listening");
    const env = {
      PROVIDER: `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
      ...(parts > 1 && { NODE_ENV: "development" }),
    };
    const start = (...args: string[]): Started => {
      const command = [process.execPath, join(folder, "node_modules/maceken/bin/maceken.js"), ...args];
      return new Started(spawnPiped(command, { cwd: folder, env, detached: true }));
    };
    const ask = async (code: number, ...args: string[]): Promise<any> => {
      const ended = await start(...args, "--json").ended;
      assert.equal(ended.code, code, ended.stdout + ended.stderr);
      assert.doesNotMatch(ended.stdout + ended.stderr, storedName);
      return args[0] === "log" || ended.stdout === "" ? undefined : JSON.parse(ended.stdout);
    };
    let node: Started | undefined;
    const kill = async (): Promise<void> => {
      if (node === undefined) return;
      process.kill(-node.child.pid!, "SIGKILL");
      const { stderr } = await node.ended;
      node = undefined;
      assert.doesNotMatch(stderr.replace(/"stack":".*/g, ""), storedName);
    };
    context.after(async () => {
      provider.close().closeAllConnections();
      await kill();
    });
    const deploy = async (commit: Commit, data = "data"): Promise<void> => {
      await kill();
      writeFiles(folder, { "app.ts": billingText(commit) });
      const division = parts > 1 ? ["--parts", String(parts)] : [];
      node = start("run", "app.ts", "--name", "billing", "--data", data, "--http", url.slice(7), "--json", ...division);
      await node.until(/"ready":true/);
    };
    const call = async (id: string, method: string, ...args: unknown[]): Promise<string> => {
      const response = await post(`${url}/invoices/${encodeURIComponent(id)}/${method}`, args);
      assert.ok(response.ok, await response.clone().text());
      return response.text();
    };

    await deploy("first");
    for (const id of ids) await call(id, "issue", card, 1900);
    await deploy("bad");
    for (const id of ids) await call(id, "due");
    await until("all calls are held", async () => (await ask(0, "dead", "ls", "data")).length === ids.length);
    await deploy("fixed");

    const timers = await ask(0, "timers", "ls", "data");
    assert.deepEqual(
      timers.map(({ key }: any) => key).sort(),
      ids.map((id) => `invoices/${id}`),
    );
    assert.equal((await ask(0, "inspect", "data", "invoices/1.card")).view, card);
    for (const command of ["inspect", "status", "backlog", "log"]) await ask(0, command, "data");
    await ask(0, "keys", "data", "invoices", "--limit", "2");
    await ask(0, "effects", "ls", "data");

    await ask(0, "effects", "drop", "data", "--owner", "invoices/1");
    const filter = ["calls", "redo", "data", "--method", "collect"];
    const plan = await ask(0, ...filter, "--dry-run");
    assert.deepEqual(
      plan.calls.map(({ steps }: any) => steps[0]).sort((a: any, b: any) => a.before.localeCompare(b.before)),
      ids.map((id) => ({
        before: `outside charge("${id}", "", 1900)`,
        after: `outside charge("${id}", "${card}", 1900)`,
        mayHaveRun: true,
        keepsKey: false,
      })),
    );
    await ask(2, ...filter);
    assert.equal(charges.size, 0);

    // The provider takes one charge, whose answer the kill loses.
    hangs = true;
    const [{ part, idInKey }] = await ask(0, "calls", "ls", "data", "--service", "invoices/ann@example.org");
    await ask(0, "calls", "redo", "data", part === undefined ? idInKey : `${part}/${idInKey}`, "--force");
    await until("the provider has a charge", () => charges.size === 1);
    await kill();
    hangs = false;
    await ask(2, ...filter, "--force");
    await deploy("fixed");
    const interrupted = start(...filter, "--force");
    await until("the provider has more charges", () => charges.size > 1);
    await deploy("fixed");
    await interrupted.ended;
    await start(...filter, "--force").ended;

    await until("the provider has all charges", () => charges.size >= ids.length);
    for (const body of ids) {
      const headers = { "x-signature": createHmac("sha256", "secret").update(body).digest("hex") };
      assert.equal((await fetch(`${url}/webhook`, { method: "POST", body, headers })).status, 200);
      await until(`invoice ${body} is paid`, async () => (await call(body, "show")) === '"paid"');
    }
    assert.deepEqual(
      Array.from(charges.values(), (charge) => `${charge.reference} ${charge.card} ${charge.cents}`).sort(),
      ids.map((id) => `${id} ${card} 1900`),
    );
    assert.deepEqual(await ask(0, "dead", "ls", "data"), []);

    await ask(0, "backup", "data", "copy");
    await kill();
    await ask(0, "restore", "copy", "restored", "--run-effects");
    await deploy("fixed", "restored");
    await call("1", "settle");
    for (const [id, end] of [
      ["1", /restore,message/],
      ["2", /restore$/],
    ] as const) {
      const { entries } = await ask(0, "history", "restored", `invoices/${id}`);
      const told = entries.map(({ type, name }: any) => (type === "operator" ? name : type)).join();
      assert.match(told, /calls redo,(?:result,)?effect/);
      assert.match(told, end);
      assert.equal(told.split("restore").length, 2);
    }
  });
