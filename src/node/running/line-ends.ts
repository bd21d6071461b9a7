/** Removes the line end that a script or a file of settings leaves on a value, such as the CR of a file that was saved on Windows. */
import { existsSync } from "node:fs";

/** A path that exists with its line end keeps it: a node that was first started from such a script has its data there. */
export function withoutLineEnd(text: string): string {
  const clean = text.replace(/[\r\n]+$/, "");
  return clean === text || existsSync(text) ? text : clean;
}

/** The same for each option that is a text. */
export function withoutLineEnds<T extends object>(options: T): T {
  const cleaned = Object.entries(options).flatMap(([name, value]) =>
    typeof value === "string" && withoutLineEnd(value) !== value ? [[name, withoutLineEnd(value)]] : [],
  );
  return cleaned.length === 0 ? options : { ...options, ...Object.fromEntries(cleaned) };
}
