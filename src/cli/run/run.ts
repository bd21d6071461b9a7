/**
 * `maceken run`: runs one node in the foreground. Mistakes that the command line alone reveals are refused before the
 * data directory is touched. One line on stdout says that the node is ready; notes go to stderr.
 */
import { isName } from "../../base/address.ts";
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { keepCodeCache } from "../../compile/loader/code-cache-keeper.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import { parseHostPort, parsePeerAddress } from "../../transport/addresses.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { demandFile, loadApp } from "../command/load-app.ts";
import { notesToStderr } from "../../observe/words/notes.ts";
import { programFrames } from "../../observe/words/program-frames.ts";
import { printError } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { printDrained, printReady } from "../command/ready-line.ts";
import { stopRequested } from "./stop-request.ts";

const megabyte = 1024 * 1024;
const mostMegabytes = 9_999_999;
/** How long a standby may need to remove its copy of the data. */
const longestEndMs = 5_000;
/** By then the requests that have waited for the start are answered, and the cache gets their functions too. */
const codeCacheAfterMs = 1_000;

export const command: CommandSpec = {
  name: "run",
  summary: "run an app as a node, in the foreground",
  description: [
    'Creates DIR if it does not exist, and then prints "a new node in DIR". A node that is already there continues where it was.',
    "With --log, a process is a standby as long as another one has the node, and takes over when that has stopped or is lost.",
    "With --parts, this process starts one process for each part, starts those again that die, and has the ports for all of them.",
    "SIGTERM, SIGINT and SIGHUP stop the node cleanly; a second SIGTERM or SIGINT ends it at once. Killing it loses nothing.",
    "A node that should outlive its terminal needs setsid; nohup does not help, because Node.js undoes its setting.",
    "Without HOST, --http and --admin listen on loopback only. Port 0 picks a free port.",
    "--http-keep-alive-ms must be longer than a load balancer in front keeps idle connections, or some requests get a 502. The",
    "default is enough for Google Cloud (600 s), but not for Envoy (an hour).",
    "If MACEKEN_ADMIN_TOKEN is set, the dashboard asks for it; on other addresses than loopback it needs one.",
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
      most: 64,
      value: "N",
      help: "divide the keys among N processes: 2, 4, 8 … 64; fixed at the first start; default 1",
    },
    spare: {
      type: "boolean",
      help: "run the node in a child, and keep another loaded, which takes its place when it dies",
    },
    archive: {
      type: "string",
      value: "DIR|URL",
      help: "also keep the log here, to restore any turn: a directory, or s3://BUCKET/PREFIX",
    },
    "keep-archive": {
      type: "string",
      value: "TIME",
      help: 'how long every turn can be restored, such as "30 d"; default for ever',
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
      help: "a node to talk to; without an address, it connects to this one or is found with --log",
    },
    http: { type: "string", value: "[HOST:]PORT", help: "address for HTTP requests" },
    admin: {
      type: "string",
      value: "[HOST:]PORT",
      help: "address for the dashboard and, instead of --http, for /metrics, /livez and /readyz",
    },
    "http-keep-alive-ms": {
      type: "number",
      least: 0,
      most: 2 ** 31 - 1,
      value: "N",
      help: "how long to keep idle HTTP connections open; default 620000, 0 means for ever",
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
    "outbox-quota": {
      type: "number",
      most: mostMegabytes,
      value: "MB",
      help: "limit for messages that wait for one peer; default 1024",
    },
    "answers-quota": {
      type: "number",
      most: mostMegabytes,
      value: "MB",
      help: "disk space for answers that are kept for idempotency keys; default 4096",
    },
    "history-quota": {
      type: "number",
      least: 0,
      most: mostMegabytes,
      value: "MB",
      help: "space for the turns that `maceken log` shows; default what the log leaves, 0 for data of 0.2",
    },
    "keep-answers": {
      type: "string",
      value: "TIME",
      help: 'how long answers to idempotency keys are kept, such as "7 d"; default "24 h"',
    },
    "max-message": {
      type: "number",
      most: mostMegabytes,
      value: "MB",
      help: "longest message between nodes; default 16; of two nodes, the lower limit applies",
    },
    "max-turn-ms": {
      type: "number",
      least: 0,
      most: 2 ** 31 - 1,
      value: "N",
      help: "end the process (exit code 9) when a turn runs longer than this; default 30000, 0 means never",
    },
    wait: {
      type: "number",
      least: 0,
      most: 86_400,
      otherwise: 60,
      value: "[SECONDS]",
      help: "how long to wait for a process that uses DIR (60 without a number), or to be a standby",
    },
    "take-over": {
      type: "boolean",
      help: "take the node over from the process that runs it; with --log, only as another version",
    },
    "take-back": {
      type: "boolean",
      help: "let the app go on with data of a newer version; upgrade --dry-run --take-back tries it",
    },
    "standby-reads": {
      type: "boolean",
      help: "with --log: while another process has the node, answer messages that are declared readOnly",
    },
    "drain-calls": {
      type: "boolean",
      formerly: "drain-frames",
      help: "let suspended async calls finish, start no new ones, then stop",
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
  return runNode(input, stopRequested());
}

/** For a node whose parent process speaks for it: it prints no line when it is ready or drained. */
export interface ChildNode {
  onNote(note: Note): void;
  /** The start waits for it. */
  loaded(app: { readonly version: number }): Promise<void>;
  /** The node goes on until it is stopped. */
  drained(): void;
  takenOver(): void;
}

/** Runs until `stopping` resolves, with a reason if there is one to print, or until the node fails. `hidden`: more options of the node. */
export async function runNode(
  input: CommandInput,
  stopping: Promise<string | undefined>,
  onReady: (node: object) => void = () => {},
  hidden: object = {},
  child?: ChildNode,
): Promise<number> {
  const json = input.flags["json"] === true;
  const file = input.arguments["APP"]!;
  const name = input.values["name"]!;
  if (!isName(name))
    throw usage(command, `--name ${JSON.stringify(name)} is not a name: use letters, digits, '.', '_' and '-'`);
  const { listen, data, log } = input.values;
  if ((data === undefined) === (log === undefined))
    throw usage(command, data === undefined ? "--data DIR is missing" : "give either --data or --log, not both");
  if (listen !== undefined) parseHostPort(listen, "--listen");
  const http = httpAddress(input, "http");
  const admin = httpAddress(input, "admin");
  // Not an option: everybody on the machine can read a command line.
  const adminToken = process.env["MACEKEN_ADMIN_TOKEN"];
  const { archive, "keep-answers": keepAnswers, "keep-archive": keepArchive } = input.values;
  const peers = peersOf(input.lists["peer"]!, name);
  const {
    "outbox-quota": outboxQuota,
    "answers-quota": answersQuota,
    "history-quota": historyQuota,
    "max-message": maxMessage,
    "max-turn-ms": maxTurnMs,
    "http-keep-alive-ms": httpKeepAliveMs,
    wait,
  } = input.numbers;
  demandFile(file);
  if (child === undefined && ((input.numbers["parts"] ?? 1) > 1 || input.flags["spare"] === true)) {
    const { runParts } = await import("../parts/parent.ts");
    const entry = new URL("./part-entry.js", import.meta.url);
    return runParts({ input, entry, http, admin, hidden, stopping, onReady });
  }

  catchStrays(json);
  // Import our own modules first: once the loader's hooks are installed, each import takes longer.
  const { startNode } = await import("../../node/start-node.ts");
  const { nodeInternals } = await import("../../node/node.ts");
  (await import("../../node/watching/watchdog.ts")).ownProcess(json);
  const app = await loadApp(file);
  await child?.loaded(app);
  const onNote = child?.onNote ?? notesToStderr(json);
  let fatal: ((code: number) => void) | undefined;
  const failed = new Promise<number>((resolve) => (fatal = resolve));
  const ending = new AbortController();
  const starting = startNode({
    ...hidden,
    app: app as never,
    signal: ending.signal,
    followEdits: false,
    name,
    ...(data === undefined ? {} : { data }),
    ...(log === undefined ? {} : { log }),
    ...(archive === undefined ? {} : { archive }),
    ...(keepArchive === undefined ? {} : { keepArchive: keepArchive as "30 d" }),
    peers,
    accept: input.values["accept"] === "any" ? "any" : "listed",
    ...(input.values["audit"] === undefined ? {} : { audit: input.values["audit"] as "full" }),
    ...(outboxQuota === undefined ? {} : { outboxQuotaBytes: outboxQuota * megabyte }),
    ...(answersQuota === undefined ? {} : { answersQuotaBytes: answersQuota * megabyte }),
    ...(historyQuota === undefined ? {} : { historyQuotaBytes: historyQuota * megabyte }),
    ...(maxMessage === undefined ? {} : { maxMessageBytes: maxMessage * megabyte }),
    durable: input.flags["without-durability"] !== true,
    drainFrames: input.flags["drain-calls"] === true,
    insecurePlaintext: input.flags["insecure-plaintext"] === true,
    onNote,
    onFatal: (error) => {
      printError(error, json);
      fatal!(exitCodeOf(error));
    },
    ...(maxTurnMs === undefined ? {} : { maxTurnMs }),
    ...(httpKeepAliveMs === undefined ? {} : { httpKeepAliveMs }),
    ...(listen === undefined ? {} : { listen }),
    ...(http === undefined ? {} : { http }),
    ...(admin === undefined ? {} : { admin }),
    ...(adminToken === undefined ? {} : { adminToken }),
    ...(keepAnswers === undefined ? {} : { keepAnswers: keepAnswers as "7 d" }),
    ...(wait === undefined ? {} : { waitForDirectoryMs: wait * 1000 }),
    takeOver: input.flags["take-over"] === true,
    takeBack: input.flags["take-back"] === true,
    standbyReads: input.flags["standby-reads"] === true,
    onTakenOver() {
      if (child === undefined) onNote({ level: "info", message: "another process has taken over the node" });
      child?.takenOver();
      fatal!(exitCode.ok);
    },
  });
  const mayWait = wait !== undefined || log !== undefined;
  const node = await (mayWait ? Promise.race([starting, stopping.then(() => undefined)]) : starting);
  if (node === undefined) {
    ending.abort();
    // It may still wait for the directory. If not, it ends as if it were killed, which loses nothing.
    if (log !== undefined)
      await Promise.race([starting.then((late) => late.stop()).catch(() => {}), delay(longestEndMs)]);
    return exitCode.ok;
  }
  if (child === undefined) printReady(node, nodeInternals(node).isNew, input);
  onReady(node);
  setTimeout(keepCodeCache, codeCacheAfterMs, nodeInternals(node).isNew ? "birth" : "recovery");
  // The node's own timers do not keep the process alive, and a node that listens on no address has nothing else that
  // does.
  setInterval(() => {}, 2 ** 30);
  const drained = input.flags["drain-calls"] === true ? [drain(nodeInternals(node).kernel, json, child)] : [];
  const stopped = stopping.then((why) => {
    if (why !== undefined) onNote({ level: "warn", message: why });
    return exitCode.ok;
  });
  const code = await Promise.race([failed, stopped, ...drained]);
  if (code === exitCode.ok) await node.stop();
  return code;
}

const drainLookMs = 100;

/** Resolves when no call is suspended any more. */
async function drain({ state }: Kernel, json: boolean, child: ChildNode | undefined): Promise<number> {
  while ((state.suspended?.size ?? 0) > 0) await delay(drainLookMs);
  if (child !== undefined) return new Promise(() => child.drained());
  printDrained(json);
  return exitCode.ok;
}

/** A port alone means loopback. To make the node reachable from other machines, the operator must name a host. */
function httpAddress({ values }: CommandInput, option: "http" | "admin"): string | undefined {
  const text = values[option];
  if (text === undefined) return undefined;
  const address = /^:?\d+$/.test(text) ? `127.0.0.1:${text.replace(":", "")}` : text;
  parseHostPort(address, `--${option}`);
  return address;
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

/**
 * Ends the process when the program throws an error outside of a turn, because the node can only keep its guarantees
 * while its process is sound.
 */
function catchStrays(json: boolean): void {
  process.on("uncaughtException", (error: unknown, origin) => {
    if (isBug(error)) printError(error, json);
    else {
      const what =
        origin === "unhandledRejection"
          ? "a promise was rejected and nothing handled the rejection"
          : "an error was thrown outside of a turn";
      const shown =
        error instanceof Error
          ? `${nameAndMessageOf(error)}\n${programFrames(error.stack ?? "")}`.trimEnd()
          : String(error);
      // An error of our own says how to avoid it; the general remedy cannot.
      const options = error instanceof MaceKenError ? { cause: error, remedy: error.remedy } : { cause: error };
      printError(new MaceKenError("MK_UNCAUGHT", `${what}: ${shown}`, options), json);
    }
    process.exit(isBug(error) ? exitCode.bug : exitCode.uncaught);
  });
}

function isBug(error: unknown): boolean {
  return error instanceof Error && error.name === "AssertionFailure";
}
