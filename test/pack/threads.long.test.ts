/**
 * Goal: each thread and child process works in an installation, runs no preloaded module, and is reported if it is missing.
 * Method: a copy of the checkout is built, packed and deleted. pnpm, whose layout hides undeclared packages, installs the tarball
 * below a folder with a space and an accent. Yarn's Plug'n'Play gets the same work, on a Node that supports it.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";
import { S3Server, useS3 } from "../archive/s3-server.ts";
import { pack, packInto, removeDirectory, repository, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { Installation, type InstalledNode, post } from "./installation.ts";
import { managers } from "./package-managers.ts";
import { startedPrograms } from "./started-programs.ts";

const root = fs.realpathSync(temporaryDirectory("threads"));
const copy = join(root, "checkout");

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";
const sizeOfPage7 = Array.from({ length: 12_000 }, (_, at) => at * 7).join().length;

let s3: S3Server;
let postgres: PostgresServer | undefined;
before(async () => {
  s3 = await S3Server.start();
  useS3(s3.url);
  // The URL of the log names no user, so each thread needs this variable.
  process.env["PGUSER"] = "postgres";
  if (!skip) postgres = await PostgresServer.create({ fsync: "off" });
});
after(async () => {
  s3.stop();
  await postgres?.remove();
  removeDirectory(root);
});

async function newLog(name: string): Promise<string> {
  await postgres!.run(`CREATE DATABASE ${name}`);
  return `postgres://127.0.0.1:${postgres!.port}/${name}?copies=1`;
}

function copyCheckout(): void {
  const listed = execFileSync("git", ["ls-files", "-z", "-co", "--exclude-standard"], { cwd: repository });
  const names = String(listed)
    .split("\0")
    .filter((name) => !/^$|^(?:test|bench|site)\//.test(name) && fs.existsSync(join(repository, name)));
  for (const name of names) fs.cpSync(join(repository, name), join(copy, name), { recursive: true });
  // The type check would take most of the time, and changes no output.
  const config = JSON.parse(fs.readFileSync(join(copy, "tsconfig.json"), "utf8")) as { compilerOptions: object };
  config.compilerOptions = { ...config.compilerOptions, noCheck: true };
  fs.writeFileSync(join(copy, "tsconfig.json"), JSON.stringify(config));
  // The build follows links, so a path to a linked dependency would outlive the copy.
  const { dependencies } = JSON.parse(fs.readFileSync(join(copy, "package.json"), "utf8")) as Record<string, object>;
  fs.mkdirSync(join(copy, "node_modules"));
  for (const name of fs.readdirSync(join(repository, "node_modules")).filter((each) => !each.startsWith("."))) {
    const [from, to] = [join(repository, "node_modules", name), join(copy, "node_modules", name)];
    if (name in dependencies!) fs.cpSync(from, to, { recursive: true });
    else fs.symlinkSync(from, to, "dir");
  }
}

const build = () => spawnSync(process.execPath, ["scripts/build.mjs"], { cwd: copy, encoding: "utf8" });

function threadNotes({ process }: InstalledNode): string[] {
  return process.stderr
    .split("\n")
    .filter((line) => / thread cannot run|its thread has ended/.test(line) && line.startsWith("{"));
}

interface Status {
  readonly pid: number;
  readonly parts?: readonly Status[];
  readonly missingThreads?: readonly { readonly name: string; readonly part?: number; readonly why: string }[];
}

async function statusOf(installation: Installation, data: string): Promise<Status> {
  return JSON.parse(await installation.command("status", data, "--json")) as Status;
}

function testWork(name: string, installed: () => Installation): void {
  afterEach(() => installed().killAll());

  test("the threads of a node sync, merge, archive to S3, read past turns and end an endless turn", async () => {
    const node = await installed().run(["--data", "one", "--archive", `s3://bucket/${name}`, "--max-turn-ms", "3s"]);
    await node.fill();
    await installed().command("compact", "one");
    await installed().untilSeen("merge thread");
    assert.equal(await node.call("pages/7/size"), sizeOfPage7);
    await node.process.until(/every turn is archived/, "stderr");
    await until("an archived file", () => [...s3.objects.keys()].some((key) => key.includes(name)));
    const { turn } = (await (await node.ask({ command: "search", text: "pages/7" })).json()) as { turn: number };
    assert.ok(turn > 100);
    assert.equal((await statusOf(installed(), "one")).missingThreads, undefined);
    await assert.rejects(node.call("pages/7/spin"));
    assert.equal((await node.process.ended).code, 9);
    assert.deepEqual(threadNotes(node), []);
  });

  test("with a database, a child tries the app, and threads renew the lease and fetch sleeping keys", {
    skip,
  }, async () => {
    const log = ["--log", await newLog(name)];
    const node = await installed().run([...log, "--parts", "2"]);
    await node.fill();
    await installed().untilSeen("heartbeat thread");
    assert.equal((await node.process.kill("SIGTERM")).code, 0);
    assert.deepEqual(threadNotes(node), []);
    const query = ["query", "book", "services.get('pages/7').text.length", ...log];
    assert.equal(Number(await installed().command(...query)), sizeOfPage7);
    const refused = await installed().start(query, { SPY_REFUSES: "database" }).ended;
    assert.match(refused.stderr, /^MK_DATABASE_UNAVAILABLE.*the database thread cannot run: EAGAIN/);
  });

  test("parts answer, and the spare replaces one", async () => {
    const node = await installed().run(["--data", "parts", "--parts", "2", "--spare"]);
    await node.call("pages/7/write", 7);
    const [, spare] = await node.process.until(/a spare process is ready.*"pid":(\d+)/, "stderr");
    process.kill((await statusOf(installed(), "parts")).parts![0]!.pid, "SIGKILL");
    await until(
      "the spare runs part 0",
      async () => (await statusOf(installed(), "parts")).parts![0]!.pid === Number(spare),
    );
    await until("an answer", async () => (await node.call("pages/7/size").catch(() => 0)) === sizeOfPage7);
    assert.deepEqual(threadNotes(node), []);
  });

  test("the child of `maceken dev` answers", async () => {
    const [http, listen] = await freePorts(2);
    installed().start(["dev", "book.ts", "--data", "dev", "--http", `${http}`, "--listen", `${listen}`]);
    await until("an answer", async () => (await post(http!, "pages/7/write", [7]).catch(() => undefined))?.ok);
  });

  test("that was each thread and process, and no thread has run a preloaded module", { skip }, () => {
    const { seen } = installed();
    const unseen = Object.values(startedPrograms).flatMap((names) => names.filter((each) => !seen.has(each)));
    assert.deepEqual(unseen, []);
    // Yarn starts a thread for hooks before any code of MaceKen runs.
    const ours = [...seen].filter(
      (line) => line.startsWith("preloaded") && (name !== "yarn" || !line.endsWith("hooks")),
    );
    assert.deepEqual(ours, []);
  });
}

describe("installed by pnpm from a checkout that is gone", () => {
  let installation: Installation;
  let refusal: ReturnType<typeof build>;
  before(async () => {
    copyCheckout();
    const readme = join(copy, "README.md");
    fs.appendFileSync(readme, `\nBuilt in ${copy}.\n`);
    // The search for paths comes last, so the build is complete, although it fails.
    refusal = build();
    fs.copyFileSync(join(repository, "README.md"), readme);
    const { file } = pack(root, copy);
    removeDirectory(copy);
    installation = await Installation.create(managers.pnpm, join(root, "café au lait"), file);
  });

  test("the build refuses a planted path of its machine, and the package has no other", () => {
    assert.equal(refusal.status, 1);
    assert.equal(refusal.stderr.split("users lack:\n")[1], `README.md: ${copy}.\n`, refusal.stdout + refusal.stderr);
    const search = ["-rlF", "-e", copy, "-e", join(repository, "node_modules"), installation.packageFolder];
    const { status, stdout } = spawnSync("grep", search, { encoding: "utf8" });
    assert.deepEqual([status, stdout], [1, ""]);
  });

  test("the checker tells the program's lines from those of the package", async () => {
    const lines = [
      'import { app, Service, volatile } from "maceken";',
      "const shared = volatile(() => new (class Tally { ticks = 0; })());",
      "class Clock extends Service {",
      "  static messages = { start: true }; last = 0;",
      "  start() { this.last = ++shared.ticks; }",
      "}",
      `export default app({ version: 1 }).service("clock", () => new Clock());`,
    ];
    fs.writeFileSync(join(installation.folder, "clock.ts"), lines.join("\n"));
    const { stdout, stderr } = await installation.start(["check", "clock.ts"]).ended;
    assert.match(stdout + stderr, /it changes shared \(clock\.ts:5\)/);
  });

  testWork("pnpm", () => installation);

  /** Waits for the notes about these threads, and asserts that there is one for each, and an entry in the status. */
  async function assertMissing(node: InstalledNode, data: string, names: readonly string[]): Promise<void> {
    for (const name of names) await node.process.until(new RegExp(`the ${name} thread cannot run`), "stderr");
    const { missingThreads = [] } = await statusOf(installation, data);
    assert.deepEqual(missingThreads.map(({ name }) => name).sort(), names);
    const text = await installation.command("status", data);
    for (const name of names) assert.match(text, new RegExp(`^${name} thread +missing`, "m"));
    assert.equal(await node.call("pages/7/size"), sizeOfPage7);
    assert.equal((await node.process.kill("SIGTERM")).code, 0);
    const noted = threadNotes(node).map((line) => /the (\w+) thread cannot run/.exec(line)?.[1] ?? line);
    assert.deepEqual(noted.sort(), names);
  }

  async function useThreads(node: InstalledNode, data: string): Promise<number> {
    await node.fill();
    await installation.command("compact", data);
    await node.ask({ command: "search", text: "pages/7" });
    return (await node.ask({ command: "search", text: "pages/8" })).status;
  }

  test("each thread that the system refuses gets one note and shows in the status", async () => {
    const names = ["archive", "disk", "merge", "past", "watchdog"];
    const node = await installation.run(["--data", "refused", "--archive", "a1"], { SPY_REFUSES: names.join() });
    assert.equal(await useThreads(node, "refused"), 503);
    await assertMissing(node, "refused", names);
  });

  test("so does each thread whose file is missing, until another one works", async (t) => {
    const bundle = join(installation.packageFolder, "dist/bundle");
    const pathsOf = (name: string): [string, string] => [join(bundle, `${name}-thread.js`), join(root, name)];
    const restore = (name: string): void => fs.renameSync(pathsOf(name)[1], pathsOf(name)[0]);
    for (const name of ["archive", "sorted-merge", "past"]) fs.renameSync(...pathsOf(name));
    t.after(() => ["archive", "sorted-merge"].forEach(restore));
    const node = await installation.run(["--data", "incomplete", "--archive", "a2"]);
    assert.equal(await useThreads(node, "incomplete"), 503);
    restore("past");
    assert.equal((await node.ask({ command: "search", text: "pages/7" })).status, 200);
    const { missingThreads } = await statusOf(installation, "incomplete");
    assert.deepEqual(missingThreads!.map(({ name, why }) => `${name}: ${why.slice(0, 18)}`).sort(), [
      "archive: Cannot find module",
      "merge: Cannot find module",
    ]);
    await node.process.kill("SIGTERM");
    assert.equal(threadNotes(node).length, 3, node.process.stderr);
    assert.match(node.process.stderr, /MK_ARCHIVE_UNAVAILABLE.*the archive thread/);
  });

  test("so does each thread that dies", async () => {
    const names = ["archive", "merge", "past", "watchdog"];
    const node = await installation.run(["--data", "dying", "--archive", "a3"], { SPY_ENDS: names.join() });
    assert.equal(await useThreads(node, "dying"), 200);
    node.process.child.kill("SIGUSR2");
    await assertMissing(node, "dying", names);
  });

  test("the status names the part that lacks a thread", async () => {
    const node = await installation.run(["--data", "halves", "--parts", "2"], { SPY_ENDS: "watchdog" });
    for (let id = 1; id <= 20; id++) await node.call(`pages/${id}/write`, id);
    process.kill((await statusOf(installation, "halves")).parts![1]!.pid, "SIGUSR2");
    await node.process.until(/"part":1.*the watchdog thread cannot run/, "stderr");
    const { missingThreads, parts } = await statusOf(installation, "halves");
    assert.deepEqual(missingThreads, parts![1]!.missingThreads);
    assert.deepEqual([missingThreads![0]!.part, parts![0]!.missingThreads], [1, undefined]);
    assert.match(await installation.command("status", "halves"), /^watchdog thread +missing in part 1 \(it ended/m);
  });

  test("a node ends with its heartbeat thread, and says why", { skip }, async () => {
    const node = await installation.run(["--log", await newLog("dying")], { SPY_ENDS: "heartbeat" });
    const { code, stderr } = await node.process.kill("SIGUSR2");
    assert.notEqual(code, 0);
    assert.match(stderr, /the heartbeat thread cannot run: it ended with code 1/);
  });
});

describe("installed with Plug'n'Play", () => {
  let installation: Installation;
  before(async () => {
    installation = await Installation.create(managers.yarn4, join(root, "plug and play"), packInto(root).file);
    assert.match(dirname(installation.packageFolder), /\.zip/);
  });

  testWork("yarn", () => installation);
});
