/**
 * Makes this process the owner of a node's log (K1). A node that runs raises the `beat` of its row several times in a
 * lease. So whoever has seen the row unchanged for a whole lease, by its own clock, may take over; a log whose
 * owner has stopped cleanly is free at once. The claim is a write that succeeds only if the row is still as it was seen. It shuts
 * the former owner out, and once it is acknowledged, all that it finds is as durable as itself.
 */
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { MaceKenError } from "../base/error.ts";
import { type BothClocks, longAgo, readBoth } from "./both-clocks.ts";
import type { LogUrl } from "./log-url.ts";
import { errorStateOf, isOutage, unavailable } from "./failures.ts";
import { type Row, DatabaseSession } from "./session.ts";
import { isCareful, logTables, tablesFormat } from "./tables.ts";

export interface Claimed {
  readonly node: string;
  /** How many owners there have been. */
  readonly epoch: number;
  /** The last commit of the owners before. */
  readonly seq: number;
  /** The URL of the server that was the primary. */
  readonly server: string;
  /** Host and process, for people, and a word that no other owner has. */
  readonly owner: string;
  /** When the claim was sent. */
  readonly sentAt: BothClocks;
}

/** How long an owner may be silent. A shorter time means more writes by idle nodes, and owners that lose the log for a hiccup. */
export const leaseMs = 1_000;
/** The same until its first beat. On a busy machine the thread for the beats takes long to start, and others may be waiting. */
const firstLeaseMs = 5_000;
export const lookMs = 50;
const answerMs = 10_000;

/** The id of a node's log in this database, which the log gets here if it is new. Makes the tables if they are missing. */
export async function findLogId(session: DatabaseSession, url: LogUrl, node: string): Promise<string> {
  const find = async (): Promise<Row | undefined> => {
    const text = "SELECT format, id FROM maceken_nodes WHERE node = $1";
    return (await session.query(text, [node], answerMs)).rows[0];
  };
  let row: Row | undefined;
  try {
    row = await find();
  } catch (error) {
    if (errorStateOf(error) !== "42P01") throw tableError(error, url);
    // Two nodes may start at once, and then one of them fails with a name that the other has just taken.
    for (let tries = 2; tries > 0; tries--)
      await session.query(logTables, [], answerMs).catch((failure: unknown) => {
        if (tries === 1) throw tableError(failure, url);
      });
  }
  const text = "INSERT INTO maceken_nodes (node, format) VALUES ($1, $2) ON CONFLICT DO NOTHING";
  if (row === undefined) await session.query(text, [node, tablesFormat], answerMs);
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

/** Of this machine, as far as it is in the word for an owner. */
export const hostName = hostname().slice(0, 30);

/** What the row of a node shows of its owner. */
export interface OwnerSeen {
  readonly epoch: number;
  /** The last commit. */
  readonly seq: number;
  readonly beat: string;
  readonly owner: string;
  /** Whether the owner has done anything since the look before this one. */
  readonly hasStirred: boolean;
  /** Why anybody may take the log: its owner has stopped cleanly, or was silent for a lease. Undefined while it lives. */
  readonly free: "stopped" | "silent" | undefined;
  /** False while the database would acknowledge what only one machine has. Nobody can take the log then. */
  readonly isCareful: boolean;
}

/** Watches the owner of a log, and becomes its owner. */
export class OwnerWatch {
  readonly #url: LogUrl;
  readonly #node: string;
  readonly #acceptsLoss: boolean;
  /** The word for this process. */
  readonly own = `${process.pid}@${hostName} ${randomBytes(6).toString("hex")}`;
  readonly #look: string;
  readonly #take: string;
  #sign = "";
  /** Since when the row is as it is. */
  #sinceMs = 0;
  #lookedAt = longAgo;
  /** Why this process has claimed the log, if it is not certain that the claim is durable. */
  #claimedAs: OwnerSeen["free"];
  /**
   * Whatever was durable at this time was there at the last look. The owner has written since, so it was not a server that is cut off from the
   * others.
   */
  currentAt = longAgo;

  /** `acceptsLoss`: also if the database has lost commits. */
  constructor(url: LogUrl, node: string, acceptsLoss = false) {
    this.#url = url;
    this.#node = node;
    this.#acceptsLoss = acceptsLoss;
    const careful = isCareful(url.needsReplica);
    this.#look = `SELECT epoch, seq, beat, lease_ms, owner, lost, ${careful} AS is_careful FROM maceken_nodes WHERE node = $1`;
    this.#take = `UPDATE maceken_nodes SET epoch = epoch + 1, beat = 0, owner = $5, lease_ms = $6
      WHERE node = $1 AND epoch = $2 AND seq = $3 AND beat = $4 AND ${careful} RETURNING epoch, seq`;
  }

  /** Errors: MK_LOG_ROLLED_BACK. */
  async look(session: DatabaseSession): Promise<OwnerSeen> {
    const { ports } = this.#url;
    const beginMs = ports.nowMs();
    const beginAt = readBoth(ports);
    const row = (await session.query(this.#look, [this.#node], answerMs, "maceken_look")).rows[0]!;
    const [epoch, seq, beat, owner] = [Number(row["epoch"]), Number(row["seq"]), String(row["beat"]), row["owner"]];
    const seen = { epoch, seq, beat, owner: String(owner), hasStirred: false, free: undefined };
    // After a failover the new primary may get its replica later.
    if (row["is_careful"] !== true) return { ...seen, isCareful: false };
    if (Number(row["lost"]) > 0 && !this.#acceptsLoss) throw rolledBack(this.#node, this.#url);
    const sign = `${epoch} ${seq} ${beat}`;
    const hasStirred = this.#sign !== "" && sign !== this.#sign && owner !== this.own;
    if (hasStirred) this.currentAt = this.#lookedAt;
    this.#lookedAt = beginAt;
    // If the database has kept this process waiting, the owner may have waited for it, too.
    if (sign !== this.#sign || ports.nowMs() - beginMs > leaseMs / 2) this.#sinceMs = ports.nowMs();
    this.#sign = sign;
    const isSilent = ports.nowMs() - this.#sinceMs > Number(row["lease_ms"]);
    const free = owner === this.own ? this.#claimedAs : beat === "-1" ? "stopped" : isSilent ? "silent" : undefined;
    return { ...seen, hasStirred, free, isCareful: true };
  }

  /** Call it after a time in which the database could not be asked: the owner could not write either. */
  lookAnew(): void {
    this.#sign = "";
  }

  /** Undefined if somebody was faster, or if it is not certain that the claim is durable: look again. */
  async claim(session: DatabaseSession, { epoch, seq, beat, free }: OwnerSeen): Promise<Claimed | undefined> {
    this.#claimedAs = free;
    const sentAt = readBoth(this.#url.ports);
    const values = [this.#node, epoch, seq, beat, this.own, firstLeaseMs];
    const { rows, isCertain } = await session.write(this.#take, values, answerMs);
    const [taken] = rows;
    if (taken === undefined || !isCertain) return undefined;
    const claimed = { epoch: Number(taken["epoch"]), seq: Number(taken["seq"]) };
    return { ...claimed, node: this.#node, owner: this.own, sentAt, server: session.server };
  }
}

/**
 * Takes over as soon as nobody else owns the log, and waits for that until `untilMs` on the clock of `nowMs`.
 * `acceptsLoss`: also if the database has lost commits. Errors: MK_DIRECTORY_LOCKED, MK_LOG_ONE_COPY, MK_LOG_ROLLED_BACK.
 */
export async function claimLog(
  session: DatabaseSession,
  url: LogUrl,
  node: string,
  untilMs: number,
  acceptsLoss = false,
): Promise<Claimed> {
  const { ports } = url;
  const watch = new OwnerWatch(url, node, acceptsLoss);
  // What a killed owner had sent may still arrive. Only later changes show that there is a living one.
  const livesMs = Math.max(untilMs, ports.nowMs() + leaseMs / 2);
  for (;;) {
    const seen = await watch.look(session);
    const claimed = seen.free === undefined ? undefined : await watch.claim(session, seen);
    if (claimed !== undefined) return claimed;
    if (!seen.isCareful && ports.nowMs() > untilMs) throw oneCopy(url);
    if (seen.hasStirred && ports.nowMs() > livesMs) throw inUse(node, url, seen.owner, stopFirst);
    if (seen.free === undefined) await ports.delay(lookMs);
  }
}

/** The owner has stopped cleanly: the next one need not wait for its lease. */
export async function releaseLog(session: DatabaseSession, { node, owner }: Claimed): Promise<void> {
  await session.query("UPDATE maceken_nodes SET beat = -1 WHERE node = $1 AND owner = $2", [node, owner], answerMs);
}

/**
 * For an owner whom the row does not name any more. If the row has had fewer owners, the database was set back to an
 * earlier time: notes that, so that nobody continues from there unasked, and returns a row.
 */
export const noteSetBack = "UPDATE maceken_nodes SET lost = seq + 1 WHERE node = $1 AND epoch < $2 RETURNING seq";

/** The node may continue from what the database still has. */
export async function acceptLoss(session: DatabaseSession, { node, owner }: Claimed): Promise<void> {
  await session.query("UPDATE maceken_nodes SET lost = 0 WHERE node = $1 AND owner = $2", [node, owner], answerMs);
}

export function rolledBack(node: string, { shown }: LogUrl): MaceKenError {
  return new MaceKenError(
    "MK_LOG_ROLLED_BACK",
    `${shown} has lost commits of ${node} that it had acknowledged: it was set back to an earlier time, or a replica without them has become the primary`,
  );
}

/** The process in the word for an owner. */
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
export const stopFirst = "Stop the node on all machines, standbys first, and repeat the command.";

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

/** Runs `action` with a connection, and with another one if the database goes away, until `untilMs` and as long as `goesOn` says so. */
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
      await url.ports.delay(lookMs * 4);
    } finally {
      session?.close();
    }
  }
}
