/**
 * Another version of the product beside this one: a commit, built in a folder of its own, with the measuring programs of this tree.
 * Git ignores the folder. What was built is kept for the next call with the same commit; another commit replaces it.
 */
import { spawn, type ChildProcess } from "node:child_process";
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const repository = fileURLToPath(new URL("../..", import.meta.url));
/** What is left of the sources when they are built. */
const product = ["package.json", "package-lock.json", "dist", "node_modules"];
/** What the nodes of the benchmark run beside it. */
const programs = ["bench/lib", "bench/nodes"];

export interface BuiltCommit {
  readonly hash: string;
  /** Its root, with a slash at the end. */
  readonly tree: URL;
}

export async function buildCommit(
  commit: string,
  progress: (what: string) => void,
  root = repository,
): Promise<BuiltCommit> {
  const hash = await run(root, "git", "rev-parse", "--verify", `${commit}^{commit}`).then(
    (printed) => printed.trim(),
    () => Promise.reject(new Error(`this repository has no commit ${commit}`)),
  );
  const folder = join(root, ".maceken-against");
  const tree = join(folder, hash);
  if (!isUsable(tree, root)) {
    rmSync(folder, { recursive: true, force: true });
    await build(root, hash, tree, progress);
  }
  for (const each of programs) {
    rmSync(join(tree, each), { recursive: true, force: true });
    cpSync(join(root, each), join(tree, each), { recursive: true });
  }
  // These programs find the product by this tree's names.
  const manifest = { ...manifestOf(tree), imports: manifestOf(root)["imports"] };
  writeFileSync(join(tree, "package.json"), JSON.stringify(manifest));
  return { hash, tree: pathToFileURL(`${tree}/`) };
}

function manifestOf(tree: string): Record<string, unknown> {
  return JSON.parse(readFileSync(join(tree, "package.json"), "utf8")) as Record<string, unknown>;
}

/** One that shares this tree's packages is of no use after these have changed. */
function isUsable(tree: string, root: string): boolean {
  if (!existsSync(tree)) return false;
  return !lstatSync(join(tree, "node_modules")).isSymbolicLink() || packagesOf(tree) === packagesOf(root);
}

async function build(root: string, hash: string, tree: string, progress: (what: string) => void): Promise<void> {
  const unfinished = `${tree}.unfinished`;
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
    for (const name of readdirSync(unfinished))
      if (!product.includes(name)) rmSync(join(unfinished, name), { recursive: true });
    renameSync(unfinished, tree);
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
