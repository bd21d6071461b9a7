/** `maceken purge`: removes erased data from a node's own files, and lists the copies that remain. */
import type { SortedAnswer } from "../../node/operators/sorted-commands.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printJson } from "../command/output.ts";
import { runningField } from "../operate/ask.ts";
import { type AskedNode, onNode } from "../operate/asked-node.ts";
import { runJob } from "./sorted-job.ts";

export const command: CommandSpec = {
  name: "purge",
  summary: "remove erased data from a node's files, and list the copies that remain",
  description: [
    "Data that the program has erased or overwritten stay in the node's log, in its history and in the files of sleeping keys.",
    "This command merges those files, writes a snapshot, and deletes all that the snapshot replaces. `maceken log` then shows",
    "no earlier turn. The merge needs free space for one more copy of the sleeping keys.",
    "A running node first finishes the erasures that it has begun, keeps answering requests, and lets its archive catch up.",
    "After the purge of a stopped node, its archive has a gap, and gets all files again.",
    "The command then lists where copies may remain (`copies` with --json). If it is interrupted, repeat it.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken purge ./shop-data",
  run: onNode(run, { skipsSorted: true }),
};

interface Copy {
  /** A name for programs. */
  readonly where: string;
  readonly what: string;
}

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  // Part 0 comes last, because the other parts tell it which rows of global lists are erased.
  const { result, running } = await runJob(node, { command: "purge" }, "purging", node.parts.toReversed());
  const copies = copiesOf(result, input.values["log"] !== undefined);
  if (input.flags["json"] === true) return printJson({ copies, ...runningField(running) });
  await print(
    `The node's files are purged. Copies of erased data may remain in:\n${copies.map(({ what }) => `- ${what}\n`).join("")}`,
  );
}

function copiesOf({ kept, oldFiles = [], hasArchive }: SortedAnswer, isInDatabase: boolean): Copy[] {
  const { erasures = 0, deadLetters = 0, outboxMessages = 0, answerFiles = 0 } = kept ?? {};
  const all: [applies: boolean, where: string, what: string][] = [
    [
      erasures > 0,
      "erasures",
      `the keys of unfinished erasures (${erasures}): purge again when \`maceken status\` shows none`,
    ],
    [
      oldFiles.length > 0,
      "oldFiles",
      `${oldFiles.join(", ")}, which the archive or another process still has to read: the node removes them afterwards`,
    ],
    [deadLetters > 0, "deadLetters", `dead letters (${deadLetters}), until they are retried or dropped`],
    [
      outboxMessages > 0,
      "outboxMessages",
      `messages that other nodes or parts have not acknowledged (${outboxMessages})`,
    ],
    [
      answerFiles > 0,
      "answerFiles",
      `files of long answers (${answerFiles}), until all answers in a file have expired (--keep-answers)`,
    ],
    [
      hasArchive !== false,
      "archive",
      `the archive${hasArchive === true ? "" : ", if the node has one"}: for the period of --keep-archive and a quarter more, or for ever without that option`,
    ],
    [
      isInDatabase,
      "database",
      "the database: deleted rows until it is vacuumed, its own backups, and the names of erased properties",
    ],
    [isInDatabase, "workingCopies", "TMPDIR on machines that no longer run the node"],
    [true, "backups", "backups, and data that `restore --keep-old` has saved"],
    [true, "disk", "unused regions of the disk, until they are overwritten"],
    [true, "outside", "other nodes, your own tables, maceken_effects, the node's log messages, and traces"],
  ];
  return all.filter(([applies]) => applies).map(([, where, what]) => ({ where, what }));
}
