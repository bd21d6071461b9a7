/**
 * The options of a node, each declared once. A row gives the member of `NodeOptions` with its docstring, and so the reference; the check of
 * its type; and the flag of `maceken run` with its help (cli/run/node-flags.ts). checked-options.ts applies the ranges and defaults.
 */
import type { DurationLike } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import { type OptionType, validateOptions } from "../../base/options.ts";
import type { Part } from "../../base/part.ts";
import type { App } from "../../service/app.ts";
import type { Note } from "../../service/note.ts";
import type { Size } from "../../service/size.ts";

/** The members that have no comment are those of `OptionSpec` in cli/command/command.ts. */
export interface NodeFlag {
  readonly name: string;
  readonly help: string;
  /** The flag sets its option to false. */
  readonly isNegated?: boolean;
  /** The unit of a bare number. The option gets milliseconds or bytes. Without a unit, it gets a duration as its text. */
  readonly unit?: "ms" | "s" | "MB";
  readonly value?: string;
  readonly min?: number;
  readonly otherwise?: number;
  readonly required?: boolean;
  readonly multiple?: boolean;
  readonly isList?: boolean;
}

export interface NodeOption<Value = unknown> {
  readonly type: OptionType;
  readonly flag: NodeFlag | undefined;
  /** Never set. It only carries the type. */
  readonly value?: Value;
}

function option<Value>(type: OptionType, flag?: NodeFlag): NodeOption<Value> {
  return { type, flag };
}

/** `verbose && print` gives false, which stands for no function. */
const aCallback: OptionType = ["a function", false, null];

// These two tables have no annotation, because the types of the options are inferred from them.
export const nodeOptions = {
  name: option<string>(["a string", "a number"], {
    name: "name",
    value: "NAME",
    required: true,
    help: "the node's name, which peers use to address it",
  }),
  /** The data directory, created if it does not exist. A node needs either this or `log`. */
  data: option<string>("a string", {
    name: "data",
    value: "DIR",
    help: "the data directory; either this or --log is required",
  }),
  /**
   * Keeps the node's data in a PostgreSQL database instead, so that another machine can go on with them. Needs the package `pg`. The guide says
   * what the database must do. While another process has the node, this one is its standby, and the start takes as long.
   * @example await startNode({ app, name: "shop", log: "postgres://db1,db2/app", http: "127.0.0.1:8080" });
   */
  log: option<string>("a string", {
    name: "log",
    value: "URL",
    help: "keep the node's data in a PostgreSQL database instead: postgres://HOST,HOST/DATABASE",
  }),
  /**
   * For a keyed app whose node is in several parts: which one this process runs. All parts get the same options, find each other through `data` or `log`,
   * and answer requests for any key. Workers of `node:cluster` share the ports `http` and `admin`. The number of parts belongs to the data: another
   * one is refused (MK_PARTS_DIFFER). `maceken run --parts 8` starts all processes by itself.
   * @example await startNode({ app: carts, name: "carts", part: "3/8", log: "postgres://db1,db2/app", http: "127.0.0.1:8080" });
   */
  part: option<Part>("a string"),
  /**
   * Runs all parts of such a node in this process, and so on one core: for development, and for a node that is to grow later without a stop.
   * @example await startNode({ app: carts, name: "carts", parts: 8, data: "./carts" });
   */
  parts: option<number>("a number"),
  /**
   * Keeps the log and snapshots in an archive too, from which any turn can be restored: a directory, or `s3://BUCKET/PREFIX`, which needs the
   * package `@aws-sdk/client-s3`. Turns arrive there within some seconds, and never wait for it.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "/mnt/backups" });
   */
  archive: option<string>("a string", {
    name: "archive",
    value: "DIR|URL",
    help: "also keep the log here, to restore any turn: a directory, or s3://BUCKET/PREFIX",
  }),
  /**
   * How long every turn can be restored from the archive. Objects that only older turns need are removed, once
   * the turns after them are known to be restorable. The newest state is never removed. Default: for ever.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "s3://backups/nodes", keepArchive: "30 d" });
   */
  keepArchive: option<DurationLike>("a duration", {
    name: "keep-archive",
    value: "TIME",
    help: 'how long the archive can restore every turn, such as "30 d"; default for ever',
  }),
  /**
   * Lets a node without data start although its archive has turns under its name. The value is the time that MK_ARCHIVE_OTHER_NODE names. It
   * does not cover the turns that this node archives, so the option does no harm if you forget to remove it.
   * @example await startNode({ app, name: "shop", data: "./data", archive: "/mnt/backups", startEmpty: "2027-03-01T09:30:12.345Z" });
   */
  startEmpty: option<string>("a string", {
    name: "start-empty",
    value: "TIME",
    help: "start without data although the archive has turns under this name; the refusal names the value",
  }),
  /** `HOST:PORT` where peers connect; port 0 takes a free one. Without it no peer can connect, but the node can still connect to peers. */
  listen: option<string>("a string", {
    name: "listen",
    value: "HOST:PORT",
    help: "address on which other nodes connect; parts, and peers that share --log, need none",
  }),
  /**
   * Peers by name: `HOST:PORT` to connect to, `#KEY` or `HOST:PORT#KEY` if their key is known beforehand, null for a peer that connects to
   * this node and whose key the node already knows. Otherwise the key is learned at the first contact.
   * @example await startNode({ app, name: "shop", data: "./data", listen: "0.0.0.0:7000", peers: { bank: "bank.internal:7000" } });
   */
  peers: option<Readonly<Record<string, string | null>>>("an object", {
    name: "peer",
    value: "NAME[=HOST:PORT][#KEY]",
    multiple: true,
    isList: true,
    help: "a peer, and its TLS key; without an address, it connects to this node or is found with --log",
  }),
  /** `HOST:PORT` where HTTP requests arrive. Beyond loopback, the start fails with MK_USAGE unless the app has `authenticate` or `public` is true. */
  http: option<string>("a string", { name: "http", value: "[HOST:]PORT", help: "address for HTTP requests" }),
  /** True lets an app without `authenticate` serve everybody who reaches `http`: because it is public, or because a gateway or your server checks the callers. */
  public: option<boolean>("a boolean", {
    name: "public",
    help: "let an app without authenticate serve everybody who reaches --http beyond loopback",
  }),
  /**
   * `HOST:PORT` for operators: a dashboard, `/metrics`, `/livez` and `/readyz`. Without it, the last three are where `http` is, and an app with
   * `authenticate` serves `/metrics` there only with `adminToken`.
   * @example await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080", admin: "127.0.0.1:9090" });
   */
  admin: option<string>("a string", {
    name: "admin",
    value: "[HOST:]PORT",
    help: "address for the dashboard and, instead of --http, for /metrics, /livez and /readyz",
  }),
  /**
   * Whoever has it may see and change everything in the dashboard, also in a mounted one: at least 16 characters. Without it, the dashboard at
   * `admin` is only for loopback, and not for proxies. Default: MACEKEN_ADMIN_TOKEN.
   * @example await startNode({ app, name: "shop", data: "./data", admin: "0.0.0.0:9090", adminToken: process.env.ADMIN_TOKEN! });
   */
  adminToken: option<string>("a string"),
  /**
   * A second token, which opens the histories of keys and nothing else. It needs `adminToken` beside it. Default: likewise MACEKEN_SUPPORT_TOKEN.
   * @example
   * const { ADMIN_TOKEN: adminToken, SUPPORT_TOKEN: supportToken } = process.env;
   * await startNode({ app, name: "shop", data: "./data", admin: "0.0.0.0:9090", adminToken, supportToken });
   */
  supportToken: option<string>("a string"),
  /** True says that the program mounts `node.admin` behind a login of its own, so that it asks for no token. The port `admin` still does. */
  ownAdminLogin: option<boolean>("a boolean"),
  /**
   * How long an idle HTTP connection is kept. It must be longer than the keep-alive time of a load balancer in front of the node,
   * or some requests get a 502. Default "620 s", enough for Google Cloud; Envoy keeps connections for an hour. 0 keeps it for ever.
   * With `server` there is no default: this sets its `keepAliveTimeout`, which in Node is only 5 s.
   * @example await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080", httpKeepAliveMs: "65 min" });
   */
  httpKeepAliveMs: option<DurationLike>("a duration", {
    name: "http-keep-alive-ms",
    unit: "ms",
    help: "how long to keep idle HTTP connections open; default 620s, 0 means for ever",
  }),
  /** Which nodes may connect: "listed", those in `peers` (the default), or "any". */
  accept: option<"listed" | "any">(["listed", "any"], {
    name: "accept",
    value: "WHO",
    help: "which nodes may connect: those listed with --peer, or any node; default listed",
  }),
  /**
   * How to look for writes that the heap could not see, because code that was not compiled made them. "full" checks all objects after each
   * turn, and a finding ends the node. The default under a test runner (node:test, Vitest, Jest) is the same up to 1,000 objects; a larger
   * state is checked after every few turns, and when the node stops. "rolling" checks some now and then,
   * in at most 2 % of the time, and all of them with each snapshot; findings are noted and logged. It is the default elsewhere.
   */
  audit: option<"full" | "rolling" | "off">(["full", "rolling", "off"], {
    name: "audit",
    value: "HOW",
    help: "how often to look for writes that MaceKen cannot see; default rolling",
  }),
  /**
   * Memory for the keys that are awake. Beyond it, the least recently used keys sleep on disk, and waiting work may take half of it. Parts get equal
   * shares. It is at least 1 MiB, and never exceeds about a third of the heap. The default is "256MB" if the app has keys that may
   * sleep. Otherwise awake keys take up to a quarter of the heap, and only the heap limits waiting work.
   * @example await startNode({ app, name: "shop", data: "./data", awakeMemoryBytes: "256MB" });
   */
  awakeMemoryBytes: option<Size>("a size", {
    name: "awake-memory",
    unit: "MB",
    help: "memory for the awake keys of all parts; default 256MB",
  }),
  /**
   * Memory for the indexes of `select`, outside the heap. Parts get equal shares. A selection of more than 100,000 rows fails if its index does
   * not fit. The default is an eighth of the memory of the container or machine, and at most 1 GiB for each part.
   * @example await startNode({ app, name: "shop", data: "./data", selectMemoryBytes: "2GB" });
   */
  selectMemoryBytes: option<Size>("a size", {
    name: "select-memory",
    unit: "MB",
    help: "for the indexes of `select` in all parts; default an eighth of the memory, up to 1GB a part",
  }),
  /**
   * Space for messages that wait for one peer, most of it on disk. When it is half full, requests from outside that send to this peer get
   * MK_OUTBOX_FULL (503); when it is full, every call to the peer throws it. Default 1 GiB.
   */
  outboxQuotaBytes: option<Size>("a size", {
    name: "outbox-quota",
    unit: "MB",
    help: "limit for messages that wait for one peer; default 1GB",
  }),
  /** Space for kept answers, most of it on disk. When it is full, requests with a new key get MK_KEYS_FULL (503) until older ones expire. Default 4 GiB. */
  answersQuotaBytes: option<Size>("a size", {
    name: "answers-quota",
    unit: "MB",
    help: "disk space for answers that are kept for idempotency keys; default 4GB",
  }),
  /**
   * Space for turns that a snapshot has replaced, which `maceken log` and the dashboard still show; 0 keeps none. By default they get what the
   * log leaves unused of its own space. It does not limit the histories of keys.
   * @example await startNode({ app, name: "shop", data: "./data", historyQuotaBytes: "1GB" });
   */
  historyQuotaBytes: option<Size>("a size", {
    name: "history-quota",
    unit: "MB",
    min: 0,
    help: "space for old turns (`maceken log`); by default the log's unused space",
  }),
  /**
   * How long the answers to idempotency keys are kept at least. Default "24 h". Payment providers, for instance, repeat their webhooks for days.
   * @example await startNode({ app, name: "shop", data: "./data", keepAnswers: "7 d" });
   */
  keepAnswers: option<DurationLike>("a duration", {
    name: "keep-answers",
    value: "TIME",
    help: 'how long answers to idempotency keys are kept, such as "7 d"; default "24 h"',
  }),
  /** Limit for the arguments of one message between nodes. The smaller limit of two peers applies. Default 16 MiB, at least 300 bytes. */
  maxMessageBytes: option<Size>("a size", {
    name: "max-message",
    unit: "MB",
    help: "longest message between nodes; default 16MB; if two nodes differ, the lower limit applies",
  }),
  /**
   * A turn that runs longer ends the process with exit code 9, because nothing else can run meanwhile. Default 30,000 ms; 0 means no limit.
   * Start, recovery and upgrades do not count.
   */
  maxTurnMs: option<DurationLike>("a duration", {
    name: "max-turn-ms",
    unit: "ms",
    help: "end the process (exit code 9) when a turn runs longer than this; default 30s, 0 means never",
  }),
  /** A turn that ran longer is noted with the name of its handler (MK_TURN_SLOW), at most once a second for each. Default 100 ms; 0 notes none. */
  slowTurnMs: option<DurationLike>("a duration"),
  /**
   * Before a stop or a take-over, the node starts no new effects, and serves on until each running one has ended or is this old. So a
   * deployment repeats no shorter effect. Default "5 s".
   * @example await startNode({ app, name: "shop", data: "./data", effectGraceMs: "20 s" });
   */
  effectGraceMs: option<DurationLike>("a duration", {
    name: "effect-grace",
    unit: "s",
    help: "a stop or take-over lets effects run up to this age; default 5s",
  }),
  /**
   * How long to wait for another process that uses the data directory. For supervisors that start the next process before the last one
   * has ended. Default 0: the start fails at once with MK_DIRECTORY_LOCKED. With `log`, how long to be a standby; default for ever.
   * @example await startNode({ app, name: "shop", data: "./data", waitForDirectoryMs: "30s" });
   */
  waitForDirectoryMs: option<DurationLike>("a duration", {
    name: "wait",
    value: "[TIME]",
    unit: "s",
    otherwise: 60,
    help: "how long to wait for another process to release DIR, or as a standby; 60s without a value",
  }),
  /**
   * True takes the node over from the process that runs it on this data directory, without a gap: requests wait for a moment, and none fails. If
   * this process cannot go on with the data, the start fails and the old process continues. If no process runs, this is a usual start.
   * The port of a framework is handed over only with the option `server` (`ServerOptions`).
   *
   * Moved classes hardly lengthen the wait, nor do new fields that start as a constant or an empty collection. Differing values, `#private`
   * collections and moved classes with `#private` fields are written object by object. For a million objects that takes seconds, and a note says so.
   * @example await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080", takeOver: true });
   */
  takeOver: option<boolean>("a boolean", {
    name: "take-over",
    help: "take the node over from the process that runs it; with --log, only for another version",
  }),
  /**
   * Lets an older version of the app go on with the data of this newer one. Whatever only the newer one has is lost, and the start is refused if the
   * older code lacks something that it needs for the data. `maceken upgrade --dry-run --take-back-from VERSION` says so beforehand. On the data of any
   * other newer version, the start fails with MK_VERSION_LOWER. So the option does no harm if you forget to remove it.
   * @example await startNode({ app, name: "shop", data: "./data", takeOver: true, takeBackFrom: 2 });
   */
  takeBackFrom: option<number>("a number", {
    name: "take-back-from",
    value: "VERSION",
    help: "run an older app on data of this newer version; harmless if it stays in the command",
  }),
  /**
   * Lets `upgraded` run again after a take-back. The value is the time that MK_UPGRADE_REPEATED names. It covers no later take-back, so the
   * option does no harm if you forget to remove it.
   * @example await startNode({ app, name: "shop", data: "./data", repeatUpgrade: "2027-03-01T09:30:12.345Z" });
   */
  repeatUpgrade: option<string>("a string", {
    name: "repeat-upgrade",
    value: "TIME",
    help: "let upgraded() run again after a take-back; the refusal names the value for this take-back",
  }),
  /**
   * Starts although the code would lose or misread stored data, as the old code may in a rollback. The value is the one that MK_UPGRADE_FAILED
   * names. It accepts only the changes that the error has listed.
   * @example await startNode({ app, name: "shop", data: "./data", acceptLoss: "3f9a01c2" });
   */
  acceptLoss: option<string>("a string", {
    name: "accept-loss",
    value: "WORDS",
    help: "accept the loss of stored data that a refused start has listed; the refusal names the value",
  }),
  /**
   * True answers messages that are declared `readOnly` also while this process is a standby (`log`). The header `maceken-age-ms` of an answer says
   * how old the state is.
   * @example await startNode({ app, name: "shop", log: "postgres://db1,db2/app", http: "127.0.0.1:8080", standbyReads: true });
   */
  standbyReads: option<boolean>("a boolean", {
    name: "standby-reads",
    help: "with --log: answer readOnly messages while this process is a standby; not with --parts",
  }),
  /** True lets waiting async calls finish and accepts no new ones: before an upgrade that changes their code. */
  drainCalls: option<boolean>("a boolean", {
    name: "drain-calls",
    help: "let suspended handlers end, start none, then stop and name remaining jobs",
  }),
  /** True sends everything unencrypted and believes every name. Only for measurements, and only on loopback addresses. */
  insecurePlaintext: option<boolean>("a boolean", {
    name: "insecure-plaintext",
    help: "no encryption and no proof of identity between nodes; for measurements, on loopback only",
  }),
  /** False gives up durability and exactly-once delivery, to see what they are for. Never use it with data that matter. */
  durable: option<boolean>("a boolean", {
    name: "without-durability",
    isNegated: true,
    help: "nothing is durable, messages may be lost; only for comparison",
  }),
  /**
   * True: when the app's module is edited and loaded again in this process, the node starts again with the new app, and the object that `startNode`
   * returned stays valid. If the new app lacks effects or `authenticate`, the node keeps those that it has. By default this is true only if `NODE_ENV`
   * is "development" or a development server of Vite or Next.js runs the module, and never under a test runner or if `NODE_ENV` is "production".
   * @example await startNode({ app, name: "shop", data: "./data", followEdits: false });
   */
  followEdits: option<boolean>("a boolean"),
  /**
   * Ends a start that waits as a standby (`log`): it then rejects with MK_CLIENT_STOPPED. A node that runs is ended with `stop()`.
   * @example
   * const ending = new AbortController();
   * process.once("SIGTERM", () => ending.abort());
   * await startNode({
   *   app,
   *   name: "shop",
   *   log: "postgres://db1,db2/app",
   *   signal: ending.signal,
   * });
   */
  signal: option<{ readonly aborted: boolean }>("an object"),
  /** Called when another process has taken over the node and this one is done. Default: ends the process with exit code 0. */
  onTakenOver: option<() => void>(aCallback),
  /**
   * Called with every note for the operator. Default: warnings and errors are printed to stderr.
   * @example await startNode({ app, name: "shop", data: "./data", onNote: ({ level, message }) => console.log(level, message) });
   */
  onNote: option<(note: Note) => void>(aCallback),
  /** Called when the node cannot continue, because of its disk or a bug. Default: throws the error, which ends the process. */
  onFatal: option<(error: unknown) => void>(aCallback),
};

const serverOptions = {
  /**
   * A server of `node:http` or `node:https` that is not listening yet. The node makes it listen at `http`, in place of its own server, and closes it when it
   * stops. With `takeOver`, it gets the port and the connections of the old process, and no request fails.
   * A server without `http`, and any other value, such as an Express app, are refused with MK_USAGE.
   *
   * Requests wait until `startNode` has returned and the server has a handler. Add your routes before the next `await`, attach the handler last, or use `serverReady`.
   */
  server: option<unknown>("anything"),
  /**
   * Requests to `server` also wait for this promise. Use it if the server has its handler before its routes, as with Fastify and Socket.IO.
   * In a take-over it must resolve within 15 s after `startNode` has returned. A rejection is left unhandled, and so ends the process.
   */
  serverReady: option<PromiseLike<unknown>>("a promise"),
  /**
   * Called when another process has taken over the node, and this one gets no more clients. Close your WebSockets here, and stop your intervals.
   * The process waits for the returned promise, and its calls run in the new process, until `takeOverGraceMs` is over. It also works without `server`.
   */
  onMoved: option<() => unknown>(aCallback),
  /** How long this process may take to finish its work after another one has taken over. A warning counts what is cut off then. Default "1 min". */
  takeOverGraceMs: option<DurationLike>("a duration"),
};

/** The members of a mapped type keep the docstrings of the rows. */
type ValuesOf<Table> = {
  readonly [Name in keyof Table]?: (Table[Name] extends NodeOption<infer Value> ? Value : never) | undefined;
};

/**
 * How `startNode` runs a node. `maceken run` has an option for each that operators need.
 * @example await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080", keepAnswers: "7 d" });
 */
export interface NodeOptions<S> extends ValuesOf<typeof nodeOptions> {
  /** What the node runs. */
  readonly app: App<S, {}, any, any>;
  /** The node's name, by which peers address it. A data directory belongs to one name. */
  readonly name: string;
}

/**
 * The options of `startNode` for a node inside the program's own web server. They are not in `NodeOptions`, which programs combine with a `server` of their own.
 * @example
 * const { createServer } = await import("node:http");
 * const server = createServer();
 * const node = await startNode({
 *   app,
 *   name: "shop",
 *   data: "./data",
 *   http: "127.0.0.1:8080",
 *   server,
 *   takeOver: true,
 * });
 * server.on("request", node.middleware);
 * await node.stop(); // when the program shuts down
 */
export interface ServerOptions extends ValuesOf<typeof serverOptions> {}

/**
 * All options that a node takes.
 * @group Supporting types
 */
export type GivenNodeOptions<S> = NodeOptions<S> & ServerOptions;

/** Checks the names and types of the options that a program has given. Errors: MK_USAGE. */
export function validateNodeOptions(options: GivenNodeOptions<unknown>): void {
  const types = Object.entries({ ...nodeOptions, ...serverOptions }).map(([name, { type }]) => [name, type]);
  validateOptions("the node", options, { app: "anything", ...Object.fromEntries(types) });
  if (options?.server && options.http === undefined)
    throw new MaceKenError("MK_USAGE", "`server` needs `http`, which says where it listens", {
      remedy: 'Add http: "127.0.0.1:8080", and do not call `listen` yourself. Or leave `server` out.',
    });
}
