/**
 * Goal: the tree is what ARCHITECTURE.md says, and stays so. Method: every rule runs over the real files and then over
 * planted violations, because a rule that finds nothing may be one that looks at nothing.
 * Exceptions are listed here, each with its reason; one that is not needed any more fails as well.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, test } from "node:test";
import { repository, writeFiles } from "./lib/consumer-project.ts";
import { doors } from "./lib/doors.ts";
import { keptNames, usualNamesRule } from "./lib/name-rules.ts";
import {
  allowed,
  allowedPackages,
  crowdRule,
  closedTurnRule,
  cycleRule,
  deadFileRule,
  doorRule,
  folderRule,
  frameRule,
  headerRule,
  importRule,
  importsOf,
  knotRule,
  isPure,
  lengthRule,
  markerRule,
  namesRule,
  purityRule,
  roomOf,
  roomsRule,
  sharedNameRule,
  testLibRule,
  turnFieldsRule,
  wholeRunRule,
  wordRule,
  type Rule,
  type SourceFile,
} from "./lib/source-rules.ts";

const linesMax = 700;
/** So many files may depend on each other in a circle, types included. */
const knotMost = 5;

const namesMost = 40;

/** Known violations, by what they begin with, and why they are. */
const exceptions: Readonly<Record<string, string>> = {
  ...keptNames,
  "src/node/register.ts imports ../index.ts":
    "an entry of the package like index.ts: what it loads before the loader is in place need not go through the loader",
  "src/testing/commonjs.ts imports ../index.ts":
    "an entry of the package, as index.ts for test runners without ES modules",
  "src/testing/commonjs.ts imports ../check/check.ts":
    "the same: all entries that such a test may import must be one module, or there would be two heaps",
  "src/node/runtime.ts imports ../index.ts": "an entry of the package, as register.ts (scripts/build.mjs says why)",
};

const source = read("src");
const tests = ["test", "bench", "examples"].flatMap((directory) => read(directory));
const manifest = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
  exports: Record<string, string | { default: string }>;
  bin: Record<string, string>;
  dependencies: Record<string, string>;
  scripts: Record<string, string>;
};

/** The rows of the table below a heading of a page: the folder in the first cell, and the last cell. */
function rowsOf(page: string, heading: string): [folder: string, last: string][] {
  const section = readFileSync(join(repository, page), "utf8").split(`\n## ${heading}\n`)[1]!.split("\n## ")[0]!;
  return [...section.matchAll(/^\| `([^`]+)\/` \|(?:.*\|)? *(.*?) *\|$/gm)].map(([, folder, last]) => [folder!, last!]);
}

function read(directory: string, names = /\.[mc]?[tj]sx?$/): SourceFile[] {
  return readdirSync(join(repository, directory), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && names.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((file) => !file.includes("node_modules"))
    .map((file) => ({ path: file.slice(repository.length).split("\\").join("/"), text: readFileSync(file, "utf8") }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

const usedExceptions = new Set<string>();

function holds(rule: Rule, files: readonly SourceFile[] = source): void {
  assert.ok(files.length > 0, "there are files to look at");
  const found = rule(files).filter((violation) => {
    const exception = Object.keys(exceptions).find((start) => violation.startsWith(start));
    if (exception !== undefined) usedExceptions.add(exception);
    return exception === undefined;
  });
  assert.deepEqual(found, []);
}

/** The rule finds one violation in the planted files, and it says `expected`. */
function finds(rule: Rule, planted: Readonly<Record<string, string>>, expected: RegExp): void {
  const found = rule(Object.entries(planted).map(([path, text]) => ({ path, text })));
  assert.equal(found.length, 1, found.join("\n"));
  assert.match(found[0]!, expected);
}

/** Entries of the package, as paths in src/. */
function entries(): string[] {
  const bundleEntries = JSON.parse(readFileSync(join(repository, "scripts/bundle-entries.json"), "utf8")) as {
    readonly shared: string[];
    readonly alone: string[][];
    readonly commonjs: string;
  };
  const modules = [...bundleEntries.shared, ...bundleEntries.alone.flat(), bundleEntries.commonjs];
  return [...modules.map((entry) => `src/${entry}.ts`), "src/dashboard/page.tsx"];
}

describe("rooms and imports", () => {
  test("every folder of src is a room", () => {
    holds(roomsRule);
    finds(roomsRule, { "src/attic/chest.ts": "" }, /src\/attic is not a room/);
    const described = rowsOf("ARCHITECTURE.md", "Rooms").map(([room]) => room);
    assert.deepEqual([...described, "index"].sort(), Object.keys(allowed).sort());
  });

  test(`no folder shows more than ${namesMost} names`, () => {
    holds(crowdRule(namesMost), read("src", /./));
    finds(crowdRule(2), { "src/log/a.ts": "", "src/log/b.css": "", "src/log/disk/c.ts": "" }, /src\/log shows 3 names/);
  });

  test("within a room, no import goes to a folder above, types included", () => {
    holds(folderRule(rowsOf("docs/internals/folders.md", "From the ground up").map(([folder]) => folder)));
    const rule = folderRule(["log/disk", "log/format"]);
    const room = {
      "src/log/disk/a.ts": "",
      "src/log/format/b.ts": 'import "../disk/a.ts";',
      "src/log/c.ts": 'import "./format/b.ts";',
    };
    for (const text of [
      'import { b } from "../format/b.ts";',
      'import type { B } from "../format/b.ts";',
      'type B = import("../format/b.ts").B;',
      'const c = await import("../c.ts");',
      'export * from "../c.ts";',
    ])
      finds(rule, { ...room, "src/log/disk/a.ts": text }, /disk\/a\.ts imports .*, which is above it/);
    finds(rule, { ...room, "src/log/attic/d.ts": "" }, /log\/attic is not a folder of/);
    finds(rule, { ...room, "src/log/disk/deeper/d.ts": "" }, /disk\/deeper is not a folder of/);
    finds(rule, { "src/log/disk/a.ts": "" }, /there is no folder src\/log\/format/);
  });

  test("other rooms use only the doors of a room, and each door is used", () => {
    holds(doorRule(doors));
    const rule = doorRule({ base: "all", log: ["turn-log"] });
    const used = {
      "src/driver/a.ts": 'import "../log/writing/turn-log.ts"; import "../base/any.ts"; import "./b.ts";',
    };
    for (const text of ['import type { S } from "../log/writing/segments.ts";', 'import "../log/disk/turn-log.ts";'])
      finds(rule, { ...used, "src/node/b.ts": text }, /node\/b\.ts imports .*, which is no door of log/);
    finds(rule, { ...used, "src/node/b.ts": 'import "../driver/a.ts";' }, /no door of driver/);
    finds(rule, { "src/log/a.ts": 'import "./writing/turn-log.ts";' }, /no other room uses the door turn-log of log/);
  });

  test("the kernel has at most ten doors, and no other room looks inside it", () => {
    assert.ok(Array.isArray(doors["kernel"]) && doors["kernel"].length <= 10);
    const importers = readdirSync(join(repository, "src"), { recursive: true, encoding: "utf8" })
      .map((path) => path.replaceAll("\\", "/"))
      .filter((path) => path.endsWith(".ts") && !path.startsWith("kernel/"))
      .filter((path) => readFileSync(join(repository, "src", path), "utf8").includes('/kernel-core.ts"'));
    assert.deepEqual(importers, []);
  });

  test("no import goes up, types included", () => {
    holds(importRule);
    finds(
      importRule,
      { "src/heap/heap.ts": 'import { Service } from "../service/service.ts";' },
      /heap may not import service/,
    );
    finds(
      importRule,
      { "src/protocol/channel.ts": 'import type { Heap } from "../heap/heap.ts";' },
      /protocol may not import heap/,
    );
    finds(
      importRule,
      { "src/codec/reader.ts": 'export * from "../turn/contract/turn-input.ts";' },
      /codec may not import turn/,
    );
    finds(
      importRule,
      { "src/kernel/kernel.ts": 'const late = await import("../driver/driver.ts");' },
      /kernel may not import driver/,
    );
    finds(
      importRule,
      { "src/log/scan.ts": 'type Kernel = import("../kernel/kernel.ts").Kernel;' },
      /log may not import kernel/,
    );
    finds(importRule, { "src/base/error.ts": 'import "../index.ts";' }, /base may not import index/);
    finds(
      importRule,
      { "src/library/chord.ts": 'import { Service } from "../service/service.ts";' },
      /library may not import service/,
    );
    finds(
      importRule,
      { "src/library/chord.ts": 'import { always } from "maceken/check";' },
      /maceken\/check: that is not the public interface/,
    );
    finds(importRule, { "src/kernel/kernel.ts": 'import { app } from "maceken";' }, /not a package for kernel/);
    finds(importRule, { "src/node/node.ts": 'import { setTimeout } from "node:timers";' }, /no test runner fakes/);
  });

  test("packages are imported only where they belong, and none is carried for nothing", () => {
    finds(importRule, { "src/heap/heap.ts": 'import { z } from "zod";' }, /not a package for heap/);
    finds(importRule, { "src/node/node.ts": 'import { parseSync } from "oxc-parser";' }, /not a package for node/);
    const imported = new Set(source.flatMap((file) => importsOf(file).map(({ specifier }) => specifier)));
    const carried = Object.keys(manifest.dependencies).filter(
      (name) => ![...imported].some((specifier) => specifier === name || specifier.startsWith(`${name}/`)),
    );
    assert.deepEqual(carried, [], "dependencies that nothing imports");
    for (const name of Object.keys(manifest.dependencies))
      assert.ok(allowedPackages[name] !== undefined, `${name} has no room`);
  });

  test("no file imports itself by a detour", () => {
    holds(cycleRule);
    finds(
      cycleRule,
      { "src/heap/a.ts": 'import { b } from "./b.ts";', "src/heap/b.ts": 'import { a } from "./a.ts";' },
      /a\.ts -> src\/heap\/b\.ts -> src\/heap\/a\.ts is a cycle/,
    );
    assert.deepEqual(
      cycleRule([
        { path: "src/heap/a.ts", text: 'import type { B } from "./b.ts";' },
        { path: "src/heap/b.ts", text: 'import { a } from "./a.ts";' },
      ]),
      [],
      "types may name each other",
    );
  });

  test("few files depend on each other in a circle, types included", () => {
    holds(knotRule(knotMost));
    const circle = (files: number, how: string): Record<string, string> =>
      Object.fromEntries(
        Array.from({ length: files }, (_, at) => [`src/log/f${at}.ts`, `${how} "./f${(at + 1) % files}.ts";`]),
      );
    finds(knotRule(5), circle(6, "import type { A } from"), /6 files depend on each other, and 5 may/);
    finds(knotRule(5), circle(7, "export * from"), /7 files depend on each other, and 5 may/);
    const small = Object.entries(circle(5, "import")).map(([path, text]) => ({ path, text }));
    assert.deepEqual(knotRule(5)(small), []);
    assert.deepEqual(knotRule(5)([{ path: "src/log/a.ts", text: 'import "./b.ts";' }, ...small]), []);
  });

  test("no field of the running turn escapes its table of rules", () => {
    holds(turnFieldsRule);
    const withField = (field: string) => ({
      "src/turn/a.ts": `import "./field-rules.ts";\nclass ActiveTurn {\n  ${field};\n}`,
    });
    finds(turnFieldsRule, withField("#count = 0"), /count of ActiveTurn has no rule/);
    finds(turnFieldsRule, withField("readonly #seen = new Set()"), /seen of ActiveTurn has no rule/);
    finds(turnFieldsRule, withField("count = 0"), /can assign the field count/);
    holds(closedTurnRule);
    const keys = 'import "../contract/field-rules.ts";\nexport class Keys {\n  count = 0;\n}\n';
    const own = "src/turn/current/keys.ts";
    finds(closedTurnRule, { [own]: keys, "src/turn/a.ts": "let keys: Keys;" }, /a\.ts: the fields of Keys can be/);
    finds(closedTurnRule, { [own]: `${keys}export type Entered = Keys;` }, /keys\.ts: the fields of Keys can be/);
    finds(closedTurnRule, { [own]: `${keys}export function find(): Keys {}` }, /keys\.ts: the fields of Keys can be/);
  });

  test("no two rooms export the same name", () => {
    holds(sharedNameRule);
    const twice = {
      "src/heap/a.ts": "export interface Pending {}",
      "src/turn/b.ts": "export const other = 1, Pending = 2;",
    };
    finds(sharedNameRule, twice, /Pending is exported by heap and turn/);
    finds(
      sharedNameRule,
      { "src/log/c.ts": "export function go() {}", "src/node/d.ts": "export class go {}" },
      /go is exported by log and node/,
    );
  });

  test("what the package names is bundled", () => {
    const bundled = entries().map((path) => `dist/bundle/${basename(path, ".ts")}.js`);
    const named = [
      ...Object.values(manifest.exports).map((target) => (typeof target === "string" ? target : target.default)),
      // The command is not built, and starts a file that is.
      ...Object.values(manifest.bin).map(
        (file) => /import\("\.\.\/(.+?)"\)/.exec(readFileSync(join(repository, file), "utf8"))![1]!,
      ),
    ];
    const files = named.filter((target) => target.endsWith(".js")).map((target) => target.replace(/^\.\//, ""));
    assert.deepEqual(
      files.filter((file) => !bundled.includes(file)),
      [],
    );
  });

  test("every file is imported by something", () => {
    const rule = deadFileRule(entries(), tests);
    holds(rule);
    finds(
      deadFileRule(["src/index.ts"]),
      { "src/index.ts": 'import "./base/a.ts";', "src/base/a.ts": "", "src/base/b.ts": "" },
      /src\/base\/b\.ts is imported by nothing/,
    );
  });
});

describe("the pure rooms", () => {
  test("use no module of Node, no clock and no chance", () => {
    assert.ok(source.some((file) => isPure(file.path)));
    finds(importRule, { "src/kernel/kernel.ts": 'import { readFileSync } from "node:fs";' }, /kernel is pure/);
    holds(purityRule);
    finds(purityRule, { "src/turn/a.ts": "export const at = Date.now();" }, /Date\.now/);
    finds(purityRule, { "src/heap/a.ts": "export const at = new Date();" }, /reads the clock/);
    finds(purityRule, { "src/heap/a.ts": "export const at = Date();" }, /reads the clock/);
    finds(purityRule, { "src/codec/a.ts": "export const any = Math.random();" }, /Math\.random/);
    finds(
      purityRule,
      { "src/base/a.ts": "export const p = (globalThis as any).process;export const q = globalThis.process;" },
      /globalThis\.process/,
    );
    finds(
      purityRule,
      { "src/base/a.ts": "declare const process: { exit(): never };process.exit();" },
      /declares a global, process/,
    );
    assert.deepEqual(
      purityRule([
        { path: "src/node/a.ts", text: "Date.now()" },
        { path: "src/log/disk-node.ts", text: "Date.now()" },
      ]),
      [],
    );
    assert.deepEqual(
      purityRule([{ path: "src/heap/a.ts", text: "new Date(0); declare const brand: unique symbol;" }]),
      [],
    );
  });

  test("are those that `npm run types` checks without the globals of Node or a browser", () => {
    assert.match(manifest.scripts["types"]!, /\btsc -p tsconfig\.pure\.json\b/);
    const { include } = JSON.parse(readFileSync(join(repository, "tsconfig.pure.json"), "utf8")) as {
      include: string[];
    };
    const pure = new Set(source.filter((file) => isPure(file.path)).map((file) => `src/${roomOf(file.path)}`));
    assert.deepEqual([...include].sort(), [...pure].sort());
  });

  test("that type-check refuses the globals", () => {
    // Below the repository, because a configuration finds its types from where it stands.
    const directory = join(repository, "build", `planted-${process.pid}`);
    mkdirSync(directory, { recursive: true });
    const uses = [
      "process.exit()",
      "setTimeout(() => {}, 1)",
      "console.log(1)",
      "new AbortController()",
      "Buffer.alloc(1)",
      "performance.now()",
      "fetch('http://localhost')",
      "structuredClone(1)",
    ];
    try {
      writeFiles(directory, {
        ...Object.fromEntries(uses.map((use, at) => [`use-${at}.ts`, `${use};\nexport {};\n`])),
        "tsconfig.json": JSON.stringify({
          extends: "../../tsconfig.pure.json",
          compilerOptions: { rootDir: "." },
          include: ["*.ts"],
          exclude: [],
        }),
      });
      const { stdout } = spawnSync(
        process.execPath,
        [join(repository, "node_modules/typescript/bin/tsc"), "-p", directory],
        { cwd: repository, encoding: "utf8" },
      );
      for (const [at, use] of uses.entries())
        assert.match(
          stdout,
          new RegExp(`use-${at}\\.ts\\(1,\\d+\\): error (?:TS2304|TS2584|TS2591|TS2580|TS2552):`),
          use,
        );
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});

describe("files", () => {
  test("are named after what they hold", () => {
    holds(namesRule);
    finds(namesRule, { "src/base/utils.ts": "" }, /named after nothing/);
    finds(namesRule, { "src/node/http-helpers.ts": "" }, /named after nothing/);
    finds(namesRule, { "src/node/channelManager.ts": "" }, /kebab-case/);
  });

  test("begin with what they do", () => {
    holds(headerRule);
    finds(headerRule, { "src/base/a.ts": "export const a = 1;\n" }, /no header/);
    assert.deepEqual(headerRule([{ path: "src/cli/main.ts", text: "#!/usr/bin/env node\n/** Starts. */\n" }]), []);
  });

  test(`are no longer than ${linesMax} lines`, () => {
    holds(lengthRule(linesMax));
    finds(lengthRule(linesMax), { "src/base/a.ts": "\n".repeat(linesMax + 1) }, new RegExp(`${linesMax + 1} lines`));
  });

  test("carry no leftover markers, and tests run whole", () => {
    const all = [...source, ...tests, ...read("scripts")];
    holds(markerRule, all);
    finds(markerRule, { "src/base/a.ts": `// ${"TO" + "DO"}: later` }, /src\/base\/a\.ts:1 has a leftover marker/);
    holds(wholeRunRule, tests);
    finds(wholeRunRule, { "test/a.test.ts": `test${".on" + "ly"}("a", () => {})` }, /leaves tests out/);
    finds(wholeRunRule, { "test/a.test.ts": `test("a", { ${"sk" + "ip: true"} }, () => {})` }, /leaves tests out/);
  });

  test("of the service library have no calls that wait in their text", () => {
    holds(
      frameRule,
      source.filter(({ path }) => roomOf(path) === "library"),
    );
    for (const text of [
      "  async run(saga: Saga) {",
      "  async #run<T>(saga: T) {",
      "const f = async (a) => a;",
      "const f = async a => a;",
      "async function run() {}",
    ])
      finds(frameRule, { "src/library/a.ts": text }, /a\.ts:1 has an async function/);
  });

  test("name things with the usual words of the field", () => {
    holds(usualNamesRule);
    for (const [text, expected] of [
      ["const mostBytes = 1;", /mostBytes in src\/base\/a\.ts: the usual word is max/],
      ["interface A { bytesMax: number }", /usual word is max/],
      ["function wait(shortestPauseMs: number) {}", /usual word is min/],
      ["class A { #demandRoom() {} }", /usual word is validate/],
      ["port.lackOf(service);", /usual word is unavailable/],
      ["let patienceMs;", /usual word is timeout/],
      ["let lookMs;", /usual word is poll/],
      ["class BeatThread {}", /usual word is heartbeat/],
      ["function faultInWords() {}", /usual word is format/],
      ["type DeadlyInput = never;", /usual word is poison/],
    ] as const)
      finds(usualNamesRule, { "src/base/a.ts": text }, expected);
    const harmless = '// at most one\nconst outermost = "mostBytes", heartbeatMs = lookUp(lacksBody);';
    assert.deepEqual(usualNamesRule([{ path: "src/base/a.ts", text: harmless }]), []);
  });

  test("ask for the operating system only in system/", () => {
    const asking = source.filter(({ path, text }) => roomOf(path) !== "system" && /process\.platform/.test(text));
    assert.deepEqual(
      asking.map(({ path }) => path),
      [],
    );
    assert.ok(source.some(({ text }) => /process\.platform/.test(text)));
  });

  test("use one word for one thing", () => {
    holds(wordRule);
    finds(wordRule, { "src/base/a.ts": "// an actor of the system" }, /src\/base\/a\.ts:1/);
    finds(wordRule, { "src/base/a.ts": "const runWorkflow = 1;" }, /a word that we do not use/);
    finds(wordRule, { "src/base/a.ts": "class JournalEntry {}" }, /a word that we do not use/);
    assert.deepEqual(
      wordRule([{ path: "src/base/a.ts", text: '// a factory, what others call "actor", and factors' }]),
      [],
    );
  });
});

test("the helpers in test/lib import no other folder of tests, except the fixtures", () => {
  holds(testLibRule, tests);
  finds(testLibRule, { "test/lib/a.ts": 'import "../cli/b.ts"; import "../fixtures/c.ts"; import "./d.ts";' }, /cli/);
});

test("no exception is listed that is not needed", () => {
  assert.deepEqual(
    Object.keys(exceptions).filter((exception) => !usedExceptions.has(exception)),
    [],
  );
});

test("the lock files will do for any registry and any platform", () => {
  for (const file of ["package-lock.json", "site/package-lock.json"]) assertPortable(file);
});

function assertPortable(lockFile: string): void {
  const lock = JSON.parse(readFileSync(join(repository, lockFile), "utf8")) as {
    packages: Record<
      string,
      {
        resolved?: string;
        integrity?: string;
        optional?: boolean;
        os?: string[];
        optionalDependencies?: Record<string, string>;
      }
    >;
  };
  const packages = Object.entries(lock.packages).filter(([path]) => path !== "");
  assert.ok(packages.length > 10);
  for (const [path, entry] of packages) {
    assert.equal(entry.resolved, undefined, `${path} has an address`);
    assert.ok(
      /^sha512-/.test(entry.integrity ?? "") || (entry.optional === true && entry.os !== undefined),
      `${path} has no checksum`,
    );
    // npm ci refuses a lock that lacks one, be it for another platform: see scripts/lock.mjs.
    for (const name of Object.keys(entry.optionalDependencies ?? {}))
      assert.ok(lock.packages[`node_modules/${name}`] !== undefined, `${name} is missing: npm run lock`);
  }
}

test("the table of rooms has no way up", () => {
  const order = Object.keys(allowed);
  const reach = (room: string, seen: readonly string[] = []): boolean =>
    seen.includes(room) || allowed[room]!.some((next) => reach(next, [...seen, room]));
  for (const room of order) assert.ok(!reach(room), `${room} reaches itself`);
});
