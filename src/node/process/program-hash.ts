/** Identifies the code of a program, so that a start can tell a deployment from a restart. */
import { createRequire } from "node:module";
import { contentHash } from "../../base/hash.ts";
import type { AppDefinition } from "../../service/app.ts";
import { textIfReadable } from "../../system/files.ts";
import type { TurnPorts } from "../../turn/contract/turn-ports.ts";

type ProgramHashes = Pick<TurnPorts, "programHash" | "helpersHash">;

/**
 * Covers the modules that were loaded when the app was made, the versions of their packages, and all JSON modules. Only lists need that.
 * `programHash` must remain what earlier releases have stored, or the update of a node would look like a deployment.
 */
export function hashesOfProgram({ madeAt, kinds }: AppDefinition): ProgramHashes {
  if (kinds.lists.size === 0) return {};
  // This cache also has the JSON that was loaded with `import`.
  const { cache = {} } = createRequire(import.meta.url);
  const files = Object.keys(cache).filter((file) => file.endsWith(".json"));
  const ofOwnFiles = files.filter((file) => !file.includes("node_modules")).map(hashOfFile);
  // The compiler loads such manifests only if its cache lacks a module.
  const data = files.filter((file) => !/node_modules.*[\\/]package\.json$/.test(file));
  const ofValues = data.map((file) => hashOfValue(file, cache[file]?.exports));
  return {
    programHash: contentHash([madeAt.codeHash, ...ofOwnFiles.sort()].join()).slice(0, 16),
    helpersHash: contentHash([madeAt.helpersHash, ...ofValues.sort()].join()).slice(0, 16),
  };
}

/** A deployment may have replaced the file since it was loaded, for example while a spare process waited. */
function hashOfValue(file: string, value: unknown): string {
  try {
    return contentHash(JSON.stringify(value));
  } catch {
    // The program has added something that JSON cannot express.
    return hashOfFile(file);
  }
}

function hashOfFile(file: string): string {
  const text = textIfReadable(file);
  // The file may have gone since it was loaded.
  return text === undefined ? "" : contentHash(text);
}
