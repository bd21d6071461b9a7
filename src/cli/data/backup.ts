/** `maceken backup`: makes a complete copy of a node's data, even while the node is running. The backup contains the node's private key. */
import { resolve } from "node:path";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import {
  copyLog,
  demandNew,
  demandOriginal,
  hasHistory,
  historyNotice,
  lockUnlessRunning,
  takeSnapshot,
  withPartial,
} from "./backup-copy.ts";

export const command: CommandSpec = {
  name: "backup",
  summary: "back up a node's data, also while it is running",
  description: [
    "Creates the directory BACKUP, which must not exist yet. `maceken restore` turns it into a data directory again;",
    "verify, inspect and log can read it as it is. It has everything that was durable when the command started, and the node's",
    "private key: keep it as private as the data directory. While it is incomplete, it is called BACKUP.partial.",
    "A node that is not running cannot be started until its backup is complete.",
    "Older turns in the node's history are not copied. If there are any, the command says so (`history` with --json).",
    "The backup of a node in parts has all of them, and they fit together: no message between parts is lost or repeated.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "BACKUP", help: "the directory to create" },
  ],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken backup ./bank-data /backups/bank-monday",
  run,
  runParts: async (input, node) => (await import("./backup-parts.ts")).backUpParts(command, input, node),
};

async function run(input: CommandInput): Promise<number> {
  const disk = new NodeDisk();
  const target = resolve(input.arguments["BACKUP"]!);
  const original = demandOriginal(command, disk, input.arguments["DIR"]!);
  const { directory, manifest } = original;
  demandNew(target);
  const lock = await lockUnlessRunning(directory);
  try {
    const snapshot = lock === undefined ? await takeSnapshot(directory) : undefined;
    const { turn, bytes } = await withPartial(disk, target, (to) => copyLog(disk, original, to, lock === undefined));
    const history = hasHistory(disk, directory, snapshot);
    if (input.flags["json"] === true)
      await printJson({ name: manifest.name, turn, bytes, backup: target, running: lock === undefined, history });
    else {
      const lines = [
        `${manifest.name} up to turn ${turn}, ${readableBytes(bytes)}, in ${target}`,
        "The backup includes the node's private key: keep it as private as the data directory.",
      ];
      if (history) lines.push(historyNotice);
      await print(`${lines.join("\n")}\n`);
    }
  } finally {
    await lock?.release();
  }
  return exitCode.ok;
}
