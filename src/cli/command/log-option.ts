/**
 * Gives each command that takes a data directory the option --log: the node's name then stands in place of DIR, and the
 * command reads a copy of the log, or asks the node if it runs on this machine. Also chooses `runParts` for a node in parts.
 */
import type { CommandSpec, OptionSpec } from "./command.ts";
import type { LogPlace } from "../../node/stopped-node.ts";

/** By directory: the logs in databases of which it has only a copy. */
export const copiedLogs = new Map<string, Extract<LogPlace, { readonly url: string }>>();

export const logOption: OptionSpec = {
  type: "string",
  value: "URL",
  help: "the node's log is in this database: give the node's name in place of DIR",
};

/** Commands that write to the directory have the option already, and see to it themselves. */
export function withLogOption(command: CommandSpec): CommandSpec {
  if (!command.arguments.some(({ name }) => name === "DIR")) return command;
  const isOwn = command.options["log"] !== undefined;
  return {
    ...command,
    options: isOwn ? command.options : { ...command.options, log: logOption },
    async run(input) {
      const { log } = input.values;
      const place = input.arguments["DIR"];
      if (place === undefined) return command.run(input);
      const { nameOfLog, partsAt } = await import("./each-part.ts");
      const parts = command.runParts && (await partsAt(place, log));
      if (parts !== undefined) return command.runParts!(input, parts);
      if (log === undefined) return command.run(input);
      const runOn = (DIR: string): Promise<number> => command.run({ ...input, arguments: { ...input.arguments, DIR } });
      const node = await nameOfLog(place, log);
      return isOwn ? runOn(node) : withDirectory(node, log, runOn, command.name === "status");
    },
  };
}

/**
 * Calls `action` with a directory in which the log can be read: `place` itself, or with `log` the working directory of
 * that node, or a copy that is removed afterwards. `orStandby`: see `readCopy`.
 */
export async function withDirectory<T>(
  place: string,
  log: string | undefined,
  action: (directory: string) => Promise<T>,
  orStandby = false,
): Promise<T> {
  if (log === undefined) return action(place);
  const { readCopy } = await import("../../database/read-copy.ts");
  const copy = await readCopy(log, place, orStandby);
  copiedLogs.set(copy.directory, { url: log, node: place });
  try {
    return await action(copy.directory);
  } finally {
    copiedLogs.delete(copy.directory);
    copy.remove();
  }
}
