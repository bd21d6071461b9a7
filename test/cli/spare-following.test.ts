/** Goal: the spare follows the log, holds nothing that it must not, and says when it cannot. Method: real processes, and SIGKILL. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { client } from "maceken";
import { Folder, runArgs, type Started } from "../lib/harness.ts";
import { isAlive } from "../lib/started.ts";
import { until } from "../lib/until.ts";

const source = `import { app, Service } from "maceken";
export class Team extends Service {
  static messages = { grant: { creates: true }, revoke: true, show: { readOnly: true }, poison: true };
  roles = {};
  grant(email) { this.roles = { ...this.roles, [email]: "member" }; }
  revoke() { this.roles = {}; }
  show() { return { roles: this.roles, pid: process.pid }; }
  poison() { void this.turn.send(this.die); }
  die() { process.kill(process.pid, "SIGKILL"); }
}
export default app({ version: 1 }).keyed("teams/:id", Team);
`;

interface Team {
  grant(email: string): void;
  revoke(): void;
  show(): { roles: Record<string, string>; pid: number };
  poison(): void;
}

const folder = new Folder();
folder.write("teams.js", source);

async function start(data: string, file = "teams.js", env: Record<string, string> = {}, ...more: string[]) {
  const parent: Started = folder.start(runArgs(file, "teams", data, "--spare", ...more), env);
  const url = await parent.url();
  const team = client<Team>(`${url}/teams/1`, { deadlineMs: 120_000 });
  const status = async () => JSON.parse((await folder.ask("status", data, "--json")).stdout);
  const spareThat = async (holds: (spare: { pid: number; lagMs?: number }) => boolean) => {
    let spare!: { pid: number; lagMs?: number; memoryBytes: number };
    await until(
      "a spare",
      async () => (spare = (await status()).spare) && holds(spare),
      () => parent.stderr,
    );
    return spare;
  };
  const follower = () => spareThat(({ pid, lagMs }) => lagMs !== undefined && isAlive(pid));
  const kill = async () => process.kill((await team.show()).pid, "SIGKILL");
  return { parent, url, team, status, spareThat, follower, kill };
}

test("the spare has the state, and a purge replaces it before the names that it knows are removed", async () => {
  const { parent, url, team, follower, kill } = await start("purged");
  await team.grant("ann@example.com");
  const first = await follower();
  assert.ok(first.memoryBytes > 10_000_000);
  assert.match(
    (await folder.ask("status", "purged")).stdout,
    /^spare +pid \d+ follows the log, \d+ ms behind, and uses/m,
  );
  const metrics = await (await fetch(`${url}/metrics`)).text();
  assert.match(
    metrics,
    /^maceken_spare_following 1\n[^]*^maceken_spare_memory_bytes \d+\n[^]*^maceken_spare_lag_seconds/m,
  );

  await team.revoke();
  assert.equal((await folder.run("purge", "purged")).code, 0);
  assert.ok(!isAlive(first.pid));
  const second = await follower();
  await kill();
  // The first spare would give this object the shape whose name the snapshot has lost.
  await team.grant("ann@example.com");
  assert.equal((await team.show()).pid, second.pid);

  await team.revoke();
  const third = await follower();
  assert.equal((await folder.run("backup", "purged", "copy")).code, 0);
  assert.ok(!isAlive(third.pid));
  await kill();
  await team.grant("ann@example.com");
  await kill();
  assert.deepEqual((await team.show()).roles, { "ann@example.com": "member" });
  assert.doesNotMatch(parent.stderr, /the spare process (was|has ended)/);
  await parent.kill("SIGTERM");
});

test("a spare that lacks memory holds only the code, until there is room again", async () => {
  folder.write("limit", "100");
  folder.write(
    "container.cjs",
    `process.constrainedMemory = () => 2 ** 20 * require("node:fs").readFileSync(${JSON.stringify(join(folder.path, "limit"))}, "utf8");`,
  );
  const env = { NODE_OPTIONS: "--require ./container.cjs" };
  const { parent, team, spareThat, follower, kill } = await start("small", "teams.js", env);
  await team.grant("ann");
  const { pid } = await spareThat(() => true);
  assert.match(parent.stderr, /the spare process holds only the code: with the state, it and the node would need/);
  assert.match((await folder.ask("status", "small")).stdout, /^spare +pid \d+ has only the code/m);
  await kill();
  assert.deepEqual(await team.show(), { roles: { ann: "member" }, pid });
  folder.write("limit", "4000");
  const following = await follower();
  folder.write("limit", "100");
  await spareThat((spare) => spare.pid !== following.pid && spare.lagMs === undefined);
  await parent.kill("SIGTERM");
});

test("spares that follow find a message which ends the process", async () => {
  const { parent, team, status, follower } = await start("poisoned");
  await team.grant("ann");
  await follower();
  await team.poison();
  await until(
    "a dead letter",
    async () => (await status().catch(() => ({}))).deadLetters === 1,
    () => parent.stderr,
  );
  assert.match(parent.stderr, /the spare process takes its place/);
  assert.deepEqual((await team.show()).roles, { ann: "member" });
  await parent.kill("SIGTERM");
});

test("in parts the start says why the spare does not follow", async () => {
  const inParts = await start("parts", "teams.js", {}, "--parts", "2");
  await inParts.parent.until(/holds only the code, because it cannot know which part it will replace/, "stderr");
  await inParts.parent.kill("SIGTERM");
});
