/**
 * The places of nodes whose logs are in one database: the table `maceken_places`. Each owner writes its row and notifies the others, who hear of it on
 * the connection of their beats. They also read the table when that connection is new, while they dial in vain, and once a minute; each time they
 * repair their own row too. A connection for this is open only for a moment. While the database is away, the last known places stay.
 */
import { isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { MaceKenError } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import { isOutage, unavailable } from "../../database/failures.ts";
import type { LogUrl } from "../../database/log-url.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import { DatabaseSession, type Row } from "../../database/session.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { answerMs, hintTableError, makeTable } from "./hint-tables.ts";
import { partsTable, storeParts } from "./parts-table.ts";
import type { Place, Places } from "./places.ts";

/**
 * A row counts only while `id` and `epoch` are those of the node's log. So the row of a node that was removed or restored does no harm, nor does one that
 * an owner of an older version has not replaced.
 */
export const placesTable = `CREATE TABLE IF NOT EXISTS maceken_places (
  node text COLLATE "C" PRIMARY KEY,
  id uuid NOT NULL,
  epoch bigint NOT NULL,
  host text NOT NULL,
  port int NOT NULL,
  key text NOT NULL
);`;

const read = `SELECT node, epoch, host, port, key FROM maceken_places JOIN maceken_nodes USING (node, id, epoch)
  WHERE node = ANY($1) AND port BETWEEN 1 AND 65535`;

/** Only the owner may write. */
const write = `WITH written AS (
  INSERT INTO maceken_places SELECT node, id, epoch, $3, $4, $5 FROM maceken_nodes WHERE node = $1 AND owner = $2
  ON CONFLICT (node) DO UPDATE SET id = excluded.id, epoch = excluded.epoch, host = $3, port = $4, key = $5 RETURNING node
) SELECT pg_notify('maceken', json_build_object('placed', node)::text) FROM written`;

const checkMs = 60_000;
const afterOutageMs = 1_000;
/** How long the connection stays open: nodes often move one after another. */
const lingerMs = 2_000;
/** Between reads for a peer that is sought: a quarter of the time for which it has been, within these bounds. */
const shortestPauseMs = 250;
const longestPauseMs = 10_000;

export interface DatabasePlacesOptions {
  readonly log: Pick<OwnedLog, "found" | "owner" | "whenPlaced">;
  /** The peers that have no address, each with the key that it was given, if any. */
  readonly sought: ReadonlyMap<string, string | undefined>;
  readonly part: NodePart | undefined;
  /** Whether peers have no other way to learn where this node listens. */
  readonly isNeeded: boolean;
  readonly isPlain: boolean;
  onNote(note: Note): void;
}

/** Makes the table if it is missing, and finds out whether this role may use it. Errors: MK_DATABASE_TABLE. */
export async function demandPlaces(session: DatabaseSession, url: LogUrl): Promise<void> {
  try {
    await makeTable(session, "maceken_places", placesTable);
    await session.query(`EXPLAIN ${write}`, ["", "", "", 0, ""], answerMs);
  } catch (error) {
    throw hintTableError(error, url, "maceken_places");
  }
}

export class DatabasePlaces implements Places {
  readonly host: string;
  readonly #options: DatabasePlacesOptions;
  readonly #url: LogUrl;
  /** Another epoch is another process, also at the same address. */
  readonly #known = new Map<string, Place & { readonly epoch: string }>();
  #own: Place | undefined;
  #moved: (peer: string) => void = () => {};
  #session: DatabaseSession | undefined;
  #state: "idle" | "reading" | "reading, and again" | "closed" = "idle";
  #cancel = (): void => {};
  #readMs = -Infinity;
  /** The first and the last of the present row of dials. */
  #soughtSinceMs = 0;
  #soughtMs = -Infinity;
  #noted = "";

  constructor(options: DatabasePlacesOptions) {
    const { url, localAddress } = options.log.found;
    this.#options = options;
    this.#url = url;
    // There is no address with a Unix socket.
    this.host = options.isPlain || localAddress === undefined ? "127.0.0.1" : localAddress;
  }

  of(peer: string): Place | undefined {
    if (!this.#options.sought.has(peer)) return undefined;
    const nowMs = this.#url.ports.nowMs();
    if (nowMs - this.#soughtMs > longestPauseMs) this.#soughtSinceMs = nowMs;
    this.#soughtMs = nowMs;
    const pauseMs = Math.min(Math.max((nowMs - this.#soughtSinceMs) / 4, shortestPauseMs), longestPauseMs);
    if (this.#state === "idle" && nowMs - this.#readMs > pauseMs) void this.#refresh();
    return this.#known.get(peer);
  }

  publish({ host, port, key }: Place, moved: (peer: string) => void): void {
    const { log, sought } = this.#options;
    this.#own = { host: host === "0.0.0.0" ? asIPv4(this.host) : host === "::" ? this.host : host, port, key };
    this.#moved = moved;
    log.whenPlaced((node) => void ((node === undefined || sought.has(node)) && this.#refresh()));
    void this.#refresh();
  }

  close(): void {
    this.#state = "closed";
    this.#cancel();
    this.#disconnect();
  }

  #disconnect(): void {
    this.#session?.close();
    this.#session = undefined;
  }

  async #refresh(): Promise<void> {
    if (this.#own === undefined || this.#state === "closed") return;
    if (this.#state !== "idle") return void (this.#state = "reading, and again");
    this.#state = "reading";
    this.#cancel();
    let rows: readonly Row[] = [];
    let nextMs = checkMs;
    try {
      rows = await this.#exchange(this.#own);
      this.#noted = "";
    } catch (error) {
      this.#disconnect();
      if (isOutage(error)) nextMs = afterOutageMs;
      else this.#note(error);
    }
    this.#done(rows, nextMs);
  }

  #done(rows: readonly Row[], nextMs: number): void {
    if (this.#state === "closed") return this.#disconnect();
    const { ports } = this.#url;
    const isOutdated = this.#state === "reading, and again";
    this.#state = "idle";
    this.#readMs = ports.nowMs();
    this.#cancel = ports.after(Math.min(lingerMs, nextMs), () => {
      this.#disconnect();
      this.#cancel = ports.after(Math.max(nextMs - lingerMs, 0), () => void this.#refresh());
    });
    for (const row of rows) this.#learn(row);
    if (isOutdated) void this.#refresh();
  }

  /** Returns the rows of the peers. */
  async #exchange(own: Place): Promise<readonly Row[]> {
    const { log, sought, part } = this.#options;
    const { node } = log.found;
    let session = this.#session;
    if (session === undefined) {
      session = this.#session = await DatabaseSession.open(this.#url, "maceken places");
      // A row that a failover loses is written again, and no statement outlives the wait for it.
      await session.query(`SET synchronous_commit = off; SET lock_timeout = ${answerMs}`, [], answerMs);
      await makeTable(session, "maceken_places", placesTable);
    }
    const names = [node, ...sought.keys()];
    const { rows } = await session.query(read, [names], answerMs);
    if (rows.some((row) => row["node"] === node && isAt(row, own))) return rows;
    await session.query(write, [node, log.owner, own.host, own.port, own.key], answerMs);
    if (part?.index === 0) {
      await makeTable(session, "maceken_parts", partsTable);
      await storeParts(session, node, part.count);
    }
    // Of two nodes that start at once, one at least sees the other, also if it does not hear notifications yet.
    return (await session.query(read, [names], answerMs)).rows;
  }

  #learn(row: Row): void {
    const { node, ...place } = row as unknown as Place & { readonly node: string; readonly epoch: string };
    const { sought } = this.#options;
    // With a key, a peer may have any name: that of another node in the database too.
    if (!sought.has(node) || (sought.get(node) ?? place.key) !== place.key) return;
    const known = this.#known.get(node);
    if (known?.epoch === place.epoch && isAt(row, known)) return;
    this.#known.set(node, place);
    this.#moved(node);
  }

  /** Once for as long as it lasts. */
  #note(cause: unknown): void {
    const error = unavailable(hintTableError(cause, this.#url, "maceken_places"), this.#url);
    if (!(error instanceof MaceKenError) || error.message === this.#noted || this.#state === "closed") return;
    this.#noted = error.message;
    const message = `nodes that have no address of each other cannot find each other in ${error.message}`;
    this.#options.onNote(
      this.#options.isNeeded
        ? { level: "warn", code: error.code, message, fields: { remedy: error.remedy } }
        : { level: "info", message },
    );
  }
}

function isAt(row: Row, { host, port, key }: Place): boolean {
  return row["host"] === host && row["port"] === port && row["key"] === key;
}

/** An address of the same network interface that a server on 0.0.0.0 has. */
function asIPv4(host: string): string {
  if (!isIPv6(host)) return host;
  const all = Object.values(networkInterfaces()).find((each) => each!.some(({ address }) => address === host));
  return all?.find(({ family }) => family === "IPv4")?.address ?? host;
}
