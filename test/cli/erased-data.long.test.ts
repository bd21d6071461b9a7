/**
 * Goal: a backup taken after an erasure holds nothing of the erased keys, and kinds and lists survive backups, growth and the way back,
 * also in the middle of an erasure or a rebuild. Method: real nodes; backups are searched byte by byte.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { partOf } from "#maceken/index.js";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { Desk, deskApp } from "./desk-app.ts";

const desk = new Desk();
let backups = 0;

/** The name of an organisation in this one of four parts. */
function orgIn(part: number, stem: string): string {
  for (let i = 0; ; i++) if (partOf(`${stem}${i}`, 4) === part) return `${stem}${i}`;
}

/** The places where the files of a backup have the text, each with the bytes around it. */
function occurrences(backup: string, text: string): string[] {
  const root = join(desk.path, backup);
  const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter((name) =>
    statSync(join(root, name)).isFile(),
  );
  return files.flatMap((name) => {
    const bytes = readFileSync(join(root, name));
    const at = Math.max(bytes.indexOf(text), bytes.indexOf(text, 0, "utf16le"));
    return at < 0 ? [] : [`${name}: ${JSON.stringify(bytes.toString("latin1", Math.max(0, at - 80), at + 80))}`];
  });
}

for (const parts of ["1", "2"])
  test(`a backup after an erasure has no byte of the erased, with ${parts} part(s)`, async () => {
    const data = `data-${parts}`;
    const org = orgIn(1, "Doomed");
    const note = orgIn(3, "DoomedNote");
    await desk.up(data, "--parts", parts);
    await desk.fill("acme", 2, "Kept title");
    await desk.fill(org, 1_000, "Secret title");
    // The first ticket is erased in the erasing turn, and the other in the background.
    for (const id of [1, 999]) {
      const ticket = `/orgs/${org}/tickets/${id}`;
      await desk.post(`${ticket}/busy`);
      await desk.post(`${ticket}/quote`, [1], `short-${id}`);
      await desk.post(`${ticket}/quote`, [100], `long-${id}`);
    }
    await desk.post(`/orgs/${org}/signUp`, [], "sign-up");
    await desk.post(`/${note}/write`, ["Secret note"], "note");
    const waiting = desk.post(`/orgs/${org}/tickets/998/wait`, ["Secret wish"], "waiting");
    await until("all kinds of work wait", async () => {
      const { deadLetters, suspendedCalls, deferred, effects } = await desk.json("status", data);
      return [deadLetters, suspendedCalls, deferred, effects].join() === "2,3,2,2";
    });
    await desk.text("backup", data, `before-${parts}`);
    for (const text of ["Doomed", "Secret"]) assert.notDeepEqual(occurrences(`before-${parts}`, text), []);

    await desk.post(`/${note}/erase`);
    assert.equal((await desk.post(`/orgs/${org}/leave`, [], "leave")).body, "left");
    assert.equal((await waiting).status, 410);
    await until("the erasure is over", async () => (await desk.json("status", data)).erasing.length === 0);
    await until("part 0 has removed the rows", async () => (await desk.post("/reports/count")).body === 2);
    assert.doesNotMatch(await desk.text("backup", data, `after-${parts}`), /erased/);
    for (const text of ["Doomed", "Secret"]) assert.deepEqual(occurrences(`after-${parts}`, text), []);
    assert.notDeepEqual(occurrences(`after-${parts}`, "Kept title"), []);
    await desk.down();

    // Repeated requests do not run again, also in other parts than before.
    await desk.text("verify", `after-${parts}`);
    await desk.text("restore", `after-${parts}`, `grown-${parts}`, "--parts", "4");
    await desk.up(`grown-${parts}`, "--parts", "4");
    assert.equal((await desk.post(`/orgs/${org}/leave`, [], "leave")).body, "left");
    assert.equal((await desk.post(`/orgs/${org}/signUp`, [], "sign-up")).status, 200);
    assert.equal((await desk.post(`/${note}/write`, ["Secret note"], "note")).body.code, "MK_ERASED");
    assert.equal((await desk.post(`/orgs/${org}/tickets/999/quote`, [100], "long-999")).body.code, "MK_ERASED");
    assert.equal((await desk.post(`/orgs/${org}/tickets/999/quote`, [2], "long-999")).body.code, "MK_KEY_REUSED");
    assert.equal((await desk.json("keys", `grown-${parts}`)).keys.length, 3);
    assert.equal((await desk.post("/reports/count")).body, 2);
    await desk.down();
  });

for (const [index, place] of ["a directory", "a directory with an archive", "a database"].entries())
  for (const parts of ["1", "2"])
    test(`the backup of ${parts} part(s) in ${place} has no erased data, or says that it may`, {
      skip: place === "a database" && findPostgres() === undefined && !process.env["CI"],
    }, async (t) => {
      const id = `${index}-${parts}`;
      const log: string[] = [];
      if (place === "a database") {
        const server = await PostgresServer.create({ fsync: "off" });
        t.after(() => server.remove());
        log.push("--log", `${server.url}?copies=1`);
      }
      const archive = place.endsWith("archive") ? ["--archive", `archive-${id}`] : [];
      const data = log.length > 0 ? "desk" : `place-${id}`;
      const up = () => desk.up(data, "--parts", parts, ...log, ...archive);
      const org = orgIn(3, "Doomed");
      const erase = async (): Promise<void> => {
        await desk.fill(org, 700, "Secret title");
        await desk.post(`/orgs/${org}/leave`);
      };
      const assertPurged = async (backup: string): Promise<void> => {
        assert.doesNotMatch(await desk.text("backup", data, backup, ...log), /erased/);
        for (const text of ["Doomed", "Secret"]) assert.deepEqual(occurrences(backup, text), []);
        await desk.text("verify", backup);
      };
      await up();
      await desk.fill("acme", 2, "Kept title");
      await erase();
      await assertPurged(`running-${id}`);
      await erase();
      await desk.down();
      assert.match(
        await desk.text("backup", data, `stopped-${id}`, ...log),
        /may have data of erased keys.*while it runs/,
      );
      assert.notDeepEqual(occurrences(`stopped-${id}`, "Secret"), []);
      await up();
      await assertPurged(`remedy-${id}`);
      await desk.down();
      await desk.text("restore", `running-${id}`, `restored-${id}`);
      await desk.up(`restored-${id}`, "--parts", parts);
      assert.equal((await desk.post("/orgs/acme/count")).body, 2);
      await desk.down();
    });

test("a backup waits for a node that has just started, and does not take commands yet", async () => {
  await desk.up("starting");
  await desk.fill("Doomed", 10, "Secret title");
  await desk.post("/orgs/Doomed/leave");
  await desk.text("status", "starting");
  const control = join(desk.path, "starting", "maceken.control");
  renameSync(control, `${control}.hidden`);
  const backup = desk.text("backup", "starting", "early");
  await delay(1_000);
  renameSync(`${control}.hidden`, control);
  assert.doesNotMatch(await backup, /erased/);
  assert.deepEqual(occurrences("early", "Secret"), []);
  await desk.down();
});

for (const parts of ["1", "2"])
  test(`erased keys that slept are in no later backup, and leave the node's files with \`compact\`, with ${parts} part(s)`, async (t) => {
    const data = `asleep-${parts}`;
    const org = orgIn(1, "Doomed");
    const inSortedFiles = (directory: string, text: string): string[] =>
      occurrences(directory, text).filter((found) => /^[^:]*sorted-/.test(found));
    desk.sleeps = true;
    t.after(() => {
      desk.sleeps = false;
    });
    await desk.up(data, "--parts", parts);
    await desk.fill("acme", 2, "Kept title");
    await desk.fill(org, 600, "Secret title");
    await desk.post(`/orgs/${org}/tickets/599/quote`, [1], "short");
    await desk.post(`/orgs/${org}/tickets/598/remind`, ["Secret wish"]);
    await until("the tickets sleep", async () => {
      await desk.text("backup", data, `slept-${parts}-${++backups}`);
      return inSortedFiles(`slept-${parts}-${backups}`, "Secret wish").length > 0;
    });
    // From now on keys stay awake, so the tombstones of the erased ones wait in the state, with their names.
    await desk.down();
    desk.sleeps = false;
    await desk.up(data, "--parts", parts);
    await desk.post(`/orgs/${org}/leave`);
    await until("part 0 has removed the rows", async () => (await desk.post("/reports/count")).body === 2);
    assert.doesNotMatch(await desk.text("backup", data, `erased-${parts}`), /erased keys/);
    for (const text of ["Doomed", "Secret"]) assert.deepEqual(occurrences(`erased-${parts}`, text), []);
    assert.notDeepEqual(inSortedFiles(`erased-${parts}`, "Kept title"), []);

    const { before, after } = await desk.json("compact", data);
    assert.ok(after.bytes <= before.bytes && after.files <= Number(parts), JSON.stringify({ before, after }));
    await desk.down();
    for (const text of ["Doomed", "Secret"]) assert.deepEqual(inSortedFiles(data, text), []);
    await desk.text("restore", `erased-${parts}`, `woken-${parts}`);
    await desk.up(`woken-${parts}`, "--parts", parts);
    assert.equal((await desk.post("/orgs/acme/tickets/2/quote", [1])).body, "Kept title");
    assert.equal((await desk.post(`/orgs/${org}/tickets/2/quote`, [1])).body.code, "MK_NO_SUCH_KEY");
    await desk.down();
  });

const orgs = [0, 1, 2, 3].map((part) => orgIn(part, "org"));

/** Starts the node in these parts, and checks that each of `orgs` has 150 tickets and that there are no other keys. */
async function checkGrown(data: string, ...args: string[]): Promise<void> {
  await desk.up(data, ...args);
  await until("the background work is done", async () => !/being|waiting for/.test(await desk.text("status", data)));
  await until("part 0 has all rows", async () => (await desk.post("/reports/count")).body === 600);
  for (const org of orgs) assert.equal((await desk.post(`/orgs/${org}/count`)).body, 150);
  const { keyedServices, lists, deadLetters } = await desk.json("status", data);
  assert.deepEqual([keyedServices, lists[0].rows, lists[1].rows, deadLetters], [604, 600, 600, 0]);
}

test("a node grows in the middle of an erasure or a rebuild, and its lists follow an upgrade and the way back", async () => {
  const doomed = orgIn(3, "doomed");
  await desk.up("data", "--archive", "archive");
  for (const org of orgs) await desk.fill(org, 150, "title");
  await desk.fill(doomed, 700, "title");
  const beforeErasure: number = (await desk.json("status", "data")).durable;
  await desk.post(`/orgs/${doomed}/leave`);
  await until("the erasure is over", async () => (await desk.json("status", "data")).erasing.length === 0);
  await desk.text("list", "data", "tickets.everywhere", "--rebuild");
  await desk.post("/reports/count");
  await desk.down();
  // The node also runs turns of its own, so only its log tells in which turns the erasure and the rebuild have begun.
  const log = await desk.text("log", "data", "--json", "--from", String(beforeErasure));
  const turns: { turn: number; input: string }[] = log
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const turnAfter = (start: RegExp): string => String(turns.find(({ input }) => start.test(input))!.turn + 1);

  await desk.text("restore", "archive", "erasing", "--at", turnAfter(/\.leave$/), "--parts", "2");
  assert.match(await desk.text("status", "erasing"), new RegExp(`^being erased +orgs/${doomed}$`, "m"));
  assert.match(await desk.text("keys", "erasing", `orgs/${doomed}`), /tickets \(being erased\)/);
  await desk.text("restore", "erasing", "erasing-4", "--parts", "4");
  await checkGrown("erasing-4", "--parts", "4");
  await desk.down();

  await desk.text("restore", "archive", "rebuilding", "--at", turnAfter(/^rebuild the list/), "--parts", "2");
  assert.match(await desk.text("list", "rebuilding"), /everywhere .* being rebuilt/);
  await checkGrown("rebuilding", "--parts", "2");
  await desk.text("list", "rebuilding", "--rebuild");
  await desk.text("backup", "rebuilding", "copy");
  await desk.down();
  await desk.text("restore", "copy", "rebuilding-4", "--parts", "4");

  desk.write("next.ts", deskApp(2, "t.id"));
  const firstRow = async () => (await desk.json("list", "rebuilding-4", "tickets.everywhere")).rows[0].row;
  await checkGrown("rebuilding-4", "next.ts", "--parts", "4");
  assert.equal(await firstRow(), "1");
  await desk.down();
  await checkGrown("rebuilding-4", "--parts", "4", "--take-back-from", "2");
  assert.equal(await firstRow(), "title");
  await desk.down();
});
