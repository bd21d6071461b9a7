/**
 * The package managers that users have, from their makers' npm packages. They are installed outside of this tree, beside the tools
 * of `npm run campaign -- matrix`. Each uses the registry that npm is set to, and sends no telemetry.
 */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { matrixFolder } from "../builds/matrix-packages.ts";
import { removeDirectory, writeFiles } from "../lib/consumer-project.ts";

export interface PackageManager {
  readonly title: string;
  /** The name and major version of its npm package. */
  readonly source: string;
  readonly command: string;
  /** The files that every project of this manager has, beside package.json. */
  readonly projectFiles?: Readonly<Record<string, string>>;
  /** Yarn 1 and Yarn 4 refuse each other's variables. */
  variables?(registry: string, cache: string): Record<string, string>;
}

export const managers = {
  npm10: { title: "npm 10", source: "npm@10", command: "npm" },
  npm11: { title: "npm 11", source: "npm@11", command: "npm" },
  npm12: { title: "npm 12", source: "npm@12", command: "npm" },
  pnpm: {
    title: "pnpm 12",
    source: "pnpm@12",
    command: "pnpm",
    variables: (registry, cache) => ({
      pnpm_config_registry: registry,
      pnpm_config_update_notifier: "false",
      pnpm_config_store_dir: join(cache, "store"),
      pnpm_config_cache_dir: join(cache, "metadata"),
      pnpm_config_state_dir: join(cache, "state"),
    }),
  },
  yarn1: {
    title: "Yarn 1",
    source: "yarn@1",
    command: "yarn",
    variables: (registry, cache) => ({
      YARN_REGISTRY: registry,
      YARN_DISABLE_SELF_UPDATE_CHECK: "true",
      YARN_CACHE_FOLDER: cache,
    }),
  },
  yarn4: {
    title: "Yarn 4",
    source: "@yarnpkg/cli-dist@4",
    command: "yarn",
    projectFiles: { "yarn.lock": "" },
    variables: (registry, cache) => ({
      YARN_NPM_REGISTRY_SERVER: registry,
      YARN_ENABLE_TELEMETRY: "0",
      YARN_GLOBAL_FOLDER: cache,
    }),
  },
  bun: {
    title: "Bun 1",
    source: "bun@1",
    command: "bun",
    variables: (_, cache) => ({ BUN_INSTALL_CACHE_DIR: cache }),
  },
} satisfies Record<string, PackageManager>;

/** Installs the manager unless an earlier run has, and returns the folder of its command. */
function install({ source }: PackageManager): string {
  const folder = join(matrixFolder, "managers", source.replace(/\W+/g, "-"));
  const mark = join(folder, "installed");
  if (!existsSync(mark)) {
    removeDirectory(folder);
    // The scripts of pnpm and Bun put the program for this platform in place.
    writeFiles(folder, { "package.json": JSON.stringify({ private: true, allowScripts: { pnpm: true, bun: true } }) });
    execFileSync("npm", ["install", source, "--no-audit", "--no-fund", "--loglevel=error"], {
      cwd: folder,
      stdio: ["ignore", "ignore", "inherit"],
    });
    writeFileSync(mark, "");
  }
  return join(folder, "node_modules/.bin");
}

export interface Outcome {
  readonly succeeded: boolean;
  /** Its stdout and stderr. */
  readonly output: string;
}

/** A project without dependencies, and a terminal in its folder that has the package manager. */
export class Project {
  readonly folder: string;
  readonly #command: string;
  readonly #env: NodeJS.ProcessEnv;

  /** The project and the manager's cache are made in `parent`. */
  constructor(manager: PackageManager, parent: string, scripts: Readonly<Record<string, string>>) {
    this.folder = join(parent, "project");
    this.#command = manager.command;
    const manifest = { name: "consumer", private: true, type: "module", license: "MIT", scripts };
    writeFiles(this.folder, { "package.json": JSON.stringify(manifest), ...manager.projectFiles });
    const registry = execFileSync("npm", ["config", "get", "registry", "--loglevel=error"], { encoding: "utf8" })
      .trim()
      .replace(/\/$/, "");
    // A user's terminal has none of the variables of `npm test`, of a test runner or of CI.
    const inherited = Object.entries(process.env).filter(
      ([name]) => !/^(?:npm_|INIT_CWD$|NODE_TEST_CONTEXT$|CI$)/.test(name),
    );
    this.#env = {
      ...Object.fromEntries(inherited),
      PATH: install(manager) + delimiter + process.env["PATH"],
      DO_NOT_TRACK: "1",
      NO_COLOR: "1",
      npm_config_registry: registry,
      npm_config_audit: "false",
      npm_config_update_notifier: "false",
      ...manager.variables?.(registry, join(parent, "cache")),
    };
  }

  /** Runs the package manager. */
  attempt(...args: string[]): Promise<Outcome> {
    return new Promise((resolve) => {
      const child = execFile(this.#command, args, { cwd: this.folder, env: this.#env }, (error, stdout, stderr) =>
        resolve({ succeeded: error === null, output: `${stdout}${stderr}` || String(error ?? "") }),
      );
      child.stdin!.end();
    });
  }

  /** Runs the package manager, asserts that it succeeds, and returns its output. */
  async succeed(...args: string[]): Promise<string> {
    const { succeeded, output } = await this.attempt(...args);
    assert.ok(succeeded, `${this.#command} ${args.join(" ")}\n${output}`);
    return output;
  }

  /** Runs the package manager, asserts that it fails, and returns its output. */
  async fail(...args: string[]): Promise<string> {
    const { succeeded, output } = await this.attempt(...args);
    assert.ok(!succeeded, `${this.#command} ${args.join(" ")}\n${output}`);
    return output;
  }
}
