/**
 * The worker thread that reads ranges of sorted files from the database, for database-files.ts. It shares the transaction
 * snapshot in which the log was copied, so the files stay readable after the node has replaced them.
 */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { messageOf } from "../../base/error.ts";
import { parseLogUrl } from "../../database/log-url.ts";
import { DatabaseSession } from "../../database/session.ts";
import { commitAt } from "../../database/working-copy.ts";

export interface RemoteThreadData {
  readonly url: string;
  readonly node: string;
  /** The result of `pg_export_snapshot`. */
  readonly snapshot: string;
  readonly answers: MessagePort;
  /** Set to 1 when an answer has been sent, and to 2 when the thread has ended. */
  readonly signal: Int32Array;
}

export interface RangeRequest {
  /** The id of the file's content in the database. */
  readonly file: string;
  readonly position: number;
  readonly length: number;
}

/** The bytes, or why they could not be read. */
export type RangeAnswer = Uint8Array | string;

const range = `SELECT substring(bytes FROM greatest($3::bigint - position, 0)::int + 1 FOR ($4::bigint - greatest($3::bigint, position))::int) AS bytes
  FROM maceken_pieces WHERE node = $1 AND file = $2 AND seq BETWEEN ${commitAt("$3::bigint")} AND ${commitAt("$4::bigint")}
    AND position < $4::bigint AND position + length(bytes) > $3::bigint ORDER BY seq, part`;

const { url, node, snapshot, answers, signal } = workerData as RemoteThreadData;
// The main thread gets no events while it waits for an answer.
process.on("exit", () => {
  Atomics.store(signal, 0, 2);
  Atomics.notify(signal, 0);
});
const session = await DatabaseSession.open(parseLogUrl(url), "maceken");
const begin = `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT '${snapshot}'`;
// The command may work for a long time between two reads.
await session.query(`${begin}; SET LOCAL idle_in_transaction_session_timeout = 0`);

async function read({ file, position, length }: RangeRequest): Promise<RangeAnswer> {
  const { rows } = await session.query(range, [node, file, position, position + length]);
  // A small Buffer is a view of a pool, all of which would be sent.
  return new Uint8Array(Buffer.concat(rows.map(({ bytes }) => bytes as Buffer)));
}

parentPort!.on("message", async (request: RangeRequest) => {
  answers.postMessage(await read(request).catch(messageOf));
  Atomics.store(signal, 0, 1);
  Atomics.notify(signal, 0);
});
parentPort!.postMessage("ready");
