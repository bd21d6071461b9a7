/**
 * Servers of other projects, started from what is installed, with a directory of their own and durable as their manuals say, and ended with
 * this process. What is not installed is an error that says how to install it.
 */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { chownSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/lib/free-ports.ts";
import { findPostgres, serverUser } from "../../test/lib/postgres.ts";
import { until } from "../../test/lib/until.ts";

export interface Server {
  readonly port: number;
  readonly pid: number;
  stop(): Promise<void>;
}

/**
 * What package.json beside this file names, for the commands that need it and nobody else. Takes half a minute, unless it is here already.
 * Ends the process if npm fails.
 */
export function installPeers(): void {
  if (writtenMs("node_modules/.package-lock.json") > writtenMs("package-lock.json")) return;
  const { status } = spawnSync("npm", ["ci", "--silent", "--no-audit", "--no-fund", "--no-update-notifier"], {
    cwd: fileURLToPath(new URL(".", import.meta.url)),
    stdio: "inherit",
    // The package of Restate's server reports each installation otherwise.
    env: { ...process.env, SCARF_ANALYTICS: "false", DO_NOT_TRACK: "1" },
  });
  if (status !== 0) process.exit(status ?? 1);
}

/** 0 if there is no such file. */
function writtenMs(path: string): number {
  return statSync(new URL(path, import.meta.url), { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

export function packageVersion(name: string): string {
  return JSON.parse(readFileSync(new URL(`node_modules/${name}/package.json`, import.meta.url), "utf8")).version;
}

export function restateVersion(): string {
  return `Restate ${packageVersion("@restatedev/restate-server")} with its SDK ${packageVersion("@restatedev/restate-sdk")}`;
}

export function postgresVersion(): string {
  const { stdout } = spawnSync(join(findPostgres() ?? "", "postgres"), ["--version"], { encoding: "utf8" });
  return `PostgreSQL ${/\d+\.\d+/.exec(stdout)?.[0] ?? "of unknown version"}`;
}

const startMs = 60_000;
const living = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of living) child.kill("SIGKILL");
});

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly port: number;
  readonly cwd?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly uid?: number;
}

export async function startServer({ program, args, port, cwd, environment, uid }: Command): Promise<Server> {
  let output = "";
  const child = spawn(program, args, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, ...environment },
    ...(cwd === undefined ? {} : { cwd }),
    ...(uid === undefined ? {} : { uid }),
  });
  living.add(child);
  const ended = new Promise<void>((resolve) => child.once("exit", () => resolve(void living.delete(child))));
  child.once("error", (error) => (output += error.message));
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text: Buffer) => (output = (output + text.toString()).slice(-4_000)));
  for (const deadline = Date.now() + startMs; !(await answers(port)); await sleep(50)) {
    if (child.exitCode !== null || child.pid === undefined || Date.now() > deadline)
      throw new Error(`${program} did not start: ${output}`);
  }
  return {
    port,
    pid: child.pid!,
    async stop() {
      child.kill("SIGTERM");
      const force = setTimeout(() => child.kill("SIGKILL"), 10_000);
      await ended;
      clearTimeout(force);
    },
  };
}

function answers(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    socket.once("error", () => resolve(false));
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
  });
}

/** Every commit is flushed to the disk: `fsync` and `synchronous_commit` are on by default, and named here so that nobody has to believe it. */
export async function startPostgres(directory: string): Promise<Server> {
  const bin = findPostgres();
  if (bin === undefined) throw new Error("PostgreSQL is not here: apt-get install postgresql");
  const data = join(directory, "postgres");
  mkdirSync(data, { recursive: true, mode: 0o700 });
  const as = serverUser();
  if (as !== undefined) chownSync(data, as.uid, as.gid);
  const made = spawnSync(
    join(bin, "initdb"),
    ["-D", data, "-U", "bench", "--auth=trust", "--no-locale", "--no-sync", "-E", "UTF8"],
    { encoding: "utf8", ...as },
  );
  if (made.status !== 0) throw new Error(`initdb: ${made.stderr}`);
  const port = await freePort();
  const settings = {
    fsync: "on",
    synchronous_commit: "on",
    listen_addresses: "127.0.0.1",
    unix_socket_directories: "",
    port: String(port),
    max_connections: "200",
  };
  const server = await startServer({
    program: join(bin, "postgres"),
    args: ["-D", data, ...Object.entries(settings).flatMap(([name, value]) => ["-c", `${name}=${value}`])],
    port,
    ...as,
  });
  // The port is open before the server accepts sessions.
  const probe = ["--host=127.0.0.1", `--port=${port}`, "--username=bench", "--dbname=postgres"];
  await until("PostgreSQL is ready", () => spawnSync(join(bin, "pg_isready"), probe).status === 0);
  return server;
}

/** `port` is that of the admin API, and `ingress` that of requests. Restate syncs its log by default. */
export async function startRestate(directory: string): Promise<Server & { readonly ingress: number }> {
  const [ingress, admin, fabric] = [await freePort(), await freePort(), await freePort()];
  const server = await startServer({
    program: createRequire(import.meta.url).resolve("@restatedev/restate-server-linux-x64/bin/restate-server"),
    args: [
      "--no-logo",
      "--base-dir",
      directory,
      "--bind-ip",
      "127.0.0.1",
      "--listen-mode",
      "tcp",
      "--bind-port",
      String(fabric),
    ],
    port: admin,
    environment: {
      RESTATE_INGRESS__BIND_PORT: String(ingress),
      RESTATE_ADMIN__BIND_PORT: String(admin),
      RESTATE_DISABLE_TELEMETRY: "true",
      DO_NOT_TRACK: "1",
    },
  });
  return { ...server, ingress };
}
