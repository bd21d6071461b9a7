/**
 * Goal: a file that another program holds is a delay, and directories are synced. Method: this process opens files without
 * sharing, as a virus scanner may. programs/trace-files.cjs tells it when an operation was refused, and what was synced.
 */
import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join, sep } from "node:path";
import { test } from "node:test";
import { until } from "../../lib/until.ts";
import {
  anyError,
  command,
  enterProject,
  entriesOf,
  node,
  ownerOf,
  post,
  preload,
  type Program,
  runBooks,
  startBooks,
} from "./machine.ts";

const project = enterProject();
const traceFile = join(project, "trace.txt");
/** libuv's UV_FS_O_EXLOCK, which opens a file with no sharing. */
const withoutSharing = 0x10000000;

function traced(args: readonly string[]): Program {
  writeFileSync(traceFile, "");
  const options = `${process.env["NODE_OPTIONS"]} ${preload("trace-files.cjs")}`;
  return node(args, { env: { ...process.env, NODE_OPTIONS: options, FILE_TRACE: traceFile } });
}

function pathsIn(event: "refused" | "synced" | "unsynced"): string[] {
  const lines = readFileSync(traceFile, "utf8").split("\n");
  return lines.filter((line) => line.startsWith(`${event} `)).map((line) => line.slice(event.length + 1));
}

function filesBelow(folder: string): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(project, folder, name));
  return paths.filter((path) => statSync(path).isFile());
}

/**
 * Holds every file below the folder while the program runs, each until the program was refused it. Returns when the program
 * has printed `last` or has ended, with the names of the refused files.
 */
async function amongHeldFiles(folder: string, args: readonly string[], last?: RegExp): Promise<[Program, string]> {
  const held = new Map(filesBelow(folder).map((path) => [path, openSync(path, withoutSharing)]));
  const program = traced(args);
  try {
    await until("the end of the program's work", () => {
      // The removal of a folder does not say which of its files is held.
      const refused = pathsIn("refused");
      for (const [path, fd] of held)
        if (refused.some((each) => path === each || path.startsWith(each + sep))) {
          closeSync(fd);
          held.delete(path);
        }
      return program.code !== undefined || last?.test(program.output);
    });
  } finally {
    for (const fd of held.values()) closeSync(fd);
  }
  return [program, [...new Set(pathsIn("refused").map((path) => basename(path)))].join(" ")];
}

async function leaveData(data: string, ...more: string[]): Promise<void> {
  const books = await startBooks(data, ...more);
  await post("books/a/enter", ["one", "b"]);
  await books.kill();
}

for (const [data, ...more] of [["whole"], ["parts", "--parts", "2"]] as [string, ...string[]][])
  test(`a node starts although each of its files is held for a moment (${data})`, async (t) => {
    await leaveData(data, ...more);
    const [books, refused] = await amongHeldFiles(data, runBooks(data, ...more), /books ready/);
    t.diagnostic(`refused at first: ${refused}`);
    assert.match(refused, /log-/);
    assert.doesNotMatch(books.output, anyError);
    assert.deepEqual(await entriesOf("a"), ["one"]);
    if (data === "whole") assert.equal(ownerOf(data), books.pid);
  });

test("the commands that read, copy or replace a directory wait for held files too", async () => {
  for (const args of [
    ["verify", "whole"],
    ["backup", "whole", "whole-backup"],
    ["backup", "parts", "parts-backup"],
    ["restore", "parts-backup", "parts", "--keep-old", "parts-old"],
  ]) {
    const folder = args.includes("parts") ? "parts" : "whole";
    const [program, refused] = await amongHeldFiles(folder, [command, ...args]);
    await program.ends();
    assert.match(refused, /log-/);
  }
});

test("a log file that stays held stops the start, and the remedy is no restore", async () => {
  const held = filesBelow("whole").filter((path) => basename(path).startsWith("log-"));
  const fds = held.map((path) => openSync(path, withoutSharing));
  const output = await node(runBooks("whole"))
    .ends(5)
    .finally(() => {
      for (const fd of fds) closeSync(fd);
    });
  assert.match(output, /EBUSY[^]*Another program/);
  assert.doesNotMatch(output, /restore/);
  await startBooks("whole");
  assert.deepEqual(await entriesOf("a"), ["one"]);
});

test("parts start while a reader keeps their addresses open, which Windows then cannot replace", async (t) => {
  await leaveData("read", "--parts", "2");
  const files = filesBelow("read").filter((path) => /\\places\\|\.control$/.test(path));
  assert.equal(files.filter((path) => path.includes("places")).length, 2, files.join("\n"));
  for (const fd of files.map((path) => openSync(path, "r"))) t.after(() => closeSync(fd));
  const books = await startBooks("read", "--parts", "2");
  assert.doesNotMatch(books.output, anyError);
  for (const other of "bcdefgh") await post("books/a/enter", [other, other]);
  assert.doesNotMatch(await node([command, "status", "read"]).ends(), /not answer|^running +no/m);
});

test("a node, its archive, a backup and a restore sync their directories", async () => {
  const areSynced = async (...folders: string[]): Promise<void> => {
    const missing = (): string[] => folders.filter((each) => !pathsIn("synced").includes(join(project, each)));
    await until(
      "the syncs",
      () => missing().length === 0 || pathsIn("unsynced").length > 0,
      () => `${missing()}`,
    );
    assert.deepEqual(pathsIn("unsynced"), []);
  };
  const books = traced(runBooks("synced", "--archive", "archive"));
  await books.prints(/books ready/);
  await areSynced("synced", "archive");
  await books.kill();
  await traced([command, "backup", "synced", "copy"]).ends();
  await areSynced("", "copy.partial");
  await traced([command, "restore", "copy", "restored"]).ends();
  await areSynced("restored");
});
