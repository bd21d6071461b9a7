/** `maceken verify`: reads everything in a data directory's log and reports any damage. Changes nothing. */
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { verifyLog, type FileReport, type LogReport } from "../../log/reading/verify.ts";
import { misplacedPart } from "../../node/discovery/parts-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeLogs, type PartLog } from "../command/each-part.ts";
import { withDirectory, withNode } from "../command/log-option.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { print, printError, printJson, table, errorAsJson } from "../command/output.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "verify",
  summary: "check a data directory for damage",
  description:
    "Applies the same checks as a start. While the node is running, the end of the log may look cut off: that is not damage.",
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken verify ./bank-data",
  run: (input) => withNode(input, (node) => run(input, node)),
};

const columns = ["FILE", "KIND", "BYTES", "USED", "GROUPS", "RECORDS", "LAST TURN", "REMARK"];
const unproved = "damage to the last group cannot be told from a write that a crash cut short";

type Verified = LogReport & { readonly name: string };

async function run(input: CommandInput, node: NodeLogs): Promise<number> {
  const parts: Verified[] = [];
  for (const part of node.parts) parts.push(await verifyPart(node, part));
  const total = node.whole === undefined ? parts[0]! : sumOf(node.whole.name, parts);
  if (input.flags["json"] === true)
    await printJson({ ...asJson(total), ...(node.whole && { parts: parts.map(asJson) }) });
  else {
    await print(table(columns, total.files.map(row)));
    if (total.problem === null) await print(formatSuccess(total, parts.length));
    for (const { problem } of parts) if (problem !== null) printError(problem, false);
  }
  return total.problem === null ? exitCode.ok : exitCodeOf(total.problem);
}

/** An unreadable part becomes a problem in its report, so that the other parts are still checked. */
async function verifyPart({ whole, log }: NodeLogs, { index, place }: PartLog): Promise<Verified> {
  const reading = withDirectory(place, log, async (directory) => verifyDirectory(directory));
  if (whole === undefined || index === undefined) return reading;
  const name = nameOfPart(whole.name, index);
  const report = await reading.catch((error: unknown): Verified => {
    if (!(error instanceof MaceKenError)) throw error;
    return { name, files: [], lastTurn: 0, lastGroup: 0, lastGroupProved: true, problem: error };
  });
  const problem = report.name === name ? report.problem : misplacedPart(place, report.name, name);
  return { ...report, problem: inPart(index, problem) };
}

function verifyDirectory(path: string): Verified {
  const disk = new NodeDisk();
  const { directory, manifest } = requireDirectory(disk, path);
  return { name: manifest.name, ...verifyLog(disk, directory, manifest.salt, manifest.born) };
}

/** Adds up the turns and groups of all parts. The problem is that of the first part that has one. */
function sumOf(name: string, parts: readonly Verified[]): Verified {
  return {
    name,
    files: parts.flatMap(({ files }, index) => files.map((file) => ({ ...file, name: `part-${index}/${file.name}` }))),
    lastTurn: parts.reduce((sum, { lastTurn }) => sum + lastTurn, 0),
    lastGroup: parts.reduce((sum, { lastGroup }) => sum + lastGroup, 0),
    lastGroupProved: parts.every(({ lastGroupProved }) => lastGroupProved),
    problem: parts.find(({ problem }) => problem !== null)?.problem ?? null,
  };
}

function asJson(report: Verified): object {
  return { ...report, problem: report.problem && errorAsJson(report.problem) };
}

function formatSuccess({ name, lastTurn, lastGroup, lastGroupProved }: Verified, partCount: number): string {
  const extent =
    partCount === 1
      ? `up to turn ${lastTurn}, group ${lastGroup}`
      : `in ${partCount} parts, ${lastTurn} turns together`;
  return `${name}: no damage ${extent}${lastGroupProved ? "" : `; ${unproved}`}\n`;
}

function row(file: FileReport): (string | number)[] {
  return [
    file.name,
    file.kind,
    file.sizeBytes,
    file.usedBytes,
    file.groups,
    file.records,
    file.lastTurn ?? "-",
    file.remark ?? "",
  ];
}
