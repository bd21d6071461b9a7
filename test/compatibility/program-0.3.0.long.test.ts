/**
 * Goal: programs written for 0.3.0 do the same with the newest build, on the data that they have already. Method: as program-0.1.0.long.test.ts, with what
 * 0.3.0 has added: parts, named services beside keyed ones, live pages, OpenAPI, `find` and paused effects. Parts, pages and commands of the releases
 * that have a package also meet nodes of the newest build, and the other way round.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { partOf } from "maceken";
import { browserClient } from "#maceken/browser/browser.js";
import { listened, shows } from "../browser/live-harness.ts";
import { withoutSlowTurns } from "../lib/harness.ts";
import { olderData } from "../fixtures/older-data.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, type HttpAnswer, Installation, type RunningNode, whenReady } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.3.0";
const newest = new Installation("newest", version);
const older = runnableReleases().map((release) => ({ release, installed: new Installation(release, version) }));
const data = scratchDirectory("program");
const token = "a-token-that-nobody-guesses";
for (const build of [newest, ...older.map(({ installed }) => installed)]) build.env["MACEKEN_ADMIN_TOKEN"] = token;

const ask = (node: RunningNode, path: string, args: readonly unknown[], key?: string): Promise<HttpAnswer> =>
  node.post(path, args, { "x-user": "ann", ...(key === undefined ? {} : { "idempotency-key": key }) });
const portOf = (node: RunningNode, server: "http" | "admin"): number => (node.ready[server] as { port: number }).port;

/** A key of part 0 or 1 of two, which begins with `name`. */
function keyIn(part: number, name: string): string {
  for (let number = 0; ; number++) if (partOf(`${name}-${number}`, 2) === part) return `${name}-${number}`;
}

/** What a command prints with `--json`. */
async function command(build: Installation, ...args: string[]): Promise<any> {
  const { code, stdout, stderr } = await build.start(...args, "--json").ended;
  assert.equal(code, 0, stdout + stderr);
  return JSON.parse(stdout);
}

/** Asserts that `now` has all of `before`. Objects may have more fields. */
function assertHasAll(now: any, before: unknown, path: string): void {
  if (before === null || typeof before !== "object") assert.equal(now, before, path);
  else for (const [name, value] of Object.entries(before)) assertHasAll(now?.[name], value, `${path}.${name}`);
}

/** The answers to two new customers, whose carts are in different parts. */
async function customers(node: RunningNode, name: string): Promise<unknown[]> {
  const [first, second] = [keyIn(0, name), keyIn(1, name)];
  const answers = [
    await ask(node, `${first}/give`, [second, "tea"]),
    await ask(node, `${second}/give`, [first, "caviar"]),
    await ask(node, `${first}/add`, [7]),
    await ask(node, "orders/close", []),
  ];
  for (const key of [first, second]) {
    const ordered = ask(node, `${key}/order`, []);
    await eventually("the order waits", async () => (await ask(node, `${key}/pay`, ["card"])).body);
    answers.push(await ordered);
  }
  return answers.map(({ status, body }) => [status, String(body.code ?? body).replace(/\w+-\d+/, "WHO")]);
}

const answersToCustomers = [
  [200, "1"],
  [200, "1"],
  [400, "MK_ARGUMENTS_INVALID"],
  [403, "only the keeper"],
  [200, "SOLD_OUT for WHO"],
  [200, "paid by card, mail to WHO"],
];

/** Sends gifts between the parts, each with an idempotency key, until the returned function is called. That asserts that each has arrived once. */
function giveGifts(node: RunningNode, name: string): () => Promise<void> {
  let isOver = false;
  after(() => (isOver = true));
  const clients = [0, 1].map(async (part) => {
    const [from, to] = [keyIn(part, `${name}-giver`), keyIn(1 - part, `${name}-taker`)];
    for (let count = 1; !isOver; count++) {
      // A part that moves closes its connections.
      const give = () => ask(node, `${from}/give`, [to, "tea"], `${from} ${count}`).catch(() => undefined);
      await eventually("a gift", async () => {
        const answer = await give();
        if (answer?.status === 200) assert.equal(answer.body, count);
        return answer?.status === 200 || answer;
      });
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(clients);
  };
}

const [unpaid, unconfirmed] = [keyIn(1, "unpaid"), keyIn(1, "unconfirmed")];
const order = (node: RunningNode, key: string) => ask(node, `${key}/order`, [], `order of ${key}`);

/** One order waits for its payment, and one for a paused effect in the other part. That stays paused until it is resumed. */
async function finishOrders(node: RunningNode, place: string): Promise<void> {
  const [effect, ...others] = await command(newest, "effects", "ls", place);
  assert.match(JSON.stringify(effect), /paused/);
  assert.deepEqual(others, []);
  await command(newest, "effects", "resume", place, "mail");
  assert.equal((await order(node, unconfirmed)).body, `paid by cash, mail to ${unconfirmed}`);
  assert.deepEqual((await ask(node, `${unpaid}/items`, [])).body, ["marmalade"]);
  assert.equal((await ask(node, `${unpaid}/pay`, ["card"])).body, true);
  assert.equal((await order(node, unpaid)).body, `paid by card, mail to ${unpaid}`);
  assert.deepEqual(await customers(node, "bob"), answersToCustomers);
}

test("the kept node of 0.3.0 in parts goes on as one of the newest build, and answers as before", async () => {
  const place = olderData("program-0.3.0", version);
  const node = await newest.node("shop.ts", "shop", place, "--parts", "2", "--keep-answers", "36500 d");
  await finishOrders(node, place);
  await node.process.kill("SIGTERM");
});

for (const { release, installed } of older) {
  const folder = (name: string): string => join(data, `${release.version}-${name}`);

  test(`a node of ${release.version} in parts goes on as one of the newest build, and answers as before`, async (t) => {
    const place = folder("parts");
    const start = (build: Installation) => build.node("shop.ts", "shop", place, "--parts", "2", "--admin", "0");
    const openApi = async (node: RunningNode): Promise<any> =>
      (await fetch(`http://127.0.0.1:${portOf(node, "http")}/openapi.json`)).json();
    const find = (build: Installation, node: RunningNode): Promise<unknown> => {
      writeFiles(build.directory, { "nodes.txt": `shop 127.0.0.1:${portOf(node, "admin")} ${token}` });
      return command(build, "find", "marmalade", "--nodes", "nodes.txt");
    };

    const old = await start(installed);
    assert.deepEqual(await customers(old, "ann"), answersToCustomers);
    const document = await openApi(old);

    // Left to do: an order that waits for its payment, and one that waits for a paused effect in the other part.
    await command(installed, "effects", "pause", place, "mail");
    await ask(old, `${unpaid}/add`, ["marmalade"]);
    for (const key of [unpaid, unconfirmed]) order(old, key).catch(() => {});
    await eventually("the order waits", async () => (await ask(old, `${unconfirmed}/pay`, ["cash"])).body);
    await eventually("the effect waits", async () => (await command(installed, "effects", "ls", place)).length === 1);
    assert.match(JSON.stringify(await find(newest, old)), new RegExp(unpaid));
    await old.process.kill("SIGTERM");

    const node = await start(newest);

    await t.test("the commands of both versions find what was stored", async () => {
      for (const build of [newest, installed])
        assert.match(JSON.stringify(await find(build, node)), new RegExp(unpaid));
    });

    await t.test("the work goes on, and new customers get the same answers", () => finishOrders(node, place));

    await t.test("the OpenAPI document has the same operations and schemas", async () => {
      assert.ok(Object.keys(document.paths).some((path) => path.endsWith("}/add")) && "/orders/list" in document.paths);
      const withoutWords = (name: string, value: unknown) =>
        typeof value === "string" && ["description", "summary"].includes(name) ? undefined : value;
      const { paths, components } = JSON.parse(JSON.stringify(document, withoutWords));
      assertHasAll(await openApi(node), { paths, components }, "openapi.json");
    });

    await node.process.kill("SIGTERM");
  });

  test(`parts of ${release.version} are taken over and back, and every gift arrives once`, async () => {
    const start = (build: Installation, ...more: string[]) =>
      build.node("shop.ts", "shop", folder("moved"), "--parts", "2", ...more);
    const first = await start(installed);
    const stop = giveGifts(first, "moved");
    const second = await start(newest, "--take-over");
    assert.equal((await first.process.ended).code, 0);
    const third = await start(installed, "--take-over");
    assert.equal((await second.process.ended).code, 0);
    await stop();
    await third.process.kill("SIGTERM");
  });

  test(`a part of ${release.version} and one of the newest build are one node, whichever has part 0`, async () => {
    for (const [name, builds] of [
      ["ann", [installed, newest]],
      ["bob", [newest, installed]],
    ] as const) {
      const parts = await Promise.all(
        builds.map((build, index) =>
          whenReady(build.start("--import", "maceken/register", "part.ts", folder("mixed"), `${index}/2`)),
        ),
      );
      for (const [index, part] of parts.entries())
        assert.deepEqual(await customers(part, `${name}${index}`), answersToCustomers);
      await Promise.all(parts.map((part) => part.kill()));
    }
  });

  const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";
  test(`a machine of ${release.version} and one of the newest build share the parts`, { skip }, async (t) => {
    const server = await PostgresServer.create({ fsync: "off" });
    t.after(() => server.remove());
    const start = (build: Installation, machine: string): Promise<RunningNode> => {
      // Processes with different directories for temporary files take each other for different machines.
      mkdirSync(folder(machine));
      build.env["TMPDIR"] = folder(machine);
      const started = build.node("shop.ts", "shop", undefined, "--parts", "2", "--log", `${server.url}?copies=1`);
      delete build.env["TMPDIR"];
      return started;
    };
    const old = await start(installed, "first");
    assert.deepEqual(await customers(old, "ann"), answersToCustomers);
    const young = await start(newest, "second");
    await eventually("a part has moved", async () => (await ask(young, "orders/count", [])).status === 200);
    assert.deepEqual(await customers(young, "bob"), answersToCustomers);
    const stop = giveGifts(young, "shared");
    assert.equal((await old.process.kill("SIGTERM")).code, 0);
    await stop();
    assert.equal((await ask(young, "orders/count", [])).body, 2);
    await young.process.kill("SIGTERM");
  });

  test(`a page of ${release.version} works with a node of the newest build, and the other way round`, async () => {
    for (const [name, server] of [
      ["old", installed],
      ["new", newest],
    ] as const) {
      const node = await server.node("shop.ts", "shop", folder(`pages-${name}`));
      const url = `http://127.0.0.1:${portOf(node, "http")}`;
      for (const [index, page] of [installed, newest].entries()) {
        const { stdout, stderr } = await page.start("--import", "maceken/register", "page.ts", url, `c${index}`).ended;
        const at = "1970-01-01T00:00:00.000Z";
        const echoed = { value: { at: "1970-01-01T00:00:01.000Z", own: "mine" }, user: "ann", at };
        const asBob = { value: null, user: "bob", at };
        assert.equal(
          stdout.trim(),
          JSON.stringify([
            [],
            1,
            ["tea"],
            true,
            echoed,
            ["MK_ARGUMENTS_INVALID", 400],
            asBob,
            ["MK_UNAUTHENTICATED", 401],
          ]),
          `${stdout}${stderr}`,
        );
      }
      await node.kill();
    }
  });

  test(`a node of ${release.version} runs no call for a live query with long arguments`, async (t) => {
    const node = await installed.node("shop.ts", "shop", folder("long-arguments"));
    const api: any = browserClient(`http://127.0.0.1:${portOf(node, "http")}`, { headers: { "x-user": "ann" } });
    const long = "x".repeat(6_000);
    const items = listened(t, api.ann.items.live(long));
    await shows(items, []);
    await shows(listened(t, api.ann.add.live(long)), "MK_HTTP_METHOD");
    assert.equal(await api.ann.add("tea"), 1);
    await shows(items, ["tea"]);
    await node.kill();
  });

  test(`own.ts says the same as with ${release.version}`, async () => {
    const [before, now] = await Promise.all(
      [installed, newest].map(async (build, index) => {
        const ended = await build.start("--import", "maceken/register", "own.ts", folder(`own-${index}`)).ended;
        return { ...ended, stderr: withoutSlowTurns(ended.stderr) };
      }),
    );
    assert.match(before!.stdout, /^\[\[[\d,]+\],1,true,409,"SOLD_OUT",403,1,"complete",null\]$/m, before!.stderr);
    assert.deepEqual(now, before);
  });
}
