/** `maceken compact`: has a running node merge its sorted files, the runs of its LSM tree, into one. */
import { performance } from "node:perf_hooks";
import type { SortedAnswer, SortedSize } from "../../node/operators/sorted-commands.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { progressLine } from "../command/progress-line.ts";
import type { Order } from "./ask.ts";
import { type AskedNode, onNode } from "./asked-node.ts";

export const command: CommandSpec = {
  name: "compact",
  summary: "remove old and erased data from the files of sleeping keys",
  description: [
    "Sleeping keys are stored in sorted files, which the node merges automatically. Until they are merged, these files still",
    "contain earlier states of keyed services, and services that were erased. This command merges all sorted files into one",
    "file now, which needs free space for that file. The node then writes a snapshot without the names of erased properties.",
    "The node must be running, and keeps answering requests. The merge continues if the command is interrupted.",
    "The parts of a node are compacted one after the other.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON: `files` and `bytes`, in `before` and `after`" } },
  example: "maceken compact ./shop-data",
  run: onNode(run, { skipsSorted: true }),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const line = progressLine(process.stderr);
  const beganMs = performance.now();
  const compact = async (order: Order, index: number | undefined): Promise<SortedAnswer> => {
    for (let job: string | undefined; ; ) {
      const answer = await order<SortedAnswer>({ command: "compact", job });
      job = answer.job;
      if (job === undefined) return answer;
      const where = index === undefined ? "" : ` of part ${index}`;
      line.show((performance.now() - beganMs) / 1_000, `merging ${formatSize(answer.before)}${where}`);
    }
  };
  const { result } = await node.write("compact", (order, { index }) => compact(order, index)).finally(line.clear);
  const { before, after } = result;
  if (input.flags["json"] === true) await printJson({ before, after });
  else if (before.files + after.files === 0) await print("nothing to compact: the node has no sorted files\n");
  else await print(`before: ${formatSize(before)}; after: ${formatSize(after)}\n`);
}

function formatSize({ files, bytes }: SortedSize): string {
  return `${readableBytes(bytes)} in ${files === 1 ? "1 file" : `${files} files`}`;
}
