/** Refuses a Better Auth that does not fit. A range in `peerDependencies` would also refuse projects that never load the adapter. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { MaceKenError } from "maceken";

/**
 * The oldest version whose source was compared with the adapter. Early ones of 1.7 expect a transaction's callback to run only
 * once, and would run the `after` hooks of tries that were undone.
 */
const oldest = "1.7.25";

/** Errors: MK_PACKAGE_MISSING. */
export function requireSupportedVersion(): void {
  const version = installedVersion();
  if (version === undefined) return;
  if (version.startsWith("1.") && version.localeCompare(oldest, "en", { numeric: true }) >= 0) return;
  const message = `maceken/better-auth needs better-auth ${oldest} or a later 1.x, but ${version} is installed`;
  throw new MaceKenError("MK_PACKAGE_MISSING", message, { remedy: "Run: npm install better-auth@1" });
}

/** Returns undefined in a bundle that runs without `node_modules`. The package does not export its package.json. */
function installedVersion(): string | undefined {
  try {
    const entry = createRequire(import.meta.url).resolve("better-auth");
    return JSON.parse(readFileSync(join(entry, "../../package.json"), "utf8")).version;
  } catch {
    return undefined;
  }
}
