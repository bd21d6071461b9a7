/**
 * Goal: a program keeps its state from release to release, whatever it was bundled with. Classes and private fields must not
 * change places because a minifier gives their names to others. Method: two releases of one service are built in each way, run
 * and killed, on data that the sources have begun. `npm run campaign -- matrix` has the other ways.
 */
import assert from "node:assert/strict";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { removeDirectory, writeFiles } from "../lib/consumer-project.ts";
import { buildProject, run, writeRelease } from "./build-project.ts";
import { built, esbuild, register, rolldown } from "./bundlers.ts";
import { expectState, runThroughReleases } from "./releases.ts";
import { olderData } from "../fixtures/older-data.ts";

const project = buildProject(["esbuild", "rolldown"]);
after(() => removeDirectory(project));

/** Makes a bundle that the loader has to compile, and returns what to start. */
async function bundle(folder: string, options: object): Promise<readonly string[]> {
  return [...register, await esbuild(options)(folder, { minify: false, withPlugin: false })];
}

const sample = [
  built("esbuild", esbuild(), { minify: false, withPlugin: false }),
  built("esbuild", esbuild({ sourcemap: "inline" }), { minify: true, withPlugin: false }),
  built("Rolldown", rolldown, { minify: true, withPlugin: false }),
  built("Rolldown", rolldown, { minify: true, withPlugin: true }),
];

describe("state goes on from the sources through two releases built with", () => {
  for (const build of sample) test(build.name, () => runThroughReleases(project, build));
});

test("a source map that is deployed later counts, although the bundle was compiled without it", async () => {
  writeRelease(project, 1);
  const command = await bundle(project, { minify: true });
  const map = join(project, "out/esbuild.mjs.map");
  renameSync(map, `${map}.later`);
  assert.match(String((await run(project, command, "later")).said), /MK_VALUE_NOT_PERSISTENT/);
  renameSync(`${map}.later`, map);
  await expectState(project, command, "later", 0);
});

describe("data that 0.1.0 has stored under the names", () => {
  before(() => olderData("bundles", "0.1.0", join(project, "data")));

  test("of a minifier go on, with a source map and without", async () => {
    // With a map, the first run stores the objects under their real names.
    for (const [data, ...counts] of [
      ["with-map", 1, 2],
      ["without-map", 1],
    ] as const) {
      removeDirectory(join(project, "out"));
      renameSync(join(project, `data/out-${data}`), join(project, "out"));
      for (const runs of counts) await expectState(project, [...register, "out/esbuild.mjs"], data, runs);
    }
  });

  test("that a compiler gives to variables go on, with suspended calls, unless the classes have changed places since", async () => {
    const pen = "const Pen = class { static made = 0; price = 1; ink = 'blue'; };";
    const book = "const Book = class { static made = 0; price = 2; pages = 3; };";
    const build = (folder: string, classes: string): Promise<readonly string[]> => {
      writeFiles(folder, {
        "src/main.ts": `
          import { app, Service, startNode } from "maceken";
          ${classes}
          const Desk = class extends Service {
            static messages = { look: true, sell: true };
            things: object[] = [new Pen(), new Book()];
            async sell() { await this.turn.sleep(3e12); this.things = []; }
            look() { return this.things.map((each) => [each instanceof Pen, ...Object.values(each)]); }
          };
          const desk = app({ version: 1 }).service("desk", () => new Desk());
          startNode({ app: desk, name: "desk", data: process.argv[2]! }).then(async (node) => {
            node.client("desk").sell().catch(() => {});
            console.log(JSON.stringify(await node.client("desk").look()));
            process.kill(process.pid, "SIGKILL");
          }).catch((error: unknown) => { console.log(error); process.exit(1); });`,
      });
      return bundle(folder, { target: "es2021", sourcemap: false });
    };
    const things = [
      [true, 1, "blue"],
      [false, 2, 3],
    ];
    // The kept data are of `pen + book`.
    const exchanged = await build(project, book + pen);
    assert.match(String((await run(project, exchanged, "desk")).said), /MK_CLASS_MISSING.*_a/s);
    assert.deepEqual((await run(project, await build(project, pen + book), "desk")).said, things);
    assert.deepEqual((await run(project, await build(project, book + pen), "desk")).said, things);
  });
});
