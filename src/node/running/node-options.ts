/** The options of `startNode`. They are validated in checked-options.ts. */
import type { ArchiveOptions } from "../../archive/archive-options.ts";
import type { Duration, DurationLike } from "../../base/duration.ts";
import type { Part } from "../../base/part.ts";
import type { Widened } from "../../service/widened.ts";
import type { Note } from "../../service/note.ts";
import type { App } from "../../service/app.ts";
import type { Size } from "../../service/size.ts";

/**
 * How `startNode` runs a node. `maceken run` has an option for each that operators need.
 * @example await startNode({ app, name: "shop", data: "./data", http: "127.0.0.1:8080", keepAnswers: "7 d" });
 */
export interface NodeOptions<S, Time extends DurationLike = number, Bytes extends Size = number>
  extends ArchiveOptions<Duration | Time> {
  /** What the node runs. */
  readonly app: App<S, {}, any, any>;
  /** The node's name, by which peers address it. A data directory belongs to one name. */
  readonly name: string;
  /** The data directory, created if it does not exist. A node needs either this or `log`. */
  readonly data?: string | undefined;
  /**
   * Keeps the node's data in a PostgreSQL database instead, so that another machine can go on with them. Needs the package `pg`. The guide says
   * what the database must do. While another process has the node, this one is its standby, and the start takes as long.
   * @example await startNode({ app, name: "shop", log: "postgres://db1,db2/app", http: "0.0.0.0:8080" });
   */
  readonly log?: string | undefined;
  /**
   * For a keyed app whose node is in several parts: which one this process runs. All parts get the same options, find each other through `data` or `log`,
   * and answer requests for any key. Workers of `node:cluster` share the ports `http` and `admin`. The number of parts belongs to the data: another
   * one is refused (MK_PARTS_DIFFER). `maceken run --parts 8` starts all processes by itself.
   * @example await startNode({ app: carts, name: "carts", part: "3/8", log: "postgres://db1,db2/app", http: "0.0.0.0:8080" });
   */
  readonly part?: Part | undefined;
  /**
   * Runs all parts of such a node in this process, and so on one core: for development, and for a node that is to grow later without a stop.
   * @example await startNode({ app: carts, name: "carts", parts: 8, data: "./carts" });
   */
  readonly parts?: number | undefined;
  /** `HOST:PORT` where peers connect; port 0 takes a free one. Without it no peer can connect, but the node can still connect to peers. */
  readonly listen?: string | undefined;
  /** `HOST:PORT` where HTTP requests arrive. */
  readonly http?: string | undefined;
  /**
   * How long an idle HTTP connection is kept. It must be longer than the keep-alive time of a load balancer in front of the node,
   * or some requests get a 502. Default "620 s", enough for Google Cloud; Envoy keeps connections for an hour. 0 keeps it for ever.
   * With `server` there is no default: this sets its `keepAliveTimeout`, which in Node is only 5 s.
   * @example await startNode({ app, name: "shop", data: "./data", http: "0.0.0.0:8080", httpKeepAliveMs: "65 min" });
   */
  readonly httpKeepAliveMs?: Time | undefined;
  /**
   * `HOST:PORT` for operators: a dashboard, `/metrics`, `/livez` and `/readyz`. Without it, the last three are where `http` is.
   * @example await startNode({ app, name: "shop", data: "./data", http: "0.0.0.0:8080", admin: "127.0.0.1:9090" });
   */
  readonly admin?: string | undefined;
  /**
   * Whoever has it may see and change everything in the dashboard at `admin`: at least 16 characters. Without it, the dashboard is only for
   * loopback. Default: MACEKEN_ADMIN_TOKEN.
   * @example await startNode({ app, name: "shop", data: "./data", admin: "0.0.0.0:9090", adminToken: process.env.ADMIN_TOKEN! });
   */
  readonly adminToken?: string | undefined;
  /**
   * A second token for `admin`, which opens the histories of keys and nothing else. It needs `adminToken` beside it. Default: likewise MACEKEN_SUPPORT_TOKEN.
   * @example
   * const { ADMIN_TOKEN: adminToken, SUPPORT_TOKEN: supportToken } = process.env;
   * await startNode({ app, name: "shop", data: "./data", admin: "0.0.0.0:9090", adminToken, supportToken });
   */
  readonly supportToken?: string | undefined;
  /**
   * How long the answers to idempotency keys are kept at least. Default "24 h". Payment providers, for instance, repeat their webhooks for days.
   * @example await startNode({ app, name: "shop", data: "./data", keepAnswers: "7 d" });
   */
  readonly keepAnswers?: Duration | Time | undefined;
  /**
   * Peers by name: `HOST:PORT` to connect to, `#KEY` or `HOST:PORT#KEY` if their key is known beforehand, null for a peer that connects to
   * this node and whose key the node already knows. Otherwise the key is learned at the first contact.
   * @example await startNode({ app, name: "shop", data: "./data", listen: "0.0.0.0:7000", peers: { bank: "bank.internal:7000" } });
   */
  readonly peers?: Readonly<Record<string, string | null>> | undefined;
  /** Which nodes may connect: "listed", those in `peers` (the default), or "any". */
  readonly accept?: "listed" | "any" | undefined;
  /** True sends everything unencrypted and believes every name. Only for measurements, and only on loopback addresses. */
  readonly insecurePlaintext?: boolean | undefined;
  /** False gives up durability and exactly-once delivery, to see what they are for. Never use it with data that matter. */
  readonly durable?: boolean | undefined;
  /**
   * How to look for writes that the heap could not see, because code that was not compiled made them. "full" checks all objects after each
   * turn, and a finding ends the node. The default under a test runner (node:test, Vitest, Jest) is the same up to 1,000 objects; a larger
   * state is checked after every few turns, and when the node stops. "rolling" checks some now and then,
   * in at most 2 % of the time, and all of them with each snapshot; findings are noted and logged. It is the default elsewhere.
   */
  readonly audit?: "full" | "rolling" | "off" | undefined;
  /**
   * Space for messages that wait for one peer, most of it on disk. When it is half full, requests from outside that send to this peer get
   * MK_OUTBOX_FULL (503); when it is full, every call to the peer throws it. Default 1 GiB.
   */
  readonly outboxQuotaBytes?: Bytes | undefined;
  /**
   * Memory for the keys that are awake. Beyond it, the least recently used keys sleep on disk, and waiting work may take half of it. Parts get equal
   * shares. It is at least 1 MiB, and never exceeds about a third of the heap. The default is "256MB" if the app has keys that may
   * sleep. Otherwise awake keys take up to a quarter of the heap, and only the heap limits waiting work.
   * @example await startNode({ app, name: "shop", data: "./data", awakeMemoryBytes: "256MB" });
   */
  readonly awakeMemoryBytes?: Bytes | undefined;
  /** Space for kept answers, most of it on disk. When it is full, requests with a new key get MK_KEYS_FULL (503) until older ones expire. Default 4 GiB. */
  readonly answersQuotaBytes?: Bytes | undefined;
  /**
   * Space for turns that a snapshot has replaced, which `maceken log` and the dashboard still show; 0 keeps none. By default they get what the
   * log leaves unused of its own space. It does not limit the histories of keys.
   * @example await startNode({ app, name: "shop", data: "./data", historyQuotaBytes: "1GB" });
   */
  readonly historyQuotaBytes?: Bytes | undefined;
  /** Limit for the arguments of one message between nodes. The smaller limit of two peers applies. Default 16 MiB, at least 300 bytes. */
  readonly maxMessageBytes?: Bytes | undefined;
  /**
   * A turn that runs longer ends the process with exit code 9, because nothing else can run meanwhile. Default 30,000 ms; 0 means no limit.
   * Start, recovery and upgrades do not count.
   */
  readonly maxTurnMs?: Time | undefined;
  /** A turn that ran longer is noted with the name of its handler (MK_TURN_SLOW), at most once a second for each. Default 100 ms; 0 notes none. */
  readonly slowTurnMs?: Time | undefined;
  /**
   * How long to wait for another process that uses the data directory. For supervisors that start the next process before the last one
   * has ended. Default 0: the start fails at once with MK_DIRECTORY_LOCKED. With `log`, how long to be a standby; default for ever.
   * @example await startNode({ app, name: "shop", data: "./data", waitForDirectoryMs: "30s" });
   */
  readonly waitForDirectoryMs?: Time | undefined;
  /**
   * Before a stop or a take-over, the node starts no new effects, and serves on until each running one has ended or is this old. So a
   * deployment repeats no shorter effect. Default "5 s".
   * @example await startNode({ app, name: "shop", data: "./data", effectGraceMs: "20 s" });
   */
  readonly effectGraceMs?: Time | undefined;
  /**
   * True takes the node over from the process that runs it on this data directory, without a gap: requests wait for a moment, and none fails. If
   * this process cannot go on with the data, the start fails and the old process continues. If no process runs, this is a usual start.
   * The port of a framework is handed over only with the option `server` (`ServerOptions`).
   *
   * Moved classes hardly lengthen the wait, nor do new fields that start as a constant or an empty collection. Differing values, `#private`
   * collections and moved classes with `#private` fields are written object by object. For a million objects that takes seconds, and a note says so.
   * @example await startNode({ app, name: "shop", data: "./data", http: "0.0.0.0:8080", takeOver: true });
   */
  readonly takeOver?: boolean | undefined;
  /**
   * True lets an older version of the app go on with the data of a newer one. What only the newer one has is lost, and the start is refused if the older code
   * lacks something that it needs for the data. `maceken upgrade --dry-run --take-back` says so beforehand. Use it for one start, or use `takeBackFrom`.
   * @example await startNode({ app, name: "shop", data: "./data", http: "0.0.0.0:8080", takeOver: true, takeBack: true });
   */
  readonly takeBack?: boolean | undefined;
  /**
   * Like `takeBack`, but it undoes only this version of the app. On the data of any other newer version, the start fails with MK_VERSION_LOWER. So
   * the option does no harm if you forget to remove it. With both options, this one decides.
   * @example await startNode({ app, name: "shop", data: "./data", takeBackFrom: 2 });
   */
  readonly takeBackFrom?: number | undefined;
  /**
   * Lets `upgraded` run again after a take-back. The value is the time that MK_UPGRADE_REPEATED names. It covers no later take-back, so the
   * option does no harm if you forget to remove it.
   * @example await startNode({ app, name: "shop", data: "./data", repeatUpgrade: "2027-03-01T09:30:12.345Z" });
   */
  readonly repeatUpgrade?: string | undefined;
  /**
   * True answers messages that are declared `readOnly` also while this process is a standby (`log`). The header `maceken-age-ms` of an answer says
   * how old the state is.
   * @example await startNode({ app, name: "shop", log: "postgres://db1,db2/app", http: "0.0.0.0:8080", standbyReads: true });
   */
  readonly standbyReads?: boolean | undefined;
  /** Called when another process has taken over the node and this one is done. Default: ends the process with exit code 0. */
  readonly onTakenOver?: (() => void) | undefined;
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
  readonly signal?: { readonly aborted: boolean } | undefined;
  /**
   * True: when the app's module is edited and loaded again in this process, the node starts again with the new app, and the object that `startNode`
   * returned stays valid. If the new app lacks effects or `authenticate`, the node keeps those that it has. By default this is true only if `NODE_ENV`
   * is "development" or a development server of Vite or Next.js runs the module, and never under a test runner or if `NODE_ENV` is "production".
   * @example await startNode({ app, name: "shop", data: "./data", followEdits: false });
   */
  readonly followEdits?: boolean | undefined;
  /** True lets waiting async calls finish and accepts no new ones: before an upgrade that changes their code. */
  readonly drainFrames?: boolean | undefined;
  /**
   * Called with every note for the operator. Default: warnings and errors are printed to stderr.
   * @example await startNode({ app, name: "shop", data: "./data", onNote: ({ level, message }) => console.log(level, message) });
   */
  readonly onNote?: ((note: Note) => void) | undefined;
  /** Called when the node cannot continue, because of its disk or a bug. Default: throws the error, which ends the process. */
  readonly onFatal?: ((error: unknown) => void) | undefined;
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
export interface ServerOptions {
  /**
   * A server of `node:http` or `node:https` that is not listening yet. The node makes it listen at `http`, in place of its own server, and closes it when it
   * stops. With `takeOver`, it gets the port and the connections of the old process, and no request fails. A server without `http` is ignored.
   * Any other value, such as an Express app, is refused with MK_USAGE.
   *
   * Requests wait until `startNode` has returned and the server has a handler. Add your routes before the next `await`, attach the handler last, or use `serverReady`.
   */
  readonly server?: unknown;
  /**
   * Requests to `server` also wait for this promise. Use it if the server has its handler before its routes, as with Fastify and Socket.IO.
   * In a take-over it must resolve within 15 s after `startNode` has returned. A rejection is left unhandled, and so ends the process.
   */
  readonly serverReady?: PromiseLike<unknown> | undefined;
  /**
   * Called when another process has taken over the node, and this one gets no more clients. Close your WebSockets here, and stop your intervals.
   * The process waits for the returned promise, and its calls run in the new process, until `takeOverGraceMs` is over. It also works without `server`.
   */
  readonly onMoved?: (() => unknown) | undefined;
  /** How long this process may take to finish its work after another one has taken over. A warning counts what is cut off then. Default "1 min". */
  readonly takeOverGraceMs?: DurationLike | undefined;
}

/**
 * The options as a node takes them: durations and sizes may also be texts, such as `"5 s"` and `"1GB"`.
 * @group Supporting types
 */
export type GivenNodeOptions<S, Read = never> = NodeOptions<S, Widened<DurationLike, Read>, Widened<Size, Read>> &
  ServerOptions;

/**
 * The options that the first release did not have.
 * @group Supporting types
 */
export type LaterNodeOption =
  | "log"
  | "archive"
  | "keepArchive"
  | "startEmpty"
  | "part"
  | "parts"
  | "admin"
  | "adminToken"
  | "supportToken"
  | "httpKeepAliveMs"
  | "keepAnswers"
  | "awakeMemoryBytes"
  | "answersQuotaBytes"
  | "historyQuotaBytes"
  | "waitForDirectoryMs"
  | "effectGraceMs"
  | "takeOver"
  | "takeBack"
  | "takeBackFrom"
  | "repeatUpgrade"
  | "standbyReads"
  | "onTakenOver"
  | "onMoved"
  | "takeOverGraceMs"
  | "serverReady"
  | "signal"
  | "followEdits";
