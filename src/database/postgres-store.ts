/**
 * Commits a node's files to PostgreSQL, with fencing (K1). Each commit is one statement, which changes something only
 * if the node's row still names this owner and the previous commit. The lock of that row puts the commits and claims of
 * a node in one order: the new owner finds a commit before its claim, and a commit after the claim changes nothing.
 *
 * After an error, a success with a warning, or a timeout, the outcome is unknown, and what a SELECT shows may be on one
 * machine only. A further write to the row settles it: that write waits for a commit that still hangs, and once it is
 * durable, so is everything before it.
 */
import { assert } from "../base/assert.ts";
import type { FileChange, FileStore } from "../log/disk/mirrored-disk.ts";
import { type Claimed, noteSetBack, rolledBack } from "./claim.ts";
import { planCommit, type CommitPlan, type FileIds, type FilePiece } from "./commit-plan.ts";
import type { LogUrl } from "./log-url.ts";
import { isOutage, troubleOf, unavailable } from "./failures.ts";
import { isKey, padded, unpadded } from "./hidden-key.ts";
import { DatabaseSession } from "./session.ts";
import { FileRemover } from "./file-remover.ts";
import { isCareful } from "./tables.ts";

/** The timeout of the first attempt, and the maximum to which it grows. Each retry uses a new connection. */
const firstMs = 2_000;
const maxTimeoutMs = 30_000;
/** A large commit gets more time, as for a slow network. A lost server is noticed all the same. */
const bytesPerMs = 1_000;
const minBackoffMs = 25;
const maxBackoffMs = 1_000;

export class PostgresStore implements FileStore {
  readonly #url: LogUrl;
  readonly #own: Claimed;
  readonly #onFailed: (error: unknown) => void;
  readonly #appendPrefix: string;
  /** The write that settles a commit whose outcome is unknown, and returns the number of the last commit. */
  readonly #ask: string;
  #seq: number;
  #files: FileIds;
  readonly #remover: FileRemover;
  #session: DatabaseSession | undefined;
  #hasReconnected = false;
  #isStopped = false;
  /** When the current commit began; undefined if there is none. */
  #begunMs: number | undefined;
  /** Why the last attempt failed, for the operator; empty if it did not. */
  trouble = "";

  /**
   * `onFailed` is called if commits fail for another reason than an outage. `session` is a session that is already
   * open.
   */
  constructor(
    url: LogUrl,
    own: Claimed,
    files: FileIds,
    onFailed: (error: unknown) => void,
    session?: DatabaseSession,
  ) {
    this.#session = session;
    this.#url = url;
    this.#own = own;
    this.#onFailed = onFailed;
    this.#seq = own.seq;
    this.#files = files;
    this.#remover = new FileRemover(url, own.node);
    this.#remover.removeAllDead();
    // This SQL condition holds while the server acknowledges commits only when they are on all required disks.
    const careful = isCareful(url.needsReplica);
    this.#appendPrefix = `WITH own AS (UPDATE maceken_nodes SET seq = $3 WHERE node = $1 AND owner = $2 AND seq = $3::bigint - 1 AND ${careful} RETURNING 1)`;
    this.#ask = `UPDATE maceken_nodes SET epoch = epoch WHERE node = $1 AND owner = $2 RETURNING seq, ${careful} AS is_careful`;
  }

  commit(changes: readonly FileChange[], callback: (isTakenOver: boolean) => void): void {
    assert(this.#begunMs === undefined, "one commit at a time");
    this.#begunMs = this.#url.ports.nowMs();
    this.#commit(planCommit(changes, this.#files, this.#seq + 1)).then((isTakenOver) => {
      this.#begunMs = undefined;
      this.trouble = "";
      if (!this.#isStopped) callback(isTakenOver);
    }, this.#onFailed);
  }

  /** The last commit, and the ids of the files after it. */
  get last(): { readonly seq: number; readonly ids: FileIds } {
    return { seq: this.#seq, ids: this.#files };
  }

  /** How long the current commit has taken so far; 0 if there is none. */
  get busyMs(): number {
    return this.#begunMs === undefined ? 0 : this.#url.ports.nowMs() - this.#begunMs;
  }

  /** Abandons the current commit without calling its callback. */
  stop(): void {
    this.#isStopped = true;
    this.#session?.close();
  }

  /** Returns true if another owner has taken over. */
  async #commit(plan: CommitPlan): Promise<boolean> {
    const seq = this.#seq + 1;
    let isInDoubt = false;
    let backoffMs = minBackoffMs;
    for (let timeoutMs = firstMs; !this.#isStopped; timeoutMs = Math.min(timeoutMs * 2, maxTimeoutMs)) {
      try {
        this.#session ??= await this.#connect();
        if (isInDoubt) {
          const isDone = await this.#isDone(this.#session, seq, timeoutMs);
          if (isDone === undefined) return true;
          if (isDone) break;
        }
        isInDoubt = true;
        if (await this.#try(this.#session, seq, plan, timeoutMs)) break;
      } catch (error) {
        if (!isOutage(error)) throw unavailable(error, this.#url);
        this.trouble = troubleOf(error);
        this.#session?.close();
        this.#session = undefined;
        this.#hasReconnected = true;
        await this.#url.ports.delay(backoffMs);
        backoffMs = Math.min(backoffMs * 2, maxBackoffMs);
      }
    }
    this.#seq = seq;
    this.#files = plan.files;
    this.#remover.remove(plan.dead);
    return false;
  }

  /**
   * Connects, and terminates the sessions of lost connections, which would keep the row locked until the replica is
   * back.
   */
  async #connect(): Promise<DatabaseSession> {
    const session = await DatabaseSession.open(this.#url, this.#own.owner);
    if (!this.#hasReconnected) return session;
    const others =
      "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1 AND pid <> pg_backend_pid()";
    await session.query(others, [this.#own.owner], firstMs).catch(() => {});
    return session;
  }

  /** Returns true if the commit is certainly durable. False means that the outcome is unknown. */
  async #try(session: DatabaseSession, seq: number, plan: CommitPlan, timeoutMs: number): Promise<boolean> {
    const { node, owner } = this.#own;
    const values: unknown[] = [node, owner, seq];
    const key = plan.named.length === 0 ? undefined : plan.pieces.find(isKey);
    const hidden = key === undefined ? undefined : { key, sent: await padded(session, key.bytes, timeoutMs) };
    const { text, name } = statementOf(this.#appendPrefix, plan, values, hidden);
    const sendingMs = Math.floor(plan.pieces.reduce((sum, { bytes }) => sum + bytes.length, 0) / bytesPerMs);
    const { count, isCertain } = await session.write(text, values, timeoutMs + sendingMs, name);
    return count === 1 && isCertain;
  }

  /** Returns whether the commit with this number is durable, or undefined if there is another owner. */
  async #isDone(session: DatabaseSession, seq: number, timeoutMs: number): Promise<boolean | undefined> {
    const { node, owner } = this.#own;
    const { rows, isCertain } = await session.write(this.#ask, [node, owner], timeoutMs);
    const [row] = rows;
    if (row === undefined) {
      if ((await session.query(noteSetBack, [node, this.#own.epoch], timeoutMs)).count > 0)
        throw rolledBack(node, this.#url);
      return undefined;
    }
    if (!isCertain) throw new Error("the database has not waited for its replica");
    if (row["is_careful"] !== true) throw new Error("synchronous_commit or synchronous_standby_names was switched off");
    const found = Number(row["seq"]);
    if (found === seq || found === seq - 1) return found === seq;
    await session.query(
      "UPDATE maceken_nodes SET lost = $3 WHERE node = $1 AND owner = $2",
      [node, owner, seq - 1],
      timeoutMs,
    );
    throw rolledBack(node, this.#url);
  }
}

/**
 * Returns the statement, and appends its parameters to `values`. A plain append also gets a name, so that the server
 * prepares it once.
 */
function statementOf(
  append: string,
  { removed, named, pieces }: CommitPlan,
  values: unknown[],
  hidden: { readonly key: FilePiece; readonly sent: Buffer } | undefined,
): { readonly text: string; readonly name?: string } {
  const parameter = (value: unknown): string => `$${values.push(value)}`;
  const content = (piece: FilePiece): string =>
    piece === hidden?.key ? unpadded(parameter(hidden.sent)) : `${parameter(piece.bytes)}::bytea`;
  const rows = pieces.map(
    (piece, index) =>
      `(${index}, ${parameter(piece.file)}::text, ${parameter(piece.position)}::bigint, ${content(piece)})`,
  );
  const write = `INSERT INTO maceken_pieces (node, seq, part, file, position, bytes) SELECT $1, $3, piece.* FROM own, (VALUES ${rows.join(", ")}) piece`;
  if (removed.length === 0 && named.length === 0 && rows.length === 1)
    return { text: `${append} ${write}`, name: "maceken_append" };
  const segments = [append];
  if (removed.length > 0)
    segments.push(
      `removed AS (DELETE FROM maceken_files USING own WHERE node = $1 AND name = ANY(${parameter(removed)}::text[]))`,
    );
  if (named.length > 0)
    segments.push(
      `named AS (INSERT INTO maceken_files (node, name, file) SELECT $1, each.* FROM own, unnest(${parameter(named.map(([name]) => name))}::text[], ${parameter(named.map(([, file]) => file))}::text[]) each
        ON CONFLICT (node, name) DO UPDATE SET file = excluded.file)`,
    );
  if (rows.length > 0) segments.push(`written AS (${write})`);
  return { text: `${segments.join(", ")} SELECT 1 FROM own` };
}
