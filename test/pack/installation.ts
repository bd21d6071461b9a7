/** A project in which a package manager has installed the package, with a small app, and with thread-spy.cjs preloaded in each process. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { post as postTo } from "../lib/post.ts";
import { Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { type PackageManager, Project } from "./package-managers.ts";

const files = {
  "page.ts": `import { Service } from "maceken";
    export class Page extends Service {
      static messages = { write: { creates: true }, size: true, spin: true };
      text: string = "";
      write(seed: number) { this.text = Array.from({ length: 12_000 }, (_, at) => at * seed).join(); }
      size() { return this.text.length; }
      spin() { for (;;); }
    }`,
  // Only our loader finds TypeScript behind this name.
  "book.ts": `import { app } from "maceken";
    import { Page } from "./page.js";
    export default app({ version: 1 }).keyed("pages/:id", Page);`,
  "the spy.cjs": readFileSync(join(repository, "test/pack/thread-spy.cjs"), "utf8"),
  "imported.mjs": 'import "./the spy.cjs";',
};

export interface InstalledNode {
  readonly process: Started;
  call(path: string, ...args: unknown[]): Promise<unknown>;
  /** Asks as the dashboard does. */
  ask(question: object): Promise<Response>;
  /** Writes several MB, so that most keys fall asleep. */
  fill(): Promise<void>;
}

export class Installation {
  readonly folder: string;
  /** The folder of the package. With Plug'n'Play it is inside an archive. */
  readonly packageFolder: string;
  /** What the package manager puts into NODE_OPTIONS. */
  readonly #resolver: string;
  readonly #started: Started[] = [];

  private constructor(folder: string, packageFolder: string, resolver: string) {
    this.folder = folder;
    this.packageFolder = packageFolder;
    this.#resolver = resolver;
  }

  static async create(manager: PackageManager, parent: string, tarball: string): Promise<Installation> {
    const project = new Project(manager, parent, { locate: "node locate.cjs" });
    const locate = `console.log(JSON.stringify([require.resolve("maceken/package.json"), process.env.NODE_OPTIONS ?? ""]));`;
    writeFiles(project.folder, { ...files, "locate.cjs": locate });
    await project.succeed("add", `maceken@file:${tarball}`, ...["pg", "@aws-sdk/client-s3"].map(asLocked));
    const [located] = /^\[".*"\]$/m.exec(await project.succeed("run", "locate"))!;
    const [manifest, resolver] = JSON.parse(located) as [string, string];
    return new Installation(project.folder, join(manifest, ".."), resolver);
  }

  /** The lines that the spy has written in all processes. */
  get seen(): Set<string> {
    const file = join(this.folder, "seen.txt");
    return new Set(existsSync(file) ? readFileSync(file, "utf8").split("\n") : []);
  }

  untilSeen(line: string): Promise<void> {
    const output = (): string => this.#started.map(({ stderr }) => stderr).join("\n");
    return until(line, () => this.seen.has(line), output);
  }

  start(args: readonly string[], more: NodeJS.ProcessEnv = {}): Started {
    const { NODE_TEST_CONTEXT: _, ...inherited } = process.env;
    // Node refuses the first option in an explicit environment of a thread.
    const preloads = `--use-openssl-ca ${this.#resolver} --require "./the spy.cjs" --import=./imported.mjs`;
    const env = { ...inherited, NODE_OPTIONS: preloads, SPY_FILE: join(this.folder, "seen.txt"), ...more };
    const command = ["-r", "./the spy.cjs", join(this.packageFolder, "bin/maceken.js"), ...args];
    const started = new Started(spawn(process.execPath, command, { cwd: this.folder, env, detached: true }));
    this.#started.push(started);
    return started;
  }

  /** Runs a command that must succeed, and returns what it prints. */
  async command(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.start(args).ended;
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async run(options: readonly string[], env?: NodeJS.ProcessEnv): Promise<InstalledNode> {
    const ports = ["--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"];
    const usual = ["run", "book.ts", "--name", "book", "--awake-memory", "2MB", "--json", ...ports];
    const started = this.start([...usual, ...options], env);
    const [line] = await started.until(/^.*\n/);
    const { http, admin } = JSON.parse(line) as Record<string, { readonly port: number }>;
    const call = async (path: string, ...args: unknown[]): Promise<unknown> => {
      let answer!: Response;
      // A part may still be starting.
      const isAnswered = async (): Promise<boolean> => {
        answer = await post(http!.port, path, args);
        return answer.status !== 503;
      };
      await until(`an answer to ${path}`, isAnswered, () => started.stderr);
      const text = await answer.text();
      assert.ok(answer.ok, text);
      return text === "" ? undefined : JSON.parse(text);
    };
    const fill = async (): Promise<void> => {
      for (let id = 1; id <= 100; id++) await call(`pages/${id}/write`, id);
    };
    return { process: started, call, fill, ask: (question) => post(admin!.port, "ask", question) };
  }

  /** Kills each process that still runs, with its children. */
  async killAll(): Promise<void> {
    for (const { child, exit } of this.#started) if (exit === undefined) process.kill(-child.pid!, "SIGKILL");
    await Promise.all(this.#started.splice(0).map(({ ended }) => ended));
  }
}

function asLocked(name: string): string {
  const manifest = readFileSync(join(repository, "node_modules", name, "package.json"), "utf8");
  return `${name}@${(JSON.parse(manifest) as { readonly version: string }).version}`;
}

export function post(port: number, path: string, body: unknown): Promise<Response> {
  return postTo(`http://127.0.0.1:${port}/${path}`, body);
}
