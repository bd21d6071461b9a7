/** What a build must stand: the program that it makes is killed again and again, and goes on, also in its next release. */
import assert from "node:assert/strict";
import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Build as Compiler } from "../lib/builds.ts";
import { TestWorld } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";
import { run, writeRelease } from "./build-project.ts";
import { type Build, register } from "./bundlers.ts";
import { type Release, sourcesOf, stateAfter } from "./shop.ts";

export async function expectState(
  project: string,
  command: readonly string[],
  data: string,
  runs: number,
): Promise<void> {
  assert.deepEqual((await run(project, command, data)).said, [stateAfter(runs), stateAfter(runs + 1)]);
}

/** The sources begin, and two releases of the build go on. */
export async function runThroughReleases(project: string, { name, build }: Build): Promise<void> {
  writeRelease(project, 1);
  const begun = join(project, "data/begun");
  if (!existsSync(begun)) await expectState(project, [...register, "src/main.ts"], "begun", 0);
  const data = join(project, "data", name);
  rmSync(data, { recursive: true, force: true });
  // The lock of the killed process is a socket.
  cpSync(begun, data, { recursive: true, filter: (path) => !path.includes("maceken.lock") });
  await expectState(project, await build(project), name, 1);
  writeRelease(project, 2);
  const second = await build(project);
  await expectState(project, second, name, 2);
  await expectState(project, second, name, 3);
}

/** The same in a simulated world, for compilers that make one file from one. */
export function simulateReleases({ compile }: Compiler, sources: Compiler): void {
  const version = (release: Release, { compile }: Compiler): unknown =>
    programVersion(
      Object.fromEntries(
        Object.entries(sourcesOf(release))
          .filter(([file]) => file !== "src/main.ts")
          .map(([file, text]) => [file.replace("src/", "shop/").replace(".ts", ""), compile(text)]),
      ),
    );
  const node = new TestWorld().node("n", version(1, sources));
  const expectRun = (runs: number): void => {
    assert.deepEqual(JSON.parse(node.value("shop.state") as string), stateAfter(runs));
    node.value("shop.pay", "a", 10);
  };
  expectRun(0);
  const next = { name: "", compile };
  for (const [runs, release] of ([1, 2, 2] as const).entries()) {
    node.restart({ app: version(release, next) });
    expectRun(runs + 1);
  }
}
