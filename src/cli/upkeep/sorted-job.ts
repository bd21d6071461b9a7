/** Repeats a command on a node's sorted files until its job is done (node/operators/sorted-commands.ts), and shows the progress. */
import type { ControlRequest } from "../../node/operators/command-table.ts";
import type { SortedAnswer, SortedSize } from "../../node/operators/sorted-commands.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { ProgressLine } from "../command/progress-line.ts";
import type { Done, SendOrder } from "../operate/ask.ts";
import type { AskedNode, AskedPart } from "../operate/asked-node.ts";
import { type LostData, lossOfRange } from "../data/losses.ts";

export interface JobDone extends Done<SortedAnswer> {
  /** The ranges in the answers, with their parts. */
  readonly lost: readonly LostData[];
}

/** Takes the parts one after the other. `doing`: the word for the progress line. */
export async function runJob(
  node: AskedNode,
  request: ControlRequest<"compact" | "forget" | "purge">,
  doing: string,
  parts = node.parts,
): Promise<JobDone> {
  const line = new ProgressLine();
  const lost: LostData[] = [];
  const runInPart = async (order: SendOrder, { index }: AskedPart): Promise<SortedAnswer> => {
    let shortage: string | undefined;
    for (let job: string | undefined; ;) {
      const answer = await order({ ...request, job });
      job = answer.job;
      if (job === undefined) {
        const inPart = index === undefined ? {} : { part: index };
        for (const range of answer.lost ?? []) lost.push({ ...lossOfRange(range), ...inPart });
        return answer;
      }
      const where = index === undefined ? "" : ` of part ${index}`;
      if (answer.shortage !== undefined && answer.shortage !== shortage) {
        line.clear();
        const waits = `\`${request.command}\`${where} waits, because ${answer.shortage}`;
        process.stderr.write(`${waits}. It goes on when that changes, even if you end this command.\n`);
      }
      shortage = answer.shortage;
      line.show(() => `${doing} ${formatSize(answer.before)}${where}`);
    }
  };
  return { ...(await node.write(request.command, runInPart, parts).finally(line.clear)), lost };
}

export function formatSize({ files, bytes }: SortedSize): string {
  return `${readableBytes(bytes)} in ${files === 1 ? "1 file" : `${files} files`}`;
}
