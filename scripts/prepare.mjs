// Builds dist/ after an installation, as the script `postprepare`. (With a script `prepare`, npm would warn everybody who
// installs the tarball.) In a clone it builds with the development dependencies, and does nothing without them. Bun and Yarn 1
// put a repository into a project's node_modules as it is, without these dependencies. Such a copy is built in a temporary
// folder, with the versions of package-lock.json. Projects name this file in their scripts, so its path must stay.
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const dist = join(root, "dist");
const sources = [
  ".npmrc",
  "package.json",
  "package-lock.json",
  "tsconfig.json",
  "tsconfig.page.json",
  "scripts",
  "src",
];

if (basename(dirname(root)) === "node_modules") {
  if (!existsSync(join(dist, "bundle/maceken.js"))) buildInTemporaryFolder();
} else if (existsSync(join(root, "node_modules/typescript"))) await import("./build.mjs");

function buildInTemporaryFolder() {
  console.log("Building maceken from its sources. This takes a minute or two.");
  const folder = mkdtempSync(join(tmpdir(), "maceken-build-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  for (const name of sources.filter((each) => existsSync(join(root, each))))
    copyTree(join(root, name), join(folder, name));
  // The options override settings of the project's installation, which arrive here in the environment.
  run("npm ci --include=dev --include=optional --ignore-scripts --prefer-offline --loglevel=error", folder);
  run("node scripts/build.mjs", folder);
  // An interrupted copy must not look like a finished build.
  const partial = join(root, "dist.partial");
  for (const leftover of [partial, dist]) rmSync(leftover, { recursive: true, force: true });
  copyTree(join(folder, "dist"), partial);
  renameSync(partial, dist);
}

/** Ends this process if the command fails. It runs in a shell, because npm is a batch file on Windows. */
function run(command, cwd) {
  const { status } = spawnSync(command, { cwd, shell: true, stdio: ["ignore", "inherit", "inherit"] });
  if (status === 0) return;
  console.error(`maceken was not built, because this command failed: ${command}`);
  console.error("The build needs Node.js, npm and access to a registry. Fix the error above, and try again.");
  console.error("Or run `npm pack` in a clone of MaceKen, and install that tarball.");
  process.exit(1);
}

/** Some versions of Node for Windows crash in `cpSync` if a path has an accent. */
function copyTree(from, to) {
  if (!statSync(from).isDirectory()) return copyFileSync(from, to);
  mkdirSync(to);
  for (const name of readdirSync(from)) copyTree(join(from, name), join(to, name));
}
