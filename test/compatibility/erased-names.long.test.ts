/**
 * Goal: the names that keys had when 0.4.0 erased them leave the backups and the snapshots of the newest build, and an archive that
 * began before goes on. Backups lose the names in parts and with a log in PostgreSQL too, and a standby of the last release can use
 * them again. Method: real processes, whose keys sleep whenever they are idle.
 */
import assert from "node:assert/strict";
import { readdirSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { partOf } from "#maceken/index.js";
import { olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode, whenReady } from "../lib/installation.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("erased-names");

const program = `
import { app, Service } from "maceken";
export class Team extends Service {
  static readonly messages = { invite: true, greet: true, members: true, leave: true };
  roles = {};
  invite(name) { this.roles[name] = "member"; }
  greet(stem, count) { this.guests = Array.from({ length: count }, (_, i) => ({ [stem + i]: i })); }
  members() { return this.roles; }
  leave() { this.turn.erase(); }
}
export default app({ version: 1, defaults: "0.9" }).keyed("teams/:id", Team);
`;

function install(build: ConstructorParameters<typeof Installation>[0]): Installation {
  const installed = new Installation(build, "0.2.0");
  writeFileSync(join(installed.directory, "club.ts"), program);
  installed.env["NODE_ENV"] = "development";
  return installed;
}

const old = install(lastRelease());
const newest = install("newest");

async function run(installed: Installation, ...args: string[]): Promise<string> {
  const command = installed.start(...args);
  const { code } = await command.ended;
  assert.equal(code, 0, command.stderr);
  return command.stdout;
}

const hasText = (directory: string, text: string, files = /^(?!maceken\.)/): boolean =>
  readdirSync(directory).some((name) => {
    const path = join(directory, name);
    if (statSync(path).isDirectory()) return hasText(path, text, files);
    return files.test(name) && readFileSync(path).includes(text);
  });

async function assertMembers(node: RunningNode, teams: Record<string, string>): Promise<void> {
  for (const [id, name] of Object.entries(teams))
    assert.deepEqual((await node.post(`teams/${id}/members`, [])).body, name === "" ? {} : { [name]: "member" });
}

test("names that 0.4.0 has kept are removed, and its archive goes on", async () => {
  const kept = olderData("erased-names", "0.4.0");
  const [data, archive] = [join(kept, "data"), join(kept, "archive")];
  const start = (installed: Installation): Promise<RunningNode> =>
    installed.node("club.ts", "club", data, "--archive", archive, "--keep-archive", "36500 d");
  assert.ok(hasText(data, "gone@", /^snapshot-/));

  let node = await start(newest);
  await run(newest, "compact", data);
  // Older snapshots stay until the archive no longer needs them.
  const snapshots = readdirSync(data).filter((name) => name.startsWith("snapshot-"));
  assert.ok(!readFileSync(join(data, snapshots.sort().at(-1)!)).includes("gone@"));
  await run(newest, "backup", data, join(root, "backup"));
  assert.ok(!hasText(join(root, "backup"), "gone@"));
  await node.process.kill("SIGTERM");

  const teams = { a: "stays@example.org", b: "", c: "gone@example.org" };
  node = await start(old);
  await node.post("teams/c/invite", [teams.c]);
  await run(old, "backup", data, join(root, "later backup"));
  await assertMembers(node, teams);
  await node.process.kill("SIGTERM");

  for (const [index, source] of [archive, join(root, "later backup")].entries()) {
    const restored = join(root, `restored ${index}`);
    await run(newest, "restore", source, restored);
    node = await newest.node("club.ts", "club", restored);
    await assertMembers(node, teams);
    await node.kill();
  }
});

const skip = findPostgres() === undefined && !process.env["CI"];

async function database(t: TestContext): Promise<string[]> {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  return ["--log", `${server.url}?copies=1`];
}

for (const [place, parts] of [
  ["a directory", "2"],
  ["a database", "1"],
  ["a database", "2"],
] as const)
  test(`the backup of ${parts} part(s) in ${place} has no erased name, and its restore can use the name again`, {
    skip: place === "a database" && skip,
  }, async (t) => {
    const folder = join(root, `${parts} in ${place}`);
    const [backup, restored] = [join(folder, "backup"), join(folder, "restored")];
    mkdirSync(folder);
    const log = place === "a database" ? await database(t) : [];
    const data = log.length > 0 ? undefined : join(folder, "data");
    const ids = ["a", "b", "c", "d"];
    assert.equal(new Set(ids.map((id) => partOf(id, 2))).size, 2);
    const teams = Object.fromEntries(ids.map((id) => [id, `stays@${id}.org`]));

    let node = await newest.node("club.ts", "club", data, "--parts", parts, ...log);
    for (const id of ids) {
      await node.post(`teams/${id}/invite`, [`gone@${id}.org`]);
      // The definitions of these shapes fill several chunks of a snapshot.
      await node.post(`teams/${id}/greet`, [`gone@guests.${id}.example.org/`, 700]);
      await node.post(`teams/${id}/leave`, []);
      await node.post(`teams/${id}/invite`, [teams[id]]);
    }
    const backUp = async (to: string) => JSON.parse(await run(newest, "backup", data ?? "club", to, "--json", ...log));
    let attempts = 0;
    await eventually("a backup has sleeping keys", async () => {
      const early = join(folder, `early ${attempts++}`);
      assert.equal((await backUp(early)).mayHaveErased, undefined);
      assert.ok(!hasText(early, "gone@"));
      return hasText(early, "member", /^sorted-/);
    });
    assert.equal((await backUp(backup)).mayHaveErased, undefined);
    assert.ok(!hasText(backup, "gone@"));
    await node.process.kill("SIGTERM");

    await run(
      newest,
      "restore",
      backup,
      data === undefined ? "club" : restored,
      ...log,
      "--keep-old",
      join(folder, "old"),
    );
    const start = () => newest.node("club.ts", "club", data && restored, "--parts", parts, ...log);
    node = await start();
    await assertMembers(node, teams);
    for (const id of ids) {
      teams[id] = `gone@${id}.org`;
      await node.post(`teams/${id}/leave`, []);
      await node.post(`teams/${id}/invite`, [teams[id]]);
    }
    await node.process.kill("SIGTERM");
    node = await start();
    await assertMembers(node, teams);
    await node.process.kill("SIGTERM");
  });

test("a standby of the last release uses a name again that a backup has left out, and it restores that backup", {
  skip,
}, async (t) => {
  const log = await database(t);
  const [backup, restored] = [join(root, "beside a standby"), join(root, "restored by the release")];
  let node = await newest.node("club.ts", "club", undefined, ...log);
  await node.post("teams/a/invite", ["stays@example.org"]);
  await node.post("teams/b/invite", ["gone@example.org"]);
  await node.post("teams/b/leave", []);
  const standby = old.run("club.ts", "club", undefined, ...log);
  await standby.until(/this process is a standby/, "stderr");
  await run(newest, "backup", "club", backup, ...log);
  assert.ok(!hasText(backup, "gone@"));
  await node.process.kill("SIGTERM");

  const teams = { a: "stays@example.org", b: "", c: "gone@example.org" };
  node = await whenReady(standby);
  await node.post("teams/c/invite", [teams.c]);
  await node.process.kill("SIGTERM");
  node = await newest.node("club.ts", "club", undefined, ...log);
  await assertMembers(node, teams);
  await node.process.kill("SIGTERM");

  await run(old, "restore", backup, restored);
  node = await old.node("club.ts", "club", restored);
  await node.post("teams/c/invite", [teams.c]);
  await node.kill();
  node = await old.node("club.ts", "club", restored);
  await assertMembers(node, teams);
  await node.kill();
});
