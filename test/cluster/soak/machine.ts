/**
 * One machine, which runs the published command for `carts` in parts, and for the ordinary node `outside`. With a database, neither is given an
 * address of the other. Like a supervisor, it starts a command again that was killed, but not one that was stopped or has refused its start.
 */
import { mkdirSync, rmSync } from "node:fs";
import { Agent } from "node:http";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Command, type NodeName, nodeNames } from "./command.ts";
import type { Host, Network } from "./network.ts";
import { root, type Versions } from "./versions.ts";

export const main = join(root, "dist/bundle/main.js");

/** How long a clean stop may take. */
const stopMs = 90_000;
const restartMs = 1_000;
/** An owner that a busy machine keeps from its beats loses the log, and a first start does not wait for the database. */
const passingErrors = /MK_LOG_TAKEN_OVER|MK_DATABASE_UNAVAILABLE|MK_LOG_ONE_COPY/;

export interface Site {
  readonly network: Network;
  readonly folder: string;
  /** Undefined if the nodes have data directories. Then there is one machine. */
  readonly log: string | undefined;
  readonly parts: number;
  readonly ports: Readonly<Record<NodeName, { readonly http: number; readonly peers: number }>>;
  readonly versions: Versions;
  isDeploying: boolean;
  /** A line that a process has printed. `source` names the machine and the command. */
  onLine(line: string, source: string): void;
  onViolation(text: string): void;
}

/** The arguments with which a command finds the data of the node. */
export function dataOf({ log, folder }: Site, node: NodeName): string[] {
  return log === undefined ? [join(folder, "data", node)] : [node, "--log", log];
}

export class Machine {
  readonly name: string;
  readonly #site: Site;
  /** Those that run, or that the supervisor is about to start again. */
  readonly #commands = new Set<Command>();
  /** Those of which a process may be left. */
  readonly #open = new Set<Command>();
  #host: Host | undefined;
  /** Those of the clients. They are closed when a load balancer would have noticed that the machine is lost. */
  readonly connections = new Agent({ keepAlive: true, maxFreeSockets: Infinity });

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

  commandsOf(node: NodeName): Command[] {
    return [...this.#commands].filter((command) => command.node === node);
  }

  boot(number: number): void {
    this.#host = this.#site.network.add(this.name, number);
    mkdirSync(this.#temporary);
  }

  /** Starts the nodes that do not run, `carts` in this version. */
  join(version: number): void {
    for (const node of nodeNames)
      if (this.commandsOf(node).length === 0) this.start(node, node === "carts" ? version : 1);
  }

  start(node: NodeName, version: number, flags: readonly string[] = []): Command {
    const site = this.#site;
    const command: Command = new Command({
      node,
      version,
      argv: [...this.#host!.prefix, process.execPath, main, ...this.#argumentsOf(node), ...flags],
      cwd: site.versions.folderOf(version),
      temporary: this.#temporary,
      onLine: (line) => site.onLine(line, source),
    });
    const source = `${this.name} ${node} v${version} ${command.pid}`;
    command.mayBeRefused = site.isDeploying && node === "carts";
    this.#commands.add(command);
    this.#open.add(command);
    void command.closed.then(() => this.#open.delete(command));
    void command.ended.then((end) => {
      site.onLine(`(ended with ${end})`, source);
      return this.#supervise(command, end);
    });
    return command;
  }

  #argumentsOf(node: NodeName): string[] {
    const { log, parts, ports, folder } = this.#site;
    const peer = node === "carts" ? "outside" : "carts";
    const at = (port: number): string => `${this.address}:${port}`;
    const storage =
      log === undefined
        ? [
            "--data",
            join(folder, "data", node),
            "--listen",
            at(ports[node].peers),
            "--peer",
            `${peer}=${at(ports[peer].peers)}`,
          ]
        : ["--log", log, "--peer", peer];
    const division = node === "carts" ? ["--parts", String(parts)] : [];
    // Answers are kept for longer than a client repeats its request.
    const limits = ["--keep-answers", "3 min", "--audit", "rolling"];
    const http = ["--http", at(ports[node].http), "--public"];
    return ["run", `${node}.ts`, "--name", node, ...http, ...storage, ...division, ...limits];
  }

  async #supervise(command: Command, end: number | NodeJS.Signals): Promise<void> {
    const { node, version, tail, errorCode } = command;
    const isCrash = end === "SIGKILL" || (end !== 0 && passingErrors.test(errorCode ?? tail));
    const isReplaced = end === 0 && tail.includes("has taken over");
    const isRefused = !isCrash && command.mayBeRefused && errorCode !== undefined;
    if (!command.isDismissed && !isReplaced && !isRefused) {
      if (!isCrash) this.#site.onViolation(`${node} on ${this.name} has ended by itself with ${end}: ${tail}`);
      await delay(restartMs);
      if (!command.isDismissed) this.start(node, version);
    }
    this.#commands.delete(command);
  }

  /** Stops commands cleanly. */
  async leave(nodes: readonly NodeName[] = nodeNames): Promise<void> {
    await Promise.all(nodes.flatMap((node) => this.commandsOf(node)).map((command) => this.stop(command)));
  }

  async stop(command: Command): Promise<void> {
    command.isDismissed = true;
    command.signal("SIGTERM");
    const timeout = new AbortController();
    await Promise.race([command.closed, delay(stopMs, undefined, { signal: timeout.signal })]);
    timeout.abort();
    if (this.#open.has(command)) this.#site.onViolation(`${command.node} on ${this.name} does not stop`);
    else this.#commands.delete(command);
  }

  #killAll(): void {
    for (const command of this.#open) command.killWithChildren();
  }

  /** Nobody hears of its end: no connection is closed or reset. Its disk is lost too, except for data directories. */
  async lose(): Promise<void> {
    const host = this.#host;
    if (host === undefined) return;
    host.unplug();
    for (const command of this.#commands) command.isDismissed = true;
    this.#commands.clear();
    this.#killAll();
    await Promise.all([...Array.from(this.#open, ({ closed }) => closed), delay(1_000)]);
    this.#host = undefined;
    this.connections.destroy();
    host.remove();
    rmSync(this.#temporary, { recursive: true, force: true });
  }
}
