/**
 * Closes connections of the program's pool that lead to a lost machine, which Linux would wait for a quarter of an hour. Silence alone proves nothing,
 * because a statement may take long: so the machine is asked whether it is there, and the server what the session does. Both on connections beside
 * the pool, which may be full. Looks into the objects of `pg`; those of another library are left alone.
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

/** A connection that waits for the server, and its counts of bytes when they last changed. */
interface Silence {
  readonly client: PgClient;
  readonly socket: Socket;
  readonly read: number;
  readonly written: number;
  /** Counted, not read from a clock: while the process is blocked, it hears nothing. Negative while a long statement may still be on its way. */
  seconds: number;
}

const silentSeconds = 4;
/** How long a machine may take to accept a connection, and a server to begin a session. */
const machineSeconds = 5;
const serverSeconds = 10;
const minBytesPerSecond = 100_000;
const keepAliveMs = 5_000;

const ignore = (): void => {};

export class LostConnections {
  readonly #pool: PgPool;
  readonly #lent = new Set<PgClient>();
  readonly #silences = new WeakMap<PgClient, Silence>();
  /** So many wait for a connection. */
  #waiting = 0;
  #timer: NodeJS.Timeout | undefined;
  #isAsking = false;

  constructor(pool: object) {
    this.#pool = pool;
  }

  /** Watches the connection until `returned`. Before it comes, watches all of the pool: they may be what it waits for. */
  async lend<C extends object>(coming: Promise<C>): Promise<C> {
    this.#timer ??= enterEmptyContext(() => setInterval(() => this.#poll(), 1_000).unref());
    this.#waiting++;
    try {
      const client = await coming;
      this.#lent.add(client as PgClient);
      this.#count(client as PgClient);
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
      const silence = this.#count(client);
      if (silence === undefined || silence.seconds < silentSeconds) continue;
      if (client._connecting !== true) suspects.push(silence);
      else if (silence.seconds >= serverSeconds && !this.#pool.options?.connectionTimeoutMillis)
        silence.socket.destroy(new Error(`the database has not accepted a connection within ${serverSeconds} s`));
    }
    if (suspects.length === 0 || this.#isAsking) return;
    this.#isAsking = true;
    void this.#ask(suspects).finally(() => (this.#isAsking = false));
  }

  #count(client: PgClient): Silence | undefined {
    const socket = client.connection?.stream;
    if (typeof socket?.bytesRead !== "number" || socket.destroyed) return undefined;
    let silence = this.#silences.get(client);
    if (silence === undefined || !isUnchanged(silence)) {
      const { bytesRead: read, bytesWritten: written } = socket;
      const sent = client.readyForQuery === true ? 0 : written - (silence?.written ?? 0);
      silence = { client, socket, read, written, seconds: -Math.min(600, Math.floor(sent / minBytesPerSecond)) };
      this.#silences.set(client, silence);
    } else if (client.readyForQuery !== true) {
      // For an answer that is cut off halfway, which the server takes for work.
      if (++silence.seconds === 1 && client._connecting !== true) socket.setKeepAlive?.(true, keepAliveMs);
    }
    return silence;
  }

  async #ask(suspects: readonly Silence[]): Promise<void> {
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

  /** The process IDs of those that may still answer. Undefined, or an error, if this server cannot tell. */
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
      // A pooler makes up the IDs, and a replica has other sessions.
      return own === String(beside.processID) ? working.split(",") : undefined;
    } finally {
      void within(1, beside.end().catch(ignore)).then(() => beside.connection?.stream?.destroy());
    }
  }

  /** Also those in the pool that lead to the same place: to find out for one after the other would take minutes. */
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

/** By its address, because its name may lead to its successor by now. A refusal is an answer, too. */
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

/** Second by second, so that a blocked process does not take its own delay for the other side's. */
async function within<T>(seconds: number, promise: Promise<T>): Promise<T | typeof late> {
  for (let left = seconds; left > 0; left--) {
    const first = await Promise.race([promise, delay(1_000, late, { ref: false })]);
    if (first !== late) return first as T;
  }
  return late;
}
