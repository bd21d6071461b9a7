/**
 * Goal: the newest build rebuilds no list that a release has stored, however the program is built, and trusts no stamp that a release has
 * left behind. Method: real processes of both take turns on one directory.
 */
import assert from "node:assert/strict";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { releasesSince } from "../../fixtures/releases.ts";
import { removeDirectory, temporaryDirectory } from "../../lib/consumer-project.ts";
import { noDefaults } from "../../lib/defaults.ts";
import { Installation } from "../../lib/installation.ts";

const root = temporaryDirectory("list-stamps");
after(() => removeDirectory(root));

const program = `import { app, list, Service } from "maceken";
function normalise(text: string): string { return text.trim(); }
export class Note extends Service {
  static readonly messages = { tag: { creates: true } };
  static readonly lists = {
    all: list((note: Note) => ({ row: note.tags.length > 100 })),
    byTag: list((note: Note) => {
      if (note.tags.length === 0) return undefined;
      const count: number = note.tags.length;
      return note.tags.map((tag, at) => ({ group: [normalise(tag)], order: at, row: { id: tag, count } }));
    }),
  };
  tags: string[] = [];
  async tag(text: string) { try { this.tags.push(text); } catch {} await this.turn.sleep(1); }
}
export default app({ version: 1, defaults: ${noDefaults} }).keyed("notes/:id", Note);`;

type Build = "source" | "plugin" | "source map";

function install(build: ConstructorParameters<typeof Installation>[0]): Installation {
  const installation = new Installation(build, "0.4.0");
  const esbuild = fileURLToPath(new URL("../../../node_modules/esbuild", import.meta.url));
  symlinkSync(esbuild, join(installation.directory, "node_modules/esbuild"), "junction");
  return installation;
}

/** Returns the lists that the start rebuilds. */
async function deploy(installation: Installation, data: string, build: Build, text = program): Promise<string[]> {
  writeFileSync(join(installation.directory, "notes.ts"), text);
  const script = `import { build } from "esbuild";
    await build({ entryPoints: ["notes.ts"], outfile: "built.mjs", bundle: true, minify: true, format: "esm", platform: "node",
      ${build === "plugin" ? "plugins: [(await import('maceken/esbuild')).maceken()]" : 'sourcemap: true, packages: "external"'} });
    console.log("built");`;
  if (build !== "source") await installation.start("--input-type=module", "-e", script).until(/^built$/m);
  const node = await installation.node(build === "source" ? "notes.ts" : "built.mjs", "notes", join(root, data));
  assert.equal((await node.post("notes/1/tag", ["red"])).status, 200);
  const { stdout, stderr } = await node.process.kill("SIGKILL");
  return Array.from((stdout + stderr).matchAll(/the list notes\.(\w+) is rebuilt/g), ([, name]) => name!);
}

const newest = install("newest");

for (const release of releasesSince("0.4.0")) {
  const old = install(release);

  test(`the lists of a minified bundle of ${release.version} stay, also through other builds`, async () => {
    const data = `bundle-${release.version}`;
    // The kept releases have no plugins.
    await deploy(old, data, "source map");
    for (const build of ["source map", "plugin", "source"] as const)
      assert.deepEqual(await deploy(newest, data, build), [], build);
  });

  test(`a stamp does not count after ${release.version} has run another function`, async () => {
    const data = `source-${release.version}`;
    await deploy(old, data, "source");
    assert.deepEqual(await deploy(newest, data, "source"), []);
    assert.deepEqual(await deploy(old, data, "source", program.replace("100", "200")), ["all"]);
    assert.deepEqual(await deploy(newest, data, "source"), ["all"]);
  });
}
