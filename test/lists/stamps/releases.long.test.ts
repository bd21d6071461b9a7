/**
 * Goal: the newest build rebuilds no list that a release has stamped, however the program is built, and trusts no stamp that a release has
 * left behind. Method: the kept data of each way to identify a list, which the newest build starts on.
 */
import assert from "node:assert/strict";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { olderData, writersOf } from "../../fixtures/older-data.ts";
import { Installation } from "../../lib/installation.ts";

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
export default app({ version: 1 }).keyed("notes/:id", Note);`;

type Build = "source" | "plugin" | "source map";

const newest = new Installation("newest", "0.4.0");
const esbuild = fileURLToPath(new URL("../../../node_modules/esbuild", import.meta.url));
symlinkSync(esbuild, join(newest.directory, "node_modules/esbuild"), "junction");
writeFileSync(join(newest.directory, "notes.ts"), program);

/** Returns the lists that the start rebuilds. */
async function deploy(data: string, build: Build): Promise<string[]> {
  const script = `import { build } from "esbuild";
    await build({ entryPoints: ["notes.ts"], outfile: "built.mjs", bundle: true, minify: true, format: "esm", platform: "node",
      ${build === "plugin" ? "plugins: [(await import('maceken/esbuild')).maceken()]" : 'sourcemap: true, packages: "external"'} });
    console.log("built");`;
  if (build !== "source") await newest.start("--input-type=module", "-e", script).until(/^built$/m);
  const node = await newest.node(build === "source" ? "notes.ts" : "built.mjs", "notes", data);
  assert.equal((await node.post("notes/1/tag", ["red"])).status, 200);
  const { stdout, stderr } = await node.process.kill("SIGKILL");
  return Array.from((stdout + stderr).matchAll(/the list notes\.(\w+) is rebuilt/g), ([, name]) => name!);
}

for (const writer of writersOf("list-stamps")) {
  const kept = olderData("list-stamps", writer);

  test(`the lists of a minified bundle of ${writer} stay, also through other builds`, async () => {
    // Only a stamp survives another minifier, and 0.4.0 has stored none.
    if (writer === "0.4.0") await deploy(join(kept, "bundle"), "source map");
    for (const build of ["source map", "plugin", "source"] as const)
      assert.deepEqual(await deploy(join(kept, "bundle"), build), [], build);
  });

  test(`the lists of ${writer} stay, but a stamp does not count after that release has run another function`, async () => {
    assert.deepEqual(await deploy(join(kept, "source"), "source"), []);
    assert.deepEqual(await deploy(join(kept, "other-function"), "source"), ["all"]);
  });
}
