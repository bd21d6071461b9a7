/**
 * The programs that were written for a release (test/fixtures/programs), with a release or the newest build installed as a stranger has it; only what
 * the package depends on comes out of this tree's node_modules. Nodes run as processes of their own and are ended with the test.
 */
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { postAndRead, type HttpAnswer } from "./post.ts";
import { Processes } from "./processes.ts";
import type { Started } from "./started.ts";
import type { Release } from "../fixtures/releases.ts";
import { linkedProject, packInto, removeDirectory, temporaryDirectory } from "./consumer-project.ts";

export type { HttpAnswer };

const fixtures = fileURLToPath(new URL("../fixtures/", import.meta.url));

/** Far above what anything here takes on a busy machine. */
const patienceMs = 60_000;

export interface RunningNode {
  readonly process: Started;
  readonly ready: { readonly turn: number; readonly [field: string]: unknown };
  post(path: string, args: readonly unknown[], headers?: Readonly<Record<string, string>>): Promise<HttpAnswer>;
  kill(): Promise<unknown>;
}

export class Installation {
  readonly directory: string;
  /** What its processes find in their environment, beside that of this process. */
  readonly env: Record<string, string> = {};
  readonly #processes = new Processes();

  /** `version`: of the release whose programs it has. */
  constructor(build: Release | "newest", version: string) {
    this.directory = temporaryDirectory(build === "newest" ? build : build.version);
    const { file } = build === "newest" ? packInto(this.directory) : build.packageInto(this.directory);
    const manifest = execFileSync("tar", ["-xOf", file, "package/package.json"], { encoding: "utf8" });
    const { dependencies } = JSON.parse(manifest) as { dependencies: Record<string, string> };
    linkedProject(this.directory, { file }, [...Object.keys(dependencies), "pg", "zod"]);
    cpSync(join(fixtures, "programs", version), this.directory, { recursive: true });
    after(() => removeDirectory(this.directory));
  }

  /** `maceken …`, or a program of Node's. */
  start(...args: readonly string[]): Started {
    const isProgram = args[0]!.startsWith("-");
    const command = isProgram ? args : [join(this.directory, "node_modules/maceken/dist/bundle/main.js"), ...args];
    // A test runner within this one is to be none of its kind.
    const env = { NODE_TEST_CONTEXT: undefined, ...this.env };
    return this.#processes.start([process.execPath, ...command], { cwd: this.directory, env });
  }

  /** `maceken run`. Without `data`, the log is where the options say. */
  run(app: string, name: string, data: string | undefined, ...options: readonly string[]): Started {
    const place = data === undefined ? [] : ["--data", data];
    return this.start("run", app, "--name", name, ...place, "--http", "0", "--json", ...options);
  }

  /** The same when it is ready. Throws with all that it said when it ends before. */
  node(...args: Parameters<Installation["run"]>): Promise<RunningNode> {
    return whenReady(this.run(...args));
  }
}

/** Gives the apps in a program's text the setting without which 0.9.0 behaves as its predecessors did. Later versions ignore it. */
export function forRelease(text: string): string {
  return text.replace(/\bapp\(\{(?![^}]*\bdefaults\b)/g, 'app({ defaults: "0.9",');
}

export async function whenReady(started: Started): Promise<RunningNode> {
  const [line] = await started.until(/^\{"ready":true.*$/m);
  const ready = JSON.parse(line) as RunningNode["ready"] & { http: { port: number } };
  return {
    process: started,
    ready,
    post: (path, args, headers) =>
      postAndRead(`http://127.0.0.1:${ready.http.port}/${path}`, args, headers, patienceMs),
    kill: () => started.kill("SIGKILL"),
  };
}

/** Resolves when `look` answers true. Throws when it has answered the same for long, whatever that is. */
export async function eventually(what: string, look: () => Promise<unknown>): Promise<void> {
  let seen = "";
  for (let since = performance.now(); ;) {
    const now = await look();
    if (now === true) return;
    const shown = JSON.stringify(now);
    if (shown !== seen) since = performance.now();
    else if (performance.now() - since > patienceMs) throw new Error(`${what}: it stays at ${shown}`);
    seen = shown;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
