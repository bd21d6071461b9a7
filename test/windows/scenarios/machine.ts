/** What all scenarios need on Windows: a user's home folder, programs that run in it, and requests to them. */
import assert from "node:assert/strict";
import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { request, type RequestOptions } from "node:http";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import { afterEach } from "node:test";
import { moduleText } from "../../lib/module-text.ts";
import { patienceMs, until } from "../../lib/until.ts";

assert.equal(process.platform, "win32");

export const programs = "C:\\Test\\programs";
/** The packed maceken and all dependencies. A scenario moves this folder to where `npm install` would make it. */
export const modules = "C:\\Test\\node_modules";
export const home = "C:\\Test\\José Díaz";
export const command = "node_modules\\maceken\\dist\\bundle\\maceken.js";
/** An error in the output of a program. A busy machine also causes warnings, such as MK_TURN_SLOW. */
export const anyError = /MK_\w+:|\berror +MK_|has ended/;

mkdirSync(join(home, "Temp"), { recursive: true });
Object.assign(process.env, {
  TEMP: join(home, "Temp"),
  TMP: join(home, "Temp"),
  PATH: `${process.env["PATH"]};${programs}`,
  NODE_OPTIONS: preload("exclusive-pipes.cjs"),
  npm_config_cache: join(home, "npm-cache"),
  npm_config_update_notifier: "false",
});

export function preload(name: string): string {
  return `--require=${join(programs, name).replaceAll("\\", "/")}`;
}

/** The same path with a small drive letter, other letters in capitals, and forward slashes. */
export function respelled(path: string): string {
  return path[0]!.toLowerCase() + path.slice(1).toUpperCase().replaceAll("\\", "/");
}

const running = new Set<Program>();
afterEach(() => Promise.all([...running].map((program) => program.killTree())));

export class Program {
  /** Both stdout and stderr. */
  output = "";
  code: number | undefined;
  readonly #child: ChildProcess;

  constructor(file: string, args: readonly string[], options: SpawnOptions = {}) {
    this.#child = spawn(file, args, { stdio: ["ignore", "pipe", "pipe"], ...options });
    running.add(this);
    for (const stream of [this.#child.stdout!, this.#child.stderr!])
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.output += text;
      });
    this.#child.on("close", (code) => {
      this.code = code ?? 1;
      running.delete(this);
    });
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Waits until the output from the position `from` on matches. Fails if the program ends without that. */
  async prints(pattern: RegExp, from = 0): Promise<RegExpExecArray> {
    const match = (): RegExpExecArray | null => pattern.exec(this.output.slice(from));
    await this.#until(`${pattern}`, () => match() !== null || this.code !== undefined);
    return match() ?? assert.fail(`it has ended with ${this.code}, and has not printed ${pattern}:\n${this.output}`);
  }

  /** Waits for the end, checks the exit code, and returns the output. */
  async ends(expected = 0): Promise<string> {
    await this.#until("its end", () => this.code !== undefined);
    assert.equal(this.code, expected, `${this.#child.spawnargs.join(" ")}: exit code ${this.code}\n${this.output}`);
    return this.output;
  }

  /** Kills this process, and waits until all that share its output have ended. */
  async kill(): Promise<void> {
    this.#child.kill();
    await this.#until("the end of its children", () => this.code !== undefined);
  }

  async killTree(): Promise<void> {
    if (this.#child.spawnfile !== process.execPath) spawnSync("taskkill", ["/f", "/t", "/pid", `${this.pid}`]);
    await this.kill();
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    return until(what, holds, () => this.output);
  }
}

export function node(args: readonly string[], options: SpawnOptions = {}): Program {
  return new Program(process.execPath, args, options);
}

export function maceken(...args: string[]): Program {
  return node([command, ...args]);
}

/** Runs a line as if it were typed into cmd.exe. */
export function typed(line: string, cwd: string): Program {
  return new Program(line, [], { cwd, shell: true });
}

/** Makes a project with the app books.ts, and makes it the current folder. */
export function enterProject(): string {
  const project = join(home, "Bücher");
  mkdirSync(project);
  renameSync(modules, join(project, "node_modules"));
  writeFileSync(join(project, "package.json"), JSON.stringify({ name: "books", type: "module" }));
  writeFileSync(join(project, "books.ts"), moduleText(join(programs, "books.ts")));
  process.chdir(project);
  return project;
}

export function runBooks(data: string, ...more: string[]): string[] {
  return [command, "run", "books.ts", "--name", "books", "--data", data, "--http", "8080", ...more];
}

/** Starts books.ts on port 8080, and waits until it is ready. */
export async function startBooks(data: string, ...more: string[]): Promise<Program> {
  const program = node(runBooks(data, ...more));
  await program.prints(/books ready/);
  return program;
}

export function ownerOf(data: string): number {
  return Number(readFileSync(join(data, "maceken.owner"), "utf8"));
}

/**
 * Each request has a new connection. When a process is killed, Wine's server sometimes keeps one of its sockets open, and
 * a request on that connection would wait for ever.
 */
export function send(
  url: string,
  { timeoutMs = patienceMs, body = "", ...options }: RequestOptions & { timeoutMs?: number; body?: string } = {},
): Promise<{ status: number; text: string }> {
  return new Promise((resolve, reject) => {
    const fail = (cause: unknown): void => {
      const outputs = [...running].map(({ output }) => output);
      reject(new Error(`${url}: ${cause}\n${outputs.join("\n")}`, { cause }));
    };
    const sent = request(url, { ...options, agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) => {
      readText(response).then((text) => resolve({ status: response.statusCode!, text }), fail);
    });
    sent.on("error", fail).end(body);
  });
}

/** Sends a message, and returns its answer. Throws unless the status means success. */
export async function post(
  path: string,
  args: readonly unknown[],
  { port = 8080, key = "", timeoutMs = patienceMs } = {},
): Promise<unknown> {
  const headers = { "content-type": "application/json", ...(key !== "" && { "idempotency-key": key }) };
  const body = JSON.stringify(args);
  const { status, text } = await send(`http://127.0.0.1:${port}/${path}`, { method: "POST", headers, body, timeoutMs });
  assert.ok(status < 300, `${path}: ${status} ${text}`);
  return text === "" ? undefined : JSON.parse(text);
}

export async function entriesOf(book: string): Promise<string[]> {
  return ((await post(`books/${book}/read`, [])) as { entries: string[] }).entries;
}
