/** The tarball of another commit. It is kept in a folder that Git ignores, until another commit is asked for. */
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { pack, repository } from "../../test/lib/consumer-project.ts";

export interface PackedCommit {
  readonly hash: string;
  readonly tarball: string;
}

export async function packCommit(
  commit: string,
  progress: (what: string) => void,
  root = repository,
): Promise<PackedCommit> {
  const hash = await run(root, "git", "rev-parse", "--verify", `${commit}^{commit}`).then(
    (printed) => printed.trim(),
    () => Promise.reject(new Error(`this repository has no commit ${commit}`)),
  );
  const folder = join(root, ".maceken-against");
  const tarball = join(folder, `${hash}.tgz`);
  if (!existsSync(tarball)) {
    rmSync(folder, { recursive: true, force: true });
    await build(root, hash, tarball, progress);
  }
  return { hash, tarball };
}

async function build(root: string, hash: string, tarball: string, progress: (what: string) => void): Promise<void> {
  const unfinished = `${tarball}.unfinished`;
  mkdirSync(unfinished, { recursive: true });
  const clean = (): void => rmSync(unfinished, { recursive: true, force: true, maxRetries: 3 });
  process.once("exit", clean);
  try {
    progress("sources");
    const archive = join(unfinished, "sources.tar");
    await run(root, "git", "archive", "--format=tar", `--output=${archive}`, hash);
    await run(unfinished, "tar", "-xf", archive);
    rmSync(archive);
    progress("dependencies");
    if (packagesOf(unfinished) === packagesOf(root))
      symlinkSync(join(root, "node_modules"), join(unfinished, "node_modules"), "dir");
    else await run(unfinished, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund");
    progress("build");
    await run(unfinished, "npm", "run", "build", "--silent");
    renameSync(pack(unfinished, unfinished).file, tarball);
  } finally {
    clean();
    process.removeListener("exit", clean);
  }
}

/** What `npm ci` would install there. What the package says of itself is no part of it. */
function packagesOf(directory: string): string {
  const { packages } = JSON.parse(readFileSync(join(directory, "package-lock.json"), "utf8")) as {
    packages: Record<string, unknown>;
  };
  return JSON.stringify({ ...packages, "": null });
}

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill();
});

/** Returns what it printed; throws with it when it fails. */
function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  // `npm run --silent` would silence the errors of the npm below it as well.
  const env = { ...process.env, npm_config_loglevel: "error" };
  const child = spawn(program, args, { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  running.add(child);
  let printed = "";
  let errors = "";
  child.stdout.on("data", (text: Buffer) => (printed += String(text)));
  child.stderr.on("data", (text: Buffer) => (errors += String(text)));
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => {
      running.delete(child);
      if (code === 0) resolve(printed);
      else reject(new Error(`${program} ${args.join(" ")} failed\n${errors}${printed}`));
    });
  });
}
