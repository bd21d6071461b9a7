/**
 * What a user gets: the tarball, installed by npm into a temporary project outside this repository. Every node that a
 * benchmark measures runs there, from a copy of its program.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, cpSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { packInto, repository } from "../../test/lib/consumer-project.ts";
import { Started, spawnPiped } from "../../test/lib/started.ts";
import { temporaryFolder } from "./harness.ts";
import { packCommit } from "./pack-commit.ts";

/** Names the installation of this tree, so that child processes do not install it again. */
const folderVariable = "MACEKEN_BENCH_INSTALLATION";
const copiedFolders = ["bench", "examples", "test/lib"];

const running = new Set<ChildProcess>();
// These processes must end before another listener removes their folders.
process.prependListener("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export class Installation {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** The file that `npx maceken` runs. */
  get command(): string {
    return join(this.folder, "node_modules/.bin/maceken");
  }

  /** The options for spawning a process here. Users do not have the variable of the test runner. */
  spawnOptions(variables: NodeJS.ProcessEnv = {}): { cwd: string; env: NodeJS.ProcessEnv } {
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...variables };
    return { cwd: this.folder, env };
  }

  /** Runs Node with these arguments, until this process ends at the latest. */
  startNode(
    args: readonly string[],
    { cwd = this.folder, env = {} }: { cwd?: string; env?: NodeJS.ProcessEnv } = {},
  ): Started {
    const child = spawnPiped([process.execPath, ...args], { ...this.spawnOptions(env), cwd });
    running.add(child);
    child.once("close", () => running.delete(child));
    return new Started(child, 20_000);
  }

  /** The path of the copy of a file of this repository. */
  copyOf(file: URL | string): string {
    return join(this.folder, relative(repository, fileURLToPath(file)));
  }

  /** Installs more packages, in the versions of this repository. */
  add(names: readonly string[]): void {
    const specs = names.map((name) => `${name}@${installedVersion(name)}`);
    if (specs.length > 0) npmInstall(this.folder, specs);
  }
}

/** This tree as it was built last. The first call installs it. */
export function ownInstallation(): Installation {
  process.env[folderVariable] ??= install().folder;
  return new Installation(process.env[folderVariable]);
}

export interface InstalledPair {
  readonly hash: string;
  readonly old: Installation;
  readonly new: Installation;
}

/** Installs a commit and this tree. The commit must be 0.9.0 or later. */
export async function installPair(commit: string): Promise<InstalledPair> {
  const { hash, tarball } = await packCommit(commit, (step) => console.error(`${commit}: ${step}`));
  const pair = { hash, old: install(tarball), new: install() };
  for (const name of copiedFolders) addDefaults(join(pair.old.folder, name));
  return pair;
}

/**
 * For a benchmark that has a node in its own process. In the repository, this runs the module's copy with the same
 * arguments and exits. In the copy, it returns. The copy has another working directory, so `args` must repeat the
 * options that are paths, as absolute ones.
 */
export async function continueInInstallation(
  module: string,
  { packages = [], args = [] }: { readonly packages?: readonly string[]; readonly args?: readonly string[] } = {},
): Promise<void> {
  const installation = ownInstallation();
  const copy = installation.copyOf(module);
  const signals = ["SIGINT", "SIGTERM"] as const;
  if (copy === fileURLToPath(module)) {
    for (const signal of signals) process.once(signal, () => process.exit(130));
    return;
  }
  installation.add(packages);
  const command = ["--import", "maceken/register", copy, ...process.argv.slice(2), ...args];
  const child = spawn(process.execPath, command, { ...installation.spawnOptions(), stdio: "inherit" });
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  const [code] = await once(child, "exit");
  process.exit(code ?? 1);
}

export function ownVersion(): string {
  return JSON.parse(readFileSync(new URL(import.meta.resolve("maceken/package.json")), "utf8")).version;
}

function installedVersion(name: string): string {
  return JSON.parse(readFileSync(join(repository, "node_modules", name, "package.json"), "utf8")).version;
}

function install(tarball?: string): Installation {
  const [folder] = temporaryFolder(realpathSync(tmpdir()));
  // PostgreSQL may run as another user, who must be able to enter its working directory.
  chmodSync(folder, 0o755);
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "benchmarks", private: true, type: "module" }));
  npmInstall(folder, [tarball ?? packInto(folder).file, `pg@${installedVersion("pg")}`]);
  const filter = (path: string): boolean => !/^(?:\.|node_modules$)/.test(basename(path));
  for (const name of copiedFolders) cpSync(join(repository, name), join(folder, name), { recursive: true, filter });
  return new Installation(folder);
}

function npmInstall(folder: string, specs: readonly string[]): void {
  const flags = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"];
  execFileSync("npm", ["install", ...flags, "--loglevel=error", ...specs], { cwd: folder });
}

/** Without this setting, 0.9.0 would run the programs with fewer safeguards than this tree. Later versions ignore it. */
function addDefaults(folder: string): void {
  for (const name of readdirSync(folder, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts")) continue;
    const source = readFileSync(join(folder, name), "utf8");
    writeFileSync(join(folder, name), source.replace(/\bapp\(\{(?=\s*version\b)/g, '$& defaults: "0.9",'));
  }
}
