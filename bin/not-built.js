// The command of a copy of the package that has no dist/. A clone builds it, and any other copy says how to get one. The message has
// no error code, because the table of codes and `maceken explain` are among the missing files.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const buildScript = join(root, "scripts/prepare.mjs");
const setUpScript = join(root, "scripts/set-up.mjs");
const isInstalled = basename(dirname(root)) === "node_modules";
const tarballRemedy = "Or run `npm pack` in a clone of MaceKen, and install that tarball.";

export async function runUnbuilt() {
  if (isInstalled || !existsSync(setUpScript)) {
    console.error(notBuiltMessage());
    process.exitCode = 1;
    return;
  }
  const { status } = spawnSync(process.execPath, [setUpScript], { stdio: ["ignore", process.stderr, "inherit"] });
  if (status === 0) await import("../dist/bundle/maceken.js");
  else process.exitCode = status ?? 1;
}

function notBuiltMessage() {
  return [`maceken is not built: ${root} has no dist/bundle/maceken.js.`, ...causeAndRemedy()].join("\n");
}

function causeAndRemedy() {
  // npm, pnpm and Yarn 4 pack a repository before they install it, which leaves out the sources.
  if (!existsSync(buildScript))
    return [
      "It was packed without its build, as happens in an installation from git with scripts turned off.",
      "Remove the package, and install it again without --ignore-scripts or the setting of that name.",
      tarballRemedy,
    ];
  if (!isInstalled) return ["Run `npm ci` in that folder."];
  const path = relative(process.cwd(), buildScript).replaceAll("\\", "/");
  return [
    "It was installed from git by a package manager that did not build it. To build it, run:",
    "  with Bun:   bun pm trust maceken",
    `  otherwise:  node ${/^[\w./-]+$/.test(path) ? path : `"${path}"`}`,
    'Make the second command your project\'s "postinstall" script, so that each installation runs it.',
    tarballRemedy,
  ];
}
