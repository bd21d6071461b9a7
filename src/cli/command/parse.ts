/**
 * Reads arguments as a command's spec describes them, with Node's own parseArgs. Every mistake becomes an MK_USAGE
 * error that names the argument. Nothing is run or changed here.
 */
import { parseArgs, type ParseArgsOptionsConfig } from "node:util";
import { type Duration, millisecondsOf, unitRemedy } from "../../base/duration.ts";
import { MaceKenError } from "../../base/error.ts";
import { hintForUnknown } from "../../base/removed-names.ts";
import { withoutLineEnd } from "../../node/running/line-ends.ts";
import { sizeInBytes, type Size, sizeRemedy } from "../../service/size.ts";
import type { CommandInput, CommandSpec, OptionSpec } from "./command.ts";

export function parseCommand(spec: CommandSpec, args: readonly string[]): CommandInput {
  const options: ParseArgsOptionsConfig = {};
  // All options are read as lists, so that an option given twice by mistake is noticed.
  for (const [name, { type }] of Object.entries(spec.options))
    options[name] = { type: type === "boolean" ? type : "string", multiple: true };
  // The parser is not strict, so that the error messages can be our own.
  const { tokens } = parseArgs({
    args: withValues(spec, withWholeTimes(args)),
    options,
    allowPositionals: true,
    strict: false,
    tokens: true,
  });
  const given = new Map<string, string[]>();
  const flags: Record<string, boolean> = {};
  const positionals: string[] = [];
  for (const token of tokens) {
    if (token.kind === "positional") positionals.push(token.value);
    else if (token.kind === "option") takeOption(spec, token, given, flags);
  }
  const lists: Record<string, readonly string[]> = {};
  const values: Record<string, string | undefined> = {};
  const numbers: Record<string, number | undefined> = {};
  for (const [name, option] of Object.entries(spec.options)) {
    const list = given.get(name) ?? [];
    if (option.required === true && list.length === 0)
      throw usage(spec, `--${name} ${option.value ?? ""} is missing`.replace("  ", " "));
    if (option.multiple === true) lists[name] = option.isList === true ? list.flatMap(itemsIn) : list;
    else values[name] = list[0];
    if (option.type === "number" && list[0] !== undefined) numbers[name] = numberOf(spec, `--${name}`, list[0], option);
  }
  return { arguments: takePositionals(spec, positionals, lists), values, numbers, lists, flags };
}

/** A script that was saved on Windows leaves a CR on the last word of each line, or as a word of its own. */
export function cleanArguments(args: readonly string[]): string[] {
  return args
    .filter((text) => text !== "\r")
    .map((text) => {
      const [option = ""] = /^--[\w-]+=/.exec(text) ?? [];
      return option + withoutLineEnd(text.slice(option.length));
    });
}

function itemsIn(text: string): string[] {
  const items = text.split(",").map((item) => item.trim());
  return items.filter((item, i) => item !== "" || i === 0);
}

/** `maceken log` prints a space between the date and the time, which makes two words if it is pasted without quotes. */
function withWholeTimes(args: readonly string[]): readonly string[] {
  const at = args.findIndex((text, i) => /^(?:--at=)?\d{4}-\d\d-\d\d \d\d:[\d:.]+Z$/.test(`${text} ${args[i + 1]}`));
  const isOfAt = at >= 0 && (args[at - 1] === "--at" || args[at]!.startsWith("--at="));
  return isOfAt ? args.toSpliced(at, 2, `${args[at]} ${args[at + 1]}`) : args;
}

/** Completes options whose value may be left out: `--wait` becomes `--wait=60`, unless a number follows. */
function withValues(spec: CommandSpec, args: readonly string[]): string[] {
  return args.map((text, i) => {
    const { otherwise } = (text.startsWith("--") && spec.options[text.slice(2)]) || {};
    return otherwise === undefined || /^\d/.test(args[i + 1] ?? "") ? text : `${text}=${otherwise}`;
  });
}

function takeOption(
  spec: CommandSpec,
  token: { readonly name: string; readonly rawName: string; readonly value: string | undefined },
  given: Map<string, string[]>,
  flags: Record<string, boolean>,
): void {
  const { name, rawName, value } = token;
  const option = Object.hasOwn(spec.options, name) ? spec.options[name]! : undefined;
  if (option === undefined)
    throw usage(
      spec,
      `there is no option ${rawName}${hintForUnknown(`maceken ${spec.name}`, name, Object.keys(spec.options), "--")}`,
    );
  if (option.type === "boolean") {
    if (value !== undefined) throw usage(spec, `${rawName} takes no value`);
    flags[name] = true;
    return;
  }
  // parseArgs takes a following option for the value of this one: `--name --http`.
  if (value === undefined || value === "" || value.startsWith("--"))
    throw usage(spec, `${rawName} needs a value: ${rawName} ${option.value ?? "VALUE"}`);
  assertChoice(spec, rawName, value, option.choices);
  const list = given.getOrInsert(name, []);
  if (list.length > 0 && option.multiple !== true) throw usage(spec, `${rawName} was given twice`);
  list.push(value);
}

function takePositionals(
  spec: CommandSpec,
  positionals: readonly string[],
  lists: Record<string, readonly string[]>,
): Record<string, string | undefined> {
  const taken: Record<string, string | undefined> = {};
  let max = spec.arguments.length;
  spec.arguments.forEach((argument, i) => {
    const value = positionals[i];
    if (value === undefined && argument.optional !== true) throw usage(spec, `${argument.name} is missing`);
    if (argument.multiple === true) {
      lists[argument.name] = positionals.slice(i);
      max = Infinity;
      return;
    }
    if (value !== undefined) assertChoice(spec, argument.name, value, argument.choices);
    taken[argument.name] = value;
  });
  const extra = positionals[max];
  if (extra !== undefined) throw usage(spec, `unexpected argument ${JSON.stringify(extra)}`);
  return taken;
}

function assertChoice(spec: CommandSpec, what: string, value: string, choices: OptionSpec["choices"]): void {
  if (choices === undefined || choices.includes(value)) return;
  throw usage(spec, `${what} must be ${formatChoices(choices)}, not ${JSON.stringify(value)}`);
}

/** `ls, retry or drop`. */
export function formatChoices(choices: readonly string[]): string {
  return choices.join(", ").replace(/, ([^,]*)$/, " or $1");
}

/** Reads digits, which may be grouped as in `1_000`. NaN for other texts, unless `anyNotation` is set and JavaScript reads them. */
export function numberIn(text: string, anyNotation = false): number {
  const digits = text.trim().replace(/(?<=\d)_(?=\d)/g, "");
  return anyNotation || /^\d+$/.test(digits) ? Number(digits) : Number.NaN;
}

export function wholeNumber(
  spec: { readonly name: string },
  what: string,
  text: string,
  { min = 1, max, anyNotation }: Pick<OptionSpec, "min" | "max" | "anyNotation"> = {},
): number {
  const value = numberIn(text, anyNotation);
  if (Number.isSafeInteger(value) && value >= min && value <= (max ?? value)) return value;
  throw usage(spec, `${what} must be a whole number${rangeText(min, max)}, not ${JSON.stringify(text)}`);
}

function rangeText(min: number, max: number | undefined): string {
  return max === undefined ? `, ${min} or more` : ` from ${min} to ${max}`;
}

/** How a text with a unit becomes a number of the option's own unit. */
const unitReaders = {
  ms: (text: string): number => Math.ceil(millisecondsOf(text as Duration)),
  s: (text: string): number => millisecondsOf(text as Duration) / 1000,
  MB: (text: string): number => sizeInBytes(text as Size) / 2 ** 20,
} as const;

function numberOf(spec: CommandSpec, what: string, text: string, option: OptionSpec): number {
  const { unit, min = 1, max } = option;
  if (unit === undefined || !Number.isNaN(numberIn(text, option.anyNotation)))
    return wholeNumber(spec, what, text, option);
  const value = unitReaders[unit](text);
  if ((value > 0 || value === min) && value <= (max ?? Number.MAX_SAFE_INTEGER)) return value;
  const range = rangeText(min, max);
  throw new MaceKenError("MK_USAGE", `${what} must be a whole number${range}, not ${JSON.stringify(text)}`, {
    remedy: `That number is in ${unit}, and another unit may be named. ${unit === "MB" ? sizeRemedy : unitRemedy}`,
  });
}

export function usage(spec: { readonly name: string }, message: string): MaceKenError {
  return new MaceKenError("MK_USAGE", message, { remedy: `See \`maceken ${spec.name} --help\`.` });
}
