/**
 * Goal: the names that keys had when 0.4.0 erased them leave the backups and the snapshots of the newest build, and 0.4.0 can
 * go on with these data, also from an archive that began before. Method: real processes, whose keys sleep whenever they are idle.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { eventually, Installation, type RunningNode } from "./installation.ts";

const root = temporaryDirectory("erased-names");
after(() => removeDirectory(root));

const program = `
import { app, Service } from "maceken";
export class Team extends Service {
  static readonly messages = { invite: true, members: true, leave: true };
  roles = {};
  invite(name) { this.roles[name] = "member"; }
  members() { return this.roles; }
  leave() { this.turn.erase(); }
}
export default app({ version: 1 }).keyed("teams/:id", Team);
`;

function install(build: ConstructorParameters<typeof Installation>[0]): Installation {
  const installed = new Installation(build, "0.2.0");
  writeFileSync(join(installed.directory, "club.ts"), program);
  installed.env["NODE_ENV"] = "development";
  return installed;
}

async function run(installed: Installation, ...args: string[]): Promise<string> {
  const command = installed.start(...args);
  const { code } = await command.ended;
  assert.equal(code, 0, command.stderr);
  return command.stdout;
}

const hasText = (directory: string, text: string, files = /^(?!maceken\.)/): boolean =>
  readdirSync(directory).some((name) => files.test(name) && readFileSync(join(directory, name)).includes(text));

async function assertMembers(node: RunningNode, teams: Record<string, string>): Promise<void> {
  for (const [id, name] of Object.entries(teams))
    assert.deepEqual((await node.post(`teams/${id}/members`, [])).body, name === "" ? {} : { [name]: "member" });
}

test("names that 0.4.0 has kept are removed, and 0.4.0 reads and continues the result", async () => {
  const old = install(releasesSince("0.4.0")[0]!);
  const newest = install("newest");
  const [data, archive] = [join(root, "data"), join(root, "archive")];
  const start = (installed: Installation): Promise<RunningNode> =>
    installed.node("club.ts", "club", data, "--archive", archive);

  let node = await start(old);
  await node.post("teams/a/invite", ["stays@example.org"]);
  await node.post("teams/b/invite", ["gone@example.org"]);
  await node.post("teams/b/leave", []);
  await eventually("the key sleeps", async () => hasText(data, "teams", /^sorted-/));
  await run(old, "backup", data, join(root, "old backup"));
  assert.ok(hasText(join(root, "old backup"), "gone@"));
  await node.process.kill("SIGTERM");

  node = await start(newest);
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
    await run(old, "restore", source, restored);
    node = await newest.node("club.ts", "club", restored);
    await assertMembers(node, teams);
    await node.kill();
  }
});
