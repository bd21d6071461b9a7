/**
 * Detects and closes connections of the program's pool to a machine that is gone. Linux would wait a quarter of an hour
 * for their TCP timeout. Silence alone proves nothing, because a statement may take long. So this probes whether the
 * machine is reachable, and asks the server what the session is doing. Both probes use separate connections, because
 * the pool may be exhausted. Relies on private fields of `pg`; pools of other libraries are left alone.
 */
import { connect, type Socket } from "node:net";
import { enterEmptyContext } from "../base/async-context.ts";
import { clearInterval, delay, setInterval } from "../base/timers-node.ts";

interface PgClient {
  readonly connection?: { readonly stream?: Socket };
  readonly processID?: number | null;
  readonly readyForQuery?: boolean;
  readonly _connecting?: boolean;
  connect(): Promise<unknown>;
  query(text: string): Promise<any>;
  end(): Promise<void>;
  on(event: "error", listener: () => void): unknown;
}

interface PgPool {
  readonly Client?: new (options: unknown) => PgClient;
  readonly options?: { readonly connectionTimeoutMillis?: number; readonly stream?: unknown };
  readonly _clients?: readonly PgClient[];
  readonly _idle?: readonly { readonly client: PgClient }[];
}

/** A connection that waits for the server, with its byte counters at their last change. */
interface Silence {
  readonly client: PgClient;
  readonly socket: Socket;
  readonly read: number;
  readonly written: number;
  /**
   * The duration of the silence. It is counted in ticks rather than read from a clock, because a blocked process
   * receives nothing. It is negative while a large statement may still be in transit.
   */
  seconds: number;
}

const silentSeconds = 4;
/** The timeouts for a machine to accept a connection, and for a server to begin a session. */
const machineSeconds = 5;
const serverSeconds = 10;
const minBytesPerSecond = 100_000;
const keepAliveMs = 5_000;

const ignore = (): void => {};

export class LostConnections {
  readonly #pool: PgPool;
  readonly #lent = new Set<PgClient>();
  readonly #silences = new WeakMap<PgClient, Silence>();
  /** The number of callers that wait for a connection. */
  #waiting = 0;
  #timer: NodeJS.Timeout | undefined;
  #isProbing = false;

  constructor(pool: object) {
    this.#pool = pool;
  }

  /**
   * Watches the connection until `returned` is called. While the caller waits for it, all connections of the pool are
   * watched, because dead ones may be blocking the pool.
   */
  async lend<C extends object>(coming: Promise<C>): Promise<C> {
    this.#timer ??= enterEmptyContext(() => setInterval(() => this.#poll(), 1_000).unref());
    this.#waiting++;
    try {
      const client = await coming;
      this.#lent.add(client as PgClient);
      this.#updateSilence(client as PgClient);
      return client;
    } finally {
      this.#waiting--;
    }
  }

  returned(client: object): void {
    this.#lent.delete(client as PgClient);
  }

  #poll(): void {
    if (this.#waiting === 0 && this.#lent.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
      return;
    }
    const clients = new Set([...this.#lent, ...(this.#waiting > 0 ? (this.#pool._clients ?? []) : [])]);
    const suspects: Silence[] = [];
    for (const client of clients) {
      const silence = this.#updateSilence(client);
      if (silence === undefined || silence.seconds < silentSeconds) continue;
      if (client._connecting !== true) suspects.push(silence);
      else if (silence.seconds >= serverSeconds && !this.#pool.options?.connectionTimeoutMillis)
        silence.socket.destroy(new Error(`the database has not accepted a connection within ${serverSeconds} s`));
    }
    if (suspects.length === 0 || this.#isProbing) return;
    this.#isProbing = true;
    void this.#probe(suspects).finally(() => {
      this.#isProbing = false;
    });
  }

  #updateSilence(client: PgClient): Silence | undefined {
    const socket = client.connection?.stream;
    if (typeof socket?.bytesRead !== "number" || socket.destroyed) return undefined;
    let silence = this.#silences.get(client);
    if (silence === undefined || !isUnchanged(silence)) {
      const { bytesRead: read, bytesWritten: written } = socket;
      const sent = client.readyForQuery === true ? 0 : written - (silence?.written ?? 0);
      silence = { client, socket, read, written, seconds: -Math.min(600, Math.floor(sent / minBytesPerSecond)) };
      this.#silences.set(client, silence);
    } else if (client.readyForQuery !== true) {
      silence.seconds++;
      // TCP keepalive detects a response that is cut off halfway, while the server still reports the session as active.
      if (silence.seconds === 1 && client._connecting !== true) socket.setKeepAlive?.(true, keepAliveMs);
    }
    return silence;
  }

  async #probe(suspects: readonly Silence[]): Promise<void> {
    const machines = new Map(suspects.map(({ socket }) => [addressOf(socket), socket]));
    await Promise.all(
      Array.from(machines, async ([address, socket]) => {
        if (await isMachineThere(socket)) return;
        const there = suspects.filter((each) => addressOf(each.socket) === address);
        this.#close(there, `the machine of the database, ${address}, does not answer any more`);
      }),
    );
    const left = suspects.filter((each) => !each.socket.destroyed && isUnchanged(each));
    const working = left.length === 0 ? undefined : await this.#workingSessions(left).catch(() => undefined);
    if (working === "silent") this.#close(left, "the database does not answer any more");
    else if (working !== undefined)
      this.#close(
        left.filter(({ client }) => !working.includes(String(client.processID))),
        "the connection to the database is lost: the server does not work on the statement that it was sent",
      );
    for (const silence of suspects) silence.seconds = 0;
  }

  /**
   * Returns the process IDs of the sessions that may still answer, or "silent" if the server accepts no connection.
   * Returns undefined, or throws, if this server cannot tell.
   */
  async #workingSessions(suspects: readonly Silence[]): Promise<readonly string[] | "silent" | undefined> {
    const { Client, options } = this.#pool;
    if (Client === undefined || typeof options?.stream === "object") return undefined;
    const beside = new Client(options);
    beside.on("error", ignore);
    try {
      const seconds = Math.max(serverSeconds, (options?.connectionTimeoutMillis ?? 0) / 1_000);
      if ((await within(seconds, beside.connect())) === late) return "silent";
      const ids = suspects.map(({ client }) => Number(client.processID));
      const answer = await within(serverSeconds, beside.query(askForSessions(ids)));
      if (answer === late) return undefined;
      const [{ own, working }] = answer[1].rows as [{ readonly own: string | null; readonly working: string }];
      // Trust the result only if the IDs are real: a connection pooler invents them, and a replica has other sessions.
      return own === String(beside.processID) ? working.split(",") : undefined;
    } finally {
      void within(1, beside.end().catch(ignore)).then(() => beside.connection?.stream?.destroy());
    }
  }

  /** Also closes the pool's idle connections to the same address. Detecting them one by one would take minutes. */
  #close(lost: readonly Silence[], why: string): void {
    const sockets = lost.filter(isUnchanged).map(({ socket }) => socket);
    const addresses = new Set(sockets.map(addressOf));
    for (const { client } of this.#pool._idle ?? []) {
      const socket = client.connection?.stream;
      if (socket !== undefined && addresses.has(addressOf(socket))) sockets.push(socket);
    }
    for (const socket of sockets) socket.destroy(new Error(why));
  }
}

/** Only the role that has logged in sees what its sessions do. */
const askForSessions = (ids: readonly number[]): string => `SET LOCAL ROLE NONE;
  SELECT CASE WHEN NOT pg_is_in_recovery() THEN pg_backend_pid()::text END AS own, coalesce(string_agg(pid::text, ','), '') AS working
  FROM pg_stat_activity WHERE pid IN (${ids.join()}) AND pid <> pg_backend_pid() AND usename = session_user
  AND (state LIKE 'idle%' AND state_change < now() - interval '2 s') IS NOT TRUE`;

function isUnchanged({ client, socket, read, written }: Silence): boolean {
  return client.connection?.stream === socket && socket.bytesRead === read && socket.bytesWritten === written;
}

const addressOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} port ${remotePort}`;

/**
 * Probes the IP address rather than the host name, which may point to another machine after a failover. A refused
 * connection also proves that the machine is up.
 */
async function isMachineThere({ remoteAddress: host, remotePort: port }: Socket): Promise<boolean> {
  if (host === undefined || port === undefined) return true;
  const socket = connect({ host, port }).unref();
  const answered = new Promise<boolean>((resolve) => {
    socket.on("connect", () => resolve(true));
    socket.on("error", ({ code = "" }: NodeJS.ErrnoException) =>
      resolve(!/UNREACH|HOSTDOWN|TIMEDOUT|INVAL/.test(code)),
    );
  });
  const answer = await within(machineSeconds, answered);
  socket.destroy();
  return answer === true;
}

const late = Symbol("late");

/** A timeout that counts single seconds, so that a blocked process does not blame its own delay on the other side. */
async function within<T>(seconds: number, promise: Promise<T>): Promise<T | typeof late> {
  for (let left = seconds; left > 0; left--) {
    const first = await Promise.race([promise, delay(1_000, late, { ref: false })]);
    if (first !== late) return first as T;
  }
  return late;
}
