// Builds the site, after installing what it needs, unless that is there already.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

/** What a lock file says: npm leaves one in node_modules, too. */
function packagesIn(lock) {
  const file = new URL(lock, import.meta.url);
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")).packages : {};
}

const installed = packagesIn("node_modules/.package-lock.json");
const isInstalled = Object.entries(packagesIn("package-lock.json")).every(
  // Optional packages are native code, of which only this platform's is installed.
  ([path, { version, optional }]) => path === "" || optional || installed[path]?.version === version,
);
if (!isInstalled) {
  const { status } = spawnSync("npm", ["ci"], { cwd: fileURLToPath(new URL(".", import.meta.url)), stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}
await import("./build.mjs");
