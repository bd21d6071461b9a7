// Part of the build: runs tsc on what has changed in src/ since the last build. It runs twice. One run only strips the types of the
// changed files, which needs no other file (`isolatedModules`) and so takes a moment. The other checks the types and writes the
// declarations. Both keep their records in dist/, so removing that folder removes them too.
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export class IncrementalCompiler {
  #root;
  #settings;
  /** The version of each source file when it was last emitted, by its path below src/. */
  #emitted;
  isFromScratch;

  /** Nothing is reused from a build with other `settings`. */
  constructor(root, settings, fromScratch) {
    this.#root = root;
    this.#settings = settings;
    const last = fromScratch ? undefined : readRecord(this.#inDist(".emitted.json"));
    this.isFromScratch = last?.settings !== settings;
    this.#emitted = this.isFromScratch ? {} : last.emitted;
    if (this.isFromScratch)
      for (const name of [".emitted.json", ".tsbuildinfo"]) rmSync(this.#inDist(name), { force: true });
  }

  /** Returns whether the types are correct. Errors are printed. */
  async checkAndDeclare() {
    const incremental = ["--incremental", "--tsBuildInfoFile", this.#inDist(".tsbuildinfo")];
    return await this.#tsc(["-p", "tsconfig.json", "--emitDeclarationOnly", ...incremental], "inherit");
  }

  /**
   * Writes the JavaScript and the source maps of the changed files, and calls `rewrite` with their paths below src/. A file also counts
   * as changed when `extraInput` returns another text for it than the last time.
   */
  async emitChanged({ extraInput, rewrite }) {
    const hashes = new Map(this.#sources().map((name) => [name, hashOf(join(this.#root, "src", name))]));
    // The output's time is included, so that an output which was removed or overwritten is emitted again.
    const versionOf = (name) => {
      const output = statSync(this.#inDist(name.replace(/\.ts$/, ".js")), { throwIfNoEntry: false });
      return `${hashes.get(name)} ${extraInput(name)} ${output?.mtimeMs}`;
    };
    const changed = [...hashes.keys()].filter((name) => this.#emitted[name] !== versionOf(name));
    if (changed.length > 0) await this.#emit(changed);
    await rewrite(changed);
    const emitted = Object.fromEntries([...hashes.keys()].map((name) => [name, versionOf(name)]));
    writeFileSync(this.#inDist(".emitted.json"), JSON.stringify({ settings: this.#settings, emitted }));
  }

  async #emit(names) {
    const project = this.#inDist(".emit.tsconfig.json");
    const compilerOptions = { noCheck: true, noResolve: true, declaration: false, lib: ["es5"], types: [] };
    const files = names.map((name) => `../src/${name}`);
    writeFileSync(project, JSON.stringify({ extends: "../tsconfig.json", compilerOptions, include: [], files }));
    // The type check prints the same errors.
    if (!(await this.#tsc(["-p", project], "ignore"))) throw new Error(`tsc -p ${project} failed`);
  }

  /** The files that tsconfig.json includes, by their paths below src/. */
  #sources() {
    const { exclude } = JSON.parse(readFileSync(join(this.#root, "tsconfig.json"), "utf8"));
    return readdirSync(join(this.#root, "src"), { recursive: true })
      .map((name) => name.replaceAll("\\", "/"))
      .filter((name) => name.endsWith(".ts") && !/\.d\.ts$|(?:^|\/)\./.test(name))
      .filter((name) => !exclude.some((path) => `src/${name}/`.startsWith(`${path}/`)));
  }

  async #tsc(args, stdio) {
    const tsc = join(this.#root, "node_modules/typescript/bin/tsc");
    const [code] = await once(spawn(process.execPath, [tsc, ...args], { cwd: this.#root, stdio }), "exit");
    return code === 0;
  }

  #inDist(name) {
    return join(this.#root, "dist", name);
  }
}

/** Returns undefined if the record is missing, or was cut short when a build was killed. */
function readRecord(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch {
    return undefined;
  }
}

function hashOf(file) {
  return createHash("sha256").update(readFileSync(file)).digest("base64");
}
