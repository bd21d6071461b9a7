/** A project that the packed `maceken new --with product` has made, with links to this tree's packages in place of an installation. */
import { execFileSync } from "node:child_process";
import { renameSync } from "node:fs";
import { join } from "node:path";
import { installedProject, packInto } from "../lib/consumer-project.ts";

/** Returns the project's folder, which is below `root`. */
export function productProject(root: string): string {
  installedProject(root, packInto(root), ["@types", "esbuild", "react", "react-dom", "typescript", "zod"]);
  const command = ["node_modules/maceken/bin/maceken.js", "new", "lending", "--with", "product"];
  execFileSync(process.execPath, command, { cwd: root });
  renameSync(join(root, "node_modules"), join(root, "lending/node_modules"));
  return join(root, "lending");
}

/** Without the variables by which the test runner would reach into the project's processes. */
export const userEnvironment: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_OPTIONS: undefined,
  NODE_TEST_CONTEXT: undefined,
  MAIL_URL: undefined,
};
