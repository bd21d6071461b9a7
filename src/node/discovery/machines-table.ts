/**
 * The membership table of a node in parts, in which each machine describes itself with every heartbeat. A machine is
 * one `maceken run --parts`, so a host may have several. The rows are only hints for placement: the epoch of a part's
 * log decides who owns it (K1).
 */
import { randomBytes } from "node:crypto";
import { nameOfPart } from "../../base/part.ts";
import { hostName, processOf, withSession } from "../../database/claim.ts";
import { errorStateOf, unavailable } from "../../database/failures.ts";
import { type LogUrl, parseLogUrl } from "../../database/log-url.ts";
import { DatabaseSession, type Row } from "../../database/session.ts";
import { answerMs as hintMs, hintTableError, rowsIfThere } from "./hint-tables.ts";

/**
 * How far the new process of a part has come in a deployment (cluster/rules/deployment-rules.ts).
 * - "loaded": it has the state, and has tried its first turn on a copy.
 * - "vacant": no old process runs the part. "locking": it loads that part, and keeps old processes out.
 * - "settling": the old process starts no new effects, and lets the running ones finish. "settled": they have.
 * - "pausing": it has asked the old process to pause.
 * - "prepared": it has run its first turn on the last data, and has written nothing.
 * - "committed": it may write.
 */
export type DeploymentStage =
  "loading" | "loaded" | "vacant" | "locking" | "settling" | "settled" | "pausing" | "prepared" | "committed";

/** What a machine says about itself. The lists have indexes of parts. */
export interface MachineState {
  /** The process and host, and a random token that no other machine has. */
  readonly id: string;
  /** The version of the app. */
  readonly version: number;
  readonly owns: readonly number[];
  /** The parts for which the machine has a standby that could take over at once. */
  readonly follows: readonly number[];
  /** The parts whose process on this machine is loading, or is waiting for its restart. */
  readonly starts: readonly number[];
  readonly isLeaving: boolean;
  /** Whether the machine has --take-back-from, and some parts still have a higher version. */
  readonly takesBack: boolean;
  /** The stage of each process that takes part in a deployment, by part. Absent in a row that 0.3.0 has stored. */
  readonly stages?: Readonly<Record<number, DeploymentStage>>;
  /** Whether the machine has --hold, and has not been told to continue. */
  readonly isHolding?: boolean;
}

export interface Machine extends MachineState {
  readonly host: string;
  readonly pid: number;
  /** The time since the machine's last heartbeat, by the database's clock. */
  readonly silentMs: number;
  /** Whether the machine has been silent for too long. Its lists then show its last state. */
  readonly isLost: boolean;
}

export interface Published {
  readonly machines: readonly Machine[];
  /** The version of the app that has written each part's data, if a machine has recorded it. */
  readonly versions: ReadonlyMap<number, number>;
}

/** A machine that has sent no heartbeat for this time is lost. */
export const lostMs = 4_000;
/** The row of a lost machine stays for this time, so that operators can see it. */
const forgottenMs = 60_000;
/**
 * The timeout is long, because a heartbeat waits for the replica like any commit, and each retry would occupy another
 * connection. A lost server is noticed sooner.
 */
const answerMs = 120_000;

/** `maceken_versions` outlives the machines, so that the first one to start knows whether it brings another version. */
export const machineTables = `CREATE TABLE IF NOT EXISTS maceken_machines (
  node text COLLATE "C",
  machine text COLLATE "C",
  beat timestamptz NOT NULL,
  state jsonb NOT NULL,
  PRIMARY KEY (node, machine)
) WITH (fillfactor = 10);
CREATE TABLE IF NOT EXISTS maceken_versions (
  node text COLLATE "C",
  part int,
  version bigint NOT NULL,
  PRIMARY KEY (node, part)
);`;

/** The absolute value is taken, because after a failover the clock may be behind the heartbeats. */
const silence = "abs(extract(epoch FROM clock_timestamp() - beat) * 1000)::bigint";

const read = `SELECT machine, state::text, ${silence} AS silent_ms, NULL AS part, NULL AS version FROM maceken_machines WHERE node = $1
  UNION ALL SELECT NULL, NULL, NULL, part, version FROM maceken_versions WHERE node = $1 ORDER BY machine`;

const heartbeatQuery = `INSERT INTO maceken_machines (node, machine, beat, state) VALUES ($1, $2, clock_timestamp(), $3)
  ON CONFLICT (node, machine) DO UPDATE SET beat = excluded.beat, state = excluded.state`;

/** The row stays just long enough for the other machines to see that it is lost. */
const markLost = `UPDATE maceken_machines SET beat = least(beat, clock_timestamp() - interval '${forgottenMs - lostMs} ms')
  WHERE node = $1 AND machine = $2`;

const sessionName = "maceken machine";

const waitingHeartbeats = `SELECT FROM pg_stat_activity WHERE application_name = '${sessionName}' AND wait_event = 'SyncRep'`;

const signs = `SELECT node, concat_ws(' ', epoch, seq, beat) AS sign FROM maceken_nodes WHERE node = ANY($2::text[]) AND starts_with(node, $1)`;

const noteVersion = `INSERT INTO maceken_versions AS old (node, part, version) SELECT $1, unnest($2::int[]), $3
  ON CONFLICT (node, part) DO UPDATE SET version = excluded.version WHERE old.version < excluded.version OR $4`;

/**
 * Returns the machines of a node, including those that were lost recently. The list is empty if the node has never run
 * with `maceken run --parts`. Time that heartbeats spend waiting for a replica does not count as silence. Errors:
 * MK_USAGE, MK_DATABASE_UNAVAILABLE.
 */
export async function machinesOf(url: string, node: string): Promise<readonly Machine[]> {
  return withSession(parseLogUrl(url), 0, async (session) => {
    const { machines } = publishedIn(await rowsIfThere(session, read, [node]));
    if (
      machines.every(({ isLost }) => isLost) &&
      (await session.query(waitingHeartbeats, [], hintMs)).rows.length > 0
    ) {
      const waitMs = Math.min(...machines.map(({ silentMs }) => silentMs));
      return machines.map((each) => ({ ...each, isLost: each.silentMs - waitMs > lostMs }));
    }
    return machines.filter(({ silentMs }) => silentMs <= forgottenMs);
  });
}

function publishedIn(rows: readonly Row[]): Published {
  const machines: Machine[] = [];
  const versions = new Map<number, number>();
  for (const { machine, state, silent_ms, part, version } of rows) {
    if (machine === null) versions.set(Number(part), Number(version));
    else {
      const id = String(machine);
      const silentMs = Number(silent_ms);
      const said = JSON.parse(String(state)) as MachineState;
      machines.push({ ...said, id, ...processOf(id), silentMs, isLost: silentMs > lostMs });
    }
  }
  return { machines, versions };
}

/**
 * One machine's connection to the tables. Call one method at a time. After an error the next call connects again.
 * Errors: MK_DATABASE_UNAVAILABLE and MK_DATABASE_TABLE, with the database's error as `cause`.
 */
export class MachinesTable {
  /** The ID of this machine. */
  readonly id = `${process.pid}@${hostName} ${randomBytes(6).toString("hex")}`;
  readonly #url: LogUrl;
  readonly #node: string;
  #session: DatabaseSession | undefined;
  #hasLogs = false;
  #isClosed = false;

  /** Errors: MK_USAGE. */
  constructor(url: string, node: string) {
    this.#url = parseLogUrl(url);
    this.#node = node;
  }

  async read(): Promise<Published> {
    return publishedIn(await this.#ask(read));
  }

  async heartbeat({ id, ...state }: MachineState): Promise<void> {
    await this.#ask(heartbeatQuery, id, JSON.stringify(state));
  }

  /** Without `mayLower` a version only rises, because a machine may not know yet that it has lost a part. */
  async noteVersion(parts: readonly number[], version: number, mayLower: boolean): Promise<void> {
    await this.#ask(noteVersion, parts, version, mayLower);
  }

  /** Returns, for each of these parts that has a log, a text that keeps changing while a process owns that log. */
  async signsOf(parts: readonly number[]): Promise<Map<number, string>> {
    if (parts.length === 0) return new Map();
    const names = parts.map((index) => nameOfPart(this.#node, index));
    // The first process of a part makes this table.
    this.#hasLogs ||= (await this.#ask("SELECT $1::text WHERE to_regclass('maceken_nodes') IS NOT NULL")).length > 0;
    const rows = this.#hasLogs ? await this.#ask(signs, names) : [];
    return new Map(rows.map(({ node, sign }) => [parts[names.indexOf(node as string)]!, sign as string]));
  }

  /** Marks a machine as lost. If it is still alive, its next heartbeat undoes this. */
  async markLost(id: string): Promise<void> {
    await this.#ask(markLost, id);
  }

  async remove(id: string): Promise<void> {
    await this.#ask("DELETE FROM maceken_machines WHERE node = $1 AND machine = $2", id);
  }

  /** Removes the rows of machines that have been lost for long. */
  async forget({ machines }: Published): Promise<void> {
    for (const { id, silentMs } of machines) if (silentMs > forgottenMs) await this.remove(id);
  }

  /** Closes the connection without waiting for a running statement. */
  close(): void {
    this.#isClosed = true;
    this.#session?.close();
  }

  async #ask(text: string, ...values: unknown[]): Promise<readonly Row[]> {
    try {
      this.#session ??= await DatabaseSession.open(this.#url, sessionName);
      const session = this.#session;
      if (this.#isClosed) throw new Error("the connection is closed");
      const ask = async (): Promise<readonly Row[]> =>
        (await session.query(text, [this.#node, ...values], answerMs)).rows;
      return await ask().catch(async (error: unknown) => {
        if (errorStateOf(error) !== "42P01") throw error;
        // Without the lock, machines that start together fail with names that another one has just taken.
        await session.query(
          `SELECT pg_advisory_xact_lock(hashtext('maceken_machines')); ${machineTables}`,
          [],
          answerMs,
        );
        return ask();
      });
    } catch (error) {
      this.#session?.close();
      this.#session = undefined;
      throw unavailable(hintTableError(error, this.#url, "maceken_machines or maceken_versions"), this.#url);
    }
  }
}
