/**
 * Goal: `archive`, `restore` and `query --at` tell the truth about the times of a node in parts, also across growing. Method: real nodes in
 * this process, whose keys count, and an archive from which the last pieces of one part are removed.
 */
import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import { type Accounts, keys, Site } from "./restoring.ts";

const sums = "[...new Set([...services.values()].map((account) => account.#sum)), services.size]";

/** Adds 1 to each key, and returns a time after that and before any later turn. */
async function addToAll(node: Accounts): Promise<string> {
  for (const key of keys) await node.client("accounts")(key).add(1);
  await delay(50);
  const at = new Date().toISOString();
  await delay(50);
  return at;
}

async function startArchived(site: Site, parts: number, stretches: number): Promise<Accounts> {
  const node = await site.start("data", { parts, archive: site.at("archive") });
  const count = async (): Promise<number> => {
    const { code, stdout } = await site.folder.run("archive", "archive", "--json");
    return code === 0 ? JSON.parse(stdout).stretches.length : 0;
  };
  await until("the archive has all parts", async () => (await count()) === stretches);
  return node;
}

test("an archive goes on without a gap when the node grows, and offers the times before that", async (t) => {
  const site = new Site(t);
  const times: string[] = [];
  for (const [parts, stretches] of [
    [1, 1],
    [2, 3],
    [4, 7],
  ] as const) {
    if (parts > 1) {
      const grown = await site.json("restore", "archive", "data", "--parts", `${parts}`, "--keep-old", `old-${parts}`);
      assert.equal(grown.keepsIncarnation, true, grown.whyRestored);
    }
    const node = await startArchived(site, parts, stretches);
    times.push(await addToAll(node));
    await node.stop();
  }
  assert.deepEqual(site.notes, []);
  const { gaps, problems, parts } = await site.json("archive", "archive", "--verify");
  assert.deepEqual([gaps, problems], [[], []]);
  const offered = [...parts[0].earlier, parts[0]];
  assert.deepEqual(
    offered.map(({ parts: count, from, to }, at) => [count, from <= times[at]! && times[at]! <= to]),
    [1, 2, 4].map((count) => [count, true]),
  );
  assert.match(
    (await site.folder.run("archive", "archive")).stdout,
    /was in one piece.*\n.*had 2 parts.*\n.*has 4 parts/,
  );
  for (const [index, at] of times.entries()) {
    const { lostTurns } = await site.json("restore", "archive", `at-${index}`, "--at", at);
    assert.ok(lostTurns >= (2 - index) * keys.length, `${lostTurns}`);
    assert.deepEqual(await site.json("query", `at-${index}`, sums), [index + 1, keys.length]);
  }
});

test("if the archive of one part ends early, no later time is promised", async (t) => {
  const site = new Site(t);
  const first = await startArchived(site, 2, 2);
  await addToAll(first);
  await first.stop();
  const stoppedAt = new Date().toISOString();
  const folder = site.at(`archive/${readdirSync(site.at("archive")).find((name) => name.startsWith("accounts-"))}`);
  const kept = readdirSync(folder);
  await delay(1_100);
  const second = await startArchived(site, 2, 2);
  await addToAll(second);
  // On a busy machine, the archive may need longer than a stop waits for it.
  await until("both parts archive their new turns", async () => {
    const { stretches } = await site.json("archive", "archive");
    return stretches.every(({ to }: { to: { at: string } }) => Date.parse(to.at) > Date.parse(stoppedAt) + 1_000);
  });
  await second.stop();
  for (const name of readdirSync(folder)) if (!kept.includes(name)) rmSync(`${folder}/${name}`);

  const [offered] = (await site.json("archive", "archive")).parts;
  assert.ok(offered.to <= stoppedAt && offered.endsFirst.others > stoppedAt, JSON.stringify(offered));
  const { at, endsFirst } = await site.json("restore", "archive", "--dry-run");
  assert.ok(at <= stoppedAt, at);
  assert.deepEqual([endsFirst.part, offered.endsFirst.part], [0, 0]);
  assert.match(
    (await site.folder.run("restore", "archive", "--dry-run")).stdout,
    /WARNING: the archive of part 0 ends at/,
  );
});

const skip = findPostgres() === undefined && process.env["CI"] === undefined;

for (const isInDatabase of [false, true])
  test(`\`query --at TIME\` shows all parts at that time, ${isInDatabase ? "with --log" : "in a directory"}`, {
    skip: isInDatabase && skip,
  }, async (t) => {
    const site = new Site(t);
    const server = isInDatabase ? await PostgresServer.create({ fsync: "off" }) : undefined;
    t.after(() => server?.remove());
    const place = server === undefined ? "data" : `${server.url}?copies=1`;
    const named = server === undefined ? [place] : ["accounts", "--log", place];
    const node = await site.start(place, { parts: 2 });
    const times = [await addToAll(node)];
    // The first time is then behind a snapshot.
    await site.json("backup", ...named, "backup");
    times.push(await addToAll(node), await addToAll(node));
    assert.deepEqual(await site.json("query", ...named, sums, "--at", times[1]!), [2, keys.length]);
    await node.stop();
    await site.json("restore", "backup", ...named, "--keep-old", "old");

    for (const [index, at] of times.entries())
      assert.deepEqual(await site.json("query", "old", sums, "--at", at.replace("T", " ")), [index + 1, keys.length]);
    assert.equal((await site.json("query", "old/part-1", sums, "--at", times[0]!))[0], 1);
    for (const [at, expected] of [
      ["5", /give --at a time/],
      ["0", /--at must be a whole number/],
      ["noon", /neither a turn nor a time/],
      ["2001-01-01", /part 0: the log does not show the state at 200.*\n.*It begins at/],
    ] as const)
      assert.match(await site.refusal("query", "old", sums, "--at", at), expected);
  });
