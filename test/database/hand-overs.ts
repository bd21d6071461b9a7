/**
 * Goal: a version that takes a node over on another machine fails no request, and the old one goes on if it cannot begin. Method: both in
 * this process, each with a working directory and ports of its own. Clients stay with the first process, as behind a balancer that has not noticed.
 */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { app, startNode, type MaceNode, type NodeOptions, type ServerOptions } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { freePorts } from "../lib/free-ports.ts";
import { post as postTo } from "../lib/post.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { type Death, dieAt } from "../node/deaths.ts";
import { UpgradedCounter, upgrade } from "../node/upgraded-counter.ts";

export function testHandOvers(servers: () => PostgresPair): void {
  const start = async (name: string, version: number, options: Partial<NodeOptions<unknown>> & ServerOptions = {}) => {
    let left!: () => void;
    const taken = new Promise<void>((resolve) => (left = resolve));
    const notes: string[] = [];
    const node = (await startNode({
      app: app({ version }).service("counter", () => new UpgradedCounter()),
      name,
      log: servers().url,
      http: "127.0.0.1:0",
      takeOver: version > 1,
      onTakenOver: left,
      onNote: ({ message }: Note) => notes.push(message),
      ...options,
    } as never)) as MaceNode<{ counter: UpgradedCounter }>;
    return { node, taken, notes, url: `http://127.0.0.1:${node.address.http!.port}` };
  };
  const post = async (url: string, method: string, ...args: unknown[]): Promise<number> => {
    const response = await postTo(`${url}/counter/${method}`, args);
    const body = await response.text();
    assert.equal(response.status, 200, body);
    return Number(body);
  };
  /** Sends requests until the returned function is called, which resolves with the answers. */
  const load = (url: string) => {
    let isOver = false;
    after(() => (isOver = true));
    const answers: number[] = [];
    const clients = Array.from({ length: 4 }, async () => {
      while (!isOver) answers.push(await post(url, "add"));
    });
    return async (): Promise<number[]> => {
      isOver = true;
      await Promise.all(clients);
      return answers;
    };
  };
  const assertEachOnce = (answers: readonly number[]): void =>
    assert.deepEqual(
      [...answers].sort((a, b) => a - b),
      Array.from(answers, (_, i) => i + 1),
    );

  test("no request fails while two versions take over, nor one whose handler waits, and the old process leaves the balancer", async () => {
    const first = await start("moving", 1);
    const stop = load(first.url);
    const slow = post(first.url, "addLater", 1_000);
    const second = await start("moving", 2);
    const third = await start("moving", 3);
    assertEachOnce([...(await stop()), await slow]);
    for (const { url, node } of [first, second]) {
      assert.equal((await fetch(`${url}/readyz`)).status, 503);
      assert.equal((await fetch(`${url}/livez`)).status, 200);
      await node.stop();
    }
    assert.equal((await fetch(`${third.url}/readyz`)).status, 200);
    await third.node.stop();
  });

  test("a version that fails in its first turn leaves the old one serving", async () => {
    const { node, url } = await start("staying", 1);
    const stop = load(url);
    upgrade.runs = 0;
    upgrade.does = (run) => {
      if (run === 2) throw new Error("does not fit");
    };
    await assert.rejects(start("staying", 2), { code: "MK_UPGRADE_FAILED" });
    upgrade.does = () => {};
    await post(url, "add").then((count) => assert.ok(count > 0));
    const next = await start("staying", 2);
    await stop();
    await node.stop();
    await next.node.stop();
  });

  test("whichever process dies in a hand-over loses and repeats nothing, and the other one goes on", async () => {
    const deaths: readonly Death[] = [
      ["new", "has locked", "old"],
      ["old", "has unlocked", "new"],
      ["new", "says begun", undefined],
      ["new", "says end", "old"],
      ["old", "says read", "new"],
      ["old", "says ended", "new"],
    ];
    await dieAt(deaths, servers().url, await freePorts(3));
  });

  test("the program's own server answers through two later versions, and one whose port is taken is refused", async () => {
    const inServer = async (version: number, http = "127.0.0.1:0") => {
      const server = createServer();
      const started = await start("hosted", version, { server, http });
      server.on("request", started.node.middleware);
      return started;
    };
    const first = await inServer(1);
    const stop = load(first.url);
    await assert.rejects(inServer(2, new URL(first.url).host), { code: "MK_ADDRESS_IN_USE" });
    const slow = post(first.url, "addLater", 1_000);
    const second = await inServer(2);
    const third = await inServer(3);
    const late = [await post(first.url, "add"), await post(third.url, "add")];
    assertEachOnce([...(await stop()), await slow, ...late]);
    assert.equal((await first.node.admin(new Request(`${first.url}/readyz`))).status, 503);
    for (const { node } of [first, second, third]) await node.stop();
  });

  test("with the program's own server, the old process goes on if the new one dies after its first turn", async () => {
    const deaths = ["says begun", "has started"].map((step): Death => ["new", step, "old"]);
    await dieAt(deaths, servers().url, await freePorts(3), "server");
  });

  test("an owner ignores what is no question for it, and stops for a process that it cannot reach if that asks again", async () => {
    const { taken, notes, url } = await start("asked", 1);
    const { primary } = servers();
    const look = async () => (await primary.run("SELECT owner, beat::int FROM maceken_nodes WHERE node = 'asked'"))[0]!;
    // It listens when its first beat is there.
    await until("the first beat", async () => Number((await look())["beat"]) > 0);
    const to = String((await look())["owner"]);
    const tell = (what: string) => primary.run(`SELECT pg_notify('maceken', '${what}')`);
    for (const junk of ["", "{", "null", "7", JSON.stringify({ to }), JSON.stringify({ to, by: 7 })]) await tell(junk);
    await delay(100);
    assert.equal(await post(url, "add"), 1);
    const question = JSON.stringify({ to, by: "7@db1 word" });
    await tell(question);
    await delay(100);
    assert.equal(await post(url, "add"), 2);
    await tell(question);
    await taken;
    assert.match(notes.join("\n"), /process 7 on db1 .*this process stops/);
    await (await start("asked", 2)).node.stop();
  });
}
