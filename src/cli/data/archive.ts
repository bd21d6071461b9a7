/**
 * `maceken archive`: lists the turns and times that can be restored from an archive. Changes nothing.
 *
 * A *stretch* is a range of consecutive turns of one log, any of which can be restored (archive/stretches.ts). A
 * *period* is the time from one first start, restore or change in the number of parts to the next.
 */
import { tmpdir } from "node:os";
import { openStore } from "../../archive/archive-location.ts";
import { checkArchive } from "../../archive/check-archive.ts";
import { type ObjectStore, storeWith } from "../../archive/object-store.ts";
import { type Period, periodsOf } from "../../archive/periods.ts";
import {
  type ArchiveSurvey,
  gapsBetween,
  minLagMs,
  type Stretch,
  surveyArchive,
  wholeNodeOf,
} from "../../archive/stretches.ts";
import type { MaceKenError } from "../../base/error.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { print, printError, printJson, table } from "../command/output.ts";
import { ByteProgress } from "../command/progress-line.ts";
import { linesToCompare, namesakeWarning } from "./namesakes.ts";
import { describeStranded } from "./restore-report.ts";

export const command: CommandSpec = {
  name: "archive",
  summary: "show which turns can be restored from an archive",
  description: [
    "`maceken restore ARCHIVE DIR --at TURN|TIME` restores the state after any of these turns, or at any time in between.",
    "A restored node has a new data id, and its turns are listed separately.",
    "",
    "The turns of each part of a node are listed separately too. All parts are restored together, to one point in time. The",
    "command shows the times for which the archive has all parts, also from before the node got more parts or was restored. The",
    "archive of an idle part ends with its last turn, so later times may be restorable too.",
    "",
    "--verify loads every turn as a restore would, so it needs as much memory as the node, and room in TMPDIR for one snapshot",
    "and its log. If it ends with 0, every listed turn can be restored. Gaps and unfinished uploads are not damage,",
    "but it fails if the archive is empty, or if nothing of one of its nodes can be restored.",
    "",
    "Nodes with different names can share an archive. The command warns if several nodes have used one name.",
    "An archive contains the private TLS keys: keep it as private as the data directories.",
    "",
    "S3 and compatible stores need `npm install @aws-sdk/client-s3`. Region, credentials and address come from ~/.aws/config,",
    "or from AWS_REGION, AWS_PROFILE, AWS_ENDPOINT_URL_S3 and the like. The node must be allowed to list the bucket, to get and",
    "put objects, and with --keep-archive to delete them. Directory buckets work too.",
    "For a proxy, set MACEKEN_ARCHIVE_PROXY=http://HOST:PORT; HTTPS_PROXY is not read. For a private",
    "certificate authority, name its PEM file in NODE_EXTRA_CA_CERTS. Both apply to nodes and to commands.",
    "With Object Lock or versioning, deleted objects stay as old versions: add a lifecycle rule with NoncurrentVersionExpiration",
    "and ExpiredObjectDeleteMarker. If the store refuses to delete, the node reports it and continues to archive.",
    "Never let a rule expire current objects: the newest turn may need sorted files of any age. For the same reason, a needed",
    "object can outlive its Object Lock, which the node does not extend.",
    "",
    "An archive is a quarter larger than the log (maceken_log_bytes_total). A node that works all day uploads 8,640 objects,",
    "and one more for every 8 MiB of log: about 5 cents at Amazon. An idle node uploads nothing.",
    "Each sorted file of sleeping keys is uploaded once, in objects of 8 MiB. That includes the files that merges write.",
  ].join("\n"),
  arguments: [{ name: "ARCHIVE", help: "the value of the node's --archive: a directory, or s3://BUCKET/PREFIX" }],
  options: {
    verify: { type: "boolean", help: "read all that a restore needs, and name what is damaged or missing" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken archive /mnt/backups/bank",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const store = openStore(input.arguments["ARCHIVE"]!);
  const survey = await surveyArchive(store);
  const { stretches } = survey;
  const stranded = survey.stranded.map(describeStranded);
  const gaps = gapsBetween(stretches);
  const problems = input.flags["verify"] === true ? await verify(store, survey) : [];
  const sortedBytes = await sortedBytesByFolder(store, stretches);
  const parts = nodesInParts(stretches);
  const warnings = await namesakeWarnings(store, survey);
  const momentOf = ({ turn, ms }: Stretch["to"]): object => ({ turn, at: timeOf(ms) });
  if (input.flags["json"] === true)
    await printJson({
      archive: store.shown,
      stretches: stretches.map((each) => ({
        name: each.node,
        incarnation: each.incarnation,
        from: momentOf(each.from),
        to: momentOf(each.to),
        bytes: sizeOf(each),
        ...(sortedBytes.has(each.folder) && { sortedBytes: sortedBytes.get(each.folder) }),
      })),
      gaps: gaps.map(({ node, after, before }) => ({ name: node, after: momentOf(after), before: momentOf(before) })),
      ...(stranded.length > 0 && { stranded }),
      ...(warnings.length > 0 && { warnings }),
      parts,
      problems: problems.map(({ code, message, remedy }) => ({ code, message, remedy })),
    });
  else {
    if (stretches.length === 0) await print(`there is nothing to restore in ${store.shown}\n`);
    else await print(table(["NODE", "DATA ID", "FROM TURN", "TO TURN", "FROM", "TO", "LOG"], stretches.map(row)));
    const allSortedBytes = [...sortedBytes.values()].reduce((sum, bytes) => sum + bytes, 0);
    if (allSortedBytes > 0) await print(`sorted files, with sleeping keys: ${readableBytes(allSortedBytes)}\n`);
    for (const node of parts) await print(formatNodeTimes(node));
    for (const { node, after, before } of gaps)
      await print(
        `gap: turns ${after.turn + 1} to ${before.turn - 1} of ${node} are missing, ${timeOf(after.ms)} to ${timeOf(before.ms)}\n`,
      );
    for (const { isHole, message } of stranded) await print(`${isHole ? "hole" : "unfinished"}: ${message}\n`);
    for (const warning of warnings) await print(`WARNING: ${warning}\n`);
    for (const problem of problems) printError(problem, false);
  }
  return problems.length === 0 ? exitCode.ok : exitCodeOf(problems[0]);
}

async function verify(store: ObjectStore, survey: ArchiveSurvey): Promise<MaceKenError[]> {
  const { loadTurns } = await import("./named-files.ts");
  const progress = new ByteProgress("checked");
  const counted = storeWith(store, {
    async get(folder, name, firstBytes) {
      const bytes = await store.get(folder, name, firstBytes);
      progress.add(bytes?.length ?? 0);
      return bytes;
    },
  });
  return checkArchive(counted, survey, { temporary: tmpdir(), loadTurns }).finally(progress.clear);
}

/** Parts are left out, because they are restored with their part 0. */
async function namesakeWarnings(store: ObjectStore, survey: ArchiveSurvey): Promise<string[]> {
  const names = [...new Set(survey.lines.map(({ node }) => node))];
  const warnings: (string | undefined)[] = [];
  for (const name of names.filter((each) => wholeNodeOf(each, names) === each))
    warnings.push(namesakeWarning(await linesToCompare(store, survey, name)));
  return warnings.filter((warning) => warning !== undefined);
}

/** Has only the folders with sorted files. */
async function sortedBytesByFolder(store: ObjectStore, stretches: readonly Stretch[]): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const folder of new Set(stretches.map((each) => each.folder)))
    for (const { bytes } of await store.list(folder, "sorted-")) sizes.set(folder, (sizes.get(folder) ?? 0) + bytes);
  return sizes;
}

/** The times at which the archive has all parts of a node. */
interface Times {
  readonly parts: number;
  readonly from: string;
  readonly to: string;
  /** The part whose archive ends at `to`, and how far those of the others go. Absent if all end together. */
  readonly endsFirst?: { readonly part: number; readonly others: string };
}

interface NodeTimes extends Times {
  readonly name: string;
  /** The periods before the node last grew or was restored, oldest first. */
  readonly earlier: readonly Times[];
}

/** The nodes that have parts, or had them. */
function nodesInParts(stretches: readonly Stretch[]): NodeTimes[] {
  const names = [...new Set(stretches.map(({ node }) => node))];
  return names.flatMap((name) => {
    if (!names.some((each) => each !== name && wholeNodeOf(each, names) === name)) return [];
    const earlier = periodsOf(stretches, name)
      .filter(({ isComplete }) => isComplete)
      .map(timesOf);
    const latest = earlier.pop();
    return latest === undefined ? [] : [{ name, ...latest, earlier }];
  });
}

function timesOf({ parts }: Period): Times {
  const fromMs = Math.max(...parts.map((own) => own[0]!.from.ms));
  const ends = parts.map((own) => own.at(-1)!.to.ms);
  const firstEndMs = Math.min(...ends);
  const lastEndMs = Math.max(...ends);
  const times: Times = { parts: parts.length, from: timeOf(fromMs), to: timeOf(Math.max(fromMs, firstEndMs)) };
  if (lastEndMs - firstEndMs < minLagMs) return times;
  return { ...times, endsFirst: { part: ends.indexOf(firstEndMs), others: timeOf(lastEndMs) } };
}

function formatNodeTimes({ name, earlier, ...latest }: NodeTimes): string {
  const formatTimes = ({ parts, from, to, endsFirst }: Times, isLatest: boolean): string => {
    const what =
      parts === 1
        ? `${isLatest ? "is" : "was"} in one piece: it can be restored`
        : `${isLatest ? "has" : "had"} ${parts} parts: they can be restored together`;
    const line = `${name} ${what} to a time from ${from} to ${to}\n`;
    if (endsFirst === undefined) return line;
    return `${line}  The archive of part ${endsFirst.part} ends first. Later times, up to ${endsFirst.others}, are complete only for parts that were idle.\n`;
  };
  return [...earlier.map((each) => formatTimes(each, false)), formatTimes(latest, true)].join("");
}

function row(stretch: Stretch): (string | number)[] {
  const { node, incarnation, from, to } = stretch;
  return [node, incarnation, from.turn, to.turn, timeOf(from.ms), timeOf(to.ms), readableBytes(sizeOf(stretch))];
}

function sizeOf({ pieces }: Stretch): number {
  return pieces.reduce((sum, { bytes }) => sum + bytes, 0);
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}
