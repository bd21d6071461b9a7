/** What --log refuses before it connects to anything, and how changes of files become a commit. Needs no server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { planCommit } from "#maceken/database/commit-plan.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { pathOfPackage } from "#maceken/system/packages.js";
import { logTables } from "#maceken/database/tables.js";
import { commandsTable } from "#maceken/node/operators/database-commands.js";
import { discoveryTable } from "#maceken/node/discovery/database-discovery.js";
import { machineTables } from "#maceken/node/discovery/machines-table.js";
import { viewsTable } from "#maceken/node/discovery/views-table.js";
import { partsTable } from "#maceken/node/discovery/parts-table.js";
import { startNode } from "maceken";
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

test("several servers may be named as in libpq, and what would overrule a session is left out", () => {
  for (const [text, ...servers] of [
    ["postgres:///app?host=a,b", "postgres://a/app", "postgres://b/app"],
    ["postgres://me@/app?host=a,::1&port=1,2", "postgres://me@a:1/app", "postgres://me@[::1]:2/app"],
    ["postgres://x:7/app?host=/run/a,b", "postgres://%2Frun%2Fa:7/app", "postgres://b:7/app"],
    ["postgres://a,b/app?port=1,2&ssl=true", "postgres://a:1/app?ssl=true", "postgres://b:2/app?ssl=true"],
    ["postgres:///app?host=/run/a", "postgres:///app?host=%2Frun%2Fa"],
    ["postgres://a/app?application_name=mine&query_timeout=1", "postgres://a/app"],
  ])
    assert.deepEqual(parseLogUrl(text!).servers, servers);
  for (const wrong of ["postgres:///app?host=a,b&port=1,2,3", "postgres:///app?host=a,b&port=x"])
    assert.throws(() => parseLogUrl(wrong), { code: "MK_USAGE" }, wrong);
});

test("a node has either a directory or a log in a database", async () => {
  const none = appOf({ none: Idle });
  const log = "postgres://127.0.0.1/app";
  for (const options of [{}, { data: "data", log }, { log, durable: false }])
    await assert.rejects(startNode({ app: none, name: "a", ...options }), { code: "MK_USAGE" });
});

test("the error for a missing package has the line to type", () => {
  const expected = { code: "MK_PACKAGE_MISSING", remedy: "npm install absent" };
  assert.throws(() => pathOfPackage("absent", "a log in PostgreSQL"), expected);
});

test("the page about missing tables has the statements", () => {
  for (const statements of [logTables, commandsTable, discoveryTable, partsTable, machineTables, viewsTable])
    assert.ok(readDocument("docs/errors/MK_DATABASE_TABLE.md").includes(statements), statements);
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
