/**
 * The one rule for options: an unknown name or a wrong type is refused at the call, and `undefined` counts as absent. Each function
 * declares its options in a table, and checks their ranges itself. No message shows a value, because it may be a secret.
 */
import { isTemporalDuration } from "./duration.ts";
import { MaceKenError } from "./error.ts";
import type { ErrorCode } from "./error-codes.ts";
import { hintForUnknown } from "./removed-names.ts";

/**
 * The type of an option: the name of a type, a value that stands for itself, a table for nested options, or a list of alternatives. The
 * names are "a string", "a number", "digits", "a boolean", "a function", "an object", "a promise", "a list", "a list of strings", "a duration",
 * "a size" and "anything".
 * @group Supporting types
 */
export type OptionType = string | boolean | null | { readonly [name: string]: OptionType } | readonly OptionType[];

/** A table with a row for each option, so that the compiler asks for the row of a new one. */
export type OptionTypes<Options> = { readonly [Name in keyof Options]-?: OptionType };

type Table = Readonly<Record<string, OptionType>>;

/**
 * Checks the options of your own service or function as MaceKen checks its own. Throws `code` if `options` has a name that is not in `types`,
 * or a value of another type. An option that is undefined counts as absent. `what` names the owner of the options in the message.
 * @example
 * const options = { size: 10, order: "newest" };
 * validateOptions("the queue", options, {
 *   size: "a number",
 *   order: ["oldest", "newest"],
 * });
 */
export function validateOptions(
  what: string,
  options: unknown,
  types: Readonly<Record<string, OptionType>>,
  code: ErrorCode = "MK_USAGE",
): void {
  if (options === undefined || options === null) return;
  if (!isObject(options)) throw new MaceKenError(code, `the options of ${what} must be an object`, remedyOf(types));
  validateMembers(what, "", options, types, code);
}

function validateMembers(what: string, path: string, options: object, types: Table, code: ErrorCode): void {
  for (const name in options) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined) continue;
    if (!Object.hasOwn(types, name)) {
      const known = Object.keys(types).map((each) => path + each);
      const hint = hintForUnknown(what, path + name, known);
      throw new MaceKenError(code, `${what} has no option ${JSON.stringify(path + name)}${hint}`, remedyOf(types));
    }
    const type = matchingType(types[name]!, value);
    if (type === undefined) {
      const message = `\`${path}${name}\` of ${what} must be ${describe(types[name]!)}`;
      throw new MaceKenError(code, message, { remedy: "Correct the option, or leave it out." });
    }
    if (isObject(type)) validateMembers(what, `${path}${name}.`, value as object, type as Table, code);
  }
}

/** Returns the first alternative that the value has, or undefined. */
function matchingType(type: OptionType, value: unknown): OptionType | undefined {
  if (isAlternatives(type)) return type.find((each) => matchingType(each, value) !== undefined);
  const matches = isObject(type) ? isObject(value) : (checks.get(type)?.(value) ?? value === type);
  return matches ? type : undefined;
}

const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const isAlternatives = (type: OptionType): type is readonly OptionType[] => Array.isArray(type);
const isString = (value: unknown): value is string => typeof value === "string";
const isScalar = (value: unknown): boolean => typeof value === "number" || isString(value);

const checks = new Map<OptionType, (value: unknown) => boolean>([
  ["a string", isString],
  ["a number", (value) => typeof value === "number"],
  ["digits", (value) => isString(value) && /^\s*\d+\s*$/.test(value)],
  ["a boolean", (value) => typeof value === "boolean"],
  ["a function", (value) => typeof value === "function"],
  ["an object", isObject],
  ["a promise", (value) => typeof Object(value).then === "function"],
  ["a list", Array.isArray],
  ["a list of strings", (value) => Array.isArray(value) && value.every(isString)],
  ["a duration", (value) => isScalar(value) || isTemporalDuration(value)],
  ["a size", isScalar],
  ["anything", () => true],
]);

function describe(type: OptionType): string {
  if (isAlternatives(type)) return type.map(describe).join(" or ");
  if (isObject(type)) return `an object with \`${Object.keys(type).join("`, `")}\``;
  if (type === "a boolean") return "true or false";
  return checks.has(type) ? String(type) : JSON.stringify(type);
}

function remedyOf(types: Table): { remedy: string } {
  const names = Object.keys(types).join(", ");
  return { remedy: names === "" ? "It takes no options." : `The options are: ${names}.` };
}
