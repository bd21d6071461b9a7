/**
 * The options of a turn log with their defaults, its starting point after recovery, and its counters.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { KeptForArchive } from "../disk/kept-for-archive.ts";
import type { MergeOffloader } from "../sorted/merge-stream.ts";
import type { HistoryQuota } from "./history.ts";
import type { BegunSegment } from "./segments.ts";
import type { SyncPolicy } from "./sync-policy.ts";

export const defaultSegmentBytes = 8 * 1024 * 1024;
export const defaultFirstSegmentBytes = 1024 * 1024;
export const defaultSliceBytes = 128 * 1024;

export interface TurnLogOptions {
  /** Computes merges of sorted files in another thread. It reads the real file system, whatever the log's disk is. */
  readonly offloader?: MergeOffloader | undefined;
  readonly directory: string;
  /** Everything appended up to this turn is durable. May be called from within `flush`. */
  onDurable(lastTurn: number): void;
  /** The log has stopped for ever: nothing more becomes durable. Called once, possibly from within another call. */
  onFailed(error: MaceKenError): void;
  /** Called with false when the log cannot reserve space to grow, and with true when it can again. In between, the driver refuses new requests. */
  onReserved?(reserved: boolean): void;
  /**
   * A number that only this directory has. It is part of every checksum, so that frames of another log, or bytes that a
   * sender has made to look like frames, do not count here.
   */
  readonly salt: number;
  /** Default 8 MiB. */
  readonly segmentBytes?: number;
  /** How much of the first segment is filled before the node can start; default 1 MiB. */
  readonly firstSegmentBytes?: number;
  /** How much of the next segment is filled at a time; default 128 KiB. */
  readonly sliceBytes?: number;
  readonly syncPolicy?: SyncPolicy;
  /** An archive that reads the log beside the node. */
  readonly archive?: KeptForArchive | undefined;
  /** Space for files that a snapshot has replaced. Without it none is kept, and those of earlier runs stay as they are. */
  readonly history?: HistoryQuota | undefined;
}

export class TurnLogCounters {
  groups = 0;
  /** The number of syncs of groups. */
  syncs = 0;
  blockingSyncs = 0;
  /** The number of appends. */
  records = 0;
  /** The number of frames without turns that only say what is durable. */
  marks = 0;
  /** Bytes of groups and marks, headers included. */
  bytesWritten = 0;
  snapshots = 0;
}

/** What recovery found, and where the log continues. */
export interface TurnLogStart extends BegunSegment {
  /** The last group; durable. */
  readonly lastGroup: number;
  readonly lastTurn: number;
  /** Names of the existing snapshots, the newest last. */
  readonly snapshots: string[];
  readonly snapshotSequence: number;
  /** Size of the newest snapshot; 0 if there is none. */
  readonly snapshotBytes: number;
  /** The blocks of messages that the newest snapshot names, with their sizes. */
  readonly blocks: ReadonlyMap<number, number>;
  /** Called when the log is closed: its directory need not stay open any longer. */
  releaseDirectory(): void;
}
