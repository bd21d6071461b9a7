/** A project of Next.js with the packed package, and its commands as processes. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { linkedProject, packInto, removeDirectory } from "../lib/consumer-project.ts";
import { until } from "../lib/until.ts";
import { install, isInstalled, matrixFolder } from "./matrix-packages.ts";

/** For the option `skip`. */
export const lacksNext: string | false =
  !isInstalled("next") &&
  process.env["CI"] === undefined &&
  "Next.js is not installed: `npm run campaign -- matrix --install next` does it";

const { NODE_TEST_CONTEXT: _, NODE_OPTIONS: __, NODE_ENV: ___, ...inherited } = process.env;
const env = { ...inherited, NEXT_TELEMETRY_DISABLED: "1", HOSTNAME: "127.0.0.1" };

export class NextProject {
  readonly folder: string;
  /** The program of Next.js. */
  readonly next: string;
  /** What the server has printed. */
  said = "";
  #server: ChildProcess | undefined;

  /** Turbopack follows no symbolic link to packages, so these are hard links. */
  constructor(name: string, from?: string) {
    if (!isInstalled("next")) install("next");
    this.folder = mkdtempSync(join(matrixFolder, `${name}-`));
    const modules = join(this.folder, "node_modules");
    this.next = join(modules, "next/dist/bin/next");
    linkAll(join(matrixFolder, "next/node_modules"), modules);
    removeDirectory(join(modules, "maceken"));
    const tarball = packInto(modules);
    linkedProject(this.folder, tarball, []);
    const isOfUse = (path: string): boolean => /[\\/](?:node_modules|\.next|data)$/.test(path);
    if (from !== undefined) cpSync(from, this.folder, { recursive: true, filter: (path) => !isOfUse(path) });
  }

  edit(file: string, from: string, to: string): void {
    const text = readFileSync(join(this.folder, file), "utf8");
    assert.ok(text.includes(from), `${file} has ${from}`);
    writeFileSync(join(this.folder, file), text.replace(from, to));
  }

  /** Runs Node with these arguments, and returns what it has printed. */
  async run(args: readonly string[]): Promise<string> {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd: this.folder, env }).catch(
      (error: { stdout: string; stderr: string }) => assert.fail(error.stdout + error.stderr),
    );
    return stdout + stderr;
  }

  build(...options: string[]): Promise<string> {
    return this.run([this.next, "build", ...options]);
  }

  /** Runs Node with these arguments, and resolves when the server listens. */
  async serve(port: number, args: readonly string[], more: Readonly<Record<string, string>> = {}): Promise<void> {
    this.said = "";
    const server = spawn(process.execPath, args, {
      cwd: this.folder,
      env: { ...env, PORT: String(port), ...more },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    this.#server = server;
    for (const output of [server.stdout, server.stderr]) output.on("data", (bytes: Buffer) => (this.said += bytes));
    await this.until("the server listens", () => {
      assert.equal(server.exitCode, null, this.said);
      return /Ready in|Open http/.test(this.said);
    });
  }

  until(what: string, holds: () => unknown): Promise<void> {
    return until(what, holds, () => this.said);
  }

  /** The server with all its processes. */
  async kill(signal = "SIGKILL"): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined || server.exitCode !== null) return;
    process.kill(-server.pid!, signal);
    await once(server, "close");
  }

  has(path: string): boolean {
    return existsSync(join(this.folder, path));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    removeDirectory(this.folder);
  }
}

function linkAll(from: string, to: string): void {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) linkAll(source, target);
    else if (entry.isSymbolicLink()) symlinkSync(readlinkSync(source), target);
    else linkSync(source, target);
  }
}
