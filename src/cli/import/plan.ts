/**
 * Decides, before anything is sent, whether an import begins, continues, is finished, or cannot be repeated safely. It reads the whole
 * file for that, which also finds every broken line. It writes nothing.
 */
import { createHash, randomBytes } from "node:crypto";
import { MaceKenError } from "../../base/error.ts";
import { span } from "../../base/span.ts";
import { wallMs } from "../../base/timers-node.ts";
import { writerMayBeAlive } from "../../system/processes.ts";
import { digestWith, ImportProgress } from "./progress-file.ts";
import type { ImportSource, SourceRow } from "./row-source.ts";
import type { SourceText } from "./source-text.ts";
import type { UrlTemplate } from "./url-template.ts";

export interface ImportOptions {
  readonly text: SourceText;
  readonly source: ImportSource;
  readonly url: UrlTemplate;
  readonly progressPath: string;
  readonly keepMs: number | undefined;
  readonly isAgain: boolean;
  readonly skipsUncertain: boolean;
}

export interface ImportPlan {
  /** The number of rows in the file. */
  readonly rows: number;
  readonly progress: ImportProgress;
  readonly isFinished: boolean;
  /** How this run relates to an earlier one, for people. */
  readonly note?: string | undefined;
}

const defaultKeepMs = 24 * 3_600_000;
const maxListedLines = 20;

/** The file is beside the rows, and each path of a URL has its own. */
export function defaultProgressPath(file: string, { target }: UrlTemplate): string {
  return `${file}.${createHash("sha256").update(target).digest("hex").slice(0, 8)}.progress`;
}

/** `visit` gets each row of the file. Errors: MK_IMPORT_INVALID, MK_IMPORT_UNSAFE. */
export function planImport(options: ImportOptions, visit: (row: SourceRow) => void): ImportPlan {
  const { text, url, progressPath, isAgain } = options;
  const earlier = readEarlier(options);
  const scan = scanRows(options, earlier, visit);
  // Another process may have begun, or even ended, while the file was read.
  const latest = readEarlier(options);
  if (JSON.stringify([latest?.facts, latest?.counts]) !== JSON.stringify([earlier?.facts, earlier?.counts]))
    throw isRunning(progressPath);
  const { rows } = scan;
  const begin = (seed: Buffer): ImportPlan => ({ rows, progress: newProgress(options, seed), isFinished: false });
  if (earlier === undefined) {
    // The same file gets the same idempotency keys again if its progress file is lost.
    const identity = JSON.stringify([text.realPath, text.changedAtMs, scan.digest, url.target]);
    return begin(isAgain ? randomBytes(12) : createHash("sha256").update(identity).digest());
  }
  const { facts, counts } = earlier;
  const wasFinished = facts.finishedAtMs !== undefined;
  // A command with --again may be killed and repeated too.
  if (isAgain && (wasFinished || !facts.isAgain)) return begin(randomBytes(12));
  const hasMoved = facts.origin !== url.origin.origin;
  const isUntouched = !counts.hasRun && earlier.uncertain.size === 0 && facts.movedBelow === 0;
  if (isUntouched && (hasMoved || !scan.isUnchanged)) return begin(randomBytes(12));
  const anew = `To send all rows anew, ${isAgain ? `delete ${progressPath}` : "add --again"}.`;
  if (!scan.isUnchanged) throw hasChanged(options, earlier, scan, anew);
  if (wasFinished && !hasMoved && rows === counts.next) return { rows, progress: earlier, isFinished: true };
  facts.keepMs = options.keepMs ?? facts.keepMs;
  const note = hasMoved ? moveOrigin(earlier, url, anew) : continuation(options, earlier, scan, anew);
  if (hasMoved || wasFinished) {
    Object.assign(counts, { accepted: 0, refused: 0, refusedBytes: 0 });
    Object.assign(facts, { finishedAtMs: undefined, refusedFile: undefined });
  }
  return { rows, progress: earlier, isFinished: false, note };
}

function readEarlier({ progressPath, url }: ImportOptions): ImportProgress | undefined {
  const earlier = ImportProgress.read(progressPath);
  if (earlier === undefined) return undefined;
  const { pid, target } = earlier.facts;
  if (target !== url.target)
    throw new MaceKenError("MK_IMPORT_UNSAFE", `${progressPath} is the progress of an import to ${target}`, {
      remedy: "Nothing was sent. Give each import its own --progress file.",
    });
  if (pid !== undefined && pid !== process.pid && writerMayBeAlive(pid, progressPath)) throw isRunning(progressPath);
  return earlier;
}

function isRunning(progressPath: string): MaceKenError {
  return new MaceKenError("MK_IMPORT_UNSAFE", `another process is running this import, and writes ${progressPath}`, {
    remedy: "Nothing was sent. Wait until that process has ended.",
  });
}

function newProgress(
  { progressPath, url, keepMs = defaultKeepMs, isAgain }: ImportOptions,
  seed: Buffer,
): ImportProgress {
  const id = [0, 4, 8].map((at) => String(seed.readUInt32BE(at)).padStart(10, "0")).join("-");
  const { target, origin } = url;
  const facts = { id, target, beganAtMs: wallMs(), isAgain, origin: origin.origin, keepMs, movedBelow: 0 };
  return new ImportProgress(progressPath, facts);
}

interface RowScan {
  readonly rows: number;
  readonly digest: number;
  /** Whether the rows that an earlier run has covered are the same. */
  readonly isUnchanged: boolean;
  /** The uncertain rows whose answers may have expired: their number, the lines of the first ones, and the time of the oldest. */
  readonly expired: { count: number; readonly lines: number[]; sinceMs: number };
}

function scanRows(
  { source, keepMs }: ImportOptions,
  earlier: ImportProgress | undefined,
  visit: (row: SourceRow) => void,
): RowScan {
  const { next = 0, digest: earlierDigest = 0 } = earlier?.counts ?? {};
  const expired = { count: 0, lines: [] as number[], sinceMs: Infinity };
  let rows = 0;
  let digest = 0;
  let isUnchanged = next === 0;
  for (const row of source.rows()) {
    visit(row);
    const sinceMs = rows < next && !earlier!.isSettled(rows) ? earlier!.uncertainSinceMs(rows) : undefined;
    if (sinceMs !== undefined && earlier!.isExpired(sinceMs, keepMs)) {
      expired.count++;
      expired.sinceMs = Math.min(expired.sinceMs, sinceMs);
      if (expired.lines.length < maxListedLines) expired.lines.push(row.line);
    }
    digest = digestWith(digest, rows, row.json);
    rows++;
    if (rows === next) isUnchanged = digest === earlierDigest;
  }
  return { rows, digest, isUnchanged, expired };
}

function hasChanged({ text }: ImportOptions, { facts, counts }: ImportProgress, scan: RowScan, anew: string): Error {
  const change = scan.rows < counts.next ? "now has fewer rows" : "has been changed in these rows";
  const what = facts.finishedAtMs === undefined ? "an unfinished import has begun to send" : "an import has sent";
  const way =
    facts.finishedAtMs === undefined
      ? "Put these rows back as they were, and repeat the command. Later rows may be changed."
      : facts.refusedFile === undefined
        ? "Put new rows at the end of the file, or into another file."
        : `Make corrections in ${facts.refusedFile}, and import that file.`;
  const message = `${what} the first ${counts.next} rows of ${text.path}, and the file ${change}, so rows could run twice`;
  return new MaceKenError("MK_IMPORT_UNSAFE", message, { remedy: `Nothing was sent. ${way} ${anew}` });
}

/** Another address may be the same node. All rows are sent with their old keys, which is right in both cases. */
function moveOrigin(earlier: ImportProgress, { origin }: UrlTemplate, anew: string): string {
  const { origin: before, beganAtMs } = earlier.facts;
  if (earlier.isExpired(beganAtMs))
    throw new MaceKenError(
      "MK_IMPORT_UNSAFE",
      `these rows were sent to ${before} ${span(wallMs() - beganAtMs)} ago, and would run twice if ${origin.origin} is the same node`,
      { remedy: `Nothing was sent. If it is the same node, use the earlier address. ${anew}` },
    );
  earlier.moveTo(origin.origin);
  return `these rows were sent to ${before} before; if this is the same node, it does not run them again`;
}

function continuation(
  options: ImportOptions,
  earlier: ImportProgress,
  { rows, expired }: RowScan,
  anew: string,
): string {
  const { facts, counts } = earlier;
  if (expired.count > 0 && !options.skipsUncertain) {
    const more = expired.count > expired.lines.length ? ` and ${expired.count - expired.lines.length} more` : "";
    const lines = `${expired.count === 1 ? "line" : "lines"} ${expired.lines.join(", ")}${more}`;
    throw new MaceKenError(
      "MK_IMPORT_UNSAFE",
      `it is not safe to continue: ${lines} may have run ${span(wallMs() - expired.sinceMs)} ago, and the node keeps its answers for only ${span(facts.keepMs)}`,
      {
        remedy: `Nothing was sent. If the node keeps answers longer, say so with --keep-answers. Otherwise add --skip-uncertain, which sends the other rows and puts these with the refused ones. ${anew}`,
        details: { lines: expired.lines },
      },
    );
  }
  return facts.finishedAtMs === undefined
    ? `continuing the import, which has ${counts.accepted + counts.refused} of ${rows} rows behind it`
    : `the first ${counts.next} rows were imported before, so only the rows behind them are sent`;
}
