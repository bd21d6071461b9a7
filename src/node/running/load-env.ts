/** Loads a `.env` file, however an editor has saved it. */
import { existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { decodeSettings } from "./line-ends.ts";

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
