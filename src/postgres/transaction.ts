/**
 * Effects that write to a PostgreSQL database exactly once (K10). The idempotency key of an effect is recorded, together
 * with the result, in the transaction of the program's own SQL. A later try with the same key finds it, and returns the
 * result. Once the node has the result on its own disk, no try can come any more, and the next transaction removes the
 * key. Keys that the program gave may come again at any time, so they stay.
 */
import type { DurationLike } from "../base/duration.ts";
import { MaceKenError, messageOf } from "../base/error.ts";
import { Rejection } from "../base/rejection.ts";
import { validateOptions } from "../base/options.ts";
import { readMessageValue } from "../codec/message-reader.ts";
import { writeMessageValue } from "../codec/message-writer.ts";
import { Reader } from "../codec/reader.ts";
import { Writer } from "../codec/writer.ts";
import { effect, effectOptionTypes, hookEffect, withFunction, type EffectOptions } from "../service/effect.ts";
import type { EffectContext } from "../service/turn-context.ts";
import {
  borrow,
  commitDurably,
  defaultTries,
  judge,
  outage,
  sqlStateOf,
  surviveLostConnections,
  type PostgresClient,
  type PostgresPool,
} from "./pool.ts";

/**
 * `result` is null only until the program's SQL has run, within the same transaction, so nobody else sees a row without
 * one.
 */
export const effectsTable = `CREATE TABLE maceken_effects (
  key text PRIMARY KEY,
  result bytea,
  at timestamptz NOT NULL DEFAULT now()
);`;

/** PostgreSQL limits the size of an index entry. */
const maxKeyLength = 1000;
/** The maximum number of old keys that one transaction removes. */
const maxRemoved = 100;
/**
 * How many times an effect may lose its connection during the program's SQL, for no known fault of the program, before
 * such a loss counts as a failed try.
 */
const freeLosses = 10;
const maxKeysWithLosses = 10_000;

/** `never[]` in the constraint, because `unknown[]` would make `count = 1` unknown. */
type BehindClient<F> = F extends (client: never, ...args: infer A) => unknown ? A : never;

type TransactionEffect<F> = (
  args: BehindClient<F>,
  context: EffectContext,
) => F extends (...args: never[]) => infer R ? Promise<Awaited<R>> : never;

/**
 * An effect that writes to your PostgreSQL database exactly once, however often it is tried. `work` runs in a transaction: use `client` for
 * all its SQL, and do not commit. If it throws, everything is rolled back, and it is tried again; a `Rejection` is its outcome at once. While the
 * database cannot be reached, the effect waits. `pool` is a pool of the package `pg`. Needs the table `maceken_effects`.
 *
 * Query builders that take a client of `pg` work too. Exceeding a limit such as `idle_in_transaction_session_timeout` or the pool's
 * `query_timeout` is a failed try. So is a lost connection, once the same call has lost ten. The commit waits for the disk even with
 * `synchronous_commit = off`.
 *
 * The node deletes old keys from the table, except those that you gave yourself, which could come again. Delete those some day: `DELETE FROM
 * maceken_effects WHERE at < now() - interval '1 year'`.
 * @example
 * const effects = {
 *   bookOrder: transaction(
 *     pool,
 *     async (client, item: string, count: number) => {
 *       const { rows } = await client.query(
 *         "INSERT INTO orders (item, count) VALUES ($1, $2) RETURNING id",
 *         [item, count],
 *       );
 *       return Number(rows[0].id);
 *     },
 *   ),
 * };
 */
export function transaction<C extends PostgresClient, F extends (client: C, ...args: never[]) => unknown>(
  pool: PostgresPool<C>,
  work: F,
  options?: EffectOptions<any[], DurationLike, { readonly concurrency?: number | undefined }>,
): TransactionEffect<F> {
  validateOptions("an effect", options, effectOptionTypes);
  surviveLostConnections(pool);
  /** Keys that no retry can use any more, and that later transactions remove. */
  const old: string[] = [];
  /** The number of lost connections, by key. */
  const losses = new Map<string, number>();
  const countLossAndCheckLimit = (key: string): boolean => {
    if (losses.size === maxKeysWithLosses) losses.clear();
    losses.set(key, (losses.get(key) ?? 0) + 1);
    return losses.get(key)! > freeLosses;
  };
  const run = async ({ effect: name = "", idempotencyKey, signal }: EffectContext, ...args: never[]) => {
    const key = keyLiteral(name, idempotencyKey);
    const { client, loss, giveBack } = await borrow(pool, signal).catch((error: unknown) => {
      throw outageOf(error);
    });
    let phase: "begin" | "work" | "commit" = "begin";
    const removed: string[] = [];
    try {
      const known = await begin(client, key);
      if (known !== undefined) return known.result;
      phase = "work";
      const result = await work(client, ...args);
      const writer = new Writer();
      writeMessageValue(writer, result, `the result of ${name}`);
      const written = readMessageValue(new Reader(writer.view()));
      if (loss() !== undefined) throw loss();
      phase = "commit";
      removed.push(...old.splice(0, maxRemoved));
      await commit(client, key, Buffer.from(writer.view()).toString("hex"), removed);
      losses.delete(key);
      return written;
    } catch (error) {
      old.push(...removed);
      const isUndone = await client.query("ROLLBACK").then(
        () => true,
        () => false,
      );
      // After a failover the connection may lead to a read-only server (25006), and each retry would get it again.
      if (!isUndone || sqlStateOf(error) === "25006") giveBack(true);
      if (error instanceof Rejection || error instanceof MaceKenError) throw error;
      if (phase === "begin") throw outageOf(error);
      // The ROLLBACK may have been queued behind a COMMIT that exceeded the pool's timeout, so the outcome is unknown.
      if (isUndone && phase === "commit" && sqlStateOf(error) === "") throw outageOf(error);
      if (isUndone) throw isTransient(error) ? outageOf(error) : error;
      // Prefer the original error: later statements only report that there is no connection.
      const why = sqlStateOf(loss()) === "" && sqlStateOf(error) !== "" ? error : (loss() ?? error);
      // A commit without an answer may have happened, and only another try can tell.
      if (wasAbortedByProgram(why) || (phase === "work" && (hasTakenTooLong(why) || countLossAndCheckLimit(key))))
        throw why;
      throw outageOf(why);
    } finally {
      giveBack(false);
    }
  };
  const tries = options?.tries ?? defaultTries;
  return hookEffect(withFunction(effect(run, { ...options, tries }), work), {
    judge,
    forget: (name, key) => {
      old.push(keyLiteral(name, key));
    },
  }) as unknown as TransactionEffect<F>;
}

/**
 * The transaction was sound, but conflicted with another one (a deadlock, a serialization failure), or the server
 * lacked space or memory. 53400 is a limit for one statement, such as `temp_file_limit`.
 */
const isTransient = (error: unknown): boolean => /^(?:40|53(?!400))/.test(sqlStateOf(error));

/** The program has exceeded `idle_in_transaction_session_timeout` or `transaction_timeout`, or has closed its connection. */
const wasAbortedByProgram = (error: unknown): boolean =>
  /^25P0[34]/.test(sqlStateOf(error)) || messageOf(error).startsWith("Client was closed");

/**
 * Recognises the pool's `query_timeout` and the timeouts of PgBouncer by their text, because they have no codes of
 * their own.
 */
const hasTakenTooLong = (error: unknown): boolean =>
  /^(?:Query read|(?:idle )?transaction|query)[ _]timeout/.test(messageOf(error));

const endedByProgram = (): MaceKenError =>
  new MaceKenError("MK_USAGE", "the function of a transaction has ended the transaction itself", {
    remedy: "Remove BEGIN, COMMIT and ROLLBACK from it: transaction(…) does this.",
  });

const outageOf = (error: unknown): MaceKenError => outage(error, "maceken_effects", effectsTable);

/** Text in quotes that needs no escaping: ASCII without quote, backslash and percent sign. */
function keyLiteral(effect: string, idempotencyKey: string): string {
  const key = `${effect} ${idempotencyKey}`.replaceAll(
    /[^ -~]|['\\%]/g,
    (unit) => `%${unit.charCodeAt(0).toString(16)};`,
  );
  if (key.length <= maxKeyLength) return `'${key}'`;
  const unit = "counted with the effect's name, and with up to six for each UTF-16 code unit that needs an escape";
  throw new MaceKenError(
    "MK_USAGE",
    `the idempotency key of ${effect} has more than ${maxKeyLength} characters, ${unit}`,
  );
}

/** Returns the result if the key is known. If another transaction is about to write it, waits for its end. */
async function begin(client: PostgresClient, key: string): Promise<{ readonly result: unknown } | undefined> {
  const [, { rowCount }] = await client.query(
    `BEGIN; INSERT INTO maceken_effects (key, result) VALUES (${key}, NULL::bytea) ON CONFLICT (key) DO NOTHING`,
  );
  if (rowCount === 1) return undefined;
  const [{ rows }] = await client.query(
    `SELECT encode(result, 'hex') AS result FROM maceken_effects WHERE key = ${key}; COMMIT`,
  );
  const [row] = rows as { readonly result: string | null }[];
  if (row === undefined) throw new Error("the key was removed a moment ago");
  if (row.result === null) throw endedByProgram();
  return { result: readMessageValue(new Reader(Buffer.from(row.result, "hex"))) };
}

/** The comparison with `xmin` finds the row only if this transaction has inserted it. */
async function commit(client: PostgresClient, key: string, result: string, removed: readonly string[]): Promise<void> {
  const removal = removed.length === 0 ? "" : `DELETE FROM maceken_effects WHERE key IN (${removed.join()}); `;
  const [{ rowCount }] = await client.query(
    `UPDATE maceken_effects SET result = decode('${result}', 'hex') WHERE key = ${key} AND xmin = pg_current_xact_id()::xid; ${removal}${commitDurably}; COMMIT`,
  );
  if (rowCount !== 1) throw endedByProgram();
}
