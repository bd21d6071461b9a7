// Installs the dependencies and builds dist/, if either is missing or outdated, and says so on standard error. `npm run dev`,
// `npm test`, `npm pack` and run.mjs begin with it, so each works as the first command in a clone. Until the installation, it can import no package.
// The arguments are those of build.mjs.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { waitForLock } from "./lock-file.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
// The options override settings such as NODE_ENV=production, and those that `npm pack --dry-run` passes on.
// No dependency needs its scripts, and the build follows below.
const installCommand = "npm ci --include=dev --include=optional --ignore-scripts --no-dry-run --loglevel=error";

const { engines } = readJson("package.json");
if (Number.parseInt(process.versions.node, 10) < Number(/\d+/.exec(engines.node)[0]))
  fail(`MaceKen needs Node ${engines.node}, and this is ${process.version}.`);
// The lock is not in node_modules, which `npm ci` empties.
await waitForLock(join(root, "build/set-up.lock"), "another command that installs or builds");
const reason = reasonToInstall();
if (reason !== undefined) install(reason);
await import("./build.mjs");

/** Returns undefined if node_modules has what package-lock.json names. */
function reasonToInstall() {
  // npm writes this list of the installed packages last, so an interrupted installation has none.
  const list = "node_modules/.package-lock.json";
  if (!existsSync(join(root, list))) return "they are missing";
  const installed = readJson(list).packages;
  for (const [path, { version, optional }] of Object.entries(readJson("package-lock.json").packages)) {
    const isForAnotherPlatform = optional === true && installed[path] === undefined;
    if (path === "" || isForAnotherPlatform) continue;
    if (installed[path]?.version !== version || !existsSync(join(root, path)))
      return `${path} is missing, or is not version ${version}`;
  }
  return undefined;
}

function install(reason) {
  console.error(`Installing the dependencies with npm ci, because ${reason}.`);
  // It runs in a shell, because npm is a batch file on Windows.
  const { status } = spawnSync(installCommand, {
    cwd: root,
    shell: true,
    stdio: ["ignore", process.stderr, "inherit"],
  });
  if (status === 0) return;
  console.error(`The dependencies were not installed, because this command failed: ${installCommand}`);
  fail("It needs access to a registry. Fix the error above, and run your command again.");
}

function readJson(path) {
  return JSON.parse(readFileSync(join(root, path), "utf8"));
}

function fail(why) {
  console.error(why);
  process.exit(1);
}
