/**
 * Goal: a deployment that would lose or misread data is refused while the old process goes on, a script can stop one that may do so, and a
 * rollback needs only an option. Method: real processes, with a node in one piece, in parts, with sleeping keys, and in PostgreSQL.
 */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { wordsIn } from "../lib/accepted-loss.ts";
import { callOnceStarted, Folder } from "../lib/harness.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

const counter = (field: string): string => `${field} = 0; next() { return ++this.${field}; }`;

function program({
  members = counter("last"),
  parameters = "who: string, why: string",
  hour = 2,
  options = "",
}): string {
  return `import { app, Service } from "maceken";
const hour = ${hour};
export class Tickets extends Service {
  static readonly messages = { take: true };
  ${members}
  born() { this.restarted(); }
  restarted() { this.turn.every(this.tick, { cron: \`0 \${hour} 1 1 *\`, name: "year" }); }
  tick() {}
  take() { this.turn.schedule(this.expire, 3_600_000, "ann", "old"); return this.next(); }
  async expire(${parameters}) { await this.turn.sleep(1); }
}
export default app({ version: 1, ${options} }).keyed("tickets/:key", Tickets);
`;
}

const keys = ["a", "b", "c", "d", "e"];

async function deploy(place: readonly string[], flags: readonly string[], sleeps = false): Promise<void> {
  const folder = new Folder();
  const isInDatabase = place[0] === "--log";
  const env = { NODE_ENV: sleeps ? "development" : "production" };
  const start = (...more: string[]) =>
    folder.start(["run", "app.ts", "--name", "shop", "--http", "0", ...place, ...flags, ...more], env);
  const data = isInDatabase ? [...place, "shop"] : ["data"];
  const dryRun = (...more: string[]) => folder.run("upgrade", "--dry-run", ...more, ...data, "app.ts");
  const takeAll = async (url: string): Promise<unknown[]> => {
    const numbers = await Promise.all(
      keys.map(async (key) => (await callOnceStarted(url, `/tickets/${key}/take`)).body),
    );
    if (sleeps)
      await until("all keys sleep", async () => /keys asleep +5\b/.test((await folder.ask("status", "data")).stdout));
    return numbers;
  };
  /** With `--log`, only another version takes over. */
  const write = (version: number, edits: Parameters<typeof program>[0]): void =>
    folder.write("app.ts", program(edits).replace("version: 1", `version: ${isInDatabase ? version : 1}`));
  write(1, {});
  const first = start();
  await takeAll(await first.url());

  write(2, { members: counter("#number"), parameters: "why: string, who: string" });
  for (const refused of [await dryRun(), await start("--take-over").ended]) {
    assert.equal(refused.code, exitCode.appFailed, refused.stderr);
    assert.match(refused.stderr, /MK_UPGRADE_FAILED: .*Tickets has lost last and gained #number.* for Tickets\.expire/);
    assert.match(refused.stderr, /static renamedFields = \{ last: "#number" \}/);
  }
  assert.deepEqual(await takeAll(await first.url()), [2, 2, 2, 2, 2]);

  const members = `static renamedFields = { last: "#number" }; ${counter("#number")}`;
  const parameters = "who: string, reason: string, note?: string";
  write(2, { members, parameters });
  const strict = await dryRun("--strict", "--json");
  const { starts, warnings } = JSON.parse(strict.stdout) as { starts: boolean; warnings: { kind: string }[] };
  assert.deepEqual(
    [strict.code, starts, warnings.map(({ kind }) => kind)],
    [exitCode.appFailed, true, ["parameters-changed"]],
  );

  write(2, { members, parameters, hour: 3, options: 'renamedParameters: { "Tickets.expire": { why: "reason" } }' });
  const passed = await dryRun("--strict");
  assert.equal(passed.code, exitCode.ok, passed.stdout);
  assert.match(passed.stdout, /> last +renamed to #number/);
  assert.match(passed.stdout, /schedules +Tickets\.tick +5 timers, such as 0 2 1 1 \* in UTC -> 0 3 1 1 \* in UTC/);
  assert.doesNotMatch(passed.stdout, /outline/);
  const second = start("--take-over");
  assert.deepEqual(await takeAll(await second.url()), [3, 3, 3, 3, 3]);

  write(3, {});
  const words = wordsIn((await start("--take-over").ended).stderr);
  assert.equal((await dryRun("--accept-loss", words)).code, exitCode.ok);
  const third = start("--take-over", "--accept-loss", words);
  assert.deepEqual(await takeAll(await third.url()), [1, 1, 1, 1, 1]);
  await third.kill("SIGTERM");
  assert.equal((await dryRun("--strict")).code, exitCode.ok);
}

const directory = ["--data", "data"];
test("harmful edits of a node in one piece", () => deploy(directory, []));
test("harmful edits of a node in parts", () => deploy(directory, ["--parts", "2"]));
test("harmful edits of a node whose keys sleep", () => deploy(directory, [], true));

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";
test("harmful edits of a node in PostgreSQL", { skip }, async () => {
  const server = await PostgresServer.create();
  after(() => server.remove());
  await deploy(["--log", `${server.url}?copies=1`], []);
});
