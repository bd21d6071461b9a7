/**
 * Service discovery for nodes whose logs are in one database, through the table `maceken_places`. Each owner writes its
 * row and notifies the others, which listen on the connection of their heartbeats. A node also reads the table when
 * that connection is new, while it dials in vain, and once a minute, and repairs its own row each time. The connection
 * for this is open only briefly. While the database is away, the last known addresses stay in use.
 */
import { isIP } from "node:net";
import { MaceKenError } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import { isOutage, unavailable } from "../../database/failures.ts";
import type { LogUrl } from "../../database/log-url.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import { DatabaseSession, type Row } from "../../database/session.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { isLoopback } from "../../base/loopback.ts";
import { answerMs, hintTableError, makeTable } from "./hint-tables.ts";
import {
  dialOrder,
  isOnForeignLoopback,
  maxAddresses,
  ownAddresses,
  type PublishedHost,
  publishedHost,
} from "./own-addresses.ts";
import { partsTable, storeParts } from "./parts-table.ts";
import type { PeerEndpoint, Discovery } from "./discovery.ts";

/**
 * A row counts only while `id` and `epoch` are those of the node's log. So the row of a node that was removed or restored does no harm, nor does one that
 * an owner of an older version has not replaced.
 */
export const discoveryTable = `CREATE TABLE IF NOT EXISTS maceken_places (
  node text COLLATE "C" PRIMARY KEY,
  id uuid NOT NULL,
  epoch bigint NOT NULL,
  host text NOT NULL,
  port int NOT NULL,
  key text NOT NULL
);`;

/**
 * A machine's further addresses are in a second row, whose `node` has this suffix and whose `host` lists them with spaces. A new column would need
 * rights that a node's role may lack.
 */
const othersSuffix = " others";

const read = `SELECT place.node, place.epoch, place.host, place.port, place.key, others.host AS others
  FROM maceken_places place JOIN maceken_nodes USING (node, id, epoch)
  LEFT JOIN maceken_places others ON (others.node, others.id, others.epoch) = (place.node || '${othersSuffix}', place.id, place.epoch)
  WHERE place.node = ANY($1) AND place.port BETWEEN 1 AND 65535`;

/** This write is fenced: only the owner can make it. `$6` is the suffix of the row. */
const write = `WITH written AS (
  INSERT INTO maceken_places SELECT node || $6, id, epoch, $3, $4, $5 FROM maceken_nodes WHERE node = $1 AND owner = $2
  ON CONFLICT (node) DO UPDATE SET id = excluded.id, epoch = excluded.epoch, host = $3, port = $4, key = $5 RETURNING node
) SELECT pg_notify('maceken', json_build_object('placed', node)::text) FROM written`;

interface Published extends PublishedHost {
  readonly port: number;
  readonly key: string;
}

interface PublishedBy extends Published {
  /** Another epoch means another process, even at the same address. */
  readonly epoch: string;
}

const checkMs = 60_000;
const afterOutageMs = 1_000;
/** How long the connection stays open, because nodes often move one after another. */
const lingerMs = 2_000;
/**
 * The backoff between reads for a missing peer is a quarter of the time for which it has been sought, within these
 * bounds.
 */
const minBackoffMs = 250;
const maxBackoffMs = 10_000;

const loopbackRemedy =
  "Start both with --listen 0.0.0.0:PORT, or with --listen [::]:PORT if the machines have only IPv6. Without --listen, a node that reaches its database through a local socket or pooler listens only on loopback.";

export interface DatabaseDiscoveryOptions {
  readonly log: Pick<OwnedLog, "found" | "owner" | "listeners">;
  /** The peers that have no address, each with the key that it was given, if any. */
  readonly sought: ReadonlyMap<string, string | undefined>;
  readonly part: NodePart | undefined;
  /** Whether peers have no other way to learn where this node listens. */
  readonly isNeeded: boolean;
  readonly isPlain: boolean;
  onNote(note: Note): void;
}

/** Makes the table if it is missing, and finds out whether this role may use it. Errors: MK_DATABASE_TABLE. */
export async function ensureDiscoveryTable(session: DatabaseSession, url: LogUrl): Promise<void> {
  try {
    await makeTable(session, "maceken_places", discoveryTable);
    await session.query(`EXPLAIN ${write}`, ["", "", "", 0, "", ""], answerMs);
  } catch (error) {
    throw hintTableError(error, url, "maceken_places");
  }
}

export class DatabaseDiscovery implements Discovery {
  readonly host: string;
  readonly #options: DatabaseDiscoveryOptions;
  readonly #url: LogUrl;
  readonly #known = new Map<string, { readonly published: PublishedBy; readonly endpoint: PeerEndpoint }>();
  /** The addresses of this machine. */
  #addresses: readonly string[] = [];
  /** Where this node listens, perhaps on a wildcard address. */
  #own: PeerEndpoint | undefined;
  #moved: (peer: string) => void = () => {};
  #session: DatabaseSession | undefined;
  #state: "idle" | "reading" | "reading, and again" | "closed" = "idle";
  #cancel = (): void => {};
  #readMs = -Infinity;
  /** The times of the first and the last dial in the current series. */
  #soughtSinceMs = 0;
  #soughtMs = -Infinity;
  #noted = "";

  constructor(options: DatabaseDiscoveryOptions) {
    const { url, localAddress } = options.log.found;
    this.#options = options;
    this.#url = url;
    // A node whose database is behind a Unix socket or on loopback stays off the network unless the operator says otherwise.
    this.host = options.isPlain || localAddress === undefined ? "127.0.0.1" : localAddress;
  }

  of(peer: string): PeerEndpoint | undefined {
    if (!this.#options.sought.has(peer)) return undefined;
    const nowMs = this.#url.ports.nowMs();
    if (nowMs - this.#soughtMs > maxBackoffMs) this.#soughtSinceMs = nowMs;
    this.#soughtMs = nowMs;
    const backoffMs = Math.min(Math.max((nowMs - this.#soughtSinceMs) / 4, minBackoffMs), maxBackoffMs);
    if (this.#state === "idle" && nowMs - this.#readMs > backoffMs) void this.#refresh();
    return this.#known.get(peer)?.endpoint;
  }

  publish(own: PeerEndpoint, moved: (peer: string) => void): void {
    const { log, sought } = this.#options;
    this.#own = own;
    this.#moved = moved;
    log.listeners.placed = (node) => {
      if (node === undefined || sought.has(node)) void this.#refresh();
    };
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
    if (this.#state !== "idle") {
      this.#state = "reading, and again";
      return;
    }
    this.#state = "reading";
    this.#cancel();
    let published: ReadonlyMap<string, PublishedBy> = new Map();
    let nextMs = checkMs;
    try {
      published = await this.#publishAndRead(this.#own);
      this.#noted = "";
    } catch (error) {
      this.#disconnect();
      if (isOutage(error)) nextMs = afterOutageMs;
      else this.#note(error);
    }
    this.#done(published, nextMs);
  }

  #done(published: ReadonlyMap<string, PublishedBy>, nextMs: number): void {
    if (this.#state === "closed") return this.#disconnect();
    const { ports } = this.#url;
    const isOutdated = this.#state === "reading, and again";
    this.#state = "idle";
    this.#readMs = ports.nowMs();
    this.#cancel = ports.after(Math.min(lingerMs, nextMs), () => {
      this.#disconnect();
      this.#cancel = ports.after(Math.max(nextMs - lingerMs, 0), () => void this.#refresh());
    });
    for (const [node, each] of published) this.#learn(node, each);
    if (isOutdated) void this.#refresh();
  }

  /** Repairs this node's rows, and returns what the peers have published. */
  async #publishAndRead({ host, port, key }: PeerEndpoint): Promise<ReadonlyMap<string, PublishedBy>> {
    const { log, sought, part } = this.#options;
    const { node, localAddress } = log.found;
    let session = this.#session;
    if (session === undefined) {
      session = await DatabaseSession.open(this.#url, "maceken places");
      this.#session = session;
      // These writes need not be durable, because a row that a failover loses is written again. The lock timeout ends
      // statements that the client has given up.
      await session.query(`SET synchronous_commit = off; SET lock_timeout = ${answerMs}`, [], answerMs);
      await makeTable(session, "maceken_places", discoveryTable);
    }
    // The addresses are read each time, because an interface may come up late or get another address.
    this.#addresses = ownAddresses(localAddress);
    const own: Published = { ...publishedHost(host, this.#addresses), port, key };
    const names = [node, ...sought.keys()];
    const published = publishedIn((await session.query(read, [names], answerMs)).rows);
    const stored = published.get(node);
    if (isSame(stored, own)) return published;
    if (own.others.length > 0 || (stored?.others.length ?? 0) > 0)
      await session.query(write, [node, log.owner, own.others.join(" "), 0, "", othersSuffix], answerMs);
    await session.query(write, [node, log.owner, own.host, port, key, ""], answerMs);
    if (part?.index === 0) {
      await makeTable(session, "maceken_parts", partsTable);
      await storeParts(session, node, part.count);
    }
    // The second read ensures that one of two nodes that start together sees the other, even if it gets no
    // notifications yet.
    return publishedIn((await session.query(read, [names], answerMs)).rows);
  }

  #learn(node: string, published: PublishedBy): void {
    const { sought } = this.#options;
    // A given key must match, because a peer with a key may have the same name as another node in the database.
    if (!sought.has(node) || (sought.get(node) ?? published.key) !== published.key) return;
    const known = this.#known.get(node)?.published;
    if (known?.epoch === published.epoch && isSame(known, published)) return;
    this.#known.set(node, { published, endpoint: this.#endpointOf(node, published) });
    this.#moved(node);
  }

  /** Returns where to dial the peer, and warns if neither node can dial the other. */
  #endpointOf(node: string, published: Published): PeerEndpoint {
    const { port, key } = published;
    const [host, ...hosts] = dialOrder(published, this.#addresses);
    const endpoint: PeerEndpoint = { host: host!, port, key, fallback: { hosts, key } };
    if (!isOnForeignLoopback(published, this.#addresses)) return endpoint;
    const obstacle = `${node} runs on another machine (${published.others[0]}) and listens only on loopback there`;
    if (isLoopback(publishedHost(this.#own!.host, this.#addresses).host))
      this.#options.onNote({
        level: "warn",
        message: `${obstacle}, as this process does here, so they cannot reach each other`,
        fields: { remedy: loopbackRemedy },
      });
    return { ...endpoint, obstacle };
  }

  /** Reports an error once for as long as it lasts. */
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

function isSame(one: Published | undefined, other: Published): boolean {
  return (
    one?.host === other.host &&
    one.port === other.port &&
    one.key === other.key &&
    String(one.others) === String(other.others)
  );
}

/** Returns what each node has published, by its name. */
function publishedIn(rows: readonly Row[]): Map<string, PublishedBy> {
  const published = new Map<string, PublishedBy>();
  for (const row of rows) {
    const others = String(row["others"] ?? "")
      .split(" ")
      .filter((each) => isIP(each) !== 0)
      .slice(0, maxAddresses);
    published.set(row["node"] as string, { ...(row as unknown as PublishedBy), others });
  }
  return published;
}
