/** Identifies the code of a program, so that a start can tell a deployment from a restart. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { contentHash } from "../../base/hash.ts";
import type { AppDefinition } from "../../service/app.ts";

/** Covers the modules that were loaded when the app was made, and the program's own JSON modules. Undefined if nothing needs it. */
export function hashOfProgram({ madeAt, kinds }: AppDefinition): string | undefined {
  if (kinds.lists.size === 0) return undefined;
  // This cache also has the JSON that was loaded with `import`.
  const files = Object.keys(createRequire(import.meta.url).cache ?? {});
  const ofJson = files.filter((file) => file.endsWith(".json") && !file.includes("node_modules")).map(hashOfFile);
  return contentHash([madeAt.codeHash, ...ofJson.sort()].join()).slice(0, 16);
}

function hashOfFile(file: string): string {
  try {
    return contentHash(readFileSync(file, "utf8"));
  } catch {
    // The file has gone since it was loaded.
    return "";
  }
}
