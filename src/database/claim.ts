/**
 * Leader election by lease: makes this process the owner of a node's log (K1). A running owner raises the heartbeat
 * counter `beat` of its row several times in a lease. So a process that has seen the row unchanged for a whole lease,
 * by its own clock, may take over; a log whose owner has stopped cleanly is free at once. The claim is a
 * compare-and-swap on that row. It fences the former owner, and once it is acknowledged, everything that it finds is as
 * durable as the claim itself.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { MaceKenError } from "../base/error.ts";
import { type BothClocks, longAgo, readBoth } from "./ports.ts";
import type { LogUrl } from "./log-url.ts";
import { errorStateOf, isOutage, unavailable } from "./failures.ts";
import { type Row, DatabaseSession } from "./session.ts";
import { isCareful, logTables, tablesFormat } from "./tables.ts";

export interface Claimed {
  readonly node: string;
  /** How many owners there have been. */
  readonly epoch: number;
  /** The last commit of the earlier owners. */
  readonly seq: number;
  /** The URL of the server that was the primary. */
  readonly server: string;
  /** The owner ID: process and host for the operator, and a random token that no other owner has. */
  readonly owner: string;
  /** When the claim was sent. */
  readonly sentAt: BothClocks;
}

/** How long an owner may be silent. A shorter time means more writes by idle nodes, and owners that lose the log for a hiccup. */
export const leaseMs = 1_000;
/**
 * The lease before an owner's first heartbeat. On a busy machine the heartbeat thread is slow to start, and other
 * processes may be waiting.
 */
const firstLeaseMs = 5_000;
export const pollMs = 50;

/** Returns the id of a node's log in this database. Creates the log's row and the tables if they are missing. */
export async function findLogId(session: DatabaseSession, url: LogUrl, node: string): Promise<string> {
  const find = async (): Promise<Row | undefined> => {
    const text = "SELECT format, id FROM maceken_nodes WHERE node = $1";
    return (await session.query(text, [node])).rows[0];
  };
  let row: Row | undefined;
  try {
    row = await find();
  } catch (error) {
    if (errorStateOf(error) !== "42P01") throw tableError(error, url);
    // Two nodes may start at once, and then one of them fails with a name that the other has just taken.
    for (let tries = 2; tries > 0; tries--)
      await session.query(logTables).catch((failure: unknown) => {
        if (tries === 1) throw tableError(failure, url);
      });
  }
  const text = "INSERT INTO maceken_nodes (node, format) VALUES ($1, $2) ON CONFLICT DO NOTHING";
  if (row === undefined) await session.query(text, [node, tablesFormat]);
  row ??= (await find())!;
  if (row["format"] === tablesFormat) return row["id"] as string;
  throw new MaceKenError(
    "MK_DIRECTORY_FORMAT",
    `the log of ${node} in ${url.shown} has format ${String(row["format"])}, and this version writes ${tablesFormat}`,
  );
}

function tableError(error: unknown, { shown }: LogUrl): unknown {
  if (!/^42(?!P05)/.test(errorStateOf(error))) return error;
  return new MaceKenError("MK_DATABASE_TABLE", `${shown}: ${(error as Error).message}`, {
    cause: error,
    remedy:
      "Let the user of --log create tables, or create them: `maceken explain MK_DATABASE_TABLE` has the statements.",
  });
}

/** The name of this machine, shortened as in an owner ID. */
export const hostName = hostname().slice(0, 30);

/** What the row of a node shows of its owner. */
export interface OwnerSeen {
  readonly epoch: number;
  /** The last commit. */
  readonly seq: number;
  readonly beat: string;
  readonly owner: string;
  /** Whether the owner has written anything since the previous poll. */
  readonly hasStirred: boolean;
  /**
   * Why any process may take the log: its owner has stopped cleanly, or was silent for a lease. Undefined while the
   * owner is alive.
   */
  readonly free: "stopped" | "silent" | undefined;
  /**
   * False while the database would acknowledge a commit that only one machine has. No process can take the log then.
   */
  readonly isCareful: boolean;
}

/** Polls the owner of a log, and claims the log. */
export class OwnerWatch {
  readonly #url: LogUrl;
  readonly #node: string;
  readonly #acceptsLoss: boolean;
  /** The owner ID of this process. */
  readonly own = `${process.pid}@${hostName} ${randomBytes(6).toString("hex")}`;
  readonly #pollQuery: string;
  readonly #claimQuery: string;
  /** The epoch, commit and heartbeat of the last poll, as a text that changes whenever the owner writes. */
  #lastRowState = "";
  /** The time since which the row has not changed. */
  #sinceMs = 0;
  #polledAt = longAgo;
  /** Why this process has claimed the log, if it is not certain that the claim is durable. */
  #claimedAs: OwnerSeen["free"];
  /**
   * The last poll saw everything that was durable at this time. The owner has written since then, so the server was not
   * cut off from the others.
   */
  currentAt = longAgo;

  /** With `acceptsLoss`, the log can be claimed even if the database has lost commits. */
  constructor(url: LogUrl, node: string, acceptsLoss = false) {
    this.#url = url;
    this.#node = node;
    this.#acceptsLoss = acceptsLoss;
    const careful = isCareful(url.needsReplica);
    this.#pollQuery = `SELECT epoch, seq, beat, lease_ms, owner, lost, ${careful} AS is_careful FROM maceken_nodes WHERE node = $1`;
    this.#claimQuery = `UPDATE maceken_nodes SET epoch = epoch + 1, beat = 0, owner = $5, lease_ms = $6
      WHERE node = $1 AND epoch = $2 AND seq = $3 AND beat = $4 AND ${careful} RETURNING epoch, seq`;
  }

  /** Errors: MK_LOG_ROLLED_BACK. */
  async poll(session: DatabaseSession): Promise<OwnerSeen> {
    const { ports } = this.#url;
    const beginMs = ports.nowMs();
    const beginAt = readBoth(ports);
    const row = (await session.query(this.#pollQuery, [this.#node], undefined, "maceken_look")).rows[0]!;
    const epoch = Number(row["epoch"]);
    const seq = Number(row["seq"]);
    const beat = String(row["beat"]);
    const owner = String(row["owner"]);
    const seen = { epoch, seq, beat, owner, hasStirred: false, free: undefined };
    // After a failover the new primary may get its replica later.
    if (row["is_careful"] !== true) return { ...seen, isCareful: false };
    if (Number(row["lost"]) > 0 && !this.#acceptsLoss) throw rolledBack(this.#node, this.#url);
    const sign = `${epoch} ${seq} ${beat}`;
    const hasStirred = this.#lastRowState !== "" && sign !== this.#lastRowState && owner !== this.own;
    if (hasStirred) this.currentAt = this.#polledAt;
    this.#polledAt = beginAt;
    // If the database has kept this process waiting, the owner may have waited for it, too.
    if (sign !== this.#lastRowState || ports.nowMs() - beginMs > leaseMs / 2) this.#sinceMs = ports.nowMs();
    this.#lastRowState = sign;
    const isSilent = ports.nowMs() - this.#sinceMs > Number(row["lease_ms"]);
    const free = owner === this.own ? this.#claimedAs : beat === "-1" ? "stopped" : isSilent ? "silent" : undefined;
    return { ...seen, hasStirred, free, isCareful: true };
  }

  /** Waits for a living owner until `untilMs`. Errors: MK_DIRECTORY_LOCKED, MK_LOG_ONE_COPY, MK_LOG_ROLLED_BACK. */
  async untilFree(session: DatabaseSession, untilMs: number): Promise<OwnerSeen> {
    const { ports } = this.#url;
    // The last writes of a killed owner may still arrive, so only later changes show that an owner is alive.
    const aliveAfterMs = Math.max(untilMs, ports.nowMs() + leaseMs / 2);
    for (; ; await ports.delay(pollMs)) {
      const seen = await this.poll(session);
      if (seen.free !== undefined) return seen;
      if (!seen.isCareful && ports.nowMs() > untilMs) throw oneCopy(this.#url);
      if (seen.hasStirred && ports.nowMs() > aliveAfterMs) throw inUse(this.#node, this.#url, seen.owner, stopFirst);
    }
  }

  /**
   * Restarts the wait for the lease. Call this after an outage of the database, during which the owner could not write
   * either.
   */
  resetObservation(): void {
    this.#lastRowState = "";
  }

  /**
   * Returns undefined if another process was faster, or if the claim is not certainly durable. The caller then polls
   * again.
   */
  async claim(session: DatabaseSession, { epoch, seq, beat, free }: OwnerSeen): Promise<Claimed | undefined> {
    this.#claimedAs = free;
    const sentAt = readBoth(this.#url.ports);
    const values = [this.#node, epoch, seq, beat, this.own, firstLeaseMs];
    const { rows, isCertain } = await session.write(this.#claimQuery, values);
    const [taken] = rows;
    if (taken === undefined || !isCertain) return undefined;
    const claimed = { epoch: Number(taken["epoch"]), seq: Number(taken["seq"]) };
    return { ...claimed, node: this.#node, owner: this.own, sentAt, server: session.server };
  }
}

/**
 * Claims the log as soon as no other process owns it, and waits for that until `untilMs` on the clock of `nowMs`. With
 * `acceptsLoss`, it does so even if the database has lost commits. Errors: MK_DIRECTORY_LOCKED, MK_LOG_ONE_COPY,
 * MK_LOG_ROLLED_BACK.
 */
export async function claimLog(
  session: DatabaseSession,
  url: LogUrl,
  node: string,
  untilMs: number,
  acceptsLoss = false,
): Promise<Claimed> {
  const watch = new OwnerWatch(url, node, acceptsLoss);
  for (;;) {
    const claimed = await watch.claim(session, await watch.untilFree(session, untilMs));
    if (claimed !== undefined) return claimed;
  }
}

/** Returns the node's row, or undefined if it or the tables do not exist yet. */
export async function rowOfLog(session: DatabaseSession, node: string): Promise<Row | undefined> {
  try {
    return (await session.query("SELECT id, owner FROM maceken_nodes WHERE node = $1", [node])).rows[0];
  } catch (error) {
    if (errorStateOf(error) === "42P01") return undefined;
    throw error;
  }
}

/** Records a clean stop, so that the next owner need not wait for the lease. */
export async function releaseLog(session: DatabaseSession, { node, owner }: Claimed): Promise<void> {
  await session.query("UPDATE maceken_nodes SET beat = -1 WHERE node = $1 AND owner = $2", [node, owner]);
}

/**
 * A fenced owner runs this statement. If the row has had fewer owners, the database was set back. The statement then
 * marks the row, so that no process continues from there by accident, and returns it.
 */
export const noteSetBack = "UPDATE maceken_nodes SET lost = seq + 1 WHERE node = $1 AND epoch < $2 RETURNING seq";

/** Allows the node to continue from the commits that the database still has. */
export async function acceptLoss(session: DatabaseSession, { node, owner }: Claimed): Promise<void> {
  await session.query("UPDATE maceken_nodes SET lost = 0 WHERE node = $1 AND owner = $2", [node, owner]);
}

export function rolledBack(node: string, { shown }: LogUrl): MaceKenError {
  return new MaceKenError(
    "MK_LOG_ROLLED_BACK",
    `${shown} has lost commits of ${node} that it had acknowledged: it was set back to an earlier time, or a replica without them has become the primary`,
  );
}

/** Returns the process that an owner ID names. */
export function processOf(owner: string): { readonly pid: number; readonly host: string } {
  const [pid, host = ""] = owner.split(/[@ ]/);
  return { pid: Number(pid), host };
}

export function nameOfProcess(owner: string): string {
  const { pid, host } = processOf(owner);
  return `process ${pid} on ${host}`;
}

const becomeStandby =
  "Stop that process, or start this one without --wait: it is then a standby, and takes over when the other has ended.";
/** The remedy for a command that needs the log for itself. */
const stopFirst = "Stop the node on all machines, standbys first, and repeat the command.";

export function inUse(node: string, { shown }: LogUrl, owner: string, remedy: string = becomeStandby): MaceKenError {
  return new MaceKenError(
    "MK_DIRECTORY_LOCKED",
    `the log of ${node} in ${shown} is in use by ${nameOfProcess(owner)}`,
    { details: processOf(owner), remedy },
  );
}

export function oneCopy({ shown }: LogUrl): MaceKenError {
  return new MaceKenError(
    "MK_LOG_ONE_COPY",
    `${shown} acknowledges what only one machine has: its synchronous_standby_names is empty`,
  );
}

/**
 * Runs `action` with a connection. After an outage it retries with a new connection, until `untilMs` and for as long as
 * `goesOn` returns true.
 */
export async function withSession<T>(
  url: LogUrl,
  untilMs: number,
  action: (session: DatabaseSession) => Promise<T>,
  goesOn?: () => boolean,
): Promise<T> {
  for (;;) {
    let session: DatabaseSession | undefined;
    try {
      session = await DatabaseSession.open(url, "maceken");
      return await action(session);
    } catch (error) {
      if (!isOutage(error) || (url.ports.nowMs() > untilMs && goesOn?.() !== true)) throw unavailable(error, url);
      await url.ports.delay(pollMs * 4);
    } finally {
      session?.close();
    }
  }
}
