/**
 * Goal: `maceken run` starts from V8's code cache, and nothing that happens to the cache or the package changes what the node does. Method: real
 * processes, with a module loaded first that reports what V8 was given. The app imports `maceken`, so each start shows that there is one copy.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { installedProject, packInto, repository } from "../lib/consumer-project.ts";
import { until } from "../lib/until.ts";
import { bankApp, call, Folder, type Started } from "../lib/harness.ts";

const spy = `const vm = require("node:vm");
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    const used = options?.cachedData === undefined ? "none" : this.cachedDataRejected ? "rejected" : "used";
    if (/start-/.test(options?.filename)) console.log("cache " + used);
  }
};`;
const run = ["run", "bank.ts", "--name", "bank", "--http", "0", "--data"];

class Project extends Folder {
  readonly cache = join(this.path, "node_modules/.cache/maceken");

  constructor() {
    super();
    this.write("spy.cjs", spy);
  }

  get entries(): string[] {
    const names = existsSync(this.cache) ? readdirSync(this.cache) : [];
    return names.filter((name) => name.endsWith(".code")).map((name) => join(this.cache, name));
  }

  /** Resolves when the node has answered, with what has become of the cache. */
  async node(data = "data", env: Record<string, string> = {}): Promise<{ node: Started; cache: string | undefined }> {
    const node = this.start([...run, data], { NODE_OPTIONS: "--require ./spy.cjs", ...env });
    assert.equal((await call(await node.url(), "/bank/open", "ann")).status, 200);
    return { node, cache: /^cache (\w+)/.exec(node.stdout)?.[1] };
  }

  /** Runs a node until it has written another cache than `before`. */
  async untilWritten(expected: string, before?: Buffer): Promise<Buffer> {
    const { node, cache } = await this.node();
    assert.equal(cache, expected);
    await until("a cache", () => this.entries.length === 1 && !before?.equals(readFileSync(this.entries[0]!)));
    await node.kill("SIGKILL");
    return readFileSync(this.entries[0]!);
  }
}

/** Longer than a node waits before it writes. The timer is the node's own, so that a busy machine cannot reorder them. */
const lateApp = bankApp
  .replace("  poison()", "  async late() { await this.turn.sleep(1500); }\n  poison()")
  .replace("poison: true", "poison: true, late: true");

test("a birth writes the cache, the first restart a better one, and later ones leave it alone", async () => {
  const project = new Project();
  project.write("bank.ts", lateApp);
  await project.untilWritten("used", await project.untilWritten("none"));
  const { ino } = statSync(project.entries[0]!);
  const { node, cache } = await project.node();
  assert.equal((await project.ask("status", "data")).code, 0);
  await call(await node.url(), "/bank/late");
  assert.deepEqual([cache, statSync(project.entries[0]!).ino, node.stderr], ["used", ino, ""]);
});

test("V8 never sees a damaged cache, and the node replaces it", async () => {
  const project = new Project();
  const whole = await project.untilWritten("none");
  const flipped = Buffer.from(whole);
  flipped[whole.length >> 1]! ^= 1;
  for (const damaged of [flipped, whole.subarray(0, -1), whole.subarray(0, 3)]) {
    writeFileSync(project.entries[0]!, damaged);
    await project.untilWritten("none", damaged);
  }
  assert.equal((await project.node()).cache, "used");
});

test("nodes that start together leave a whole cache, and other flags of V8 get their own", async () => {
  const project = new Project();
  const flags = { NODE_OPTIONS: "--require ./spy.cjs --disallow-code-generation-from-strings" };
  await Promise.all([project.node("a"), project.node("b"), project.node("c"), project.node("d", flags)]);
  await until("two caches", () => project.entries.length === 2);
  assert.deepEqual([(await project.node("e")).cache, (await project.node("f", flags)).cache], ["used", "used"]);
});

test("a node runs on where the cache cannot be written", async () => {
  const project = new Project();
  project.write("bank.ts", lateApp);
  const { node, cache } = await project.node("data", { MACEKEN_CACHE: join(project.path, "bank.ts/cache") });
  assert.equal((await call(await node.url(), "/bank/late")).status, 200);
  assert.deepEqual([cache, await node.kill("SIGTERM").then(({ code, stderr }) => [code, stderr])], ["none", [0, ""]]);
});

test("maceken compile writes it for a first start, and removes those of many earlier versions", async () => {
  const project = new Project();
  mkdirSync(project.cache, { recursive: true });
  for (let i = 0; i < 20; i++) {
    writeFileSync(join(project.cache, `${i}.code`), "");
    utimesSync(join(project.cache, `${i}.code`), i, i);
  }
  await project.run("compile", "bank.ts");
  assert.deepEqual([project.entries.length, existsSync(join(project.cache, "19.code"))], [9, true]);
  assert.equal((await project.node()).cache, "used");
});

test("stacks are the same as without it, also if maceken or another tool was loaded before the command", () => {
  const project = new Project();
  const stack = 'try { duration("soon"); } catch ({ stack }) { console.log(stack.split("\\n    at async")[0]); }';
  project.write("bank.ts", `import { duration } from "maceken";\n${stack}\n${bankApp}\nprocess.exit();`);
  const printed = (command: string, ...flags: string[]): string =>
    spawnSync(process.execPath, [...flags, join(repository, "dist/bundle", command), ...run, "data"], {
      cwd: project.path,
      encoding: "utf8",
    }).stdout;
  const plain = printed("main.js");
  assert.match(plain, /start-.*\.js:\d+:\d+\)\n[^]*bank\.ts:2:7/);
  assert.equal(printed("maceken.js", "--require=./spy.cjs"), `cache none\n${plain}`);
  assert.equal(printed("maceken.js", "--require=./spy.cjs", "--import=maceken/register"), plain);
  project.write("tool.cjs", "module.constructor.prototype._compile = (text) => new Function(text)();");
  assert.equal(printed("maceken.js", "--require=./tool.cjs"), plain);
});

test("a project that was copied with its cache has stacks that name its own folder", async () => {
  const folder = new Folder();
  const [first, second] = [join(folder.path, "first"), join(folder.path, "second")];
  installedProject(first, packInto(folder.path));
  const command = (cwd: string, ...args: string[]): string =>
    spawnSync(process.execPath, ["node_modules/maceken/bin/maceken.js", ...args], { cwd, encoding: "utf8" }).stdout;
  writeFileSync(join(first, "bank.ts"), bankApp);
  command(first, "compile", "bank.ts");
  assert.ok(readdirSync(join(first, "node_modules/.cache/maceken")).some((name) => name.endsWith(".code")));
  cpSync(first, second, { recursive: true });
  const stack = 'try { duration("soon"); } catch ({ stack }) { console.log(stack); process.exit(); }';
  writeFileSync(join(second, "bank.ts"), `import { duration } from "maceken";\n${stack}`);
  const printed = command(second, ...run, "data");
  assert.match(printed, /second\/node_modules\/maceken\/dist\/bundle\/start-/);
  assert.doesNotMatch(printed, /first\//);
});

test("a package that somebody has patched runs as it is", async () => {
  const { path } = new Folder();
  const project = join(path, "patched");
  installedProject(project, packInto(path));
  const bundle = join(project, "node_modules/maceken/dist/bundle");
  const file = join(bundle, JSON.parse(readFileSync(join(bundle, "start-script.json"), "utf8")).file);
  writeFileSync(file, `console.log("patched");\n${readFileSync(file, "utf8")}`);
  writeFileSync(join(project, "bank.ts"), `${bankApp}\nconsole.log("loaded"); process.exit();`);
  const args = [join(bundle, "maceken.js"), ...run, "data"];
  assert.equal(spawnSync(process.execPath, args, { cwd: project, encoding: "utf8" }).stdout, "patched\nloaded\n");
});
