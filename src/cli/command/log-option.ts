/**
 * Gives each command that takes a data directory the option --log: the node's name then stands in place of DIR, and the
 * command reads a copy of the log, or asks the node if it runs on this machine.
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
  if (command.options["log"] !== undefined || !command.arguments.some(({ name }) => name === "DIR")) return command;
  return {
    ...command,
    options: { ...command.options, log: logOption },
    async run(input) {
      const { log } = input.values;
      if (log === undefined) return command.run(input);
      const { readCopy } = await import("../../database/read-copy.ts");
      const node = input.arguments["DIR"]!;
      const copy = await readCopy(log, node, command.name === "status");
      copiedLogs.set(copy.directory, { url: log, node });
      try {
        return await command.run({ ...input, arguments: { ...input.arguments, DIR: copy.directory } });
      } finally {
        copiedLogs.delete(copy.directory);
        copy.remove();
      }
    },
  };
}
