/**
 * Goal: on macOS a directory never has two owners, and a dead owner never keeps it. Method: real processes under the imitation in macos.cjs,
 * mostly without `flock`, because the other locks must also keep out the versions that do not take it.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";

const skip = process.platform !== "linux" && "the imitation runs on Linux";
const root = skip ? "" : mkdtempSync("/tmp/maceken-mac-");
after(() => rmSync(root, { recursive: true, force: true }));

const program = `
const { lockDirectory } = await import(${JSON.stringify(import.meta.resolve("#maceken/log/disk/directory-lock-node.js"))});
const [directory, as, tries] = process.argv.slice(1);
let said;
for (let left = Number(tries); left > 0; left--) {
  const lock = await lockDirectory(directory, as).catch((error) => error);
  if (lock instanceof Error) said = lock.code;
  else {
    if (as === "node") lock.announce();
    said = lock.gap ?? "held";
    break;
  }
}
process.stdout.write(said);
setInterval(() => {}, 1000);`;

function folder(...below: string[]): string {
  const path = join(mkdtempSync(join(root, "d")), ...below);
  mkdirSync(path, { recursive: true });
  return path;
}

/** As long as the usual temporary directory of macOS. */
function temporary(): string {
  const path = join(folder(), "T").padEnd(48, "x");
  mkdirSync(path);
  return path;
}

async function start(directory: string, TMPDIR: string, { as = "node", tries = 1, flock = "" } = {}) {
  const imitation = fileURLToPath(new URL("macos.cjs", import.meta.url));
  const args = ["--require", imitation, "--input-type=module", "--eval", program, directory, as, `${tries}`];
  const env = { PATH: process.env["PATH"], TMPDIR, IMITATE_FLOCK: flock };
  const child = spawn(process.execPath, args, { env, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  const kill = () => {
    child.kill("SIGKILL");
    return exited;
  };
  after(kill);
  const [said] = await Promise.race([once(child.stdout, "data"), exited]);
  return { said: String(said), child, kill };
}

const sharedLocks = (directory: string) => readdirSync(directory).filter((name) => name.startsWith("maceken.lock"));

describe("on macOS", { skip }, () => {
  test("a paused owner keeps its directory when its queues are full, and loses it when it is killed", async () => {
    const [directory, usual] = [folder(), temporary()];
    const owner = await start(directory, usual);
    owner.child.kill("SIGSTOP");
    assert.equal((await start(directory, usual, { tries: 12 })).said, "MK_DIRECTORY_LOCKED");
    assert.equal((await start(directory, temporary(), { tries: 2 })).said, "MK_DIRECTORY_LOCKED");
    await owner.kill();
    assert.equal((await start(directory, usual)).said, "held");
  });

  test("a long path is locked against a process with another temporary directory", async () => {
    const directory = folder("Documents/GitHub/my-company/shop/data/orders");
    assert.equal((await start(directory, temporary())).said, "held");
    assert.equal((await start(directory, temporary())).said, "MK_DIRECTORY_LOCKED");
  });

  test("an older node without a shared lock is found in its own temporary directory", async () => {
    const [directory, usual] = [folder(), temporary()];
    await start(directory, usual);
    for (const name of sharedLocks(directory)) rmSync(join(directory, name));
    writeFileSync(join(directory, "maceken.control"), `${usual}/maceken-501/socket\n`);
    assert.equal((await start(directory, temporary())).said, "MK_DIRECTORY_LOCKED");
  });

  test("a younger process with the ID of a dead owner does not keep the directory", async () => {
    const [directory, usual] = [folder(), temporary()];
    const owner = await start(directory, usual);
    await owner.kill();
    const { pid } = (await start(folder(), usual)).child;
    const [lock = ""] = sharedLocks(directory);
    const reused = lock.replace(`-${owner.child.pid}-`, `-${pid}-`);
    renameSync(join(directory, lock), join(directory, reused));
    writeFileSync(join(directory, "maceken.owner"), `${pid}\n`);
    const yesterday = new Date(Date.now() - 86_400_000);
    for (const name of [reused, "maceken.owner"]) utimesSync(join(directory, name), yesterday, yesterday);
    assert.equal((await start(directory, usual)).said, "held");
  });

  test("a paused tool, which leaves no file, keeps out a node with another temporary directory", async () => {
    const directory = folder();
    const tool = await start(directory, temporary(), { as: "tool", flock: "1" });
    tool.child.kill("SIGSTOP");
    assert.equal((await start(directory, temporary(), { flock: "1" })).said, "MK_DIRECTORY_LOCKED");
    await tool.kill();
    assert.equal((await start(directory, temporary(), { flock: "1" })).said, "held");
  });
});

test("a parent that exits leaves no socket in the temporary directory", { skip }, () => {
  const parent = `
const { listenAsParent } = await import(${JSON.stringify(import.meta.resolve("#maceken/log/disk/parent-file-node.js"))});
await listenAsParent();
process.stdout.write(process.getBuiltinModule("node:fs").readdirSync(process.env.TMPDIR).join());
process.exit(0);`;
  const imitation = fileURLToPath(new URL("macos.cjs", import.meta.url));
  const env = { ...process.env, TMPDIR: temporary() };
  const args = ["--require", imitation, "--input-type=module", "--eval", parent];
  assert.match(execFileSync(process.execPath, args, { env, encoding: "utf8" }), /^maceken-parent-[\w-]+$/);
  assert.deepEqual(readdirSync(env.TMPDIR), []);
});
