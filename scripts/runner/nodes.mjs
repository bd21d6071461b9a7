// `npm test -- --node VERSIONS`: runs the tests on several major versions of Node, one after the other. A version that is not on this
// machine is installed from conda-forge with micromamba, into node_modules/.cache.
import { spawnSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fail, root } from "./repository.mjs";

export const supportedNodes = ["20", "22", "24", "26"];

/** Runs test.mjs with these arguments on each version in `list`, and returns the exit code. */
export function runOnNodes(list, testArgs) {
  if (!/^(?:all|\d+(,\d+)*)$/.test(list)) fail("--node takes major versions of Node, such as 24 or 22,26, or all");
  const versions = list === "all" ? supportedNodes : list.split(",");
  // All versions are found first, so that a missing one is reported at once.
  const programs = new Map(versions.map((version) => [version, findNode(version)]));
  const failed = [];
  for (const [version, program] of programs) {
    console.log(`\n== Node ${version}: ${program}`);
    // Tests also start `node` and `npm` by name.
    const env = { ...process.env, PATH: dirname(program) + delimiter + process.env.PATH };
    const { status, signal } = spawnSync(program, ["scripts/test.mjs", ...testArgs], {
      cwd: root,
      env,
      stdio: "inherit",
    });
    if (signal === "SIGINT") process.exit(130);
    if (status !== 0) failed.push(version);
  }
  console.log("");
  for (const version of programs.keys())
    console.log(`Node ${version}: ${failed.includes(version) ? "FAILED" : "passed"}`);
  return failed.length === 0 ? 0 : 1;
}

/** Returns the path of a Node with this major version. */
function findNode(version) {
  const variable = `MACEKEN_NODE_${version}`;
  const given = process.env[variable];
  if (given !== undefined) {
    if (majorVersionOf(given) !== version) fail(`$${variable} is ${given}, which does not run as Node ${version}`);
    return given;
  }
  if (majorVersionOf(process.execPath) === version) return process.execPath;
  const prefix = join(root, "node_modules/.cache", `node-${version}`);
  const program = join(prefix, "bin/node");
  if (existsSync(program) && majorVersionOf(program) === version) return program;
  rmSync(prefix, { recursive: true, force: true });
  console.log(`installing Node ${version} from conda-forge`);
  const args = ["create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", `nodejs=${version}`];
  const { error } = spawnSync("micromamba", args, { stdio: ["ignore", "inherit", "inherit"] });
  if (majorVersionOf(program) === version) return program;
  const cause = error?.code === "ENOENT" ? "micromamba is not on the PATH" : "micromamba could not install it";
  fail(
    `Node ${version} is needed, and ${cause}.\nInstall micromamba, or install Node ${version} in any way and set ${variable} to the path of its \`node\`.`,
  );
}

/** Undefined if the program does not run. */
function majorVersionOf(program) {
  const { stdout } = spawnSync(program, ["--version"], { encoding: "utf8" });
  return /^v(\d+)\./.exec(stdout ?? "")?.[1];
}
