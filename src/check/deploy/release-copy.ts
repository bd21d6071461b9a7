/**
 * Copies an earlier release of the project, from git or from a folder, into a temporary folder in which it can be loaded
 * with the installed packages. Writes nothing into the project or its repository, and loads nothing.
 */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, isAbsolute, join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { nearestPackage } from "../../compile/text/class-path.ts";
import { isDependency } from "../../compile/text/module-format.ts";

const lockFiles = ["package-lock.json", "npm-shrinkwrap.json", "yarn.lock", "pnpm-lock.yaml", "bun.lock", "bun.lockb"];

/** These settings keep git from writing into the repository, running its hooks, or leaving files out. */
const gitSettings = ["core.splitIndex", "core.fsmonitor", "core.sparseCheckout", "core.hooksPath"].flatMap((name) => [
  "-c",
  `${name}=false`,
]);

let allCopies: string | undefined;

function temporaryFolder(): string {
  const folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "maceken-release-")));
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export class ReleaseCopy {
  /** The hash of the commit, or the real path of the folder. */
  readonly id: string;
  /** The folder of the copy. The next field is the folder of the present project that corresponds to it. */
  readonly folder: string;
  readonly root: string;
  /** The files of the copy that were taken from the present project, because the release lacks them. */
  readonly borrowed = new Set<string>();
  /** The files that the release itself has. */
  readonly files: readonly string[];
  readonly changedLockFiles: readonly string[];
  readonly #release: string;

  /** `entries`: the real paths of the present world or apps. The copy is removed when the process ends. Errors: MK_USAGE. */
  constructor(release: string, entries: readonly string[]) {
    this.#release = release;
    allCopies ??= temporaryFolder();
    const temporary = fs.mkdtempSync(join(allCopies, "copy-"));
    this.folder = join(temporary, "release");
    fs.mkdirSync(this.folder);
    const files = entries.flatMap((entry) => [...programFiles(entry)]).filter((file) => fs.existsSync(file));
    const isFolder = fs.statSync(release, { throwIfNoEntry: false })?.isDirectory() === true;
    [this.id, this.root] = isFolder
      ? copyFolder(release, entries[0]!, files, this.folder)
      : checkOut(release, dirname(entries[0]!), this.folder);

    this.files = fs
      .readdirSync(this.folder, { recursive: true, withFileTypes: true })
      .flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : []));

    // The release lacks new files, and those that are not committed, such as the build of a package.
    for (const file of files.filter((each) => isWithin(this.root, each) && !fs.existsSync(this.pathOf(each)))) {
      fs.cpSync(file, this.pathOf(file));
      this.borrowed.add(this.pathOf(file));
    }
    const folders = [...new Set(files.flatMap(foldersAbove))];
    const own = folders.filter((folder) => isWithin(this.root, folder));
    this.changedLockFiles = own
      .flatMap((folder) => lockFiles.map((name) => join(folder, name)))
      .filter((file) => contentOf(file) !== contentOf(this.pathOf(file)));
    this.#linkPackages(own);
    const outer = foldersAbove(this.root).find((folder) => fs.existsSync(join(folder, "node_modules")));
    if (outer !== undefined) link(join(outer, "node_modules"), join(temporary, "node_modules"));
  }

  /** The path in the copy for a path of the present project. */
  pathOf(present: string): string {
    return join(this.folder, relative(this.root, present));
  }

  lacks(present: string): boolean {
    return this.borrowed.has(this.pathOf(present)) || !isWithin(this.root, present);
  }

  /** Names the files of the copy in a text by their release, and not by their temporary folder. */
  withoutFolder(text: string): string {
    const paths = [pathToFileURL(this.folder).href, relative(".", this.folder), this.folder];
    return paths.reduce((each, path) => each.replaceAll(`${path}/`, () => `${this.#release}:`), text);
  }

  /** Links the installed packages into the copy. The link to a package of the same monorepo leads to its copy. */
  #linkPackages(folders: readonly string[]): void {
    const manifests = [...this.files, ...this.borrowed]
      .map((file) => relative(this.folder, file))
      .filter((path) => basename(path) === "package.json" && !isDependency(`/${path}`));
    const packages = manifests.map((path) => dirname(join(this.root, path)));
    for (const folder of new Set([...folders, ...packages]))
      for (const installed of packagesIn(join(folder, "node_modules"))) {
        const real = fs.realpathSync(installed);
        link(
          packages.includes(real) && basename(installed) !== "maceken" ? this.pathOf(real) : real,
          this.pathOf(installed),
        );
      }
    // A package that the monorepo no longer has is not installed.
    for (const folder of packages.filter((each) => !fs.existsSync(join(each, "package.json")))) {
      const name = nearestPackage(this.pathOf(folder))?.name;
      if (name !== undefined && /^(?:@[\w.-]+\/)?\w[\w.-]*$/.test(name))
        link(this.pathOf(folder), join(this.folder, "node_modules", name));
    }
  }
}

export function isWithin(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return !/^\.\.(?:[\\/]|$)/.test(way) && !isAbsolute(way);
}

/** The nearest folder is the first. */
function foldersAbove(path: string): string[] {
  return dirname(path) === path ? [] : [dirname(path), ...foldersAbove(dirname(path))];
}

function contentOf(file: string): string | undefined {
  return fs.existsSync(file) ? fs.readFileSync(file, "latin1") : undefined;
}

function packagesIn(folder: string): string[] {
  const names = fs.existsSync(folder) ? fs.readdirSync(folder).filter((name) => !name.startsWith(".")) : [];
  return names
    .flatMap((name) => (name.startsWith("@") ? packagesIn(join(folder, name)) : [join(folder, name)]))
    .filter((path) => fs.existsSync(path));
}

function link(target: string, path: string): void {
  if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) return;
  fs.mkdirSync(dirname(path), { recursive: true });
  fs.symlinkSync(target, path, "junction");
}

/** The folder stands for that folder above `entry` of whose `files` it has the most. Returns the real paths of both. */
function copyFolder(given: string, entry: string, files: readonly string[], to: string): [id: string, root: string] {
  const folder = fs.realpathSync(given);
  const countIn = (root: string): number =>
    files.filter((file) => isWithin(root, file) && fs.existsSync(join(folder, relative(root, file)))).length;
  const root = foldersAbove(entry).reduce((best, each) => (countIn(each) > countIn(best) ? each : best));
  if (countIn(root) === 0)
    throw new MaceKenError(
      "MK_USAGE",
      `the folder ${given} has neither ${basename(entry)} nor a module that it imports`,
      {
        remedy:
          "Name the top folder of the release that is running. To name a git revision of the same name, append ^0.",
      },
    );
  const isWanted = (path: string): boolean => {
    if (path === folder) return true;
    if (["node_modules", ".git"].includes(basename(path)) || path === allCopies) return false;
    const found = fs.lstatSync(path);
    return found.isFile() || found.isDirectory() || found.isSymbolicLink();
  };
  fs.cpSync(folder, to, { recursive: true, verbatimSymlinks: true, filter: isWanted });
  return [folder, root];
}

/** Uses an index of its own, beside `to`. Returns the commit's hash and the top folder of the working tree. */
function checkOut(revision: string, inside: string, to: string): [id: string, root: string] {
  const env = { ...process.env, GIT_INDEX_FILE: `${to}.index`, GIT_NO_LAZY_FETCH: "1", GIT_LFS_SKIP_SMUDGE: "1" };
  const git = (cwd: string, args: readonly string[], problem: string, remedy: string): string => {
    try {
      return execFileSync("git", [...gitSettings, ...args], { cwd, env, encoding: "utf8", stdio: "pipe" }).trim();
    } catch (error) {
      const said = String((error as { stderr?: unknown }).stderr ?? messageOf(error)).split("\n", 1)[0]!;
      throw new MaceKenError("MK_USAGE", said === "" ? problem : `${problem}: ${said}`, { remedy, cause: error });
    }
  };
  const ask = (option: string): string =>
    git(
      inside,
      ["rev-parse", option],
      `${revision} is no folder, and git fails`,
      "Name a folder with the release that is running.",
    );
  const root = fs.realpathSync(ask("--show-toplevel"));
  const isShallow = ask("--is-shallow-repository") === "true";
  const commit = git(
    root,
    ["rev-parse", "--verify", "--quiet", "--end-of-options", `${revision}^{commit}`],
    `${revision} is neither a folder nor a commit of this ${isShallow ? "shallow clone" : "repository"}`,
    isShallow
      ? "Fetch it first, as with `git fetch --unshallow --tags`. In GitHub Actions, give actions/checkout `fetch-depth: 0`."
      : "Name the commit, tag or branch that is running. `git fetch --tags` gets those that are missing.",
  );
  const remedy = `Check it out with \`git worktree add DIR ${revision}\`, and name that folder.`;
  for (const args of [
    ["read-tree", commit],
    ["checkout-index", "--all", `--prefix=${to}/`],
  ])
    git(root, args, `the files of ${revision} cannot be read`, remedy);
  return [commit, root];
}
