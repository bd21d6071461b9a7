/**
 * A PostgreSQL server of a test's own, from the binaries that are installed: $POSTGRES_BIN, those of Debian's packages, or those in $PATH. It
 * listens on loopback, and ends with the test's process. The server refuses to run as root, so root starts it as the user postgres.
 */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import pg from "pg";
import { freePorts } from "./free-ports.ts";
import { descendantsOf } from "./process-space.ts";

const debian = "/usr/lib/postgresql";

/** The folder of `postgres` and `initdb`; undefined where there is none. */
export function findPostgres(): string | undefined {
  const versions = existsSync(debian) ? readdirSync(debian).sort((a, b) => Number(b) - Number(a)) : [];
  return [
    process.env["POSTGRES_BIN"] ?? "",
    ...versions.map((version) => join(debian, version, "bin")),
    ...(process.env["PATH"] ?? "").split(delimiter),
  ].find((folder) => folder !== "" && existsSync(join(folder, "initdb")));
}

const living = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of living) child.kill("SIGKILL");
});

/** The user that the server runs as, if this process is root's. */
export function serverUser(): { uid: number; gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const id = (flag: string): number => Number(spawnSync("id", [flag, "postgres"], { encoding: "utf8" }).stdout);
  return { uid: id("-u"), gid: id("-g") };
}

export class PostgresServer {
  readonly port: number;
  readonly #bin: string;
  readonly #data: string;
  readonly #settings: Readonly<Record<string, string>>;
  #process: ChildProcess | undefined;

  private constructor(bin: string, data: string, port: number, settings: Readonly<Record<string, string>>) {
    this.#bin = bin;
    this.#data = data;
    this.port = port;
    this.#settings = settings;
  }

  /**
   * Makes a cluster in a directory of its own, and starts it. The program fills the directory. For a replica:
   * `create({}, ["pg_basebackup", "-d", primary.url, "-R", "-X", "stream"])`. Without `port` it takes a free one.
   */
  static async create(
    settings: Readonly<Record<string, string>> = {},
    [program, ...args]: readonly [string, ...string[]] = [
      "initdb",
      "-U",
      "postgres",
      "--auth=trust",
      "--no-locale",
      "-E",
      "UTF8",
      "-N",
    ],
    port?: number,
  ): Promise<PostgresServer> {
    const bin = findPostgres();
    if (bin === undefined) throw new Error("PostgreSQL is not installed: apt-get install postgresql");
    const user = serverUser();
    const data = mkdtempSync(join(tmpdir(), "postgres-"));
    if (user !== undefined) chownSync(data, user.uid, user.gid);
    const made = spawnSync(join(bin, program), [...args, "-D", data], { encoding: "utf8", cwd: data, ...user });
    if (made.status !== 0) throw new Error(`${program}: ${made.stderr}`);
    const server = new PostgresServer(bin, data, port ?? (await freePorts(1))[0]!, settings);
    await server.start();
    return server;
  }

  /** Of the server's first process, while it runs. */
  get pid(): number {
    return this.#process!.pid!;
  }

  /** For the option `connectionString` of a pool. */
  get url(): string {
    return `postgres://postgres@127.0.0.1:${this.port}/postgres`;
  }

  /** Resolves when it takes connections. */
  async start(): Promise<void> {
    const settings = {
      listen_addresses: "127.0.0.1",
      unix_socket_directories: "",
      port: `${this.port}`,
      ...this.#settings,
    };
    const args = Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`]);
    const child = spawn(join(this.#bin, "postgres"), ["-D", this.#data, ...args], {
      stdio: ["ignore", "ignore", "pipe"],
      cwd: this.#data,
      ...serverUser(),
    });
    this.#process = child;
    living.add(child);
    child.once("exit", () => living.delete(child));
    let output = "";
    await new Promise<void>((resolve, reject) => {
      child.once("error", reject);
      child.once("exit", () => reject(new Error(`postgres ended: ${output}`)));
      child.stderr.setEncoding("utf8").on("data", (text: string) => {
        output = (output + text).slice(-4_000);
        if (/ready to accept (?:read.only )?connections/.test(output)) resolve();
      });
    });
  }

  /** Calls back with what it writes to its log from now on. */
  onOutput(listener: (text: string) => void): void {
    this.#process!.stderr!.on("data", listener);
  }

  /** "fast" undoes what is under way; "immediate" is a crash. */
  async stop(how: "fast" | "immediate" = "immediate"): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill(how === "fast" ? "SIGINT" : "SIGQUIT");
    await ended;
  }

  /** Ends all its processes with SIGKILL. Only on Linux. */
  async kill(): Promise<void> {
    const own = this.#process!;
    // They all share one pipe for their log, which closes when the last of them has ended.
    const ended = new Promise((resolve) => own.once("close", resolve));
    // A suspended parent neither starts nor reaps children, so the list of them stays true.
    own.kill("SIGSTOP");
    for (const pid of descendantsOf(this.pid)) process.kill(pid, "SIGKILL");
    own.kill("SIGKILL");
    await ended;
  }

  /** Runs statements one by one, each in a transaction of its own. Returns the rows of the last one. */
  async run(...statements: readonly string[]): Promise<Record<string, unknown>[]> {
    const client = new pg.Client({ connectionString: this.url });
    await client.connect();
    let rows: Record<string, unknown>[] = [];
    try {
      for (const statement of statements) ({ rows } = await client.query(statement));
    } finally {
      await client.end();
    }
    return rows;
  }

  /** Makes a replica the primary. Resolves when it takes writes. */
  promote(): void {
    const args = ["promote", "-w", "-D", this.#data];
    const done = spawnSync(join(this.#bin, "pg_ctl"), args, { encoding: "utf8", cwd: this.#data, ...serverUser() });
    if (done.status !== 0) throw new Error(`pg_ctl promote: ${done.stderr}`);
  }

  /** Suspends or resumes all its processes, as if the machine were too slow for anything. */
  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    const own = this.#process!;
    // First the one that starts the others.
    own.kill(signal);
    const others = spawnSync("pgrep", ["-P", String(own.pid)], { encoding: "utf8" }).stdout.match(/\d+/g) ?? [];
    for (const pid of others) {
      try {
        process.kill(Number(pid), signal);
      } catch (error) {
        // Its connection has just ended.
        if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
      }
    }
  }

  /** Ends it, and removes its directory. */
  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#data, { recursive: true });
  }
}

export interface PostgresPair {
  readonly primary: PostgresServer;
  readonly replica: PostgresServer;
  /** For --log: both servers. */
  readonly url: string;
}

/** Makes a replica of the server, which from then on acknowledges a commit when the replica has it too. */
export async function replicate(
  primary: PostgresServer,
  settings: Readonly<Record<string, string>>,
  port?: number,
): Promise<PostgresServer> {
  const copy = ["pg_basebackup", "-d", primary.url, "-R", "-X", "stream", "-c", "fast"] as const;
  const replica = await PostgresServer.create(settings, copy, port);
  await primary.run("ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()");
  return replica;
}

/** A primary that acknowledges a commit when its replica has it too, and this replica, which would do so alone. */
export async function createPair(settings: Readonly<Record<string, string>> = {}): Promise<PostgresPair> {
  const primary = await PostgresServer.create(settings);
  const replica = await replicate(primary, settings);
  return { primary, replica, url: `postgres://postgres@127.0.0.1:${primary.port},127.0.0.1:${replica.port}/postgres` };
}
