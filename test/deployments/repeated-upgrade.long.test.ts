/**
 * Goal: a refused repetition of `upgraded` leaves the old version serving, and one consent holds for all parts, wherever the log is and
 * whichever release did the take-back. Method: real processes of the packed package.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { olderData, writersOf } from "../fixtures/older-data.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import type { Started } from "../lib/started.ts";

const keys = ["a", "b", "c", "d"];

function install(): Installation {
  const source = (version: number, hook: string): string => `import { app, Service } from "maceken";
    class Account extends Service {
      static readonly messages = { use: true };
      credit = 0;
      uses = 0;
      use() { this.uses++; return this.credit; }
      grant() { this.credit += 50; }
      ${hook}
    }
    export default app({ version: ${version} }).keyed("accounts/:id", Account, { wasUnnamed: true }).http({ exactPaths: false });`;
  const installation = new Installation("newest", "0.1.0");
  writeFiles(installation.directory, {
    "1.ts": source(1, ""),
    "2.ts": source(2, "upgraded() { this.grant(); }"),
    "3.ts": source(3, "upgraded() { this.turn.schedule(this.grant, 0); }"),
  });
  return installation;
}

async function assertCredit(node: RunningNode, credit: number): Promise<void> {
  for (const key of keys) assert.equal((await node.post(`${key}/use`, [])).body, credit);
}

/** Returns the option that the error names. */
async function assertRefused(started: Started): Promise<string[]> {
  const { code, stderr } = await started.ended;
  assert.match(stderr, /MK_UPGRADE_REPEATED/);
  assert.equal(code, 6);
  return /--repeat-upgrade \d\S+/.exec(stderr)![0].split(" ");
}

const newest = install();

for (const parts of [[], ["--parts", "2"]])
  test(`take-overs in a directory ${parts.join(" ")}`, async () => {
    const data = `data${parts.length}`;
    const where = ["shop", data, "--take-over", ...parts] as const;
    await assertCredit(await newest.node("1.ts", ...where), 0);
    await assertCredit(await newest.node("2.ts", ...where), 50);
    const old = await newest.node("1.ts", ...where, "--take-back-from", "2");
    await assertRefused(newest.start("upgrade", "--dry-run", data, "3.ts"));
    const consent = await assertRefused(newest.run("2.ts", ...where));
    await assertCredit(old, 50);
    assert.equal((await newest.start("upgrade", "--dry-run", "--strict", data, "2.ts", ...consent).ended).code, 0);
    await assertCredit(await newest.node("2.ts", ...where, ...consent), 100);
    const last = await newest.node("1.ts", ...where, "--take-back-from", "2");
    await assertRefused(newest.run("2.ts", ...where, ...consent));
    await last.process.kill("SIGTERM");

    await newest.start("backup", data, `${data}-backup`).ended;
    const restored = await newest.start("restore", `${data}-backup`, `${data}-divided`, "--parts", "4").ended;
    assert.equal(restored.code, 0, restored.stderr);
    const { stdout } = await newest.start("upgrade", "--dry-run", "--json", `${data}-divided`, "2.ts").ended;
    const refusing = JSON.parse(stdout).parts.filter((part: { starts: boolean }) => !part.starts);
    assert.ok(refusing.length > 1, "a restore gives the history to the new parts");
  });

for (const parts of [[], ["--parts", "2"]])
  test(`a log in PostgreSQL ${parts.join(" ")}`, { skip: findPostgres() === undefined }, async (t) => {
    const server = await PostgresServer.create();
    t.after(() => server.remove());
    const where = ["shop", undefined, "--log", `${server.url}?copies=1`, ...parts] as const;
    for (const [file, credit] of [
      ["1.ts", 0],
      ["2.ts", 50],
    ] as const) {
      const node = await newest.node(file, ...where);
      await assertCredit(node, credit);
      await node.process.kill("SIGTERM");
    }
    const old = await newest.node("1.ts", ...where, "--take-back-from", "2");
    const consent = await assertRefused(newest.run("2.ts", ...where, "--take-over"));
    await assertCredit(old, 50);
    await old.process.kill("SIGTERM");
    const next = await newest.node("2.ts", ...where, ...consent);
    await assertCredit(next, 100);
    await next.process.kill("SIGTERM");
  });

for (const writer of writersOf("take-back"))
  test(`a take-back under ${writer}`, async () => {
    const data = olderData("take-back", writer);
    await assertRefused(newest.start("upgrade", "--dry-run", data, "3.ts"));
    const consent = await assertRefused(newest.run("2.ts", "shop", data));
    const node = await newest.node("2.ts", "shop", data, ...consent);
    await assertCredit(node, 100);
    await node.kill();
  });
