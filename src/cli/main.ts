#!/usr/bin/env node
/**
 * The command `maceken`: finds the command that was named and runs it. This file loads little, because every restart of
 * a node begins here. The file of a command, with its imports, is only loaded when that command is used.
 */
import { MaceKenError } from "../base/error.ts";
import { hintForUnknown } from "../base/removed-names.ts";
import type { CommandSpec } from "./command/command.ts";
import { commands, loadGroups } from "./commands.ts";
import { exitCodeOf } from "./command/exit-codes.ts";
import { withLogOption } from "./command/log-option.ts";
import { print, printError } from "./command/output.ts";
import { cleanArguments, parseCommand } from "./command/parse.ts";

async function main(args: readonly string[]): Promise<number> {
  const [name, ...rest] = args;
  if (name === undefined || name === "--help" || name === "-h" || name === "help") {
    const { programHelp, commandHelp } = await import("./command/help.ts");
    const asked = rest[0];
    if (asked !== undefined) await print(commandHelp(await find(asked)));
    else await print(programHelp(await loadGroups()));
    return name === undefined ? exitCodeOf(new MaceKenError("MK_USAGE", "")) : 0;
  }
  if (name === "--version" || name === "-v") {
    const { version } = await import("./command/package-files.ts");
    await print(`${version()}\n`);
    return 0;
  }
  const command = await find(name);
  if (rest.includes("--help") || rest.includes("-h")) {
    const { commandHelp } = await import("./command/help.ts");
    await print(commandHelp(command));
    return 0;
  }
  return (await command.run(parseCommand(command, rest))) ?? 0;
}

async function find(name: string): Promise<CommandSpec> {
  if (Object.hasOwn(commands, name)) return withLogOption((await commands[name]!()).command);
  throw new MaceKenError(
    "MK_USAGE",
    `there is no command ${JSON.stringify(name)}${hintForUnknown("maceken", name, Object.keys(commands))}`,
  );
}

const args = cleanArguments(process.argv.slice(2));
try {
  process.exitCode = await main(args);
} catch (error) {
  printError(error, args.includes("--json"));
  process.exitCode = exitCodeOf(error);
}
// A failed start may leave handles open, which must not keep the process running. `run` only returns when the node has
// ended.
process.exit();
