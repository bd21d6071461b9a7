/**
 * Reads the whole log of a data directory and reports on each file, for `maceken verify` and `maceken log`. Changes
 * nothing. Uses the same chain as recovery, so it reports damage exactly where a start would be refused. The salt is in
 * the manifest. Sorted files are left to the caller (sorted-damage.ts), because only the state says which of them count.
 */
import { MaceKenError } from "../../base/error.ts";
import { pathIn, type Disk, sizeOfFile } from "../disk/disk.ts";
import { Chain } from "../format/chain.ts";
import { blockName, listLogFiles } from "../disk/file-names.ts";
import { frameMagic, getU32 } from "../format/group-format.ts";
import { asLostRace, hasVanished, withLogErrors, emptyAfterBirth, orLogError } from "../disk/log-error.ts";
import { readPiece } from "../format/piece-file.ts";
import { anchorOf } from "./recover.ts";
import { requireSegmentLayout, readSegment } from "../format/scan.ts";
import { SegmentWalk, type Frame } from "../format/segment-walk.ts";
import { SnapshotReader, newestSnapshot } from "./snapshot-reader.ts";

export interface FileReport {
  readonly name: string;
  readonly kind: "segment" | "snapshot" | "free" | "unfinished" | "outbox" | "answers" | "sorted";
  readonly sizeBytes: number;
  /** Bytes up to the end of the last whole group or mark. */
  usedBytes: number;
  groups: number;
  marks: number;
  /** Appends in a segment, chunks in a snapshot, entries in a sorted file. */
  records: number;
  /** The last turn in the file; null if there is none. */
  lastTurn: number | null;
  /**
   * The first thing that is wrong or unfinished in this file. It need not be damage: see `problem` of the whole report.
   */
  remark: string | null;
}

export interface LogReport {
  readonly files: readonly FileReport[];
  readonly lastTurn: number;
  readonly lastGroup: number;
  /** Something on disk proves that the last group was durable; otherwise damage to it would look like a torn write. */
  readonly lastGroupProved: boolean;
  /** The reason why a start would be refused, or null. */
  readonly problem: MaceKenError | null;
}

/** One frame on disk: a group of records, or a *mark*, which has none and only says what was durable. */
export interface GroupReport extends Frame {
  readonly file: string;
  readonly mark: boolean;
  /**
   * True if it belongs to the sequence that recovery reads. Otherwise it is a mark, a copy, torn, or replaced by the
   * snapshot.
   */
  readonly current: boolean;
}

/**
 * The files of a running node come and go. So if something looks wrong, and files have changed since, it is checked once more. A reader
 * that loses twice is too slow for that node, and needs a disk that keeps the files (disk/freezing-disk-node.ts).
 */
const maxChecks = 2;
/** A listing of groups goes on behind the files that it has reported, so each try gets further. */
const maxTries = 10;

/** Verifies the log. `born` is the manifest's flag: with it, an empty log counts as damage. */
export function verifyLog(disk: Disk, directory: string, salt = 0, born = false): LogReport {
  for (let tries = 1; ; tries++) {
    const before = namesIn(disk, directory);
    const isSettled = (): boolean => tries === maxChecks || namesIn(disk, directory) === before;
    try {
      const found = verifyOnce(disk, directory, salt);
      const report = born && found.lastTurn === 0 ? { ...found, problem: found.problem ?? emptyAfterBirth() } : found;
      if (report.problem === null || isSettled()) return report;
    } catch (error) {
      if (!(error instanceof MaceKenError) || isSettled()) throw error;
    }
  }
}

function namesIn(disk: Disk, directory: string): string {
  return withLogErrors(() => disk.list(directory)).join("\n");
}

const nothingRead = { usedBytes: 0, groups: 0, marks: 0, records: 0, lastTurn: null, remark: null };

function verifyOnce(disk: Disk, directory: string, salt: number): LogReport {
  const files: FileReport[] = [];
  let problem: MaceKenError | null = null;
  /** Adds a file to the report. What `check` throws is a reason to refuse a start. */
  const add = (name: string, kind: FileReport["kind"], check?: (report: FileReport) => void, isThere = true): void => {
    const sizeBytes = isThere ? withLogErrors(() => sizeOfFile(disk, pathIn(directory, name))) : 0;
    const report: FileReport = { name, kind, sizeBytes, ...nothingRead };
    files.push(report);
    const error = orLogError(() => check?.(report));
    if (!(error instanceof MaceKenError)) return;
    report.remark ??= error.message;
    problem ??= error;
  };
  const checkPiece =
    (number: number) =>
    (report: FileReport): void => {
      report.usedBytes = readPiece(disk, directory, salt, report.name, number).length;
      report.records = 1;
    };

  const listed = withLogErrors(() => listLogFiles(disk, directory));
  let snapshot = null as SnapshotReader | null;
  for (const { name, number } of listed.snapshots)
    add(name, "snapshot", (report) => {
      snapshot = new SnapshotReader(disk, directory, number, salt);
      report.lastTurn = snapshot.atTurn;
      for (const _ of snapshot.chunks()) report.records++;
      report.usedBytes = report.sizeBytes;
    });
  const chain = new Chain(anchorOf(snapshot), listed.segments[0]?.name ?? "log");
  for (const { name, number } of listed.segments)
    add(name, "segment", (report) => readInto(report, disk, directory, number, salt, chain));
  // Blocks that the snapshot names must exist and be whole; a recovery removes the others.
  const named = new Set(snapshot?.blocks);
  for (const { name, number } of listed.blocks)
    if (named.delete(number)) add(name, "outbox", checkPiece(number));
    else
      add(name, "outbox", (report) => {
        report.remark = "no snapshot names it: what it holds is in the log";
      });
  for (const missing of named) add(blockName(missing), "outbox", checkPiece(missing), false);
  for (const { name, number } of listed.answers) add(name, "answers", checkPiece(number));
  for (const { name } of listed.free) add(name, "free");
  for (const { name } of listed.unfinished) add(name, "unfinished");
  problem ??= chain.damage();
  const { lastTurn, lastGroup } = chain;
  return { files, lastTurn, lastGroup, lastGroupProved: chain.durableGroup >= lastGroup, problem };
}

/** Every group and mark on disk, in the order of files and offsets. Segments that a running node frees meanwhile are left out. */
export function* groupsOf(disk: Disk, directory: string, salt = 0): Generator<GroupReport, void> {
  let lastFile = "";
  for (let tries = 1; ; tries++) {
    const reportedUpTo = lastFile;
    try {
      for (const group of groupsOnce(disk, directory, salt)) {
        if (group.file <= reportedUpTo) continue;
        lastFile = group.file;
        yield group;
      }
      return;
    } catch (error) {
      if (!hasVanished(error)) throw error;
      if (tries === maxTries) throw asLostRace(error);
    }
  }
}

function* groupsOnce(disk: Disk, directory: string, salt: number): Generator<GroupReport, void> {
  const listed = withLogErrors(() => listLogFiles(disk, directory));
  const snapshot = withLogErrors(() => newestSnapshot(disk, directory, salt, listed));
  const chain = new Chain(anchorOf(snapshot), listed.segments[0]?.name ?? "log");
  for (const { name, number } of listed.segments) {
    const text = withLogErrors(() => readSegment(disk, pathIn(directory, name), null));
    const walk = new SegmentWalk(disk, salt, number, text);
    for (let frame = walk.next(); frame !== null; frame = walk.next()) {
      const mark = frame.payloadBytes === 0;
      yield { ...frame, file: name, mark, current: chain.accept(name, frame, walk.skippedFrom) };
    }
  }
}

function readInto(report: FileReport, disk: Disk, directory: string, use: number, salt: number, chain: Chain): void {
  const text = readSegment(disk, pathIn(directory, report.name), null);
  requireSegmentLayout(disk, salt, report.name, text);
  const walk = new SegmentWalk(disk, salt, use, text);
  for (let frame = walk.next(); frame !== null; frame = walk.next()) {
    if (walk.skippedFrom >= 0)
      report.remark ??= `no frame at byte ${walk.skippedFrom}, but one at byte ${frame.offset}`;
    if (!frame.whole) report.remark ??= `group ${frame.group} at byte ${frame.offset} is torn`;
    else {
      report.usedBytes = Math.min(frame.end, text.sizeBytes);
      if (frame.payloadBytes === 0) report.marks++;
      else {
        report.groups++;
        for (const _ of walk.entries(report.name, frame)) report.records++;
        report.lastTurn = frame.lastTurn;
      }
    }
    chain.accept(report.name, frame, walk.skippedFrom);
  }
  const tail = walk.skippedFrom;
  if (tail + 20 <= walk.length && getU32(walk.bytes, tail) === frameMagic && getU32(walk.bytes, tail + 16) === use) {
    report.remark ??= `an unfinished write at byte ${tail}`;
  }
}
