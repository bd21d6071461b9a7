/** What a node tells its dashboard (src/dashboard), beside the answers to an operator's commands. Only types. */
import type { KeyFigures } from "../../observe/state/key-figures.ts";
import type { PartView } from "../../observe/state/missing-parts.ts";
import type { PeerReport } from "../../observe/state/peers.ts";
import type { TurnDescription } from "../../observe/log/describe-turn.ts";
import type { NamedKey } from "../../observe/key-table.ts";
import type { RowPage, RowReport } from "../../observe/state/row-pages.ts";
import type { FoundValue } from "../../observe/state/search-state.ts";
import type { LoadPoint } from "../watching/load-history.ts";

export type { LoadPoint };

/** Something that an operator should know of. */
export interface Attention {
  /** "bad": work does not go on. */
  readonly level: "bad" | "warn";
  readonly what: string;
  readonly why: string;
  /** What to do about it, in whole sentences. */
  readonly remedy?: string;
  /** Since when, in ms since 1970. */
  readonly sinceMs?: number;
  /** The page that shows more and has the buttons for it. */
  readonly see?: "peers" | "calls" | "effects" | "dead" | "turns";
  /** The stored name of the key whose history says more. */
  readonly timelineOf?: string;
  /** The peer whose dashboard says more. */
  readonly next?: string;
  /** In a node with parts: those that have this trouble. The texts are those of the first. */
  readonly parts?: readonly number[];
}

export interface TimesOf {
  readonly name: string;
  /** By bucket, as in base/histogram.ts. */
  readonly counts: readonly number[];
  /** In seconds. */
  readonly sum: number;
}

export interface Overview extends KeyFigures {
  readonly name: string;
  readonly version: number;
  readonly services: readonly string[];
  /** The present name of each kind, by the one that its keys are stored under. That is empty for the keys of `wasUnnamed`. */
  readonly kindNames: Readonly<Record<string, string>>;
  /** How many keyed services there are; absent if the app has none. */
  readonly keys?: number | undefined;
  /** When this was read, and how long the process has run. */
  readonly atMs: number;
  readonly uptimeMs: number;
  readonly executed: number;
  readonly durable: number;
  /** Why requests are refused; null if they are not. */
  readonly refuses: string | null;
  readonly attention: readonly Attention[];
  /** They only grow while the process runs. */
  readonly turnTimes: readonly TimesOf[];
  /** `timers` leaves out those of sleeps and time limits, as their listing does. */
  readonly waiting: Readonly<Record<"calls" | "timers" | "effects" | "deferred" | "dead" | "messages", number>>;
  readonly heapBytes: number;
  /** The load of the last minutes, the oldest first. */
  readonly history?: readonly LoadPoint[] | undefined;
  /** Under `maceken dev`: the addresses of the dashboards of all nodes, by name. */
  readonly dashboards?: Readonly<Record<string, string>> | undefined;
  /** Only in the overview of a single part: what it sees of the other parts. */
  readonly partView?: PartView | undefined;
  /** Only in a node with parts. The figures above are then the totals of the parts that have answered. */
  readonly parts?: readonly PartSummary[];
  /** Only in a node with parts in a database, and only while the database answers. */
  readonly machines?: readonly MachineSummary[] | undefined;
}

export interface PartSummary {
  readonly part: number;
  /** Absent if it has not answered, for the reason in `problem`. */
  readonly runs?: Pick<Overview, "version" | "executed" | "refuses" | "waiting" | "heapBytes"> & {
    readonly pid: number;
    readonly host: string;
    readonly keys: number;
  };
  readonly problem?: string;
  /** The hosts that have a standby for this part; absent without `machines`. */
  readonly standbys?: readonly string[] | undefined;
}

export interface MachineSummary {
  readonly pid: number;
  readonly host: string;
  readonly version: number;
  readonly state: "runs" | "leaves" | "lost";
  /** The parts that it runs, and those for which it has a standby. */
  readonly owns: readonly number[];
  readonly follows: readonly number[];
}

/** A page of the list of peers. Peers in trouble come first. */
export interface PeersFound {
  readonly peers: readonly PeerReport[];
  /** The number of peers that match the text, and the number of those before this page. */
  readonly count: number;
  readonly skip: number;
  /** The names in `peers` that are parts of this node. A part is only listed while it is in trouble. */
  readonly ownParts: readonly string[];
}

export interface TurnsFound {
  /** The latest first. */
  readonly turns: readonly TurnDescription[];
  /** Turns up to this one are not in the log any more. */
  readonly snapshotTurn: number;
  /** The earliest turn that this page covers. */
  readonly from: number;
}

export interface StateFound {
  readonly found: readonly (FoundValue & { readonly part?: number })[];
  readonly more: boolean;
  /** The turn whose state was searched. Absent if that of several parts was. */
  readonly turn?: number;
}

export interface ListTable extends RowPage {
  readonly rows: readonly (RowReport & NamedKey)[];
}

/** A table that was merged from those of a node's parts. `gaps` has a sentence for each part whose rows are missing. */
export type OfParts<Table> = Table & { readonly gaps?: readonly string[] };
