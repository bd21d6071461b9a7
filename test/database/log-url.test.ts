/** What --log refuses before it connects to anything, and how changes of files become a commit. Needs no server. */
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { planCommit } from "#maceken/database/commit-plan.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { logTables } from "#maceken/database/tables.js";
import { startNode } from "maceken";
import { repository } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";
import { appOf, Idle } from "../lib/services.ts";

test("a URL names one server or several, and messages show neither user nor password", () => {
  const { ports: _, ...url } = parseLogUrl(
    "postgresql://me:se%40cret@db1,db2:5433,[::1]:5434/app?sslmode=require&copies=1",
  );
  assert.deepEqual(url, {
    servers: [
      "postgresql://me:se%40cret@db1/app?sslmode=require",
      "postgresql://me:se%40cret@db2:5433/app?sslmode=require",
      "postgresql://me:se%40cret@[::1]:5434/app?sslmode=require",
    ],
    needsReplica: false,
    shown: "postgresql://db1,db2:5433,[::1]:5434/app",
  });
  assert.equal(parseLogUrl("postgres://db/app").needsReplica, true);
  for (const wrong of [
    "",
    "db1",
    "mysql://db/app",
    "postgres://db:port/app",
    "postgres://a,b:99999/x",
    "postgres://db?copies=3",
  ])
    assert.throws(() => parseLogUrl(wrong), { code: "MK_USAGE" }, wrong);
});

test("a node has either a directory or a log in a database", async () => {
  const none = appOf({ none: Idle });
  const log = "postgres://127.0.0.1/app";
  for (const options of [{}, { data: "data", log }, { log, durable: false }])
    await assert.rejects(startNode({ app: none, name: "a", ...options }), { code: "MK_USAGE" });
});

test("without the package pg, the error has the line to type", async () => {
  const folder = mkdtempSync(join(tmpdir(), "maceken-without-pg-"));
  mkdirSync(join(folder, "database"));
  for (const room of ["database", "base"]) {
    mkdirSync(join(folder, room), { recursive: true });
    for (const name of readdirSync(join(repository, "dist", room)))
      if (name.endsWith(".js")) copyFileSync(join(repository, "dist", room, name), join(folder, room, name));
  }
  const { pathOfPg } = (await import(
    pathToFileURL(join(folder, "database/path-of-pg.js")).href
  )) as typeof import("#maceken/database/path-of-pg.js");
  assert.throws(pathOfPg, { code: "MK_PACKAGE_MISSING", remedy: "npm install pg" });
  rmSync(folder, { recursive: true });
});

test("the page about missing tables has the statements", () => {
  assert.ok(readDocument("docs/errors/MK_DATABASE_TABLE.md").includes(logTables));
});

test("a commit is planned by its result: what is removed in it is not sent, and adjacent writes are one", () => {
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  const plan = planCommit(
    [
      { kind: "write", name: "new", position: 0, bytes: bytes("ab") },
      { kind: "write", name: "new", position: 2, bytes: bytes("c") },
      { kind: "write", name: "temporary", position: 0, bytes: bytes("x") },
      { kind: "remove", name: "temporary" },
      { kind: "rename", name: "new", to: "old" },
      { kind: "write", name: "new", position: 9, bytes: bytes("z") },
    ],
    new Map([
      ["old", "1.0"],
      ["kept", "1.1"],
    ]),
    7,
  );
  assert.deepEqual(
    plan.pieces.map((piece) => [piece.file, piece.position, piece.bytes.toString()]),
    [
      ["7.0", 0, "abc"],
      ["7.5", 9, "z"],
    ],
  );
  assert.deepEqual(
    [...plan.files],
    [
      ["old", "7.0"],
      ["kept", "1.1"],
      ["new", "7.5"],
    ],
  );
  assert.deepEqual([plan.removed, plan.dead], [[], ["1.0"]]);
  assert.deepEqual(plan.named, [
    ["old", "7.0"],
    ["new", "7.5"],
  ]);
});
