/**
 * Goal: every package manager installs a working package, from the tarball without any question, and from git after the step that
 * the manual gives. Without that step, the installation or the first command says what is missing. Method: the real managers
 * install into empty projects, from a repository on loopback. A node then counts across a restart, and the command reads its data.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, before, describe, test } from "node:test";
import { packInto, writeFiles } from "../lib/consumer-project.ts";
import { readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { type GitServer, serveThisTree } from "./git-server.ts";
import { managers, type PackageManager, Project } from "./package-managers.ts";

const root = scratchDirectory("managers");

const program = `import { app, Service, startNode, type Messages } from "maceken";
class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  total: number = 0;
  add(): number { return (this.total += 1001); }
}
const counting = app({ version: 1 }).service("counter", () => new Counter());
const node = await startNode({ app: counting, name: "counter", data: "data" });
console.log(await node.client("counter").add());
await node.stop();
`;

const scripts = {
  count: "node --import maceken/register main.ts",
  total: "maceken query data counter.total",
  shop: "maceken new shop",
};

let projects = 0;

function newProject(manager: PackageManager): Project {
  projects++;
  const project = new Project(manager, join(root, String(projects)), scripts);
  writeFiles(project.folder, { "main.ts": program });
  return project;
}

async function assertWorks(project: Project): Promise<void> {
  assert.match(await project.succeed("run", "count"), /^1001$/m);
  assert.match(await project.succeed("run", "count"), /^2002$/m);
  assert.match(await project.succeed("run", "total"), /^2002$/m);
}

function readManifest(folder: string): { scripts: Record<string, string>; dependencies: Record<string, string> } {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
}

/** Returns the text, which the guide must have. */
function fromGuide(text: string): string {
  const pages = readDocument("docs/guide/builds.md") + readDocument("docs/reference/builds.md");
  assert.ok(pages.includes(text), text);
  return text;
}

describe("from the tarball", () => {
  for (const manager of Object.values<PackageManager>(managers))
    test(`${manager.title} installs the tarball without scripts`, async () => {
      const tarball = packInto(root).file;
      const project = newProject(manager);
      const output = await project.succeed("add", `maceken@file:${tarball}`);
      assert.doesNotMatch(output, /script|blocked|approve|must be built/i);

      // Yarn 4 has the template in a zip file.
      assert.match(await project.succeed("run", "shop"), new RegExp(`^ +${manager.command} run dev$`, "m"));
      const shop = join(project.folder, "shop");
      assert.ok(existsSync(join(shop, "orders.ts")));
      const copy = resolve(shop, readManifest(shop).dependencies["maceken"]!.replace(/^file:/, ""));
      assert.ok(copy.startsWith(join(shop, "vendor")) && existsSync(copy), copy);
      await assertWorks(project);
    });
});

describe("from git", () => {
  let server: GitServer;
  before(async () => {
    server = await serveThisTree(root);
  });
  after(() => server.stop());

  for (const manager of [managers.npm10, managers.npm11])
    test(`${manager.title} builds from git`, async () => {
      const project = newProject(manager);
      await project.succeed("install", server.url);
      await assertWorks(project);
    });

  test("npm 11 with --ignore-scripts installs from git a command that names the cause", async () => {
    const project = newProject(managers.npm11);
    await project.succeed("install", "--ignore-scripts", server.url);
    assert.match(await project.fail("run", "total"), /^maceken is not built[^]*without --ignore-scripts/m);
  });

  test("npm 12 builds from git once the project allows git", async () => {
    const project = newProject(managers.npm12);
    assert.match(await project.fail("install", server.url), /EALLOWGIT/);
    writeFiles(project.folder, { ".npmrc": `${fromGuide("allow-git=root")}\n` });
    await project.succeed("install", server.url);
    await assertWorks(project);
  });

  test("pnpm 12 builds from git with the lines that its error shows", async () => {
    const project = newProject(managers.pnpm);
    const refusal = await project.fail("add", server.url);
    const [, entry] = /^ *("maceken@.*": true)$/m.exec(refusal) ?? assert.fail(refusal);
    writeFiles(project.folder, { [fromGuide("pnpm-workspace.yaml")]: `${fromGuide("allowBuilds")}:\n  ${entry}\n` });
    await project.succeed("add", server.url);
    await assertWorks(project);
  });

  test("Yarn 4 builds from git once the project approves the repository", async () => {
    const project = newProject(managers.yarn4);
    const setting = fromGuide("approvedGitRepositories");
    assert.match(await project.fail("add", `maceken@${server.url}`), new RegExp(setting));
    writeFiles(project.folder, { ".yarnrc.yml": `${setting}: ["${server.url}"]\n` });
    await project.succeed("add", `maceken@${server.url}`);
    await assertWorks(project);
  });

  test("Yarn 1 builds from git with the script that the first command shows", async () => {
    const project = newProject(managers.yarn1);
    await project.succeed("add", server.url);
    const remedy = fromGuide("node node_modules/maceken/scripts/prepare.mjs");
    assert.match(await project.fail("run", "total"), new RegExp(`^maceken is not built[^]* ${remedy}$`, "m"));
    const manifest = readManifest(project.folder);
    manifest.scripts["postinstall"] = remedy;
    writeFiles(project.folder, { "package.json": JSON.stringify(manifest) });
    assert.match(await project.succeed("install"), /Building maceken/);
    await assertWorks(project);
    assert.doesNotMatch(await project.succeed("install"), /Building maceken/);
  });

  test("Bun 1 builds from git with the command that the first command shows", async () => {
    const project = newProject(managers.bun);
    await project.succeed("add", server.url);
    const remedy = fromGuide("bun pm trust maceken");
    assert.match(await project.fail("run", "total"), new RegExp(`^maceken is not built[^]* ${remedy}$`, "m"));
    await project.succeed(...remedy.split(" ").slice(1));
    await assertWorks(project);
  });
});
