/** `maceken verify`: reads everything in a data directory's log and reports any damage. Changes nothing. */
import { problemOf } from "../../archive/object-store.ts";
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { lockOwner } from "../../log/disk/directory-lock-node.ts";
import { listLogFiles } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { verifyLog, type FileReport, type LogReport } from "../../log/reading/verify.ts";
import { requireAnswerFiles } from "../../log/writing/answer-files.ts";
import { misplacedPart } from "../../node/discovery/parts-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeLogs, type PartLog } from "../command/each-part.ts";
import { withDirectory, withNode } from "../command/log-option.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { print, printError, printJson, table, errorAsJson } from "../command/output.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";
import { checkListedFiles, type ListedFiles, listedFilesOf, lossesIn, sortedReport } from "./listed-files.ts";
import { formatLosses, inParts, type LostData } from "./losses.ts";
import { checkedKeyFiles } from "./named-files.ts";
import { assertComplete } from "./restore-report.ts";
import { FreezingDisk } from "../../log/disk/freezing-disk-node.ts";
import { readBesideNode } from "../command/beside-node.ts";
import type { Manifest } from "../../log/disk/manifest.ts";

export const command: CommandSpec = {
  name: "verify",
  summary: "check a data directory for damage",
  description: [
    "Applies the same checks as the start of a node. While the node is running, the end of the log may look",
    "cut off: that is not damage.",
    "Unlike a start, the command also reads the sorted files of sleeping keys, and names the service keys that any damage affects.",
    "It also lists the data that were given up with --skip-damaged (`lost` with --json), which no longer count as damage.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken verify ./bank-data",
  run: (input) => withNode(input, (node) => run(input, node)),
};

const columns = ["FILE", "KIND", "BYTES", "USED", "GROUPS", "RECORDS", "LAST TURN", "REMARK"];
const maxAttempts = 10;
const unprovedNote = "damage to the last group cannot be told from a write that a crash cut short";

interface Verified extends LogReport {
  readonly name: string;
  /** The damaged ranges of sorted files that follow `problem`. */
  readonly moreProblems?: readonly MaceKenError[];
  readonly lost?: readonly LostData[];
}

async function run(input: CommandInput, node: NodeLogs): Promise<number> {
  const parts: Verified[] = [];
  for (const part of node.parts) parts.push(await verifyPart(node, part));
  const total = node.whole === undefined ? parts[0]! : sumOf(node.whole.name, parts);
  if (input.flags["json"] === true)
    await printJson({ ...asJson(total), ...(node.whole && { parts: parts.map(asJson) }) });
  else {
    await print(table(columns, total.files.map(row)));
    if (total.problem === null) await print(formatSuccess(total, parts.length));
    for (const line of formatLosses(total.lost)) await print(`${line}\n`);
    for (const { problem, moreProblems = [] } of parts)
      for (const each of problem === null ? [] : [problem, ...moreProblems]) printError(each, false);
  }
  return total.problem === null ? exitCode.ok : exitCodeOf(total.problem);
}

/** An unreadable part becomes a problem in its report, so that the other parts are still checked. */
async function verifyPart({ whole, log }: NodeLogs, { index, place }: PartLog): Promise<Verified> {
  const reading = withDirectory(place, log, verifyDirectory);
  if (whole === undefined || index === undefined) return reading;
  const name = nameOfPart(whole.name, index);
  const report = await reading.catch((error: unknown): Verified => {
    if (!(error instanceof MaceKenError)) throw error;
    return { name, files: [], lastTurn: 0, lastGroup: 0, lastGroupProved: true, problem: error };
  });
  const problem = report.name === name ? report.problem : misplacedPart(place, report.name, name);
  const moreProblems = report.moreProblems?.map((each) => inPart(index, each));
  return { ...report, problem: inPart(index, problem), ...(moreProblems && { moreProblems }) };
}

async function verifyDirectory(path: string): Promise<Verified> {
  const disk = new FreezingDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  try {
    const report = { name: manifest.name, ...(await verifyBesideNode(disk, directory, manifest)) };
    if (report.problem !== null || report.lastTurn === 0) return report;
    const { files: listed, answers, turn } = await pinListedFiles(disk, directory, manifest.backup !== undefined);
    const unlisted = withLogErrors(() => listLogFiles(disk, directory)).sorted.flatMap(({ number }) => {
      const sizeBytes = disk.pinnedBytes(directory, number);
      if (sizeBytes === undefined || listed.some((id) => id.number === number)) return [];
      return sortedReport(number, sizeBytes, "the state does not list it: it is unfinished or replaced");
    });
    const { reports, problems } = checkListedFiles(disk, directory, listed);
    const other = await problemOf(async () => {
      // A start passes over a damaged frame that it does not need, but the reader of a restore stops there.
      assertComplete(manifest, turn ?? report.lastTurn);
      await checkedKeyFiles(directory, manifest);
      // A running node may have removed a file of answers since its state was read.
      if ((await lockOwner(directory)) === undefined) requireAnswerFiles(disk, directory, answers);
    });
    const [problem = null, ...moreProblems] = other === undefined ? problems : [other, ...problems];
    const lost = problems.length === 0 ? lossesIn(disk, directory, listed) : [];
    const files = [...report.files, ...reports.toReversed(), ...unlisted];
    return {
      ...report,
      files,
      problem,
      ...(moreProblems.length > 0 && { moreProblems }),
      ...(lost.length > 0 && { lost }),
    };
  } finally {
    disk.unpin();
  }
}

/** A problem is reported only if it is not the result of a race with the running node. */
async function verifyBesideNode(disk: FreezingDisk, directory: string, { salt, born }: Manifest): Promise<LogReport> {
  let report: LogReport | undefined;
  const verify = (): void => {
    report = verifyLog(disk, directory, salt, born);
    if (report.problem !== null) throw report.problem;
  };
  await readBesideNode(directory, verify, { disk }).catch((error: unknown) => {
    if (error !== report?.problem) throw error;
  });
  return report!;
}

/**
 * Returns the sorted files that the state lists, and keeps them open. A running node may write and replace a file while
 * its state is being loaded. So a file counts as missing only if two states list it.
 */
async function pinListedFiles(disk: FreezingDisk, directory: string, alwaysLoads: boolean): Promise<ListedFiles> {
  const { installRuntime } = await import("../../async/install.ts");
  installRuntime();
  const missed = new Set<number>();
  for (let attempt = 1; ; attempt++) {
    const list = (): ListedFiles => listedFilesOf(directory, { pinning: disk, alwaysLoads });
    const listed = await readBesideNode(directory, list, { disk });
    const missing = listed.files
      .map(({ number }) => number)
      .filter((number) => disk.pinnedBytes(directory, number) === undefined);
    const isCertain = missing.every((number) => missed.has(number)) || (await lockOwner(directory)) === undefined;
    if (isCertain || attempt === maxAttempts) return listed;
    for (const number of missing) missed.add(number);
  }
}

/** Adds up the turns and groups of all parts. The problem is that of the first part that has one. */
function sumOf(name: string, parts: readonly Verified[]): Verified {
  const lost = inParts(parts.map((part) => part.lost ?? []));
  return {
    name,
    ...(lost.length > 0 && { lost }),
    files: parts.flatMap(({ files }, index) => files.map((file) => ({ ...file, name: `part-${index}/${file.name}` }))),
    lastTurn: parts.reduce((sum, { lastTurn }) => sum + lastTurn, 0),
    lastGroup: parts.reduce((sum, { lastGroup }) => sum + lastGroup, 0),
    lastGroupProved: parts.every(({ lastGroupProved }) => lastGroupProved),
    problem: parts.find(({ problem }) => problem !== null)?.problem ?? null,
  };
}

function asJson(report: Verified): object {
  const moreProblems = report.moreProblems?.map((each) => errorAsJson(each));
  return { ...report, problem: report.problem && errorAsJson(report.problem), moreProblems };
}

function formatSuccess({ name, lastTurn, lastGroup, lastGroupProved }: Verified, partCount: number): string {
  const extent =
    partCount === 1
      ? `up to turn ${lastTurn}, group ${lastGroup}`
      : `in ${partCount} parts, ${lastTurn} turns together`;
  return `${name}: no damage ${extent}${lastGroupProved ? "" : `; ${unprovedNote}`}\n`;
}

function row({ name, kind, sizeBytes, usedBytes, groups, records, lastTurn, remark }: FileReport): (string | number)[] {
  return [name, kind, sizeBytes, usedBytes, groups, records, lastTurn ?? "-", remark ?? ""];
}
