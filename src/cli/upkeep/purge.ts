/** `maceken purge`: removes erased data from a node's own files, and lists the copies that remain. */
import type { SortedAnswer } from "../../node/operators/sorted-commands.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport } from "../command/output.ts";
import { runningField } from "../operate/ask.ts";
import { type AskedNode, onNode } from "../operate/asked-node.ts";
import { runJob } from "./sorted-job.ts";
import { visibleLine } from "../../base/visible-text.ts";
import { resumeCommand } from "../../observe/format/pauses.ts";
import type { KeptCopies, KeptCounts } from "../../observe/kept-copies.ts";
import { locationWords } from "../command/log-option.ts";

export const command: CommandSpec = {
  name: "purge",
  summary: "remove erased data from a node's files, and list the copies that remain",
  description: [
    "Data that the program has erased or overwritten stay in the old turns of the node's log, and in the files of sleeping keys.",
    "This command merges those files, writes a snapshot, and deletes all that the snapshot replaces. `maceken log` then shows",
    "no earlier turn. The merge needs free space for one more copy of the sleeping keys.",
    "A running node first finishes the erasures that it has begun, keeps answering requests, and lets its archive catch up.",
    "After the purge of a stopped node, its archive has a gap, and gets all files again.",
    "The command then lists where copies may remain, and until when (`copies` with --json). If it is interrupted, repeat it.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken purge ./shop-data",
  run: onNode(run, { skipsSorted: true }),
};

interface Copy {
  /** A name for programs. */
  readonly where: string;
  /** The place, and until when it may have the data. */
  readonly what: string;
  /** For answers in a running node: from this time on, another purge removes them. */
  readonly expiresAt?: string;
  /** For a pause: the name that it keeps. */
  readonly owner?: string;
}

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  // Part 0 comes last, because the other parts tell it which rows of global lists are erased.
  const { result, running } = await runJob(node, { command: "purge" }, "purging", node.parts.toReversed());
  const kept = result.kept!;
  const inState = [...copiesInAnswers(kept), ...copiesInWork(kept), ...copiesInPauses(kept, locationWords(input))];
  const elsewhere = copiesElsewhere(result, input.values["log"] !== undefined);
  if (input.flags["json"] === true)
    return printReport({ copies: [...inState, ...elsewhere], ...runningField(running) });
  const lines = [
    "The node's files are purged. Copies of erased data may remain in:",
    ...[...inState, ...elsewhere].map(({ what }) => `- ${visibleLine(what)}`),
    ...(inState.length === 0
      ? []
      : ["What the node still keeps leaves its files with the first purge after that has ended."]),
  ];
  await print(`${lines.join("\n")}\n`);
}

function copiesInAnswers({ answers, answerFiles, lastAnswerAt, keepAnswersMs }: KeptCopies): Copy[] {
  const timeAfter = (ms: number): string => new Date(Math.min(lastAnswerAt + ms, latestDate)).toISOString();
  const expiry = keepAnswersMs === undefined ? undefined : { expiresAt: timeAfter(keepAnswersMs) };
  const until = expiry
    ? `until ${expiry.expiresAt} (--keep-answers)`
    : `until the node runs when --keep-answers (24 h by default) has passed since ${timeAfter(0)}`;
  const copies: Copy[] = [];
  if (answers !== 0) {
    const what = `answers and refusals that are kept for repeated requests (${answers}), also of reads, with their idempotency keys and the ids of their users, ${until}`;
    copies.push({ where: "answers", what, ...expiry });
  }
  if (answerFiles > 0)
    copies.push({ where: "answerFiles", what: `files of long answers (${answerFiles}), ${until}`, ...expiry });
  return copies;
}

const latestDate = 8.64e15;

const workTexts: Record<Exclude<keyof KeptCounts, "answers" | "answerFiles">, (count: number) => string> = {
  erasures: (count) => `the keys of unfinished erasures (${count}), until \`maceken status\` shows none`,
  deadLetters: (count) => `dead letters (${count}), until they are retried or dropped`,
  outboxMessages: (count) =>
    `messages that other nodes or parts have not acknowledged (${count}), and the rows of global lists that they remove, until they are delivered`,
  messages: (count) => `queued and deferred messages (${count}), until they have run`,
  effects: (count) =>
    `pending effects (${count}), also those of an erasing turn, until they have succeeded or are dropped`,
  calls: () => "the arguments and variables of other services' waiting calls, until they end (`maceken calls ls`)",
  timers: (count) =>
    `timers of other services (${count}) and the calls that await them, until they are over or cancelled`,
  throttled: (count) =>
    `hashes of the owners and \`perKey\` keys that a provider has throttled (${count}), until the node runs after their pauses, which last at most 25 days`,
  histories: () => "the histories of other keys, which show their calls to and from an erased key, until they expire",
  scans: (count) =>
    `the positions of rebuilds of lists and of upgrades (${count}), which name a key or a group, until they are done`,
  lost: (count) => `the bounds of lost data (${count}), which name keys, until \`maceken forget --all\``,
  crashes: (count) =>
    `notes about inputs during which the process died (${count}), which name their keys, until the node is next stopped cleanly`,
};

function copiesInWork(kept: KeptCounts): Copy[] {
  return Object.entries(workTexts).flatMap(([where, text]) => {
    const count = kept[where as keyof KeptCounts];
    return count === 0 ? [] : [{ where, what: text(count) }];
  });
}

function copiesInPauses({ pausedOwners, existingOwners }: KeptCopies, location: string): Copy[] {
  const existing = new Set(existingOwners);
  return pausedOwners
    .filter((owner) => !existing.has(owner))
    .map((owner) => ({
      where: "pauses",
      what: `the name ${owner}, which has no key but a pause of effects, until: ${resumeCommand({ owner, effect: null }, location)}`,
      owner,
    }));
}

function copiesElsewhere({ oldFiles = [], hasArchive }: SortedAnswer, isInDatabase: boolean): Copy[] {
  const all: [applies: boolean, where: string, what: string][] = [
    [
      oldFiles.length > 0,
      "oldFiles",
      `${oldFiles.join(", ")}, which the archive or another process still has to read: the node removes them afterwards`,
    ],
    [
      hasArchive !== false,
      "archive",
      `the archive${hasArchive === true ? "" : ", if the node has one"}: for the period of --keep-archive and a quarter more, or for ever without that option`,
    ],
    [
      isInDatabase,
      "database",
      "the database: deleted rows until it is vacuumed, its own backups, and the names of erased properties, which stay for good, also in the node's copy of the log",
    ],
    [isInDatabase, "workingCopies", "TMPDIR on machines that no longer run the node, until you delete it"],
    [true, "services", "the fields of other services, if the program has copied the data there, until it deletes them"],
    [true, "backups", "backups, and data that `restore --keep-old` has saved, until you delete them"],
    [
      true,
      "exports",
      "exports, saved results of `sql` and `query`, and the files of imports with their refused rows, until you delete them",
    ],
    [true, "disk", "unused regions of the disk, until they are overwritten"],
    [true, "outside", "other nodes, your own tables, maceken_effects, the node's log messages, and traces"],
  ];
  return all.filter(([applies]) => applies).map(([, where, what]) => ({ where, what }));
}
