/**
 * One machine, which runs the published command twice: for `carts` in parts, and for the ordinary node `outside`. Neither is given an address of the
 * other. Like a supervisor, it starts a command again that has ended.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import type { Host, Network } from "./network.ts";
import { root } from "./versions.ts";

export const nodeNames = ["carts", "outside"] as const;
export type NodeName = (typeof nodeNames)[number];
export const main = join(root, "dist/bundle/main.js");

/** How long a clean stop may take. */
const stopMs = 90_000;

export interface Site {
  readonly network: Network;
  readonly folder: string;
  readonly log: string;
  readonly parts: number;
  readonly ports: Readonly<Record<NodeName, number>>;
  /** The folder of the version of each node that machines start. */
  readonly installed: Record<NodeName, string>;
  /** A line that a process has printed. */
  onLine(line: string): void;
  onViolation(text: string): void;
}

export class Machine {
  readonly name: string;
  readonly #site: Site;
  readonly #commands = new Map<NodeName, ChildProcess>();
  /** Resolves when the processes of a command have all ended, also those whose parent was killed. */
  readonly #closing = new Map<ChildProcess, Promise<unknown>>();
  #host: Host | undefined;
  #carts = "";
  /** Aborted when a load balancer would have noticed that the machine is lost. */
  lost = new AbortController();

  constructor(name: string, site: Site) {
    this.name = name;
    this.#site = site;
    process.on("exit", () => this.#killAll());
  }

  /** Undefined while it is off. */
  get address(): string | undefined {
    return this.#host?.address;
  }

  get #temporary(): string {
    return join(this.#site.folder, this.name);
  }

  boot(number: number): void {
    this.#host = this.#site.network.add(this.name, number);
    this.lost = new AbortController();
    mkdirSync(this.#temporary);
  }

  /** Starts the commands that do not run, with the versions that are installed now. */
  join(): void {
    this.#carts = this.#site.installed.carts;
    for (const node of nodeNames) if (!this.#commands.has(node)) this.#start(node);
  }

  #start(node: NodeName): void {
    const { log, parts, ports, installed, folder, onLine, onViolation } = this.#site;
    const own = node === "carts" ? ["--parts", String(parts), "--peer", "outside"] : ["--peer", "carts"];
    const http = `${this.address}:${ports[node]}`;
    const args = ["run", `${node}.ts`, "--name", node, "--log", log, "--http", http, "--keep-answers", "5 min", ...own];
    const [program, ...rest] = [...this.#host!.prefix, process.execPath, main, ...args, "--audit", "rolling"];
    const child = spawn(program!, rest, {
      cwd: node === "carts" ? this.#carts : installed.outside,
      env: { ...process.env, TMPDIR: this.#temporary },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    this.#commands.set(node, child);
    this.#closing.set(
      child,
      once(child, "close").then(() => this.#closing.delete(child)),
    );
    let last = "";
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on("line", (line) => {
        last = `${last}\n${line}`.slice(-600);
        appendFileSync(join(folder, "output.log"), `${new Date().toISOString()} ${this.name} ${node}: ${line}\n`);
        onLine(line);
      });
    child.on("exit", (code, signal) => {
      if (this.#commands.get(node) !== child) return;
      // An owner that a busy machine keeps from its beats loses the log, and a first start does not wait for the database.
      if (signal !== "SIGKILL" && !/MK_LOG_TAKEN_OVER|MK_DATABASE_UNAVAILABLE|MK_LOG_ONE_COPY/.test(last))
        onViolation(`${node} on ${this.name} has ended by itself with ${code ?? signal}: ${last}`);
      setTimeout(() => this.#commands.get(node) === child && this.#start(node), 1_000);
    });
  }

  /** Of the command, if it runs. */
  pidOf(node: NodeName): number | undefined {
    const child = this.#commands.get(node);
    return child?.exitCode === null && child.signalCode === null ? child.pid : undefined;
  }

  /** The processes of the parts. */
  get children(): number[] {
    const parent = this.pidOf("carts");
    return parent === undefined ? [] : childrenOf(parent);
  }

  /** Stops commands cleanly. */
  async leave(nodes: readonly NodeName[] = nodeNames): Promise<void> {
    await Promise.all(
      nodes.map(async (node) => {
        const child = this.#commands.get(node);
        const pid = this.pidOf(node);
        this.#commands.delete(node);
        if (pid === undefined) return;
        child!.kill("SIGTERM");
        const patience = new AbortController();
        await Promise.race([this.#closing.get(child!), delay(stopMs, undefined, { signal: patience.signal })]);
        patience.abort();
        if (this.#closing.has(child!)) this.#site.onViolation(`${node} on ${this.name} does not stop`);
      }),
    );
  }

  #killAll(): void {
    for (const { pid } of this.#closing.keys()) for (const each of [-pid!, ...childrenOf(pid!)]) kill(each);
  }

  /** Nobody hears of its end: no connection is closed or reset. Its disk is lost too. */
  async lose(): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    host.unplug();
    this.#commands.clear();
    this.#killAll();
    await Promise.all([...this.#closing.values(), delay(1_000)]);
    this.#host = undefined;
    this.lost.abort();
    host.remove();
    rmSync(this.#temporary, { recursive: true, force: true });
  }
}

function childrenOf(pid: number): number[] {
  const path = `/proc/${pid}/task/${pid}/children`;
  // Not all kernels have this file, and pgrep takes a hundred times as long.
  const list = existsSync(path)
    ? readFileSync(path, "utf8")
    : spawnSync("pgrep", ["-P", String(pid)], { encoding: "utf8" }).stdout;
  return (list.match(/\d+/g) ?? []).map(Number);
}

export function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
