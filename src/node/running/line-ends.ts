/** Removes the line end that a script or a file of settings from Windows leaves on a value. */
import { existsSync, realpathSync, symlinkSync } from "node:fs";
import { basename } from "node:path";
import { MaceKenError } from "../../base/error.ts";

/**
 * Earlier releases created nodes under a path with its line end. A link leads the clean path to such a node, which may be running.
 * Errors: MK_USAGE if the clean path has something else.
 */
export function withoutLineEnd(text: string): string {
  const clean = text.replace(/[\r\n]+$/, "");
  if (clean === text || !existsSync(text)) return clean;
  try {
    if (!existsSync(clean) || realpathSync(clean) !== realpathSync(text)) symlinkSync(basename(text), clean);
    return clean;
  } catch (cause) {
    const message = `the name of ${JSON.stringify(text)} ends with a line end, and ${JSON.stringify(clean)} cannot become a link to it`;
    const remedy = "Stop the node that uses it, and give it a name without the line end.";
    throw new MaceKenError("MK_USAGE", message, { remedy, cause });
  }
}

/** The same for each option that is a text. */
export function withoutLineEnds<T extends object>(options: T): T {
  const texts = Object.entries(options).filter(([, value]) => typeof value === "string" && /[\r\n]$/.test(value));
  const cleaned = texts.map(([name, value]) => [name, withoutLineEnd(value)]);
  return cleaned.length === 0 ? options : { ...options, ...Object.fromEntries(cleaned) };
}
