/**
 * The names of the log's files in a data directory, and a function that lists these files by kind.
 */
import type { Disk } from "./disk.ts";

export interface NumberedFile {
  readonly name: string;
  readonly number: number;
}

export interface LogFiles {
  /** log-0000000001 …: by their sequence number, called `use`, in rising order. */
  readonly segments: NumberedFile[];
  /** free-0000000001 …: segments whose content a durable snapshot has replaced, kept to be used again. */
  readonly free: NumberedFile[];
  readonly snapshots: NumberedFile[];
  /** Snapshots that were not finished. */
  readonly unfinished: NumberedFile[];
  /** outbox-0000000001 …: blocks of outbox messages that peers have not acknowledged. */
  readonly blocks: NumberedFile[];
  /** answers-0000000001 …: long answers that are kept for idempotency keys. */
  readonly answers: NumberedFile[];
  /** sorted-0000000001 …: sleeping keys, their rows, and idempotency keys. */
  readonly sorted: NumberedFile[];
}

const pattern = /^(log|free|snapshot|outbox|answers|sorted)-(\d{10})(\.tmp)?$/;

export function segmentName(use: number): string {
  return `log-${digits(use)}`;
}

export function freeName(use: number): string {
  return `free-${digits(use)}`;
}

export function snapshotName(sequence: number): string {
  return `snapshot-${digits(sequence)}`;
}

export function blockName(block: number): string {
  return `outbox-${digits(block)}`;
}

export function answersName(number: number): string {
  return `answers-${digits(number)}`;
}

export function sortedName(number: number): string {
  return `sorted-${digits(number)}`;
}

function digits(value: number): string {
  return String(value).padStart(10, "0");
}

/**
 * In a backup, and in a directory restored from one: has the turn as of which dead entries were left out of the sorted
 * files (reading/live-entries.ts).
 */
export const filteredName = "maceken.filtered";

export function isLogFile(name: string): boolean {
  return pattern.test(name) || pastPattern.test(name) || name === filteredName;
}

export function isSortedFile(name: string): boolean {
  return /^sorted-\d{10}$/.test(name);
}

export function listLogFiles(disk: Disk, directory: string): LogFiles {
  const matches = disk.list(directory).map((name) => pattern.exec(name));
  const named = (prefix: string, suffix?: string): NumberedFile[] =>
    matches
      .flatMap((match) =>
        match?.[1] === prefix && match[3] === suffix ? { name: match[0], number: Number(match[2]) } : [],
      )
      .sort((a, b) => a.number - b.number);
  return {
    segments: named("log"),
    free: named("free"),
    snapshots: named("snapshot"),
    unfinished: named("snapshot", ".tmp"),
    blocks: named("outbox"),
    answers: named("answers"),
    sorted: named("sorted"),
  };
}

/** past-GROUP-log-…, past-GROUP-snapshot-…: a file that a snapshot has replaced, kept as history. No recovery reads it. */
export interface PastFile extends NumberedFile {
  readonly kind: "segment" | "snapshot";
  /** The last group of a segment; the first group that a snapshot does not replace. */
  readonly group: number;
}

const pastPattern = /^past-(\d+)-((?:log|snapshot)-\d{10})$/;

/** Returns the history file to which the segment or snapshot with this name is renamed. */
export function pastFile(name: string, group: number): PastFile {
  const kind = name.startsWith("log-") ? "segment" : "snapshot";
  return { name: `past-${digits(group)}-${name}`, number: Number(name.slice(-10)), kind, group };
}

export function listPastFiles(disk: Disk, directory: string): PastFile[] {
  const matches = disk.list(directory).map((name) => pastPattern.exec(name));
  return matches
    .flatMap((match) => (match === null ? [] : [{ ...pastFile(match[2]!, Number(match[1])), name: match[0] }]))
    .sort(inOrderOfLog);
}

/** A snapshot comes before the segments that are read after it. */
export function inOrderOfLog(a: PastFile, b: PastFile): number {
  return a.group - b.group || Number(a.kind === "segment") - Number(b.kind === "segment") || a.number - b.number;
}
