/** `maceken backup`: makes a complete copy of a node's data, even while the node is running. The backup contains the node's private key. */
import { resolve } from "node:path";
import { formatName } from "../../base/service-key.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import type { NodeLogs } from "../command/each-part.ts";
import { withNode } from "../command/log-option.ts";
import { print, printJson } from "../command/output.ts";
import { type BackupCopy, backUp, type CopiedPart } from "./backup-copy.ts";
import { formatLosses, skipDamagedOption } from "./losses.ts";

export const command: CommandSpec = {
  name: "backup",
  summary: "back up a node's data, also while it is running",
  description: [
    "Creates the directory BACKUP, which must not exist yet. `maceken restore` turns it into a data directory again; verify,",
    "inspect and log can read it as it is. The backup contains everything that was durable when the command started, and the",
    "node's private TLS key: keep it as private as the data directory. While it is incomplete, it is called BACKUP.partial.",
    "A node that is not running cannot be started while its log is being copied.",
    "",
    "From the sorted files of sleeping keys, only the current entries are copied. Files that the node replaces during the",
    "backup keep their disk space until the command ends.",
    "The command first waits up to a minute for the erasures that a running node has begun, and leaves out the erased data. For",
    "that, the node has to write a snapshot, on this machine. Otherwise the command says that erased data may remain (`mayHaveErased`).",
    "Older turns in the node's history are not copied. If there are any, the command says so (`history` with --json).",
    "",
    "The backup of a node with parts contains all parts in a consistent state: no message between parts is lost or repeated.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "BACKUP", help: "the directory to create" },
  ],
  options: { "skip-damaged": skipDamagedOption, json: { type: "boolean", help: "print JSON" } },
  example: "maceken backup ./bank-data /backups/bank-monday",
  run: (input) => withNode(input, (node) => run(input, node)),
};

async function run(input: CommandInput, node: NodeLogs): Promise<void> {
  const target = resolve(input.arguments["BACKUP"]!);
  const copy = await backUp(command, node, target, input.flags["skip-damaged"] === true);
  const { parts, fits, erasing, mayHaveErased, lost } = copy;
  const total: Total = {
    name: node.whole?.name ?? parts[0]!.name,
    turn: parts.reduce((sum, part) => sum + part.turn, 0),
    bytes: parts.reduce((sum, part) => sum + part.bytes, 0),
    backup: target,
    running: parts.some((part) => part.running),
    history: parts.some((part) => part.history),
  };
  if (input.flags["json"] === true)
    await printJson({
      ...total,
      ...(node.whole && { fits, parts }),
      ...(erasing.length > 0 && { erasing: erasing.map(formatName) }),
      ...(mayHaveErased && { mayHaveErased }),
      ...(lost.length > 0 && { lost }),
    });
  else await print(formatBackup(total, copy));
}

/** The figures of all parts together, and the path of the backup. */
interface Total extends CopiedPart {
  readonly backup: string;
}

function formatBackup({ name, turn, bytes, backup, history }: Total, copy: BackupCopy): string {
  const { parts, fits, erasing, mayHaveErased } = copy;
  const extent =
    parts.length === 1
      ? `up to turn ${turn}`
      : `in ${parts.length} parts, up to their turns ${parts.map((part) => part.turn).join(", ")}`;
  const lines = [
    `${name} ${extent}, ${readableBytes(bytes)}, in ${backup}`,
    "The backup includes the node's private key: keep it as private as the data directory.",
  ];
  // Operators take a backup to get deleted data out of the log, and must learn that this was not enough.
  if (history)
    lines.push(
      "The node's history still has older turns, with any data that were deleted since. `maceken purge` removes them, and with --history-quota 0 the node keeps none.",
    );
  if (mayHaveErased)
    lines.push(
      "The node took no snapshot for this backup, or could not finish its work for it, so the copied turns may have data of erased keys. To leave those out, back up the node while it runs, on its own machine.",
    );
  if (erasing.length > 0)
    lines.push(
      `WARNING: the backup still has data of keys that are being erased: ${erasing.map(formatName).join(", ")}.`,
    );
  if (!fits)
    lines.push(
      "WARNING: the parts do not fit together. `maceken restore BACKUP --dry-run` counts the messages between them that would be lost or repeated.",
    );
  lines.push(...formatLosses(copy.lost));
  return `${lines.join("\n")}\n`;
}
