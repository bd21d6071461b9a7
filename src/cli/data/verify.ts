/** `maceken verify`: reads everything in a data directory's log and reports any damage. Changes nothing. */
import { MaceKenError } from "../../base/error.ts";
import { nameOfPart } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { verifyLog, type FileReport, type LogReport } from "../../log/reading/verify.ts";
import { misplacedPart } from "../../node/places/parts-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeInParts } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { print, printError, printJson, table, errorAsJson } from "../command/output.ts";
import { demandDirectory } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "verify",
  summary: "check a data directory for damage",
  description:
    "Applies the same checks as a start. While the node is running, the end of the log may look cut off: that is not damage.",
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken verify ./bank-data",
  run,
  runParts,
};

const columns = ["FILE", "KIND", "BYTES", "USED", "GROUPS", "RECORDS", "LAST TURN", "REMARK"];
const unproved = "damage to the last group cannot be told from a write that a crash cut short";

type Verified = LogReport & { readonly name: string };

function verify(path: string): Verified {
  const disk = new NodeDisk();
  const { directory, manifest } = demandDirectory(disk, path);
  return { name: manifest.name, ...verifyLog(disk, directory, manifest.salt, manifest.born) };
}

function asJson(report: Verified): object {
  return { ...report, problem: report.problem && errorAsJson(report.problem) };
}

async function run(input: CommandInput): Promise<number> {
  const report = verify(input.arguments["DIR"]!);
  const { name, files, lastTurn, lastGroup, lastGroupProved, problem } = report;
  if (input.flags["json"] === true) await printJson(asJson(report));
  else {
    await print(table(columns, files.map(row)));
    const proof = lastGroupProved ? "" : `; ${unproved}`;
    if (problem === null) await print(`${name}: no damage up to turn ${lastTurn}, group ${lastGroup}${proof}\n`);
    else printError(problem, false);
  }
  return problem === null ? exitCode.ok : exitCodeOf(problem);
}

/** A part that cannot be read does not keep the others from being checked. Turns and groups are those of all parts together. */
async function runParts(input: CommandInput, { name, log, places }: NodeInParts): Promise<number> {
  const parts: Verified[] = [];
  for (const [index, place] of places.entries()) {
    const report = await withDirectory(place, log, async (directory) => verify(directory)).catch((error: unknown) => {
      if (!(error instanceof MaceKenError)) throw error;
      const nothing = { files: [], lastTurn: 0, lastGroup: 0, lastGroupProved: true };
      return { name: nameOfPart(name, index), ...nothing, problem: error };
    });
    const own = nameOfPart(name, index);
    const problem = report.name === own ? report.problem : misplacedPart(place, report.name, own);
    parts.push({ ...report, problem: inPart(index, problem) });
  }
  const problems = parts.flatMap(({ problem }) => problem ?? []);
  const whole: Verified = {
    name,
    files: parts.flatMap(({ files }, index) => files.map((file) => ({ ...file, name: `part-${index}/${file.name}` }))),
    lastTurn: parts.reduce((sum, { lastTurn }) => sum + lastTurn, 0),
    lastGroup: parts.reduce((sum, { lastGroup }) => sum + lastGroup, 0),
    lastGroupProved: parts.every(({ lastGroupProved }) => lastGroupProved),
    problem: problems[0] ?? null,
  };
  if (input.flags["json"] === true) await printJson({ ...asJson(whole), parts: parts.map(asJson) });
  else {
    await print(table(columns, whole.files.map(row)));
    const proof = whole.lastGroupProved ? "" : `; ${unproved}`;
    if (problems.length === 0)
      await print(`${name}: no damage in ${parts.length} parts, ${whole.lastTurn} turns together${proof}\n`);
    for (const problem of problems) printError(problem, false);
  }
  return whole.problem === null ? exitCode.ok : exitCodeOf(whole.problem);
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
