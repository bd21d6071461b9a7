/**
 * Goal: filters choose the same calls, letters and timers, and actions take each of them once, whether keys sleep or
 * not, in parts, and on a stopped node. Method: the real commands on one small shop in each of these states.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, Folder } from "../lib/harness.ts";
import { moduleText } from "../lib/module-text.ts";
import { until } from "../lib/until.ts";

const source = moduleText(new URL("./waiting-shop.ts", import.meta.url));
const orgs = ["a", "ab", "c@d.org"];

for (const { sleeps, parts, isStopped } of [
  { sleeps: false, parts: 1, isStopped: false },
  { sleeps: false, parts: 2, isStopped: true },
  { sleeps: true, parts: 2, isStopped: false },
  { sleeps: true, parts: 1, isStopped: true },
])
  test(`${sleeps ? "asleep" : "awake"}, ${isStopped ? "stopped" : "running"}, with --parts ${parts}`, async () => {
    const folder = new Folder();
    folder.write("shop.ts", source);
    const options = ["--name", "shop", "--data", "data", "--http", "0", "--audit", "off", "--parts", String(parts)];
    const start = () =>
      folder.start(["run", "shop.ts", ...options], { NODE_ENV: sleeps ? "development" : "production" });
    const run = (command: string, ...args: string[]) => folder.ask(...command.split(" "), "data", ...args);
    const json = async (command: string, ...args: string[]): Promise<any> => {
      const { code, stdout, stderr } = await run(command, ...args, "--json");
      assert.equal(code, 0, stderr);
      return JSON.parse(stdout);
    };
    const count = async (command: string, ...args: string[]): Promise<number> => (await json(command, ...args)).length;
    const idText = ({ id, part }: any): string => (part === undefined ? String(id) : `${part}/${id}`);
    const noSuchId = parts === 1 ? "99999" : "0/99999";

    let node = start();
    let url = await node.url();
    await call(url, "/desk/fill", orgs);
    for (const org of orgs) await call(url, `/orgs/${encodeURIComponent(org)}/tickets/1/fail`);
    await until("all have failed", async () => (await json("status")).deadLetters === 6);
    if (sleeps) await until("all sleep", async () => (await json("status")).sleep?.asleep === 6);
    if (isStopped) await node.kill("SIGTERM");

    const { suspendedCalls, unawaitedCalls } = await json("status");
    assert.deepEqual([suspendedCalls, unawaitedCalls], [3, 7]);
    const services = { desk: 1, orgs: 6, tickets: 3, "orgs/a": 3, "orgs/c@d.org/tickets/1": 1, nobody: 0 };
    for (const [service, calls] of Object.entries(services))
      assert.equal(await count("calls ls", "--service", service), calls, service);
    assert.equal(await count("calls ls", "--older-than", "1 ms"), 10);
    assert.deepEqual((await json("calls cancel", "--older-than", "1 h")).cancelled, []);
    assert.match((await run("calls cancel", "--method", "open", "--dry-run")).stderr, /3 calls would be cancelled/);
    for (const args of [["--service", ""], ["--dry-run"], [noSuchId, "--method", "open"], ["--older-than", "soon"]])
      assert.equal((await run("calls cancel", ...args)).code, 2, args.join(" "));

    assert.equal((await run("timers cancel", "--service", "orgs")).code, 2);
    assert.equal(await count("timers cancel", "--name", "monthly", "--dry-run"), 4);
    assert.equal((await run("timers cancel", "--name", "monthly", "--service", "orgs")).stdout, "cancelled 3 timers\n");
    if (sleeps) assert.equal((await json("status")).sleep.asleep, 6);
    assert.match(
      (await run("log", "--service", "orgs/a")).stdout,
      /waits for 40.*timer orgs\/a.bill\(\) due.*cancel a timer.*orgs\/a.* cancelled/s,
    );

    assert.equal(await count("dead ls", "--code", "MK_TIMED_OUT"), 3);
    assert.equal(await count("dead drop", "--code", "TypeError", "--dry-run"), 3);
    assert.equal((await json("dead retry", "--service", "orgs/ab")).cannotRun, 2);
    const [gone] = (await json("dead ls", "--service", "orgs/a", "--method", "parse")).map(idText);
    assert.equal((await json("dead drop", "--service", "orgs/a", "--method", "parse")).done, 1);
    const letters = (await json("dead ls", "--code", "TypeError")).map(idText);
    const mistyped = await run("dead drop", letters[0], noSuchId, letters[1]);
    assert.deepEqual([mistyped.code, mistyped.stdout, await count("dead ls")], [2, "", 5]);
    const dropped = await run("dead drop", letters[0], gone, letters[1]);
    assert.equal(dropped.code, 2);
    assert.match(dropped.stdout, new RegExp(`^dead letters ${letters.join(", ")} are dropped.*; 1 had ended`));
    assert.match(dropped.stderr, new RegExp(`no dead letter ${gone}\n`));
    assert.equal(await count("dead ls"), 3);

    const calls = (await json("calls ls", "--method", "open")).map(idText);
    const byIds = await run("calls cancel", calls[0], noSuchId, ...calls.slice(1), "--json");
    const { cancelled, ended } = JSON.parse(byIds.stdout);
    assert.deepEqual([byIds.code, cancelled.length, ended.map(String)], [2, 3, [noSuchId]]);
    assert.match((await run("calls cancel", "--method", "ship")).stdout, /^cancelled 3 calls/);
    assert.match(
      (await run("calls cancel", "--method", "approve", "--service", "orgs/a")).stdout,
      /^cancelled 1 call\b/,
    );

    // The release that had added the weekly timer is rolled back.
    if (!isStopped) await node.kill("SIGTERM");
    folder.write("shop.ts", source.replace(/.*digest.*/g, ""));
    assert.match((await start().ended).stderr, /MK_METHOD_MISSING.*`maceken timers cancel DIR --method digest`/s);
    assert.equal((await json("timers cancel", "--method", "digest")).cancelled.length, 3);
    node = start();
    url = await node.url();
    await until("the cancelled calls have ended", async () => (await count("calls ls")) === 6);
    for (const org of orgs)
      assert.deepEqual(
        (await call(url, `/orgs/${encodeURIComponent(org)}/read`)).body,
        org === "a" ? ["ship", "approve"] : ["ship"],
      );
    assert.deepEqual(
      (await json("timers ls")).map(({ what }: any) => what),
      ["desk.bill()"],
    );
    await node.kill("SIGTERM");
    assert.match((await run("log", "--service", "orgs/a")).stdout, /cancel a call/);
    assert.match((await run("log", "--service", "orgs/c@d.org.cancelled")).stdout, /\.cancelled\.push\("ship"\)/);
    assert.equal((await run("verify")).code, 0);
  });
