/** Derives the flags of `maceken run` from the options of a node, and reads their values back as options. */
import { maxTimerMs } from "../../base/duration.ts";
import { type NodeFlag, nodeOptions } from "../../node/running/node-options.ts";
import type { CommandInput, OptionSpec } from "../command/command.ts";

/** `scale` converts the unit into milliseconds or bytes. */
const units = {
  ms: { scale: 1, value: "TIME", min: 0, max: maxTimerMs },
  s: { scale: 1_000, value: "TIME", min: 0, max: 86_400 },
  MB: { scale: 2 ** 20, value: "SIZE", min: 1, max: 9_999_999 },
} as const;

const flagged = Object.entries(nodeOptions).flatMap(([option, { type, flag }]) =>
  flag === undefined ? [] : [{ option, flag, spec: specOf(type, flag) }],
);

export const nodeFlags: Readonly<Record<string, OptionSpec>> = Object.fromEntries(
  flagged.map(({ flag, spec }) => [flag.name, spec]),
);

function specOf(type: unknown, flag: NodeFlag): OptionSpec {
  if (flag.unit !== undefined) return { type: "number", ...units[flag.unit], ...flag };
  if (type === "a boolean") return { type: "boolean", ...flag };
  if (type === "a number") return { type: "number", ...flag };
  const isChoice = Array.isArray(type) && !type.includes("a string");
  return { type: "string", ...flag, ...(isChoice && { choices: type }) };
}

/** The value of each option that has a flag. The caller reads the flags that may be repeated. */
export function optionsOfFlags({ flags, numbers, values }: CommandInput): Record<string, unknown> {
  const read = ({ name, unit, isNegated }: NodeFlag, { type }: OptionSpec): unknown => {
    if (type === "boolean") return (flags[name] === true) !== (isNegated === true);
    if (type === "string") return values[name];
    return numbers[name] && Math.round(numbers[name] * (unit === undefined ? 1 : units[unit].scale));
  };
  return Object.fromEntries(flagged.map(({ option, flag, spec }) => [option, read(flag, spec)]));
}
