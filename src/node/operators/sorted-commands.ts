/**
 * The rows of the command table (command-table.ts) for sorted files. Their operations may take much longer than a caller waits
 * for an answer. The answer then names a *job*, and the caller repeats the command with it until the job is done.
 */
import { randomUUID } from "node:crypto";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { merged } from "../../observe/state/merged.ts";
import { type NodeWriter, optional, text, type WriteRow, writes } from "./command-row.ts";

export interface SortedSize {
  readonly files: number;
  readonly bytes: number;
}

export interface SortedAnswer {
  /** Given while the operation is under way. */
  readonly job?: string;
  readonly before: SortedSize;
  readonly after: SortedSize;
}

interface Job {
  readonly before: SortedSize;
  /** The sizes at the end of the operation. */
  readonly ended: Promise<SortedSize>;
}

const answerMs = 2_000;
/** How long the result of a job waits for its caller, which may be gone. */
const keepResultMs = 60_000;
const jobs = new Map<string, Job>();

export const sortedCommands = {
  "sorted flush": sortedCommand("flushSorted"),
  compact: sortedCommand("compact"),
};

type Kind = "flushSorted" | "compact";

function sortedCommand(kind: Kind): WriteRow<{ readonly job?: string | undefined }, Promise<SortedAnswer>> {
  return writes({
    arguments: { job: optional(text) },
    async answer(node, { job: given }) {
      // The job of an earlier process is not known, so the operation begins again.
      const job = given !== undefined && jobs.has(given) ? given : beginJob(node, kind);
      const { before, ended } = jobs.get(job)!;
      const after = await Promise.race([ended, delay(answerMs, undefined, { ref: false })]);
      return after === undefined ? { job, before, after: sizeOf(node.kernel) } : { before, after };
    },
    merge: (answers) => merged(answers.map(({ answer }) => answer)),
  });
}

/** Errors: MK_NODE_NOT_RUNNING, because only a running node knows whether its archive still needs the replaced files. */
function beginJob(node: NodeWriter, kind: Kind): string {
  const { kernel, isStopped } = node;
  const before = sizeOf(kernel);
  if (isStopped && before.files > 0)
    throw new MaceKenError(
      "MK_NODE_NOT_RUNNING",
      "the node is stopped, and only a running node can merge its sorted files; nothing was done",
      {
        remedy: "Start the node as usual, and repeat the command. The node answers requests while it merges.",
      },
    );
  const ended = (isStopped ? Promise.resolve() : runJob(node, kind)).then(() => sizeOf(kernel));
  const job = randomUUID();
  jobs.set(job, { before, ended });
  void Promise.allSettled([ended])
    .then(() => delay(keepResultMs, undefined, { ref: false }))
    .then(() => jobs.delete(job));
  return job;
}

/** The names of the properties of erased objects are not in the sorted files, but in the snapshot. */
async function runJob(node: NodeWriter, kind: Kind): Promise<void> {
  await node.operate({ kind });
  if (kind !== "compact") return;
  let snapshot = await node.snapshot();
  while (!snapshot.done) snapshot = await node.snapshot();
}

function sizeOf({ state }: KernelView): SortedSize {
  const files = state.sorted?.files ?? [];
  return { files: files.length, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0) };
}
