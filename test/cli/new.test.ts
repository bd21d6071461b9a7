/**
 * Goal: `npm install` in a new project finds the package where the running copy came from. Method: copies of the program where package managers put
 * them, beside the package.json in which they note the source. That the commands work as printed is seen to by test/docs/readme-commands.long.test.ts.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { mock, test } from "node:test";
import { pathToFileURL } from "node:url";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("new");

const template = JSON.parse(readFileSync(join(repository, "create-maceken/template/package.json"), "utf8")) as Manifest;

interface Manifest {
  readonly name: string;
  readonly engines: object;
  readonly allowScripts?: object;
  readonly dependencies: { readonly maceken: string };
}

/** What `maceken new shop` writes into package.json, if the package is in `folder` and was started as `program`. */
async function made(folder: string, program: string, shop: string): Promise<Manifest> {
  cpSync(join(repository, "create-maceken"), join(folder, "create-maceken"), { recursive: true });
  writeFiles(folder, { "package.json": '{ "name": "maceken" }' });
  const { makeProject } = (await import(pathToFileURL(join(folder, "create-maceken/project.js")).href)) as {
    makeProject(folder: string, program: string): number;
  };
  const said = mock.method(console, "log", () => {});
  assert.equal(makeProject(shop, program), 0);
  said.mock.restore();
  assert.ok(existsSync(join(shop, "AGENTS.md")));
  return JSON.parse(readFileSync(join(shop, "package.json"), "utf8")) as Manifest;
}

const registry = template.dependencies.maceken;
const sources: readonly (readonly [given: string, expected: string])[] = [
  ["file:../maceken-0.1.0.tgz", "file:../../maceken-0.1.0.tgz"],
  ["file:vendor/maceken.tgz", "file:../vendor/maceken.tgz"],
  ["./maceken.tgz", "file:../maceken.tgz"],
  ["git+ssh://git@example.com/maceken.git#main", "git+ssh://git@example.com/maceken.git#main"],
  ["maceken/maceken", "maceken/maceken"],
  ["https://example.com/maceken.tgz", "https://example.com/maceken.tgz"],
  ["^0.1.0", registry],
  ["latest", registry],
  ["npm:maceken@0.1.0", registry],
];

test("a new project depends on the source that the running copy was installed from", async () => {
  for (const [at, [given, expected]] of sources.entries()) {
    const project = join(root, `project ${at}`);
    writeFiles(project, { "package.json": JSON.stringify({ devDependencies: { maceken: given } }) });
    const installed = join(project, "node_modules/.pnpm/maceken/node_modules/maceken");
    const { name, dependencies } = await made(installed, join(installed, "maceken.js"), join(project, "My Shop"));
    assert.deepEqual([name, dependencies.maceken], ["my-shop", expected], given);
  }
});

test("so it does if the package is in a store that all projects share", async () => {
  const project = join(root, "global");
  writeFiles(project, { "package.json": JSON.stringify({ dependencies: { maceken: `file:${root}/maceken.tgz` } }) });
  const program = join(project, "node_modules/maceken/maceken.js");
  const { dependencies } = await made(join(root, "store/node_modules/maceken"), program, join(root, "shop"));
  assert.equal(dependencies.maceken, "file:../maceken.tgz");
});

test("a tarball is copied into the project, so that the project's folder is all that a server needs", async () => {
  for (const [at, given] of ["file:../a b.tgz", "../a b.tgz", `file:${root}/a b.tgz`].entries()) {
    const project = join(root, `with tarball ${at}`);
    writeFiles(project, { "package.json": JSON.stringify({ dependencies: { maceken: given } }), "../a b.tgz": given });
    const { dependencies } = await made(join(project, "node_modules/maceken"), "", join(project, "shop"));
    assert.equal(dependencies.maceken, "file:vendor/a b.tgz");
    assert.equal(readFileSync(join(project, "shop/vendor/a b.tgz"), "utf8"), given);
  }
});

test("a clone is a source itself, and without a note it is the registry", async () => {
  const clone = join(root, "clone");
  assert.equal((await made(clone, "", join(root, "one"))).dependencies.maceken, "file:../clone");
  const installed = join(root, "lib/node_modules/maceken");
  assert.equal((await made(installed, "/usr/bin/maceken", join(root, "two"))).dependencies.maceken, registry);
});

test("Yarn finds a project of its own, with packages in folders", async () => {
  const agent = process.env["npm_config_user_agent"];
  process.env["npm_config_user_agent"] = "yarn/4.18.1 npm/? node/v22.12.0";
  await made(join(root, "yarn/node_modules/maceken"), "", join(root, "three"));
  process.env["npm_config_user_agent"] = agent ?? "";
  assert.ok(existsSync(join(root, "three/yarn.lock")));
  assert.equal(readFileSync(join(root, "three/.yarnrc.yml"), "utf8"), "nodeLinker: node-modules\n");
});

test("`npm create` takes a framework in each way that npm passes it on, and refuses others", () => {
  const ways: readonly (readonly [args: string[], kept: string | undefined, dependency: string | undefined])[] = [
    [["shop", "--with", "next"], undefined, "next"],
    [["--with=hono", "shop"], undefined, "hono"],
    [["shop", "express"], "true", "express"],
    [["shop"], "hono", "hono"],
    [["shop", "--with", "agent"], undefined, "ai"],
    [["shop", "--with", "product"], undefined, "zod"],
    [["shop", "--with", "../template"], undefined, undefined],
    [["shop", "--with"], undefined, undefined],
    [["shop"], "true", undefined],
  ];
  for (const [at, [args, kept, dependency]] of ways.entries()) {
    const cwd = join(root, `create ${at}`);
    mkdirSync(cwd);
    const env = { ...process.env, npm_config_with: kept };
    const { status } = spawnSync(process.execPath, [join(repository, "create-maceken/create.js"), ...args], {
      cwd,
      env,
    });
    assert.deepEqual([status, existsSync(join(cwd, "shop"))], dependency ? [0, true] : [2, false], args.join(" "));
    if (dependency === undefined) continue;
    const manifest = JSON.parse(readFileSync(join(cwd, "shop/package.json"), "utf8")) as Manifest;
    const { dependencies, engines, allowScripts } = manifest;
    assert.deepEqual(engines, template.engines);
    // Without a decision about its install script, npm warns at each installation.
    assert.deepEqual(allowScripts, "esbuild" in dependencies ? { esbuild: false } : undefined);
    assert.ok(dependency in dependencies && dependencies.maceken.startsWith("file:"));
    assert.equal(existsSync(join(cwd, "shop/.npmrc")), "react" in dependencies);
    // The keys of providers go into that file.
    assert.equal(
      /^\.env$/m.test(readFileSync(join(cwd, "shop/.gitignore"), "utf8")),
      ["ai", "zod"].includes(dependency),
    );
    assert.match(readFileSync(join(cwd, "shop/AGENTS.md"), "utf8"), /node_modules\/maceken\/docs\/product\.md/);
  }
});

test("the help desk has the templates' protection against misplaced clicks", () => {
  const read = (path: string): string => readFileSync(join(repository, path, "steady.js"), "utf8").replace(/\s+/g, "");
  assert.equal(read("examples/helpdesk/public"), read("create-maceken/page"));
});
