/** Removes the line end that a script or a file of settings from Windows leaves on a value. */
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";

/** Earlier releases created nodes under a path with its line end. Errors: MK_USAGE if that path exists. */
export function withoutLineEnd(text: string): string {
  const clean = text.replace(/[\r\n]+$/, "");
  if (clean === text || !existsSync(text)) return clean;
  throw new MaceKenError(
    "MK_USAGE",
    `the name of ${JSON.stringify(text)} ends with a line end, which is left out of every path`,
    {
      remedy: `Stop the node that uses it, and rename it to ${JSON.stringify(clean)}. In bash: mv $'${JSON.stringify(text).slice(1, -1)}' '${clean}'`,
    },
  );
}

/** The same for each option that is a text. */
export function withoutLineEnds<T extends object>(options: T): T {
  const texts = Object.entries(options).filter(([, value]) => typeof value === "string" && /[\r\n]$/.test(value));
  const cleaned = texts.map(([name, value]) => [name, withoutLineEnd(value)]);
  return cleaned.length === 0 ? options : { ...options, ...Object.fromEntries(cleaned) };
}
