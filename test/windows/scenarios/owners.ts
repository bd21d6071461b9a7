/**
 * Goal: a directory never has two owners, however its path is written. Method: second processes beside a running node. The
 * lock is a named pipe, and programs/exclusive-pipes.cjs imitates that Windows gives its name to only one server.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { enterProject, entriesOf, maceken, node, post, respelled, runBooks, startBooks } from "./machine.ts";

const project = enterProject();
const lockedExitCode = 3;

/** A second node must not fail merely because the port is taken. */
const secondOn = (data: string, ...more: string[]): string[] =>
  runBooks(data, ...more).map((arg) => (arg === "8080" ? "0" : arg));

test("a second node is refused under every spelling, and starts when the first is killed", async () => {
  const data = join(project, "Données");
  const first = await startBooks(data);
  await post("books/a/enter", ["one", "b"]);
  const refusal = new RegExp(`MK_DIRECTORY_LOCKED.* process ${first.pid}\\b`);
  // Wine's drive Z: is its whole file system.
  const onOtherDrive = data.replace("C:", "Z:\\wine\\prefix\\drive_c");
  for (const spelling of [data, respelled(data), "..\\bücher\\données\\", `\\\\?\\${data}`, onOtherDrive])
    assert.match(await node(secondOn(spelling)).ends(lockedExitCode), refusal);

  const temporary = join(project, "other");
  mkdirSync(temporary);
  const env = { ...process.env, TEMP: temporary, TMP: temporary };
  assert.match(await node(secondOn(data), { env }).ends(lockedExitCode), refusal);

  const waiting = node(runBooks(respelled(data), "--wait", "10m"));
  await waiting.prints(/wait/i);
  await first.kill();
  await waiting.prints(/books ready/);
  assert.deepEqual(await entriesOf("a"), ["one"]);
});

test("a restore does not replace the data of a running node", async () => {
  await startBooks("restored");
  await maceken("backup", "restored", "backup").ends();
  const restore = maceken("restore", "backup", respelled(join(project, "restored")), "--keep-old", "old");
  assert.match(await restore.ends(lockedExitCode), /MK_DIRECTORY_LOCKED/);
});

test("an owner that does not react keeps its directory", async () => {
  const first = await startBooks("blocked", "--max-turn-ms", "0");
  // This request never gets an answer.
  post("books/a/block", []).catch(() => {});
  await first.prints(/^blocked/m);
  assert.match(await node(secondOn("BLOCKED")).ends(lockedExitCode), /MK_DIRECTORY_LOCKED/);
});

test("a second node in parts is refused", async () => {
  await startBooks("parts", "--parts", "2");
  const second = node(secondOn(respelled(join(project, "parts")), "--parts", "2"));
  assert.match(await second.ends(lockedExitCode), /MK_DIRECTORY_LOCKED/);
  await post("books/a/enter", ["one", "b"]);
});
