/**
 * Goal: the packed package works on Windows as it does on Linux. Method: each file of scenarios/ is a file of tests that
 * runs on Node for Windows under Wine, on a disk of its own. Wine is not Windows: "Where it runs" in docs/guarantees.md
 * says what this cannot show.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import { packInto, removeDirectory } from "../lib/consumer-project.ts";
import { cacheFolder, installNode, installPackages, installWine, nodeVersion, whyNoWine } from "./installation.ts";
import { runInWine } from "./wine.ts";

const here = fileURLToPath(new URL(".", import.meta.url));
const scenarios = {
  clone: "the README's commands in a clone",
  templates: "new projects of every template",
  crashes: "kills under load",
  owners: "a second owner of a directory",
  files: "held files and synced directories",
  commands: "the commands for operators",
};

/** The disk is in the cache folder, so that hard links can take the place of copies. */
async function withDisk(use: (disk: string) => Promise<void>): Promise<void> {
  const disk = mkdtempSync(join(cacheFolder, "disk-"));
  try {
    await use(disk);
  } finally {
    removeDirectory(disk);
  }
}

function initializeWine(root: string): Promise<void> {
  return withDisk(async (disk) => {
    const { code, lines } = await runInWine({ root, disk, command: ["wineboot", "--init"] });
    assert.equal(code, 0, lines.join("\n"));
  });
}

/** Makes the folders that scenarios/machine.ts names. */
async function fillDisk(disk: string, scenario: string): Promise<void> {
  const modules = join(disk, "node_modules");
  execFileSync("cp", ["-al", await installNode(), join(disk, "nodejs")]);
  execFileSync("cp", ["-al", await installPackages(["express", "hono", "agent"]), modules]);
  mkdirSync(join(modules, "maceken"));
  execFileSync("tar", ["-xf", packInto(disk).file, "-C", join(modules, "maceken"), "--strip-components=1"]);
  cpSync(join(here, "programs"), join(disk, "programs"), { recursive: true });
  buildSync({
    entryPoints: [join(here, "scenarios", `${scenario}.ts`)],
    outfile: join(disk, "scenario.mjs"),
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
    sourcemap: "inline",
  });
}

describe(`Node ${nodeVersion} for Windows, under Wine`, { skip: whyNoWine() ?? false }, () => {
  for (const [scenario, title] of Object.entries(scenarios))
    test(`${scenario}: ${title}`, async (t) => {
      const root = await installWine(initializeWine);
      await withDisk(async (disk) => {
        await fillDisk(disk, scenario);
        const options = ["--enable-source-maps", "--test-reporter=spec"];
        const command = ["C:\\Test\\nodejs\\node.exe", ...options, "scenario.mjs"];
        const { code, lines } = await runInWine({ root, disk, command, env: { WINEPATH: "C:\\Test\\nodejs" } });
        const output = lines.join("\n");
        assert.ok(code === 0 && /^ℹ pass [1-9]/m.test(output), `exit code ${code}\n${output}`);
        const summary = lines.findIndex((line) => line.startsWith("ℹ tests "));
        for (const line of lines.slice(0, summary)) t.diagnostic(line);
      });
    });
});
