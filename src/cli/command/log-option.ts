/**
 * Gives each command that takes a data directory the option --log, for a node whose log is in a database. The node's
 * name then stands in place of DIR, and the command reads a copy of the log, or asks the node if it runs on this
 * machine. `withNode` finds the logs that a command line means.
 */
import type { ReadCopyOptions } from "../../database/read-copy.ts";
import type { CommandInput, CommandSpec, OptionSpec } from "./command.ts";
import type { NodeLogs } from "./each-part.ts";
import type { LogLocation } from "../../node/stopped-node.ts";
import { shellWord } from "../../base/visible-text.ts";

/** What a command needs of a log that is in a database. */
export interface CopyNeeds extends Pick<ReadCopyOptions, "orStandby" | "skipsSorted"> {
  /** The command reads sorted files only through a `PinningDisk`, so just the blocks that it reads are fetched. */
  readonly fetchesOnDemand?: boolean | undefined;
}

/** For each directory that holds only a copy of a log, the location of the original in its database. */
export const copiedLogs = new Map<string, Extract<LogLocation, { readonly url: string }>>();

export const logOption: OptionSpec = {
  type: "string",
  value: "URL",
  help: "the node's log is in this database: give the node's name in place of DIR",
};

/** A command that declares --log itself gets the name of one log as DIR. Every other command calls `withNode`. */
export function withLogOption(command: CommandSpec): CommandSpec {
  if (!command.arguments.some(({ name }) => name === "DIR")) return command;
  if (command.options["log"] === undefined) return { ...command, options: { ...command.options, log: logOption } };
  return {
    ...command,
    async run(input) {
      const { log } = input.values;
      const location = input.arguments["DIR"];
      if (location === undefined || log === undefined) return command.run(input);
      const { nameOfLog } = await import("./each-part.ts");
      return command.run({ ...input, arguments: { ...input.arguments, DIR: await nameOfLog(location, log) } });
    },
  };
}

/**
 * Calls `action` with the node that DIR and --log name, as a list of one or more parts. A single log is copied from its
 * database once, for the whole command. The logs of several parts are left there, and `withDirectory` copies each when
 * it is needed.
 */
export async function withNode<T>(
  input: CommandInput,
  action: (node: NodeLogs) => Promise<T>,
  needs: CopyNeeds = {},
): Promise<T> {
  const { nameOfLog, partsAt } = await import("./each-part.ts");
  const { log } = input.values;
  const given = input.arguments["DIR"]!;
  const whole = await partsAt(given, log);
  if (whole !== undefined)
    return action({ whole, log, parts: whole.places.map((location, index) => ({ index, place: location })) });
  const inDirectory = (location: string): Promise<T> =>
    action({ whole, log: undefined, parts: [{ index: undefined, place: location }] });
  return withDirectory(log === undefined ? given : await nameOfLog(given, log), log, inDirectory, needs);
}

/**
 * Calls `action` with a directory in which the log can be read: `location` itself, or with `log` the working directory of
 * that node, or a copy that is removed afterwards.
 */
export async function withDirectory<T>(
  location: string,
  log: string | undefined,
  action: (directory: string) => Promise<T>,
  needs: CopyNeeds = {},
): Promise<T> {
  if (log === undefined) return action(location);
  const { withCopy } = await import("./database-files.ts");
  return withCopy(log, location, needs, async (directory) => {
    copiedLogs.set(directory, { url: log, node: location });
    try {
      return await action(directory);
    } finally {
      copiedLogs.delete(directory);
    }
  });
}

/** The words that name the same node in a command that is printed. The URL is left out, because it may have a password. */
export function locationWords(input: CommandInput): string {
  return `${shellWord(input.arguments["DIR"]!)}${input.values["log"] === undefined ? "" : " --log URL"}`;
}
