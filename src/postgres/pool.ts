/**
 * The types of what MaceKen needs from the program's own `pg` pool, so that nothing here imports `pg`, and the
 * borrowing of a connection. Also classifies the errors that are not the program's fault: an unreachable database, and
 * a missing or wrong table of MaceKen's.
 */
import { MaceKenError, messageOf } from "../base/error.ts";
import { Rejection } from "../base/rejection.ts";
import type { EffectContext } from "../service/turn-context.ts";
import { LostConnections } from "./lost-connections.ts";

/**
 * A connection from the pool, such as a `PoolClient` of `pg`.
 * @group Supporting types
 */
export interface PostgresClient {
  /** `any`, because a result has the types that the program's own client gives it. */
  query(text: string): Promise<any>;
  /** Gives the connection back to the pool; with true, closes it. */
  release: (destroy?: boolean) => void;
  /** Listens for the loss of the connection. */
  on(event: "error", listener: (error: Error) => void): unknown;
  /** Removes a listener that `on` has added. */
  removeListener(event: "error", listener: (error: Error) => void): unknown;
}

/**
 * A pool of connections, such as a `Pool` of `pg`.
 * @group Supporting types
 */
export interface PostgresPool<C = PostgresClient> {
  /** Borrows a connection. */
  connect(): Promise<C>;
  // The overload that `pg` also declares. Without it, the type of the client could not be inferred.
  connect(callback: (error: Error | undefined, client: C | undefined, done: () => void) => void): void;
  /** Runs one statement on any connection. */
  query(text: string, values: any[]): Promise<any>;
  /** Listens for the loss of connections that nobody uses. */
  on(event: "error", listener: (error: Error) => void): unknown;
}

const watches = new WeakMap<object, LostConnections>();
/** Connections on which `noticeLostMachines` has been run. */
const known = new WeakSet<object>();
const ignore = (): void => {};

/** A pool reports lost connections that nobody uses as an event, which ends the process if nothing listens. */
export function surviveLostConnections(pool: PostgresPool<unknown>): void {
  if (watches.has(pool)) return;
  watches.set(pool, new LostConnections(pool));
  pool.on("error", ignore);
}

/** Makes the commit of this transaction wait for the disk, where it would not by default. */
export const commitDurably =
  "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'";

export interface Borrowed<C> {
  readonly client: C;
  /** Why the connection has ended; undefined while it has not. */
  loss(): Error | undefined;
  giveBack(isBroken: boolean): void;
}

/**
 * Makes the server send TCP keepalives after 10 s of silence. The default is two hours, and until then the locks of a
 * lost machine's transaction would block its retry.
 */
const noticeLostMachines =
  "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3";

/**
 * Borrows a connection from the pool; call `giveBack` once. The connection is closed instead if `isBroken` is true or
 * `signal` is aborted, and the server then rolls back the open transaction.
 */
export async function borrow<C extends PostgresClient>(
  pool: PostgresPool<C>,
  signal: EffectContext["signal"],
): Promise<Borrowed<C>> {
  const watch = watches.get(pool)!;
  const client = await watch.lend(pool.connect());
  let loss: Error | undefined;
  // `pg` emits an error event if the connection is lost, also between two statements.
  const onLoss = (error: Error): void => {
    loss ??= error;
  };
  client.on("error", onLoss);
  let isLent = true;
  const { release } = client;
  // A program that follows the manual of `pg` releases the client itself. Ignore that, or another effect could get the
  // connection while it is still in use here.
  client.release = ignore;
  const giveBack = (isBroken: boolean): void => {
    if (!isLent) return;
    isLent = false;
    signal.removeEventListener("abort", close);
    watch.returned(client);
    if (!isBroken) client.removeListener("error", onLoss);
    release.call(client, isBroken);
  };
  const close = (): void => giveBack(true);
  signal.addEventListener("abort", close);
  try {
    signal.throwIfAborted();
    if (!known.has(client)) await client.query(noticeLostMachines);
    known.add(client);
  } catch (error) {
    close();
    throw error;
  }
  return { client, loss: () => loss, giveBack };
}

/** The SQLSTATE of an error, or that of the error from which a query builder made it. */
export function sqlStateOf(error: unknown): string {
  for (
    let at = error as { code?: unknown; cause?: unknown } | undefined, depth = 0;
    at && depth < 5;
    at = at.cause as typeof at, depth++
  )
    if (typeof at.code === "string" && /^[0-9A-Z]{5}$/.test(at.code) && !(at instanceof Rejection)) return at.code;
  return "";
}

/**
 * Returns the error to report when one of MaceKen's own statements has failed. The effect is retried until the database
 * is reachable and has the table. `creation` is the SQL that creates the table.
 */
export function outage(error: unknown, table: string, creation: string): MaceKenError {
  const state = sqlStateOf(error);
  if (!state.startsWith("42"))
    return new MaceKenError("MK_DATABASE_UNAVAILABLE", messageOf(error) || "the connection was lost", { cause: error });
  const remedy =
    state === "42P01"
      ? `Run in the database of the pool: ${creation}`
      : state === "42501"
        ? `Run: GRANT SELECT, INSERT, UPDATE, DELETE ON ${table} TO the user of the pool;`
        : `The table ${table} must be as this creates it: ${creation}`;
  return new MaceKenError("MK_DATABASE_TABLE", messageOf(error), { cause: error, remedy });
}

/**
 * Classifies a failed try for EffectHooks. Errors of the SQLSTATE classes 22, 23 and 42 are final: they are caused by
 * the statement itself or by a constraint, so a retry would fail too.
 */
export function judge(error: unknown): "outage" | "final" | undefined {
  if (error instanceof MaceKenError)
    return error.code === "MK_DATABASE_UNAVAILABLE" || error.code === "MK_DATABASE_TABLE" ? "outage" : undefined;
  return /^(?:22|23|42)/.test(sqlStateOf(error)) ? "final" : undefined;
}

/** Few tries are enough, because those during an outage do not count. */
export const defaultTries = 5;
