// What the files of the test runner share: the repository's folder, git, and the way to refuse a command.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));

/** Returns the paths that a git command lists. */
export function pathsFromGit(command, ...args) {
  const options = { cwd: root, encoding: "utf8", maxBuffer: 2 ** 28 };
  const { status, stdout, stderr, error } = spawnSync("git", [command, "-z", ...args], options);
  if (status !== 0) fail(`git ${command} ${args.join(" ")} failed: ${error?.message ?? stderr.split("\n")[0]}`);
  return stdout.split("\0").filter((path) => path !== "");
}

export function fail(why) {
  console.error(why);
  process.exit(2);
}
