/** Loads a `.env` file, however an editor has saved it. */
import { existsSync, readFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { MaceKenError } from "../../base/error.ts";

/**
 * Adds the settings of a `.env` file to `process.env`, if the file exists. Variables that are set already stay. Unlike `process.loadEnvFile`,
 * it loses no setting to a byte order mark, and reads UTF-16 that has such a mark. Throws MK_USAGE for a setting that is neither that nor UTF-8.
 * @example
 * loadEnv();
 * const holdFor = duration(process.env["HOLD_FOR"] ?? "15 min");
 */
export function loadEnv(path = ".env"): void {
  if (!existsSync(path)) return;
  // Node takes an indented comment after another comment for a name, and joins a mark or an unusual space to the next name.
  const text = legacyHookDecode(readFileSync(path)).replace(/^\ufeff+|^[^\S\r\n]+(?=#|$)/gm, "");
  const settings = Object.entries(parseEnv(text));
  if (text.includes("\0") || settings.join().includes("\ufffd"))
    throw new MaceKenError("MK_USAGE", `${path} is not saved as UTF-8`, { remedy: "Save it as UTF-8." });
  for (const [name, value] of settings) process.env[name] ??= value;
}
