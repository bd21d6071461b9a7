/**
 * Goal: `maceken new` makes a working project of every template, although the package and the project have a space and an
 * accent in their paths. Method: the commands of each project's package.json, through npm and cmd.exe. There is no
 * network, so the installed packages move from project to project. Next.js itself is not among them.
 */
import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { anyError, home, maceken, modules, node, post, type Program, programs, send, typed } from "./machine.ts";

process.chdir(home);
let installed = join(home, "node_modules");
renameSync(modules, installed);
const projects = new Map<string, string>();

function install(template: string): string {
  const project = projects.get(template)!;
  renameSync(installed, join(project, "node_modules"));
  installed = join(project, "node_modules");
  return project;
}

async function passesItsTests(project: string): Promise<void> {
  assert.match(await typed("npm test", project).ends(), /^ℹ pass [1-9]/m);
}

async function startDev(project: string): Promise<Program> {
  const dev = typed("npm run dev", project);
  await dev.prints(/Open http:\/\/localhost:3000|has ended/);
  assert.doesNotMatch(dev.output, anyError);
  return dev;
}

/** Sends the request of the page's button, on which the server kills itself instead of answering. */
async function comesBackAfterKill(dev: Program): Promise<void> {
  const from = dev.output.length;
  send("http://127.0.0.1:3000/api", { method: "DELETE" }).catch(() => {});
  await dev.prints(/The server was killed[^]*Open http:|has ended/, from);
  assert.doesNotMatch(dev.output, /has ended/);
}

test("`new` copies each template, and prints a `cd` that leads there", async () => {
  const ownFile = { plain: "orders.ts", express: "server.ts", hono: "server.ts", agent: "chat.ts", next: "node.ts" };
  for (const [template, file] of Object.entries(ownFile)) {
    const name = `café ${template}`;
    const output = await maceken("new", name, ...(template === "plain" ? [] : ["--with", template])).ends();
    projects.set(template, join(home, name));
    const files = readdirSync(name);
    for (const each of [file, "package.json", ".gitignore"]) assert.ok(files.includes(each), `${name} has ${each}`);
    const [cd] = /cd .*/.exec(output)!;
    assert.match(await typed(`${cd} && type package.json`, home).ends(), new RegExp(`"name": "caf-${template}"`));
  }
});

test("the plain project: its tests, `dev` and `upgrade:check`", async () => {
  const project = install("plain");
  // This makes node_modules\.bin\maceken.cmd, as an installation on Windows does.
  await typed("npm rebuild --ignore-scripts maceken", project).ends();
  await passesItsTests(project);
  const dev = await startDev(project);
  assert.equal(await post("customers/ann/place", ["apples", 2]), 1);
  await dev.killTree();
  await typed("npm run upgrade:check", project).ends();
});

test("the nodes of `npm run dev` stop when npm is killed", async () => {
  const npm = node(["C:\\Test\\nodejs\\node_modules\\npm\\bin\\npm-cli.js", "run", "dev"], {
    cwd: projects.get("plain")!,
  });
  await npm.prints(/Open http:/);
  await npm.kill();
  await assert.rejects(post("stock/left", ["apples"], { port: 8081 }), /ECONNREFUSED/);
});

for (const template of ["express", "hono"])
  test(`with ${template}: \`dev\` keeps its orders when the server is killed or a file is saved`, async () => {
    const project = install(template);
    const place = (): Promise<unknown> => post("api/customers/ann/place", ["apples", 2], { port: 3000 });
    const dev = await startDev(project);
    assert.equal(await place(), 1);
    await comesBackAfterKill(dev);
    assert.equal(await place(), 2);
    const from = dev.output.length;
    appendFileSync(join(project, "shop.ts"), "\r\n");
    await dev.prints(/Open http:/, from);
    assert.equal(await place(), 3);
    for (const path of ["", "maceken/browser.js"])
      assert.equal((await send(`http://127.0.0.1:3000/${path}`)).status, 200, path);
  });

test("the tests and `upgrade:check` that Express, Hono and Next.js share", async () => {
  const project = projects.get("hono")!;
  await passesItsTests(project);
  await typed("npm run upgrade:check", project).ends();
});

test("with agent: its tests, and `dev` with a kill", async () => {
  const project = install("agent");
  await passesItsTests(project);
  await comesBackAfterKill(await startDev(project));
  assert.equal((await send("http://127.0.0.1:3000/page.js")).status, 200);
});

test("with next: `dev` starts a stand-in for Next.js again after a kill", async () => {
  const project = projects.get("next")!;
  const folder = join(project, "node_modules/next/dist/bin");
  mkdirSync(folder, { recursive: true });
  copyFileSync(join(programs, "next-dev.mjs"), join(folder, "next"));
  await comesBackAfterKill(await startDev(project));
});
