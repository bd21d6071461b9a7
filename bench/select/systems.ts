/** The systems that `npm run bench -- select` compares: a node, SQLite with FTS5, and PostgreSQL with a GIN index. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import pg from "pg";
import { PostgresServer } from "../../test/lib/postgres.ts";
import { Child } from "../lib/child.ts";
import { ownInstallation } from "../lib/installation.ts";
import type { NodeSettings } from "./node.ts";
import type { Doc, SearchSystem, Timed } from "./workload.ts";

/** A node gets this long for the background work of its start, which would otherwise count for its first query. */
const settleMs = 1_000;

function sumsQuery(min: number | undefined): string {
  const filter = min === undefined ? "" : `WHERE amount >= ${min}`;
  return `SELECT sum(amount), count(*) FROM docs ${filter} GROUP BY status ORDER BY status`;
}

export interface RankingSystem extends SearchSystem {
  /** Like `best`, but one word is enough. */
  bestOfAny(search: string): Promise<Timed<number[]>>;
}

export async function openNode(settings: NodeSettings): Promise<RankingSystem> {
  const start = (): Promise<Child> =>
    Child.start({
      module: new URL("node.ts", import.meta.url),
      args: [JSON.stringify(settings)],
      nodeArgs: ["--max-old-space-size=4096"],
      installation: ownInstallation(),
      startTimeoutMs: 120_000,
    });
  let child = await start();
  return {
    put: (docs) => child.call("put", docs),
    best: (search) => child.call("best", [search, false]),
    bestOfAny: (search) => child.call("best", [search, true]),
    sums: (min) => child.call("sums", [min ?? null]),
    async prepare() {
      await child.stop();
      child = await start();
      await setTimeout(settleMs);
    },
    close: () => child.stop(),
  };
}

/** Linux counts the time of a process with one thread in nanoseconds. It brings the count up to date when the process begins to wait. */
async function timedIn<T>(pid: number, run: () => Promise<T>): Promise<Timed<T>> {
  const usedMs = async (): Promise<number> => {
    while (readFileSync(`/proc/${pid}/stat`, "utf8").includes(") R ")) await setTimeout(1);
    return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1e6;
  };
  const beforeMs = await usedMs();
  const value = await run();
  return { value, ms: (await usedMs()) - beforeMs };
}

export async function openSqlite(file: string): Promise<RankingSystem> {
  const shell = spawn("sqlite3", ["-bail", file], { stdio: ["pipe", "pipe", "inherit"] });
  await once(shell, "spawn");
  const lines = createInterface(shell.stdout)[Symbol.asyncIterator]();
  /** Returns the first column. */
  const run = (sql: string): Promise<Timed<number[]>> =>
    timedIn(shell.pid!, async () => {
      shell.stdin.write(`${sql};\n.print end\n`);
      const column: number[] = [];
      for (let line = await lines.next(); line.value !== "end"; line = await lines.next()) {
        if (line.done === true) throw new Error("sqlite3 has ended");
        column.push(Number.parseFloat(line.value));
      }
      return column;
    });
  const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;
  const replace = ({ id, title, body, status, amount }: Doc): string =>
    `REPLACE INTO words (rowid, title, body) VALUES (${id}, ${quoted(title)}, ${quoted(body)});
     REPLACE INTO docs VALUES (${id}, ${quoted(title)}, '${status}', ${amount});\n`;
  const match = (query: string): Promise<Timed<number[]>> =>
    run(`SELECT rowid FROM words WHERE words MATCH '${query}' ORDER BY rank LIMIT 20`);
  await run(`PRAGMA journal_mode = wal; PRAGMA cache_size = -262144;
    CREATE VIRTUAL TABLE words USING fts5 (title, body);
    CREATE TABLE docs (id INTEGER PRIMARY KEY, title, status, amount)`);
  return {
    put: (docs) => run(`BEGIN; ${docs.map(replace).join("")} COMMIT`),
    best: (search) => match(search.startsWith('"') ? search : search.replace(/\w+/g, '"$&"*')),
    bestOfAny: (search) => match(search.replaceAll(" ", " OR ")),
    sums: (min) => run(sumsQuery(min)),
    prepare: () => run("INSERT INTO words (words) VALUES ('optimize')"),
    async close() {
      shell.stdin.end();
      await once(shell, "exit");
    },
  };
}

export async function openPostgres(): Promise<SearchSystem> {
  const server = await PostgresServer.create({ shared_buffers: "512MB", max_parallel_workers_per_gather: "0" });
  const client = new pg.Client(server.url);
  await client.connect();
  const firstColumn = async (text: string, values: unknown[] = []): Promise<number[]> => {
    const { rows } = await client.query({ text, values, rowMode: "array" });
    return rows.map(([first]) => Number(first));
  };
  const [pid] = await firstColumn("SELECT pg_backend_pid()");
  const run = (text: string, ...values: unknown[]): Promise<Timed<number[]>> =>
    timedIn(pid!, () => firstColumn(text, values));
  // Without the `translate`, PostgreSQL would take "and/or" for the name of a file, and so find other documents than the other systems.
  await run(`CREATE TABLE docs (id int PRIMARY KEY, title text, body text, status text, amount float8,
    words tsvector GENERATED ALWAYS AS (to_tsvector('simple', translate(title || ' ' || body, '/.-', '   '))) STORED)`);
  const upsert = `INSERT INTO docs SELECT id, title, body, status, amount FROM json_populate_recordset(null::docs, $1)
    ON CONFLICT (id) DO UPDATE SET title = excluded.title, body = excluded.body, amount = excluded.amount`;
  const best = `SELECT id FROM docs WHERE words @@ to_tsquery('simple', $1)
    ORDER BY ts_rank(words, to_tsquery('simple', $1)) DESC LIMIT 20`;
  return {
    put: (docs) => run(upsert, JSON.stringify(docs)),
    best: (search) =>
      run(
        best,
        search.startsWith('"') ? search.slice(1, -1).replace(" ", " <-> ") : `${search.replaceAll(" ", ":* & ")}:*`,
      ),
    sums: (min) => run(sumsQuery(min)),
    async prepare() {
      await run("CREATE INDEX IF NOT EXISTS by_words ON docs USING gin (words) WITH (fastupdate = off)");
      await run("VACUUM ANALYZE docs");
    },
    async close() {
      await client.end();
      await server.remove();
    },
  };
}
