/**
 * What docs/internals/log.md says of a machine that refuses an operation: whether a node that was ready may end by it. Names the
 * operations as the faulty file system does.
 */
import { readDocument } from "../../lib/markdown.ts";

/** Several rows may speak of one operation: what is written to a segment may be zeros or a group. */
const operations: Readonly<Record<string, RegExp>> = {
  "making the next segment": /^(create|open|rename|size|truncate) (log|free)$/,
  "filling it, or writing a commit group or a mark": /^write log$/,
  "syncing the next segment before it is used": /^sync log$/,
  "syncing a commit group": /^sync(-now)? log$/,
  "syncing the directory": /^sync(-now|-later) directory$/,
  "writing a block of messages": /^(create|write) outbox$/,
  "syncing a block of messages": /^sync outbox$/,
  "reading a block of messages": /^(open|size|read|kind) outbox$/,
  "writing a snapshot, or giving it its name": /^(create|write|rename) snapshot(\.tmp)?$/,
  "syncing a snapshot": /^sync snapshot(\.tmp)?$/,
  "removing or closing a file": /^(unlink|close) /,
};
const usedUp = new Set(["ENOSPC", "EDQUOT", "EFBIG", "EMFILE", "ENFILE", "ENOMEM"]);

interface Row {
  readonly what: string;
  readonly usedUp: string;
  readonly other: string;
}

export function rowsOf(markdown: string): Row[] {
  const section = markdown.split("## When the machine refuses\n")[1]!.split("\n## ")[0]!;
  return [...section.matchAll(/^\| ([^|]+) \| ([^|]+) \| ([^|]+) \|$/gm)]
    .map(([, what, first, second]) => ({ what: what!, usedUp: first!, other: second! }))
    .filter(({ what }) => what !== "what fails");
}

const rows = rowsOf(readDocument("docs/internals/log.md"));

/** Rows that no operation stands for, and operations that no row speaks of. */
export function unknownRows(): string[] {
  const said = rows.map(({ what }) => what);
  return [
    ...said.filter((what) => operations[what] === undefined),
    ...Object.keys(operations).filter((what) => !said.includes(what)),
  ];
}

/** True also where the table says nothing: what only a start does. */
export function mayStop(operation: string, error: string): boolean {
  // A write that takes a part is continued.
  if (error === "short") return false;
  const spoken = rows.filter(({ what }) => operations[what]!.test(operation));
  return spoken.length === 0 || spoken.some((row) => (usedUp.has(error) ? row.usedUp : row.other) === "stops");
}
