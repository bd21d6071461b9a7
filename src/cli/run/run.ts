/**
 * `maceken run`: runs one node in the foreground. Mistakes that the command line alone reveals are refused before the
 * data directory is touched. One line on stdout says that the node is ready; log messages (*notes*) go to stderr.
 */
import { fileURLToPath } from "node:url";
import { isName } from "../../base/address.ts";
import { maxTimerMs } from "../../base/duration.ts";
import { validatePartCount } from "../../base/part.ts";
import type { RunOptions, RunSettings } from "../../cluster/parts/launch.ts";
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { notesToStderr } from "../../observe/format/notes.ts";
import { parseHostPort, parsePeerAddress, showHostPort } from "../../transport/addresses.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { requireFile } from "../../node/running/load-default.ts";
import { usage } from "../command/parse.ts";
import { printDrained, printReady } from "../command/ready-line.ts";
import { runNode } from "./run-node.ts";
import { hurriedBySignal, stopRequested } from "./stop-request.ts";

const megabyte = 1024 * 1024;
const maxMegabytes = 9_999_999;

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
    name: { type: "string", value: "NAME", required: true, help: "the node's name, which peers use to address it" },
    data: { type: "string", value: "DIR", help: "the data directory; either this or --log is required" },
    log: {
      type: "string",
      value: "URL",
      help: "keep the node's data in a PostgreSQL database instead: postgres://HOST,HOST/DATABASE",
    },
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
    archive: {
      type: "string",
      value: "DIR|URL",
      help: "also keep the log here, to restore any turn: a directory, or s3://BUCKET/PREFIX",
    },
    "keep-archive": {
      type: "string",
      value: "TIME",
      help: 'how long the archive can restore every turn, such as "30 d"; default for ever',
    },
    "start-empty": {
      type: "string",
      value: "TIME",
      help: "start without data although the archive has turns under this name; the refusal names the value",
    },
    listen: {
      type: "string",
      value: "HOST:PORT",
      help: "address on which other nodes connect; parts, and peers that share --log, need none",
    },
    peer: {
      type: "string",
      value: "NAME[=HOST:PORT][#KEY]",
      multiple: true,
      isList: true,
      help: "a peer, and its TLS key; without an address, it connects to this node or is found with --log",
    },
    http: { type: "string", value: "[HOST:]PORT", help: "address for HTTP requests" },
    admin: {
      type: "string",
      value: "[HOST:]PORT",
      help: "address for the dashboard and, instead of --http, for /metrics, /livez and /readyz",
    },
    "http-keep-alive-ms": {
      type: "number",
      min: 0,
      max: maxTimerMs,
      unit: "ms",
      value: "TIME",
      help: "how long to keep idle HTTP connections open; default 620s, 0 means for ever",
    },
    accept: {
      type: "string",
      value: "WHO",
      choices: ["listed", "any"],
      help: "which nodes may connect: those listed with --peer, or any node; default listed",
    },
    audit: {
      type: "string",
      value: "HOW",
      choices: ["full", "rolling", "off"],
      help: "how often to look for writes that MaceKen cannot see; default rolling",
    },
    "awake-memory": {
      type: "number",
      min: 1,
      max: maxMegabytes,
      unit: "MB",
      value: "SIZE",
      help: "memory for the awake keys of all parts; default 256MB",
    },
    "outbox-quota": {
      type: "number",
      max: maxMegabytes,
      unit: "MB",
      value: "SIZE",
      help: "limit for messages that wait for one peer; default 1GB",
    },
    "answers-quota": {
      type: "number",
      max: maxMegabytes,
      unit: "MB",
      value: "SIZE",
      help: "disk space for answers that are kept for idempotency keys; default 4GB",
    },
    "history-quota": {
      type: "number",
      min: 0,
      max: maxMegabytes,
      unit: "MB",
      value: "SIZE",
      help: "space for old turns (`maceken log`); by default the log's unused space",
    },
    "keep-answers": {
      type: "string",
      value: "TIME",
      help: 'how long answers to idempotency keys are kept, such as "7 d"; default "24 h"',
    },
    "max-message": {
      type: "number",
      max: maxMegabytes,
      unit: "MB",
      value: "SIZE",
      help: "longest message between nodes; default 16MB; if two nodes differ, the lower limit applies",
    },
    "max-turn-ms": {
      type: "number",
      min: 0,
      max: maxTimerMs,
      unit: "ms",
      value: "TIME",
      help: "end the process (exit code 9) when a turn runs longer than this; default 30s, 0 means never",
    },
    "effect-grace": {
      type: "number",
      min: 0,
      max: 86_400,
      unit: "s",
      value: "TIME",
      help: "a stop or take-over lets effects run up to this age; default 5s",
    },
    wait: {
      type: "number",
      min: 0,
      max: 86_400,
      otherwise: 60,
      unit: "s",
      value: "[TIME]",
      help: "how long to wait for another process to release DIR, or as a standby; 60s without a value",
    },
    "take-over": {
      type: "boolean",
      help: "take the node over from the process that runs it; with --log, only for another version",
    },
    hold: {
      type: "boolean",
      help: "with --parts: load and try a deployment, but change no part before this process gets SIGUSR2",
    },
    "take-back": {
      type: "boolean",
      help: "run an older app on data of a newer version; try it with upgrade --dry-run --take-back",
    },
    "take-back-from": {
      type: "number",
      value: "VERSION",
      help: "like --take-back, but undo only this version of the app; harmless if it stays in the command",
    },
    "repeat-upgrade": {
      type: "string",
      value: "TIME",
      help: "let upgraded() run again after a take-back; the refusal names the value for this take-back",
    },
    "standby-reads": {
      type: "boolean",
      help: "with --log: answer readOnly messages while this process is a standby; not with --parts",
    },
    "drain-calls": {
      type: "boolean",
      formerly: "drain-frames",
      help: "let suspended handlers end, start none, then stop and name remaining jobs",
    },
    "insecure-plaintext": {
      type: "boolean",
      help: "no encryption and no proof of identity between nodes; for measurements, on loopback only",
    },
    "without-durability": {
      type: "boolean",
      formerly: "without-ken",
      help: "nothing is durable, messages may be lost; only for comparison",
    },
    json: {
      type: "boolean",
      help: "print the ready line, notes and errors as JSON, which `pino-pretty -m message` can show",
    },
  },
  example: "maceken run bank.ts --name bank --data ./bank-data --http 127.0.0.1:8080 --listen 127.0.0.1:7101",
  run,
};

function run(input: CommandInput): Promise<number> {
  return runCommand(runCommandOf(input), stopRequested());
}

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
  const { runParent } = await import("../../cluster/parent.ts");
  return runParent({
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
  });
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
  const { values, numbers, flags } = input;
  const { listen, data, log } = values;
  const name = values["name"]!;
  if (!isName(name))
    throw usage(command, `--name ${JSON.stringify(name)} is not a name: use letters, digits, '.', '_' and '-'`);
  if ((data === undefined) === (log === undefined))
    throw usage(command, data === undefined ? "--data DIR is missing" : "give either --data or --log, not both");
  if (listen !== undefined) parseHostPort(listen, "--listen");
  const scaled = (option: string, unit: number): number | undefined =>
    numbers[option] && Math.round(numbers[option] * unit);
  return {
    name,
    data,
    log,
    archive: values["archive"],
    keepArchive: values["keep-archive"] as RunOptions["keepArchive"],
    startEmpty: values["start-empty"],
    listen,
    http: httpAddress(input, "http"),
    admin: httpAddress(input, "admin"),
    httpKeepAliveMs: numbers["http-keep-alive-ms"],
    peers: peersOf(input.lists["peer"]!, name),
    accept: values["accept"] === "any" ? "any" : "listed",
    audit: values["audit"] as RunOptions["audit"],
    awakeMemoryBytes: scaled("awake-memory", megabyte),
    outboxQuotaBytes: scaled("outbox-quota", megabyte),
    answersQuotaBytes: scaled("answers-quota", megabyte),
    historyQuotaBytes: scaled("history-quota", megabyte),
    keepAnswers: values["keep-answers"] as RunOptions["keepAnswers"],
    maxMessageBytes: scaled("max-message", megabyte),
    maxTurnMs: numbers["max-turn-ms"],
    waitForDirectoryMs: scaled("wait", 1000),
    effectGraceMs: scaled("effect-grace", 1000),
    takeOver: flags["take-over"] === true,
    takeBack: flags["take-back"] === true || numbers["take-back-from"] !== undefined,
    takeBackFrom: numbers["take-back-from"],
    repeatUpgrade: values["repeat-upgrade"],
    standbyReads: flags["standby-reads"] === true,
    drainFrames: flags["drain-calls"] === true,
    insecurePlaintext: flags["insecure-plaintext"] === true,
    durable: flags["without-durability"] !== true,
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
