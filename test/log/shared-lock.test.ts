/**
 * Goal: two processes never have one directory, in whatever name spaces they are, and who has it is named only by a number that means
 * something here (fault 13). Method: the lock that follows the file system, taken by many at once; a real process in a network name space of
 * its own where the machine allows that; files made by hand where it does not.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer, Server, Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { openDataDirectory } from "#maceken/log/disk/data-directory.js";
import { lockDirectory, lockOwner, nameOfOwner, ownerByFiles } from "#maceken/log/disk/directory-lock-node.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { takeSharedLock, type SharedLock } from "#maceken/log/disk/shared-lock-node.js";
import { Processes } from "../lib/processes.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("shared");
const directoryOf = (...below: string[]): string => {
  const directory = join(mkdtempSync(join(root, "d")), ...below);
  mkdirSync(directory, { recursive: true });
  return directory;
};
const lockFiles = (directory: string): string[] =>
  readdirSync(directory).filter((name) => name.startsWith("maceken.lock"));
const noSockets = process.platform === "win32" && "sockets have no files there";

async function refusal(directory: string, as: "node" | "tool" = "node"): Promise<MaceKenError | null> {
  try {
    await (await lockDirectory(directory, as)).release();
    return null;
  } catch (error) {
    assert.ok(error instanceof MaceKenError, String(error));
    return error;
  }
}

/** A socket file as a process of another container makes it: it lives, and its number is not one of ours. */
async function ownerElsewhere(directory: string, space = "4026539999"): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((listening) => server.listen(join(directory, `maceken.lock-${space}-1-abc`), listening));
  after(() => server.close());
  return server;
}

const unshare = ["-r", "-n"];
const noNameSpaces =
  spawnSync("unshare", [...unshare, "true"]).status !== 0 && "this machine lets nobody make a network name space";

test("F13: a process in a network name space of its own is refused, and starts when the first is killed", {
  skip: noNameSpaces,
}, async () => {
  const directory = directoryOf();
  const module = import.meta.resolve("#maceken/log/disk/directory-lock-node.js");
  const script = `
    const { lockDirectory } = await import(${JSON.stringify(module)});
    (await lockDirectory(${JSON.stringify(directory)}, "node")).announce();
    process.stdout.write("held");
    setInterval(() => {}, 1000)`;
  const command = ["unshare", ...unshare, process.execPath, "--input-type=module", "--eval", script];
  const holder = new Processes().start(command);
  const { child } = holder;
  await holder.until(/held/);
  assert.deepEqual((await refusal(directory))?.details, { pid: child.pid });
  child.kill("SIGSTOP");
  assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
  await holder.kill("SIGKILL");
  assert.equal(lockFiles(directory).length, 1, "the killed process has left its file");
  assert.equal(await refusal(directory), null);
  assert.deepEqual(readdirSync(directory), [], "and the next one clears it away");
});

test("of many that start at the same instant one has the directory, and never two", { skip: noSockets }, async () => {
  const directory = directoryOf();
  let winners = 0;
  for (let round = 0; round < 10; round++) {
    const outcomes = await Promise.all(Array.from({ length: 4 }, () => takeSharedLock(directory)));
    const held = outcomes.filter((outcome): outcome is SharedLock => "release" in outcome);
    assert.ok(held.length <= 1, `${held.length} have it`);
    winners += held.length;
    for (const lock of held) {
      assert.equal(lock.missing, undefined);
      lock.release();
    }
    assert.deepEqual(lockFiles(directory), []);
  }
  assert.ok(winners >= 7, `${winners} of 10 times somebody got it`);
});

test("a lock of version 0.1.0 is one, and the other way round", {
  skip: process.platform !== "linux" && "its name is another one there",
}, async () => {
  const directory = directoryOf();
  const { dev, ino } = statSync(directory, { bigint: true });
  const take = async (): Promise<Server | string> => {
    const server = createServer((socket) => socket.destroy());
    return new Promise((resolve) => {
      server.once("error", (error: NodeJS.ErrnoException) => resolve(error.code!));
      server.listen({ path: `\0maceken-${dev}-${ino}`, exclusive: true }, () => resolve(server));
    });
  };
  const old = (await take()) as Server;
  assert.match((await refusal(directory))!.message, /is in use by another process$/);
  writeFileSync(join(directory, "maceken.owner"), `${process.pid}\n`);
  assert.deepEqual((await refusal(directory))!.details, { pid: process.pid });
  writeFileSync(join(directory, "maceken.owner"), `${2 ** 22 + 7}\n`);
  assert.deepEqual((await refusal(directory))!.details, {}, "a number that no process has is nobody's");
  await new Promise((closed) => old.close(closed));
  const lock = await lockDirectory(directory, "node");
  assert.equal(await take(), "EADDRINUSE");
  await lock.release();
});

test("a process of another container has no number here, and nobody is told to kill one", {
  skip: noSockets,
}, async () => {
  const directory = directoryOf();
  writeFileSync(join(directory, "maceken.owner"), "1\n");
  for (const [space, where] of [
    ["4026539999", "in another container"],
    ["4026531836", "outside of this container"],
  ] as const) {
    if (process.platform === "linux" && readlinkSync("/proc/self/ns/pid").includes(space)) continue;
    const server = await ownerElsewhere(directory, space);
    const error = await refusal(directory);
    assert.equal(error?.code, "MK_DIRECTORY_LOCKED");
    assert.ok(error.message.endsWith(`is in use by a process ${where}`), error.message);
    assert.deepEqual(error.details, {});
    assert.deepEqual(await lockOwner(directory), { pid: null, where });
    assert.equal(ownerByFiles(directory).pid, null);
    assert.equal(nameOfOwner(ownerByFiles(directory)), `a process ${where}`);
    await new Promise((closed) => server.close(closed));
  }
  assert.equal(await refusal(directory), null);
});

test("a number that a killed process left is replaced as soon as the directory has a new owner", async () => {
  const directory = directoryOf();
  const lock = await lockDirectory(directory, "node");
  assert.deepEqual(
    readdirSync(directory).filter((name) => name === "maceken.owner"),
    [],
    "nothing before it is known to be ours",
  );
  await lock.release();
  writeFileSync(join(directory, "maceken.owner"), "1\n");
  const next = await lockDirectory(directory, "node");
  assert.equal(ownerByFiles(directory).pid, process.pid);
  assert.equal(readFileSync(join(directory, "maceken.owner"), "utf8"), `${process.pid}\n`);
  await next.release();
  assert.deepEqual(readdirSync(directory), []);
});

test("paths longer than a socket's may be", { skip: noSockets }, async () => {
  const { platform } = process;
  const long = ["x".repeat(120), "ü".repeat(100)];
  try {
    for (const pretended of [platform, "darwin"]) {
      Object.defineProperty(process, "platform", { value: pretended });
      const directory = directoryOf(...long);
      const lock = await lockDirectory(directory, "node");
      assert.equal(lock.gap, undefined);
      assert.equal(lockFiles(directory).length, 1);
      assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
      await lock.release();
      assert.deepEqual(readdirSync(directory), []);
    }
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
  }
});

test("a copied directory and one in which a first start was killed are free, and not foreign", {
  skip: noSockets || (spawnSync("cp", ["--version"]).status !== 0 && "this cp does not copy sockets"),
}, async () => {
  const directory = directoryOf();
  const lock = await lockDirectory(directory, "node");
  const copy = `${directory}-copy`;
  assert.equal(spawnSync("cp", ["-a", directory, copy]).status, 0);
  assert.equal(lockFiles(copy).length, 1);
  assert.equal(await lockOwner(copy), undefined);
  const options = { path: copy, name: "a", salt: () => 1 };
  assert.equal(openDataDirectory(new NodeDisk(), options).created, true);
  const other = await lockDirectory(copy, "node");
  assert.deepEqual(lockFiles(copy).length, 1, "the original's file is gone");
  await other.release();
  await lock.release();
  cpSync(copy, `${copy}-2`, { recursive: true });
});

test("where the machine's lock is a file, one of another user that cannot be asked is no reason to refuse, and the other lock holds", {
  skip: noSockets,
}, async () => {
  const directory = directoryOf();
  const { platform } = process;
  const { prototype } = Socket;
  const { connect } = prototype;
  const { dev, ino } = statSync(directory, { bigint: true });
  const file = join(tmpdir(), `maceken-${dev}-${ino}.lock`);
  writeFileSync(file, "");
  Object.defineProperty(process, "platform", { value: "darwin" });
  prototype.connect = function (this: Socket, ...given: unknown[]) {
    if (!JSON.stringify(given).includes(file)) return connect.apply(this, given as never);
    setImmediate(() => this.emit("error", Object.assign(new Error("connect EACCES"), { code: "EACCES" })));
    return this;
  } as typeof connect;
  try {
    const lock = await lockDirectory(directory, "node");
    assert.deepEqual((await refusal(directory))?.details, { pid: process.pid });
    await lock.release();
  } finally {
    prototype.connect = connect;
    Object.defineProperty(process, "platform", { value: platform });
    rmSync(file);
  }
});

test("a tool respects a node of another container, and leaves nothing in the directory while it works there", {
  skip: noSockets,
}, async () => {
  const directory = directoryOf();
  const server = await ownerElsewhere(directory);
  assert.equal((await refusal(directory, "tool"))?.code, "MK_DIRECTORY_LOCKED");
  await new Promise((closed) => server.close(closed));
  const lock = await lockDirectory(directory);
  assert.deepEqual(readdirSync(directory), []);
  assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED", "beside it no node starts on this machine");
  await lock.release();
});

test("where no socket can be made, the other lock remains and the gap is said; exhaustion is an error with its true cause", {
  skip: noSockets,
}, async () => {
  const directory = directoryOf();
  const { listen } = Server.prototype;
  const failing = async <T>(code: string, action: () => Promise<T>): Promise<T> => {
    Server.prototype.listen = function (this: Server, ...given: unknown[]) {
      const path = (given[0] as { path?: string }).path ?? "";
      if (!path.includes("maceken.lock-")) return listen.apply(this, given as never);
      setImmediate(() => this.emit("error", Object.assign(new Error(`listen ${code}`), { code })));
      return this;
    } as typeof listen;
    try {
      return await action();
    } finally {
      Server.prototype.listen = listen;
    }
  };
  for (const code of ["EOPNOTSUPP", "EACCES"]) {
    await failing(code, async () => {
      const lock = await lockDirectory(directory, "node");
      assert.ok(lock.gap!.includes(`cannot contain a socket (${code}), so this lock`), lock.gap);
      assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
      await lock.release();
    });
  }
  const { prototype } = Socket;
  const { connect } = prototype;
  prototype.connect = function (this: Socket) {
    setImmediate(() => this.emit("error", Object.assign(new Error("connect EMFILE"), { code: "EMFILE" })));
    return this;
  } as typeof connect;
  try {
    assert.match((await refusal(directory))!.message, /cannot be locked: connect EMFILE/);
  } finally {
    prototype.connect = connect;
  }
  assert.deepEqual(readdirSync(directory), []);
  const error = await failing("EMFILE", () => refusal(directory));
  assert.equal(error?.code, "MK_DIRECTORY_UNUSABLE");
  assert.match(error.remedy, /no file descriptors left: raise its limit/);
  assert.equal(await refusal(directory), null, "nothing of the other lock stayed behind");
});
