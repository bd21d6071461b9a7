/** Reads scripts and files of settings that were saved on Windows: decodes UTF-16, and removes the line end that they leave on a value. */
import { existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";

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

/** Decodes a file of settings in UTF-8, or in UTF-16 as PowerShell and Notepad write it, in which every other byte is zero. */
export function decodeSettings(bytes: Buffer): string {
  if (bytes.length % 2 === 1 || !bytes.includes(0)) return bytes.toString();
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  return (isBigEndian ? bytes.swap16() : bytes).toString("utf16le");
}

/**
 * Adds the settings of a `.env` file to `process.env`, if the file exists. Variables that are set already stay. Unlike `process.loadEnvFile`,
 * it loses no setting to a byte order mark, and reads UTF-16 too.
 * @example
 * loadEnv();
 * const holdFor = duration(process.env["HOLD_FOR"] ?? "15 min");
 */
export function loadEnv(path = ".env"): void {
  if (!existsSync(path)) return;
  // Node takes an indented comment after another comment for a name, and joins a mark or an unusual space to the next name.
  const text = decodeSettings(readFileSync(path)).replace(/^\ufeff+|^[^\S\r\n]+(?=#|$)/gm, "");
  for (const [name, value] of Object.entries(parseEnv(text))) process.env[name] ??= value;
}
