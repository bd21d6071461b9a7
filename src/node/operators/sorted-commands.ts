/**
 * The rows of the command table (command-table.ts) for sorted files. Their operations may take much longer than a caller waits
 * for an answer. The answer then names a *job*, and the caller repeats the command with it until the job is done.
 */
import { randomUUID } from "node:crypto";
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import type { LostRange, SortedMerge } from "../../base/sorted-files.ts";
import { delay } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { storedNamesOf } from "../../observe/format/typed-keys.ts";
import { merged, maxOf } from "../../observe/state/merged.ts";
import { inSlices } from "../process/slices.ts";
import {
  answersIn,
  listOf,
  type NodeWriter,
  optional,
  type PartAnswer,
  type PurgedFiles,
  text,
  writes,
  flag,
} from "./command-row.ts";

export interface SortedSize {
  readonly files: number;
  readonly bytes: number;
}

export interface SortedAnswer extends JobResult {
  /** Given while the operation is under way. */
  readonly job?: string;
  /** Given with `job` while the log cannot grow: the reason. */
  readonly shortage?: string | undefined;
  readonly before: SortedSize;
  readonly after: SortedSize;
}

interface JobResult extends Partial<PurgedFiles> {
  /** After a merge that skips damage: all that is lost. */
  readonly lost?: readonly LostRange[];
  /** The typed names of the keys that were forgotten. */
  readonly forgotten?: readonly string[];
}

const answerMs = 2_000;
/** How long the result of a job waits for its caller, which may be gone. */
const keepResultMs = 60_000;
const jobs = new Map<string, { readonly before: SortedSize; readonly ended: Promise<Omit<SortedAnswer, "before">> }>();

const job = optional(text);
const merge = (answers: readonly PartAnswer<SortedAnswer>[]): SortedAnswer =>
  merged(answersIn(answers), { kept: (parts) => merged(parts, { lastAnswerAt: maxOf, keepAnswersMs: maxOf }) });

export const sortedCommands = {
  "sorted flush": writes({
    arguments: { job },
    answer: (node, args) =>
      answerOfJob(node, args.job, async () => {
        if (isRunning(node)) await node.operate({ kind: "flushSorted" });
        return {};
      }),
    merge,
  }),

  compact: writes({
    arguments: { job, skipsDamage: flag },
    answer: (node, args) =>
      answerOfJob(node, args.job, async () => {
        await compact(node, args.skipsDamage && "skip");
        return args.skipsDamage === true ? { lost: node.kernel.keys.damage.lost() } : {};
      }),
    merge,
  }),

  /** Without names, it forgets all that is lost. */
  forget: writes({
    arguments: { job, names: optional(listOf(text)) },
    answer: (node, { job, names }) =>
      answerOfJob(node, job, () => (names === undefined ? forgetAll(node) : forgetNamed(node, names))),
    merge,
  }),

  purge: writes({
    arguments: { job },
    answer: (node, args) => answerOfJob(node, args.job, () => node.purge()),
    merge,
  }),
};

async function answerOfJob(
  node: NodeWriter,
  given: string | undefined,
  run: () => Promise<JobResult>,
): Promise<SortedAnswer> {
  // The job of an earlier process is not known, so the operation begins again.
  const job = given !== undefined && jobs.has(given) ? given : beginJob(node.kernel, run);
  const { before, ended } = jobs.get(job)!;
  const result = await Promise.race([ended, delay(answerMs, undefined, { ref: false })]);
  return result === undefined
    ? { job, before, after: sizeOf(node.kernel), shortage: node.shortage() }
    : { before, ...result };
}

function beginJob(kernel: KernelView, run: () => Promise<JobResult>): string {
  const before = sizeOf(kernel);
  const ended = run().then((result) => ({ after: sizeOf(kernel), ...result }));
  const job = randomUUID();
  jobs.set(job, { before, ended });
  void Promise.allSettled([ended])
    .then(() => delay(keepResultMs, undefined, { ref: false }))
    .then(() => jobs.delete(job));
  return job;
}

/**
 * Returns false for a stopped node without sorted files. Errors: MK_NODE_NOT_RUNNING, because only a running node knows
 * whether its archive still needs the replaced files.
 */
function isRunning({ kernel, isStopped }: NodeWriter): boolean {
  if (isStopped && sizeOf(kernel).files > 0)
    throw new MaceKenError(
      "MK_NODE_NOT_RUNNING",
      "the node is stopped, and only a running node can merge its sorted files; nothing was done",
      {
        remedy: "Start the node as usual, and repeat the command. The node answers requests while it merges.",
      },
    );
  return !isStopped;
}

/** The names of the properties of erased objects are not in the sorted files, but in the snapshot. */
async function compact(node: NodeWriter, damage: SortedMerge["damage"]): Promise<void> {
  if (!isRunning(node)) return;
  await node.operate({ kind: "compact", damage });
  let snapshot = await node.snapshot();
  while (!snapshot.done) snapshot = await node.snapshot();
}

/** Passes over the names that mean no unreadable key of this part. */
async function forgetNamed(node: NodeWriter, typed: readonly string[]): Promise<JobResult> {
  const { kinds, damage } = node.kernel.keys;
  const found = typed.flatMap((each) => {
    const name = storedNamesOf(each, kinds)[0];
    return name !== undefined && damage.isUnreadable(name) ? [{ typed: each, name }] : [];
  });
  const names = new Set(found.map(({ name }) => name));
  if (names.size === 0) return { forgotten: [] };
  const entries = await damage.entriesOfUnreadable(kinds, (name) => names.has(name), inSlices);
  for (const name of names) await node.operate({ kind: "forgetKey", name, entries: entries.get(name) ?? [] });
  return { forgotten: found.map((each) => each.typed) };
}

/** Deletes the other entries of the lost keys first, because afterwards nothing shows that their keys are gone. */
async function forgetAll(node: NodeWriter): Promise<JobResult> {
  const { kinds, damage } = node.kernel.keys;
  const lost = damage.lost();
  if (lost.length === 0 || !isRunning(node)) return { lost, forgotten: [] };
  const entries = await damage.entriesOfUnreadable(kinds, () => true, inSlices);
  await Promise.all(Array.from(entries, ([name, own]) => node.operate({ kind: "forgetKey", name, entries: own })));
  await compact(node, "unmark");
  return { lost, forgotten: Array.from(entries.keys(), formatName) };
}

function sizeOf({ state }: KernelView): SortedSize {
  const files = state.sorted?.files ?? [];
  return { files: files.length, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0) };
}
