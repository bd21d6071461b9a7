/**
 * An outbox by hand on PostgreSQL: state, the message consumed and the message sent in one transaction.
 * One writer has the state in memory, and takes up to 200 messages or requests into a transaction. There is no code
 * for reconnecting, timeouts or poisoned messages, which would make it slower.
 */
import pg from "pg";
import { obey } from "../../lib/obey.ts";
import { front } from "../front.ts";

const [, , serverPort] = process.argv;
const pool = new pg.Pool({
  connectionString: `postgresql://bench@127.0.0.1:${serverPort}/postgres`,
  max: 32,
  idleTimeoutMillis: 0,
});
await pool.query("CREATE TABLE counters (name text PRIMARY KEY, value int NOT NULL)");
await pool.query("CREATE TABLE answers (request text PRIMARY KEY, value int NOT NULL)");
await pool.query("CREATE TABLE messages (id bigserial PRIMARY KEY, receiver text NOT NULL, pair int NOT NULL)");
await pool.query("CREATE INDEX ON messages (receiver, id)");

const mostTogether = 200;

/** One writer for all counters, which has their values in memory, and the answers. */
const values = new Map<string, number>();
const answers = new Map<string, number>();
let asked: {
  readonly key: string;
  readonly request: string;
  answer(value: number): void;
  fail(error: unknown): void;
}[] = [];
let isWriting = false;

function addBatched(key: string, request: string): Promise<number> {
  return new Promise((answer, fail) => {
    asked.push({ key, request, answer, fail });
    if (!isWriting) void writeAsked();
  });
}

async function writeAsked(): Promise<void> {
  isWriting = true;
  while (asked.length > 0) {
    const together = asked.slice(0, mostTogether);
    asked = asked.slice(mostTogether);
    const fresh = together.filter(({ key, request }) => {
      if (answers.has(request)) return false;
      const value = (values.get(key) ?? 0) + 1;
      values.set(key, value);
      answers.set(request, value);
      return true;
    });
    const touched = [...new Set(fresh.map(({ key }) => key))];
    try {
      await pool.query({
        name: "add together",
        text: `WITH noted AS (INSERT INTO answers SELECT * FROM unnest($3::text[], $4::int[]))
          INSERT INTO counters SELECT * FROM unnest($1::text[], $2::int[]) ON CONFLICT (name) DO UPDATE SET value = excluded.value`,
        values: [
          touched,
          touched.map((key) => values.get(key)),
          fresh.map(({ request }) => request),
          fresh.map(({ request }) => answers.get(request)),
        ],
      });
      for (const { request, answer } of together) answer(answers.get(request)!);
    } catch (error) {
      for (const { fail } of together) fail(error);
    }
  }
  isWriting = false;
}

const port = await front(addBatched);

let turns = 0;
/** Who waits for messages of a side: woken by who writes them, as LISTEN would. */
const wakers = { left: new Set<() => void>(), right: new Set<() => void>() };
/** How often that was: who has looked in vain while somebody wrote looks again. */
const written = { left: 0, right: 0 };
type Side = keyof typeof wakers;
const otherOf = (side: Side): Side => (side === "left" ? "right" : "left");
const wake = (side: Side): void => {
  written[side]++;
  for (const waker of wakers[side]) waker();
  wakers[side].clear();
};

async function batched(side: Side): Promise<never> {
  const hits = new Map<number, number>();
  for (;;) {
    const seen = written[side];
    const { rows } = await pool.query<{ id: string; pair: number }>({
      name: `read ${side}`,
      text: "SELECT id, pair FROM messages WHERE receiver = $1 ORDER BY id LIMIT $2",
      values: [side, mostTogether],
    });
    if (rows.length === 0) {
      await untilWritten(side, seen);
      continue;
    }
    for (const { pair } of rows) hits.set(pair, (hits.get(pair) ?? 0) + 1);
    const touched = [...new Set(rows.map(({ pair }) => pair))];
    await pool.query({
      name: `write ${side}`,
      text: `WITH taken AS (DELETE FROM messages WHERE id = ANY($1::bigint[])),
        counted AS (INSERT INTO counters SELECT * FROM unnest($2::text[], $3::int[]) ON CONFLICT (name) DO UPDATE SET value = excluded.value)
        INSERT INTO messages (receiver, pair) SELECT $4, unnest($5::int[])`,
      values: [
        rows.map(({ id }) => id),
        touched.map((pair) => `${side}-${pair}`),
        touched.map((pair) => hits.get(pair)),
        otherOf(side),
        rows.map(({ pair }) => pair),
      ],
    });
    turns += rows.length;
    wake(otherOf(side));
  }
}

async function untilWritten(side: Side, seen: number): Promise<void> {
  if (written[side] === seen) await new Promise<void>((resolve) => wakers[side].add(resolve));
}

for (const side of ["left", "right"] as const) void batched(side);

obey({
  port: () => port,
  async begin(inFlight: number) {
    await pool.query("INSERT INTO messages (receiver, pair) SELECT 'left', 0 FROM generate_series(1, $1)", [inFlight]);
    wake("left");
  },
  turns: () => turns,
});
