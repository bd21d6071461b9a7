/**
 * `maceken run`: runs one node in the foreground. Mistakes that the command line alone reveals are refused before the
 * data directory is touched. One line on stdout says that the node is ready; log messages (*notes*) go to stderr.
 */
import { fileURLToPath } from "node:url";
import { isName } from "../../base/address.ts";
import { validatePartCount } from "../../base/part.ts";
import type { RunOptions, RunSettings } from "../../cluster/parts/launch.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { notesToStderr } from "../../observe/format/notes.ts";
import { parseHostPort, parsePeerAddress, showHostPort } from "../../transport/addresses.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { requireFile } from "../../node/running/load-default.ts";
import { usage } from "../command/parse.ts";
import { nodeFlags, optionsOfFlags } from "./node-flags.ts";
import { runNode } from "./run-node.ts";
import { hurriedBySignal, stopRequested } from "./stop-request.ts";
import type { HostPort } from "../../transport/transport.ts";
import { printNow } from "../command/output.ts";

export const command: CommandSpec = {
  name: "run",
  summary: "run an app as a node, in the foreground",
  description: [
    'Creates DIR if it does not exist, and then prints "a new node in DIR". A node that is already there continues where it was.',
    "With --log, this process is a standby while another process runs the node, and takes over when that process stops or is lost.",
    "With --parts, this process starts one process for each part, restarts those that die, and owns the ports for all of them.",
    "",
    "SIGTERM, SIGINT and SIGHUP stop the node cleanly. A second SIGTERM or SIGINT ends the wait for running effects, or else the",
    "process. Killing it loses nothing.",
    "A node that should outlive its terminal needs setsid; nohup does not help, because Node.js undoes its setting.",
    "",
    "Without HOST, --http and --admin listen on loopback only. Port 0 picks a free port.",
    "Beyond loopback, --http needs an app with authenticate, or --public.",
    "--http-keep-alive-ms must be longer than the idle timeout of a load balancer in front of the node, or some requests",
    "get a 502. The default is enough for Google Cloud (600 s), but not for Envoy (an hour).",
    "If MACEKEN_ADMIN_TOKEN is set, the dashboard asks for this token. On any address but loopback, the token is required.",
    "MACEKEN_SUPPORT_TOKEN sets a second token, which opens only the histories of keys.",
    "",
    "A TIME is written as 30s, 4h or 7d, a SIZE as 512MB or 1GB. A number without a unit means MB for a SIZE, milliseconds for",
    "--…-ms, and seconds for --wait and --effect-grace.",
  ].join("\n"),
  arguments: [{ name: "APP", help: "the app's module, TypeScript or JavaScript, with app(…) as its default export" }],
  options: {
    ...nodeFlags,
    parts: {
      type: "number",
      max: 64,
      value: "N",
      help: "divide the service keys among N processes: 2, 4, 8 … 64; fixed at the first start; default 1",
    },
    spare: {
      type: "boolean",
      help: "run the node in a child process, with a spare ready to replace it; not with --log",
    },
    hold: {
      type: "boolean",
      help: "with --parts: load and try a deployment, but change no part before this process gets SIGUSR2",
    },
    json: {
      type: "boolean",
      help: "print the ready line, notes and errors as JSON, which `pino-pretty -m message` can show",
    },
  },
  example: "maceken run bank.ts --name bank --data ./bank-data --http 127.0.0.1:8080 --listen 127.0.0.1:7101",
  run: (input) => runCommand(runCommandOf(input), stopRequested()),
};

export interface RunCommand extends RunSettings {
  readonly parts: number;
  readonly hasSpare: boolean;
  readonly isHeld: boolean;
}

/** What `maceken dev` learns when a node is ready: the node, or what a child that runs it has said about it. */
export type ReadyForDev = { readonly node: MaceNode<object> } | { readonly description: object | undefined };

/** Runs until `stopping` resolves, with a reason if there is one to print, or until the node fails. Returns the exit code. */
export async function runCommand(
  { parts, hasSpare, isHeld, ...settings }: RunCommand,
  stopping: Promise<string | undefined>,
  onReady: (ready: ReadyForDev) => void = () => {},
): Promise<number> {
  const { json, options } = settings;
  const onNote = notesToStderr(json);
  const where = { json, data: options.data };
  if (parts === 1 && !hasSpare)
    return runNode(settings, {
      stopping,
      onNote,
      onReady(node, isNew) {
        printReady(node, isNew, where);
        onReady({ node });
      },
      onDrained: async (hasJobs) => printDrained(json, hasJobs),
      onTakenOver: () => onNote({ level: "info", message: "another process has taken over the node" }),
    });
  const held = isHeld ? new Promise((resolve) => process.on("SIGUSR2", resolve)) : undefined;
  const { Parent } = await import("../../cluster/parent.ts");
  return new Parent({
    launch: { ...settings, hasSpare, entry: fileURLToPath(new URL("./part-entry.js", import.meta.url)) },
    count: parts,
    stopping,
    held,
    hurriedBySignal,
    blames: (code) => blamed.get(code),
    onNote,
    onReady(ready) {
      printReady({ ...ready, name: options.name }, ready.isNew, where);
      onReady(ready);
    },
    onDrained: (hasJobs) => printDrained(json, hasJobs),
  }).run();
}

/** The exit codes after which a supervisor should not start a node again, each with what is at fault. */
const blamed = new Map<number, "data" | "program">([
  [exitCode.logDamaged, "data"],
  [exitCode.usage, "program"],
  [exitCode.appFailed, "program"],
]);

/** Errors: MK_USAGE, MK_FILE_NOT_FOUND. */
export function runCommandOf(input: CommandInput): RunCommand {
  const { flags, numbers } = input;
  const file = input.arguments["APP"]!;
  const options = optionsOf(input);
  requireFile(file);
  const given = {
    file,
    json: flags["json"] === true,
    options,
    parts: validatePartCount(numbers["parts"] ?? 1, "--parts"),
    hasSpare: flags["spare"] === true,
    isHeld: flags["hold"] === true,
  };
  const conflict = conflictIn(given);
  if (conflict !== undefined) throw usage(command, conflict);
  return given;
}

function conflictIn({ options, parts, hasSpare, isHeld }: RunCommand): string | undefined {
  const hasLog = options.log !== undefined;
  if (hasSpare && hasLog)
    return "--spare cannot be combined with --log: run the same command again, which is then a standby";
  if (isHeld && (parts === 1 || !(hasLog || options.takeOver)))
    return "--hold holds a deployment of a node in parts back: it needs --parts, and --take-over or --log";
  if (parts === 1) return undefined;
  if (options.standbyReads)
    return "--standby-reads cannot be combined with --parts: a standby has only the keys of its own part";
  if (hasLog && options.drainFrames)
    return "--drain-calls cannot be combined with --parts and --log: one machine cannot tell when all parts are done";
  if (hasLog && options.waitForDirectoryMs !== undefined)
    return "--wait cannot be combined with --parts and --log: a machine follows parts for as long as it runs";
  return undefined;
}

function optionsOf(input: CommandInput): RunOptions {
  const { values } = input;
  const { listen, data, log } = values;
  const name = values["name"]!;
  if (!isName(name))
    throw usage(command, `--name ${JSON.stringify(name)} is not a name: use letters, digits, '.', '_' and '-'`);
  if ((data === undefined) === (log === undefined))
    throw usage(command, data === undefined ? "--data DIR is missing" : "give either --data or --log, not both");
  if (listen !== undefined) parseHostPort(listen, "--listen");
  const { drainCalls, ...options } = optionsOfFlags(input);
  return {
    ...options,
    name,
    http: httpAddress(input, "http"),
    admin: httpAddress(input, "admin"),
    peers: peersOf(input.lists["peer"]!, name),
    drainFrames: drainCalls === true,
    takeBack: options["takeBackFrom"] !== undefined,
  };
}

/** A port alone means loopback. To make the node reachable from other machines, the operator must name a host. */
function httpAddress({ values }: CommandInput, option: "http" | "admin"): string | undefined {
  const text = values[option];
  if (text === undefined) return undefined;
  const [, port] = /^:?(\d+)\/?$/.exec(text.trim()) ?? [];
  return showHostPort(parseHostPort(port === undefined ? text : `127.0.0.1:${port}`, `--${option}`));
}

function peersOf(list: readonly string[], own: string): Record<string, string | null> {
  const peers: Record<string, string | null> = {};
  for (const text of list) {
    const end = text.search(/[=#]/);
    const peer = end < 0 ? text : text.slice(0, end);
    const address = end < 0 ? null : text.slice(text[end] === "=" ? end + 1 : end);
    if (!isName(peer) || address === "")
      throw usage(command, `--peer ${JSON.stringify(text)} is not NAME=HOST:PORT, NAME#KEY or NAME=HOST:PORT#KEY`);
    if (peer === own) throw usage(command, `--peer ${peer} is this node itself`);
    if (Object.hasOwn(peers, peer)) throw usage(command, `--peer ${peer} was given twice`);
    if (parsePeerAddress(address, `--peer ${peer}`).address?.port === 0)
      throw usage(command, `--peer ${text}: give the port on which the peer listens, not 0`);
    peers[peer] = address;
  }
  return peers;
}

export interface ReadyNode {
  readonly name: string;
  /** Null if part 0 is on another machine. */
  readonly key: string | null;
  readonly turn: number;
  readonly address: { readonly [port in "listen" | "http" | "admin"]?: HostPort | undefined };
  /** For a node in parts, the process of each part; null if another machine has the part. */
  readonly pids?: readonly (number | null)[] | undefined;
}

/**
 * Scripts wait for this line, so its fields stay. `isNew`: the data directory did not contain a node before. Printing that
 * reveals a mistyped --data.
 */
function printReady(
  { name, key, turn, address: { listen, http, admin }, pids }: ReadyNode,
  isNew: boolean,
  { json, data }: { readonly json: boolean; readonly data: string | undefined },
): void {
  const ms = Math.round(performance.now());
  // The time that Node itself needed before any of our code could run.
  const bootMs = Math.round(performance.nodeTiming.bootstrapComplete);
  if (json) {
    printNow(
      `${JSON.stringify({ ready: true, name, key, new: isNew, listen: listen ?? null, http: http ?? null, admin: admin ?? null, turn, ms, bootMs, pid: process.pid, parts: pids?.length, pids })}\n`,
    );
    return;
  }
  const words = [`maceken: ${name} ready`];
  if (isNew) words.push(`a new node in ${data ?? "the database"}`);
  if (pids !== undefined) {
    const here = pids.filter((pid) => pid !== null).length;
    words.push(here === pids.length ? `${here} parts` : `${here} of ${pids.length} parts here`);
  }
  if (listen !== undefined) words.push(`peers on ${showHostPort(listen)}`);
  if (http !== undefined) words.push(`http on ${showHostPort(http)}`);
  if (admin !== undefined) words.push(`admin on ${showHostPort(admin)}`);
  printNow(`${[...words, `turn ${turn}`, `${ms} ms`].join(", ")}\n`);
}

function printDrained(json: boolean, hasJobs: boolean): void {
  const text = `no call is suspended any more${hasJobs ? ", apart from the jobs that remain" : ""}`;
  printNow(json ? `${JSON.stringify({ drained: true })}\n` : `maceken: ${text}\n`);
}
