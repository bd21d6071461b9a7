/** `maceken verify`: reads everything in a data directory's log and reports any damage. Changes nothing. */
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { verifyLog, type FileReport } from "../../log/reading/verify.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { print, printError, printJson, table, errorAsJson } from "../command/output.ts";
import { demandDirectory } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "verify",
  summary: "check a data directory for damage",
  description:
    "Applies the same checks as a start. While the node is running, the end of the log may look torn: that is not damage.",
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken verify ./bank-data",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const disk = new NodeDisk();
  const { directory, manifest } = demandDirectory(disk, input.arguments["DIR"]!);
  const report = verifyLog(disk, directory, manifest.salt, manifest.born);
  const { files, lastTurn, lastGroup, lastGroupProved, problem } = report;
  const json = input.flags["json"] === true;
  if (json) {
    const told = problem && errorAsJson(problem);
    await printJson({ name: manifest.name, files, lastTurn, lastGroup, lastGroupProved, problem: told });
  } else {
    await print(table(["FILE", "KIND", "BYTES", "USED", "GROUPS", "RECORDS", "LAST TURN", "REMARK"], files.map(row)));
    const proof = lastGroupProved
      ? ""
      : "; damage to the last group cannot be told from a write that a crash cut short";
    if (problem === null)
      await print(`${manifest.name}: no damage up to turn ${lastTurn}, group ${lastGroup}${proof}\n`);
    else printError(problem, false);
  }
  return problem === null ? exitCode.ok : exitCodeOf(problem);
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
