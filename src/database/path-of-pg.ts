/** Finds the package `pg`, an optional peer dependency. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { MaceKenError } from "../base/error.ts";

/** Errors: MK_PACKAGE_MISSING. */
export function pathOfPg(): string {
  const require = createRequire(import.meta.url);
  let path: string;
  try {
    path = require.resolve("pg");
  } catch (error) {
    throw new MaceKenError("MK_PACKAGE_MISSING", "a log in PostgreSQL needs the package pg, which is not installed", {
      remedy: "npm install pg",
      cause: error,
    });
  }
  // Earlier versions of `pg` hang when they connect on Node 14 and later.
  const version = versionBeside(path, require);
  if (!/^(?:[0-7]\.|8\.0\.[0-2]$)/.test(version)) return path;
  throw new MaceKenError(
    "MK_PACKAGE_MISSING",
    `a log in PostgreSQL needs pg 8.0.3 or later, and ${version} is installed`,
    {
      remedy: "npm install pg@8",
    },
  );
}

/** Returns the version of `pg`, or an empty string if the package is laid out differently. */
function versionBeside(path: string, require: NodeJS.Require): string {
  try {
    const { name, version } = require(join(path, "../../package.json")) as Record<string, string>;
    return name === "pg" ? version! : "";
  } catch {
    return "";
  }
}
