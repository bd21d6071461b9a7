/**
 * A folder with an app in it and the command line run on it as its own process, as users do. The folder finds the package
 * through a link in its node_modules.
 */
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { fileURLToPath } from "node:url";
import { moduleText } from "./module-text.ts";
import { postAndRead, type HttpAnswer } from "./post.ts";
import { Processes } from "./processes.ts";
import { type Ended, Started } from "./started.ts";
import { until } from "./until.ts";

export { type Ended, Started };

const root = fileURLToPath(new URL("../..", import.meta.url));
const main = join(root, "dist/bundle/maceken.js");
const oneProcess = fileURLToPath(new URL("one-process.mjs", import.meta.url));
/** They load no program, so that one process can run them again and again. */
const asking = [
  "inspect",
  "keys",
  "list",
  "log",
  "verify",
  "status",
  "backup",
  "restore",
  "archive",
  "dead",
  "peers",
  "timers",
  "frames",
  "explain",
  "backlog",
  "help",
];

/** test/lib/services.ts as a module of a program, which imports it as "./services.ts". */
export const servicesModule = moduleText(new URL("./services.ts", import.meta.url));

export const bankApp = `import { app, Rejection, Service, type Messages } from "maceken";
export class Bank extends Service {
  static readonly messages: Messages<Bank> = { open: true, balance: true, take: true, poison: true };
  accounts = new Map<string, { balance: number }>();
  #opened = 0;
  healthy = false;
  open(id: string) {
    this.#opened++;
    if (!this.accounts.has(id)) this.accounts.set(id, { balance: 100 });
    return this.#opened;
  }
  balance(id: string) { return this.accounts.get(id)?.balance ?? null; }
  take(id: string, amount: number) {
    const account = this.accounts.get(id);
    if (account === undefined || account.balance < amount) throw new Rejection("insufficient funds", { code: "INSUFFICIENT_FUNDS" });
    account.balance -= amount;
    return account.balance;
  }
  poison() { this.turn.send(this.swallow, "it"); }
  private swallow(what: string) { if (!this.healthy) throw new Error(\`cannot swallow \${what}\`); }
}
export default app({ version: 1 }).service("bank", () => new Bank());
`;

export class Folder {
  readonly path = mkdtempSync(join(tmpdir(), "maceken-cli-"));
  readonly #processes = new Processes();
  #asks: Started | undefined;
  #asked: Promise<unknown> = Promise.resolve();

  constructor() {
    mkdirSync(join(this.path, "node_modules"));
    symlinkSync(root, join(this.path, "node_modules/maceken"));
    this.write("package.json", '{ "name": "shop", "type": "module" }');
    this.write("bank.ts", bankApp);
    // The parts of a killed parent may write for a moment longer. Unlike `rmSync`, `rm` lists the folder again when it retries.
    after(() => rm(this.path, { recursive: true, force: true, maxRetries: 10 }));
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.path, name), text);
  }

  /** Writes a program whose app is `appOf(classes)` of test/lib/services.ts. `more`: statements to run before it is made. */
  writeApp(name: string, classes: Readonly<Record<string, new () => object>>, more = ""): void {
    this.write("services.ts", servicesModule);
    const fields = Object.entries(classes).map(([service, Class]) => `${service}: services.${Class.name}`);
    const app = `services.appOf({ ${fields.join(", ")} })`;
    this.write(name, `import * as services from "./services.ts";\n${more}\nexport default ${app};\n`);
  }

  /** `prefix`: a command that runs the rest of its arguments. */
  start(args: readonly string[], env: Record<string, string> = {}, prefix: readonly string[] = []): Started {
    const options = { cwd: this.path, env: { DEBUG: undefined, ...env } };
    return this.#processes.start([...prefix, process.execPath, main, ...args], options);
  }

  /** Runs a command that ends by itself. */
  run(...args: string[]): Promise<Ended> {
    return asking.includes(args[0]!) && !args.includes("--app") ? this.ask(...args) : this.start(args).ended;
  }

  /** The same in one process for all that are asked in this way, one after the other: starting one takes longer than most commands. */
  ask(...args: string[]): Promise<Ended> {
    const answer = this.#asked.then(async () => {
      const asks = (this.#asks ??= this.#startAsks());
      asks.stdout = asks.stderr = "";
      asks.child.send(args);
      const [, stdout, code] = await asks.until(/^([^]*)\0(\d+)\n$/);
      const [, stderr] = await asks.until(/^([^]*)\0\d+\n$/, "stderr");
      return { code: Number(code), stdout: stdout!, stderr: stderr! };
    });
    this.#asked = answer.catch(() => {});
    return answer;
  }

  #startAsks(): Started {
    const options = { cwd: this.path, env: { DEBUG: undefined } };
    return this.#processes.start([process.execPath, oneProcess], {
      ...options,
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
  }
}

/** The arguments of `maceken run` for a node that serves HTTP on any port. */
export function runArgs(program: string, name: string, data: string, ...more: string[]): string[] {
  return ["run", program, "--name", name, "--data", data, "--http", "0", ...more];
}

/** On a busy machine any turn may be a slow one, which is noted. */
export const withoutSlowTurns = (stderr: string): string =>
  stderr.replace(/^.*(\bMK_TURN_SLOW\b|\bpart \d+ of \S+ (is starting: |answers again, )).*\n/gm, "");

/** The URLs of the services that have answered `callOnceStarted`. Each start of a node has another port. */
const startedServices = new Set<string>();

/**
 * Like `call`, but waits while a busy machine is still starting the node, or connecting its parts. Once a service has answered, such a
 * refusal is an outage, and is returned.
 */
export async function callOnceStarted(url: string, path: string, ...args: unknown[]): ReturnType<typeof call> {
  const service = url + path.slice(0, path.lastIndexOf("/"));
  if (startedServices.has(service)) return call(url, path, ...args);
  let answer!: Awaited<ReturnType<typeof call>>;
  await until(`an answer of ${path}`, async () => {
    answer = await call(url, path, ...args);
    return answer.status !== 503 || !/is away$|is starting$|is slow to start/.test(answer.body.message);
  });
  startedServices.add(service);
  return answer;
}

export function call(url: string, path: string, ...args: unknown[]): Promise<HttpAnswer> {
  return postAndRead(url + path, args);
}
