/** `maceken compact`: has a running node merge its sorted files, the runs of its LSM tree, into one. */
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { formatLosses, skipDamagedOption } from "../data/losses.ts";
import { type AskedNode, onNode } from "../operate/asked-node.ts";
import { formatSize, runJob } from "./sorted-job.ts";

export const command: CommandSpec = {
  name: "compact",
  summary: "remove old and erased data from the files of sleeping keys",
  description: [
    "Sleeping keys are stored in sorted files, which the node merges automatically. Until they are merged, these files still",
    "contain earlier states of keyed services, and services that were erased. This command merges all sorted files into one",
    "file now, which needs free space for that file. The node then writes a snapshot without the names of erased properties.",
    "The node must be running, and keeps answering requests. The merge continues if the command is interrupted.",
    "The parts of a node are compacted one after the other.",
    "--skip-damaged cannot be undone. Use it only if no archive or standby has the damaged file (`maceken explain MK_LOG_DAMAGED`).",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: {
    "skip-damaged": skipDamagedOption,
    json: { type: "boolean", help: "print JSON: `files` and `bytes`, in `before` and `after`" },
  },
  example: "maceken compact ./shop-data",
  run: onNode(run, { skipsSorted: true }),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const skipsDamage = input.flags["skip-damaged"] === true || undefined;
  const { result, lost } = await runJob(node, { command: "compact", skipsDamage }, "merging");
  const { before, after } = result;
  if (input.flags["json"] === true) return printJson({ before, after, ...(lost.length > 0 && { lost }) });
  if (before.files + after.files === 0) return print("nothing to compact: the node has no sorted files\n");
  await print(`${[`before: ${formatSize(before)}; after: ${formatSize(after)}`, ...formatLosses(lost)].join("\n")}\n`);
}
