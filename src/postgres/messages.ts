/**
 * Reads messages that the program's own SQL has written to a table, for the service DatabaseMessages. It polls: NOTIFY
 * would make the program's commits wait for each other (docs/internals/edge.md).
 */
import { durationRemedy, maxTimerMs, millisecondsOf, type DurationLike } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import { formatGiven } from "../base/visible-text.ts";
import { validateOptions } from "../base/options.ts";
import type { DatabaseEffects, StoredMessage } from "../library/database/database-messages.ts";
import { findChangedNumber } from "../node/http/json-arguments.ts";
import { effect, hookEffect } from "../service/effect.ts";
import type { EffectContext } from "../service/turn-context.ts";
import {
  borrow,
  commitDurably,
  defaultTries,
  judge,
  outage,
  surviveLostConnections,
  type PostgresPool,
} from "./pool.ts";

export const messagesTable = `CREATE TABLE maceken_messages (
  node text NOT NULL,
  id bigint GENERATED ALWAYS AS IDENTITY,
  service text NOT NULL,
  method text NOT NULL,
  args jsonb NOT NULL DEFAULT '[]' CHECK (jsonb_typeof(args) = 'array'),
  PRIMARY KEY (node, id)
);`;

/**
 * One transaction in one round trip, whatever the defaults of the session are. A stricter isolation could make the program's own transactions fail,
 * and a deletion that a crash undoes would send its messages again. At most 100 messages, and no more once their arguments have a million
 * characters together.
 */
function nextMessages(node: string, sent: readonly string[]): string {
  const name = `convert_from(decode('${Buffer.from(node).toString("hex")}', 'hex'), 'UTF8')`;
  const ids = `'{${sent.map(BigInt).join()}}'::bigint[]`;
  return `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = '1min'; SET LOCAL lock_timeout = '10s'; ${commitDurably};
  WITH deleted AS (DELETE FROM maceken_messages WHERE node = ${name} AND id = ANY (${ids})),
  first AS (SELECT id, service, method, args::text FROM maceken_messages WHERE node = ${name} AND id <> ALL (${ids}) ORDER BY id LIMIT 100),
  measured AS (SELECT *, sum(length(args)) OVER (ORDER BY id) - length(args) AS before FROM first)
  SELECT id::text, service, method, args FROM measured WHERE before < 1000000 ORDER BY measured.id`;
}

async function rowsOf(pool: PostgresPool, statements: string, signal: EffectContext["signal"]): Promise<Row[]> {
  const { client, giveBack } = await borrow(pool, signal);
  try {
    const results = (await client.query(statements)) as readonly { readonly rows: Row[] }[];
    giveBack(false);
    return results.at(-1)!.rows;
  } finally {
    giveBack(true);
  }
}

/**
 * The effect of the service `DatabaseMessages`. `pool` is a pool of the package `pg`. Needs the table
 * `maceken_messages`. `pollMs` is the longest interval between two polls of the table, default 500 ms. While messages
 * arrive, it polls more often; an empty table makes it back off.
 *
 * Several nodes may share the table: `node` names the one that reads a row. `service` may also be a service of another node, `bank/accounts`,
 * or of a key, `carts/ann`; the node passes the message on. A long transaction does not hold up the rows of others. In `args`,
 * write numbers beyond 2^53 as text: `to_jsonb(new.id::text)`.
 * @example
 * app({ version: 1 })
 *   .service("database", () => new DatabaseMessages())
 *   .outside(postgresMessages(pool));
 */
export function postgresMessages(
  pool: PostgresPool<unknown>,
  options: { readonly pollMs?: DurationLike | undefined } = {},
): DatabaseEffects {
  validateOptions("postgresMessages", options, { pollMs: "a duration" });
  const { pollMs = 500 } = options ?? {};
  surviveLostConnections(pool);
  const maxPollMs = millisecondsOf(pollMs);
  if (!(maxPollMs >= 1))
    throw new MaceKenError("MK_USAGE", `\`pollMs\` must be 1 ms or more, not ${formatGiven(pollMs)}`, {
      remedy: durationRemedy,
    });
  const read = async ({ signal }: EffectContext, node: string, sent: readonly string[]) => {
    const statements = nextMessages(node, sent);
    for (let backoffMs = 10; ; backoffMs *= 2) {
      const rows = await rowsOf(pool as PostgresPool, statements, signal).catch((error: unknown) => {
        throw outage(error, "maceken_messages", messagesTable);
      });
      if (rows.length > 0) return rows.map(messageOf);
      await delay(Math.min(backoffMs, maxPollMs, maxTimerMs), undefined, { signal, ref: false });
    }
  };
  // A try lasts for as long as the table is empty.
  return { readMessages: hookEffect(effect(read, { timeoutMs: Infinity, tries: defaultTries }), { judge }) };
}

type Row = Omit<StoredMessage, "args"> & { readonly args: string };

/** The arguments come as text: `pg` would round large numbers. */
function messageOf({ id, service, method, args }: Row): StoredMessage {
  const changed = findChangedNumber(args);
  if (changed === undefined) return { id, service, method, args: JSON.parse(args) as unknown[] };
  const problem = `the number ${changed.text} would arrive as ${changed.value}: write it as text`;
  return { id, service, method, args: [args], problem };
}
