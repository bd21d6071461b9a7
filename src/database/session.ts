/**
 * A connection to the primary among the servers of a log, also after a failover. A session detects a false success: the
 * server acknowledges a commit with only a warning if its wait for the replica was cancelled. It also tells a slow
 * server from a lost one.
 */
import { randomInt } from "node:crypto";
import type * as Pg from "pg";
import { MaceKenError } from "../base/error.ts";
import { isLoopback } from "../base/loopback.ts";
import { whyWaiting } from "./diagnosis.ts";
import { errorStateOf, poolerRemedy, troubleOf } from "./failures.ts";
import type { LogUrl } from "./log-url.ts";
import type { DatabaseClient, DatabasePorts } from "./ports.ts";
import { plainly, setUp } from "./settings.ts";

const connectMs = 2_000;
const usualTimeoutMs = 10_000;
/** How long to wait for other servers once there is a primary. */
const otherServersMs = 100;
/**
 * Keep-alive probes are sent because firewalls forget idle connections, which the next commit would notice only after
 * seconds.
 */
const keepAliveMs = 5_000;
/**
 * After a slower commit the settings are checked, because the wait may have ended when an operator switched replication
 * off.
 */
const quickMs = 100;
/** After this time without a byte of an answer, another connection asks what has become of the statement. */
const slowMs = 1_000;
/** An answer that keeps arriving may take so many times as long as a silent one. */
const arrivingFactor = 10;

/** The values of sslmode that settle whether a connection has TLS. `pg` applies them. */
const fixedModes = /^(?:disable|require|verify-ca|verify-full|no-verify)$/;
/**
 * The URLs of the servers that are known not to be a pooler that shares sessions. A server is checked again after any
 * failure, because its pooler may have been given another mode.
 */
const notShared = new Set<string>();
/**
 * Asks which process of the server runs a connection's statements, and leaves no setting behind. The SET is there because
 * some poolers give a client its own session once it has sent one.
 */
const findProcess = `BEGIN; SET statement_timeout = 0; ROLLBACK; ${plainly}; SELECT pg_backend_pid() AS pid`;
/** How often `findProcess` is asked behind a pooler. One that shares sessions survives each round with a chance of 1/2 at most. */
const poolerRounds = 40;

/** Call this when another connection to the server has failed. */
export function checkAgain(server: string): void {
  notShared.delete(server);
}

export class DatabaseSession {
  /** The URL of the one server to which this connection leads. */
  readonly server: string;
  readonly ports: DatabasePorts;
  /** Whether the connection leaves this machine, and checks no certificate because the settings say nothing about TLS. */
  isUnverified = false;
  readonly #client: DatabaseClient;
  readonly #url: LogUrl;
  #isWarned = false;
  /**
   * The process ID and the name by which the server knows this session. Slow statements are not diagnosed while this is
   * undefined.
   */
  #backend: readonly unknown[] | undefined;

  private constructor(server: string, url: LogUrl, application: string) {
    const { ports } = url;
    const client = ports.client({
      connectionString: server,
      connectionTimeoutMillis: connectMs,
      application_name: application,
      keepAlive: true,
      keepAliveInitialDelayMillis: keepAliveMs,
      types: ownTypes,
    });
    this.server = server;
    this.ports = ports;
    this.#client = client;
    this.#url = url;
    // A lost connection emits an event that would end the process. The next statement reports the error instead.
    client.on("error", () => notShared.delete(server));
    // A warning is recognized by its code, because its severity is a word in the server's language.
    client.on("notice", ({ code }) => (this.#isWarned ||= code?.startsWith("01") === true));
  }

  /**
   * Connects to the primary. A former primary that has come back after a failover may believe that it still is one, so
   * the server that was promoted last is chosen. Throws the error of a server that is not a replica, if there is one.
   */
  static async open(url: LogUrl, application: string): Promise<DatabaseSession> {
    const primaries: DatabaseSession[] = [];
    let isChosen = false;
    let failure: unknown;
    const { promise: first, resolve: found } = Promise.withResolvers<void>();
    const asked = url.servers.map(async (server) => {
      let session: DatabaseSession | undefined;
      try {
        session = await DatabaseSession.#connect(server, url, application);
        if ((await session.#setUp(application)) && !isChosen) {
          primaries.push(session);
          return found();
        }
        failure ??= new Error("all servers that can be reached are replicas");
      } catch (error) {
        if (weightOf(error) >= weightOf(failure)) failure = error;
      }
      session?.close();
    });
    const all = Promise.all(asked);
    // The other servers get little time once a primary has answered, because a lost machine does not even refuse the
    // connection.
    await Promise.race([all, first]);
    await Promise.race([all, url.ports.delay(otherServersMs)]);
    isChosen = true;
    let latest: DatabaseSession | undefined = primaries[0];
    if (primaries.length > 1)
      latest = await lastPromoted(primaries).catch((error: unknown) => {
        failure = error;
        return undefined;
      });
    for (const session of primaries) if (session !== latest) session.close();
    if (latest === undefined) throw failure;
    return latest;
  }

  /**
   * Asks for TLS first, unless the settings decide. Falls back to a plain connection only on this machine, and with sslmode=prefer or allow,
   * which `pg` does not implement. The session's URL names the mode that has worked, so that further connections use it too.
   */
  static async #connect(server: string, url: LogUrl, application: string): Promise<DatabaseSession> {
    const base = `${server.replace("uselibpqcompat=true", "")}${server.includes("?") ? "&" : "?"}`;
    const withMode = (mode: string): DatabaseSession => new DatabaseSession(`${base}sslmode=${mode}`, url, application);
    const parameters = new URLSearchParams(server.split("?")[1]);
    const mode = parameters.getAll("sslmode").at(-1) || (process.env["PGSSLMODE"] ?? "");
    const allowsPlain = mode === "prefer" || mode === "allow";
    const given = new DatabaseSession(allowsPlain ? server.replace(/sslmode=\w+/g, "") : server, url, application);
    const { host = "", ssl } = given.#client;
    if (fixedModes.test(mode) || parameters.get("ssl") || (ssl && !allowsPlain)) return given.#connected();
    // Unix sockets have no TLS.
    if (host.startsWith("/")) return withMode("disable").#connected();
    const encrypted = withMode(parameters.has("sslrootcert") ? "verify-full" : "no-verify");
    encrypted.isUnverified = !allowsPlain && !isLoopback(host);
    return encrypted.#connected().catch((error: unknown) => {
      // pg_hba.conf may admit only plain connections. PgBouncer refuses with the second code.
      const isRefused = ["28000", "08P01"].includes(errorStateOf(error));
      if (encrypted.isUnverified || !(isRefused || /\bSSL\b/.test(troubleOf(error)))) throw error;
      const plain = withMode("disable");
      return plain.#connected().catch((second: unknown) => Promise.reject(isRefused ? error : second));
    });
  }

  async #connected(): Promise<this> {
    try {
      await this.#client.connect();
      return this;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Applies the settings, and returns false if the server is a replica. Errors: MK_DATABASE_TABLE, MK_DATABASE_UNAVAILABLE. */
  async #setUp(application: string, isWatched = true): Promise<boolean> {
    if (!notShared.has(this.server)) await this.#refuseSharing();
    notShared.add(this.server);
    const row = (await this.query(setUp(application), [], connectMs)).rows[0]!;
    if (typeof row["schemas"] === "string")
      throw new MaceKenError(
        "MK_DATABASE_TABLE",
        `${this.#url.shown} has logs in the schemas ${row["schemas"]}, and search_path names none of them`,
        { remedy: "Add options=-csearch_path=SCHEMA to --log." },
      );
    if (isWatched) this.#backend = [row["pid"], row["application"]];
    return row["is_replica"] === false;
  }

  /**
   * Detects a pooler that shares the server's sessions between its clients, before this client changes their settings.
   * Each of two connections must keep its own server process. They ask in random order, because a pool that hands its
   * sessions out in turn could match any fixed order. Errors: MK_DATABASE_UNAVAILABLE.
   */
  async #refuseSharing(): Promise<void> {
    const pidOf = async (session: DatabaseSession): Promise<unknown> =>
      (await session.query(findProcess, [], connectMs)).rows[0]!["pid"];
    const { processID } = this.#client;
    const own = processID === undefined ? undefined : await pidOf(this);
    if (own === processID) return;
    const other = await DatabaseSession.#connect(this.server, this.#url, "maceken");
    try {
      for (let round = 0; round < poolerRounds; round++) {
        const asker = randomInt(2) === 0 ? this : other;
        if (((await pidOf(asker)) === own) === (asker === this)) continue;
        const message = `${this.#url.shown} is a pooler that shares connections between transactions`;
        throw new MaceKenError("MK_DATABASE_UNAVAILABLE", message, { remedy: poolerRemedy });
      }
    } finally {
      other.close();
    }
  }

  /** The address of this machine from which it reaches the database. */
  get localAddress(): string | undefined {
    return this.#client.connection?.stream.localAddress;
  }

  /**
   * Runs a statement that changes something, and reports whether it is durable. The commit may be on one machine only
   * if the server has warned, or if its settings have changed during a long wait.
   */
  async write(text: string, values: unknown[], timeoutMs = usualTimeoutMs, name?: string): Promise<Written> {
    const sentMs = this.ports.nowMs();
    const { rows, count } = await this.query(text, values, timeoutMs, name);
    if (this.#isWarned) return { rows, count, isCertain: false };
    const tookMs = this.ports.nowMs() - sentMs;
    if (!this.#url.needsReplica || tookMs < quickMs) return { rows, count, isCertain: true };
    const same = await this.query(isUnchanged, [tookMs + quickMs], timeoutMs);
    return { rows, count, isCertain: same.rows[0]!["is_unchanged"] === true };
  }

  /**
   * Runs a statement, and rejects after `timeoutMs` of silence, or sooner if the server is lost. The statement's outcome
   * is unknown then. If the text has several statements, the result is that of the last.
   */
  async query(text: string, values: unknown[] = [], timeoutMs = usualTimeoutMs, name?: string): Promise<QueryAnswer> {
    this.#isWarned = false;
    let cancel = (): void => {};
    const late = new Promise<never>((_, reject) => {
      const firstMs = Math.min(slowMs, timeoutMs);
      cancel = this.ports.after(firstMs, () => {
        cancel = this.#watch(firstMs, timeoutMs, reject);
      });
    });
    try {
      const asked = this.#client.query({ text, values, ...(name === undefined ? {} : { name }) });
      asked.catch(() => notShared.delete(this.server));
      const answer = await Promise.race([asked, late]);
      const { rows, rowCount } = Array.isArray(answer) ? answer.at(-1)! : answer;
      return { rows, count: rowCount ?? 0 };
    } finally {
      cancel();
    }
  }

  /** Watches a statement that has taken `waitedMs`. Returns a function that ends the watch. */
  #watch(waitedMs: number, timeoutMs: number, giveUp: (error: Error) => void): () => void {
    const bytesRead = (): number | undefined => this.#client.connection?.stream.bytesRead;
    let read = bytesRead();
    let silentMs = waitedMs;
    let misses = 0;
    let why = "";
    let isAsking = false;
    let cancel = (): void => {};
    const poll = (): void => {
      if (bytesRead() !== read) {
        read = bytesRead();
        silentMs = 0;
        misses = 0;
      }
      if (silentMs >= timeoutMs || waitedMs >= arrivingFactor * timeoutMs)
        return giveUp(new Error(`the database has not answered for ${waitedMs} ms${why === "" ? "" : `: ${why}`}`));
      if (silentMs > 0 && !isAsking && this.#backend !== undefined) {
        isAsking = true;
        void this.#askAbout(this.#backend).then((found) => {
          isAsking = false;
          // A busy machine may miss one connection.
          misses = found === "unreachable" ? misses + 1 : 0;
          if (misses > 1) giveUp(new Error("the database's machine does not answer"));
          else if (found === "gone") giveUp(new Error("the database does not know this connection any more"));
          else if (found !== "unreachable") why = found.why;
        });
      }
      const nextMs = Math.min(slowMs, timeoutMs - silentMs);
      silentMs += nextMs;
      waitedMs += nextMs;
      cancel = this.ports.after(nextMs, poll);
    };
    poll();
    return () => cancel();
  }

  /**
   * Asks about this session over another connection to the same address. The address may lead to another machine by
   * now.
   */
  async #askAbout(backend: readonly unknown[]): Promise<"unreachable" | "gone" | { readonly why: string }> {
    let other: DatabaseSession | undefined;
    try {
      other = await DatabaseSession.#connect(this.server, this.#url, "maceken");
      await other.#setUp("maceken", false);
      if ((await other.query(findBackend, [...backend], connectMs)).count === 0) return "gone";
      return { why: await whyWaiting(other, false) };
    } catch (error) {
      return other === undefined && errorStateOf(error) === "" ? "unreachable" : { why: "" };
    } finally {
      other?.close();
    }
  }

  /**
   * Returns the server's timeline, or an empty string if it cannot be read. The timeline changes in a failover and in a
   * restore to an earlier time, after which commits that were visible may be gone.
   */
  async timeline(onError?: (error: unknown) => void): Promise<string> {
    const text = "SELECT pg_walfile_name(pg_current_wal_lsn()) AS file";
    const answer = await this.query(text, [], connectMs).catch((error: unknown) => void onError?.(error));
    // The name of a WAL file begins with the eight digits of the timeline.
    return String(answer?.rows[0]?.["file"] ?? "").slice(0, 8);
  }

  /** Closes the connection without waiting for a running statement. */
  close(): void {
    this.#client.end().catch(() => {});
  }
}

/** Ranks the errors of several servers. An error from a server that has answered is the most informative. */
function weightOf(error: unknown): number {
  if (error instanceof MaceKenError) return 3;
  if (errorStateOf(error) !== "") return 2;
  return /certificate|SSL/.test(troubleOf(error)) ? 1 : 0;
}

/**
 * Returns the session whose server has the highest timeline, which each promotion raises. Where timelines cannot be read, all sessions must lead to
 * the same server; otherwise this throws.
 */
async function lastPromoted(sessions: readonly DatabaseSession[]): Promise<DatabaseSession> {
  let highest = "";
  let latest: DatabaseSession | undefined;
  let failure: unknown;
  for (const session of sessions) {
    const timeline = await session.timeline((error) => (failure = error));
    if (timeline > highest) {
      highest = timeline;
      latest = session;
    }
  }
  if (latest !== undefined) return latest;
  if (errorStateOf(failure) === "") throw failure ?? new Error("no primary has named its timeline");
  if (await isOneServer(sessions)) return sessions[0]!;
  throw new Error(`several servers may be the primary, and their timelines cannot be compared: ${troubleOf(failure)}`);
}

/** Compares the start times of the servers, because two servers do not start in the same microsecond. */
async function isOneServer(sessions: readonly DatabaseSession[]): Promise<boolean> {
  const text = "SELECT extract(epoch FROM pg_postmaster_start_time())::text AS started";
  const answers = await Promise.all(
    sessions.map((session) => session.query(text, [], connectMs).catch(() => undefined)),
  );
  const starts = new Set(answers.map((answer) => answer?.rows[0]?.["started"]));
  return starts.size === 1 && !starts.has(undefined);
}

/**
 * Sessions use their own type parsers, because the program may have changed those of `pg` for all connections. 64-bit
 * numbers stay strings.
 */
const ownTypes = {
  getTypeParser(oid: number): (text: string) => unknown {
    if (oid === 16) return (text) => text === "t";
    if (oid === 17) return (text) => Buffer.from(text.slice(2), "hex");
    return oid === 23 ? Number : String;
  },
} as Pg.CustomTypesConfig;

export type Row = Readonly<Record<string, unknown>>;

export interface QueryAnswer {
  readonly rows: readonly Row[];
  readonly count: number;
}

export interface Written extends QueryAnswer {
  /** False if it is not known whether a replica has the commit too. */
  readonly isCertain: boolean;
}

const isUnchanged = `SELECT pg_conf_load_time() < clock_timestamp() - $1::float8 * interval '1 ms'
  AND current_setting('synchronous_standby_names') <> '' AS is_unchanged`;

const findBackend = "SELECT FROM pg_stat_activity WHERE pid = $1 AND application_name = $2";
