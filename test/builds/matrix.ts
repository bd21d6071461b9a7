/**
 * `npm run campaign -- matrix [WORD …]`: the same service with everything that people build, test and run with. Words select by name. The first
 * run installs the tools, which takes minutes and needs a registry (matrix-packages.ts). A sample is in bundles.long.test.ts.
 */
import { test } from "node:test";
import { allBuilds, builds } from "../lib/builds.ts";
import { campaignOptions } from "../lib/campaign-command.ts";
import { runThroughReleases, simulateReleases } from "./releases.ts";
import { generatedClient } from "./generated-client.ts";
import { type Group, install } from "./matrix-packages.ts";
import { allBundles } from "./more-bundlers.ts";
import { jest, jestSettings, runtime, vitest } from "./runners.ts";
import { countThroughKills, logins, servers } from "./servers.ts";

const { words: given, install: only } = campaignOptions({
  command: "npm run campaign -- matrix",
  about: "Runs the same service with everything that people build, test and run with, over two releases and kill -9.",
  options: { install: { default: "", value: "GROUP", help: "only install this group of tools, such as next" } },
  words: "only what has one of these words in its name",
  again:
    "The first run installs the tools, which takes minutes. $MACEKEN_MATRIX says where to; default: the temporary directory.",
});
if (only !== "") {
  install(only as Group);
  process.exit(0);
}
const words = given.map((word) => word.toLowerCase());
const installed = new Map<Group, string>();

function folderOf(group: Group): string {
  let folder = installed.get(group);
  if (folder === undefined) installed.set(group, (folder = install(group)));
  return folder;
}

function isMeant(name: string): boolean {
  return words.length === 0 || words.some((word) => name.toLowerCase().includes(word));
}

function check(name: string, group: Group, work: (folder: string) => Promise<void>): void {
  if (isMeant(name)) void test(name, () => work(folderOf(group)));
}

for (const build of allBuilds)
  if (isMeant(build.name)) void test(build.name, () => simulateReleases(build, builds[0]!));
for (const build of allBundles) check(build.name, "builds", (folder) => runThroughReleases(folder, build));
for (const server of servers) check(server.name, "servers", (folder) => countThroughKills(folder, server));
check("Logins, errors and the dashboard in Express, Fastify, Hono and NestJS", "servers", logins);
check("OpenAPI: a generated client", "openapi", generatedClient);
for (const setting of Object.keys(jestSettings) as (keyof typeof jestSettings)[])
  check(`Jest, ${setting}`, "jest", (folder) => jest(folder, setting));
for (const version of [3, 5] as const) check(`Vitest ${version}`, `vitest${version}`, vitest);
for (const name of ["bun", "deno"] as const) check(name, "runtimes", (folder) => runtime(folder, name));
