/**
 * Writes the text of `maceken --help` and `maceken COMMAND --help` from the specs of the commands. Prints nothing
 * itself.
 */
import type { CommandSpec, OptionSpec } from "./command.ts";
import { formatChoices } from "./parse.ts";

const maxLeftWidth = 34;

/** `groups`: the commands, by heading. */
export function programHelp(groups: ReadonlyMap<string, readonly CommandSpec[]>): string {
  const rowOf = (command: CommandSpec): [string, string] => [`  ${usageOf(command, "…")}`, command.summary];
  return [
    "maceken makes ordinary TypeScript classes durable: kill the process at any time, and it continues where it was",
    "",
    "Usage: maceken COMMAND …",
    "",
    ...[...groups].flatMap(([heading, commands]) => [`${heading}:`, ...columns(commands.map(rowOf), maxLeftWidth), ""]),
    ...columns([
      ["  --version", "print the version"],
      ["  --help", "show this help; maceken COMMAND --help describes a command"],
    ]),
    "",
  ].join("\n");
}

export function commandHelp(command: CommandSpec): string {
  const options: [string, string][] = Object.entries(command.options).map(([name, option]) => [
    `  ${optionUsage(name, option)}`,
    optionHelp(option),
  ]);
  options.push(["  --help", "show this help"]);
  return [
    `${command.summary[0]!.toUpperCase()}${command.summary.slice(1)}.`,
    ...(command.description === undefined ? [] : ["", command.description]),
    "",
    `Usage: maceken ${usageOf(command, "[options]")}`,
    "",
    ...columns(command.arguments.map((argument) => [`  ${argument.name}`, argument.help])),
    ...(command.arguments.length > 0 ? [""] : []),
    ...columns(options),
    "",
    `Example: ${command.example}`,
    "",
  ].join("\n");
}

export function usageOf(command: CommandSpec, options: string): string {
  const pieces = command.arguments.map(({ name, optional, multiple, choices }) => {
    const shown = `${choices === undefined ? name : choices.join("|")}${multiple === true ? " …" : ""}`;
    return optional === true ? `[${shown}]` : shown;
  });
  return [command.name, ...pieces, ...(options === "…" ? [] : [options])].join(" ");
}

export function optionUsage(name: string, { value, multiple }: OptionSpec): string {
  return `--${name}${value === undefined ? "" : ` ${value}`}${multiple === true ? " …" : ""}`;
}

export function optionHelp({ help, required, choices }: OptionSpec): string {
  return `${help}${choices === undefined ? "" : ` (${formatChoices(choices)})`}${required === true ? " (required)" : ""}`;
}

function columns(rows: readonly (readonly [string, string])[], minWidth = 0): string[] {
  const width = Math.min(maxLeftWidth, Math.max(minWidth, ...rows.map(([left]) => left.length)));
  return rows.map(([left, right]) =>
    left.length > width ? `${left}\n${" ".repeat(width)}  ${right}` : `${left.padEnd(width)}  ${right}`,
  );
}
