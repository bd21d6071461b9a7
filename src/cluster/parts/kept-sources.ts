/**
 * The text of the program's own modules, as it was when the node started. An operator may copy another version over them.
 * Every later child and spare loads this text, so that only a deployment changes the code. Packages and JSON files are not kept.
 */
import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { textIfReadable } from "../../system/files.ts";
import type { Launch } from "./launch.ts";

/** The text of each module, by its path. */
export type KeptSources = Readonly<Record<string, string>>;

/** A link in the path may be pointed at another release later. */
export function realFile({ file, runtime }: Launch): string {
  const path = resolve(runtime?.cwd ?? "", file);
  return existsSync(path) && realpathSync(path) !== path ? realpathSync(path) : file;
}

/** Reads the program's modules. The result is empty if the files cannot be read. */
export function keepSources({ file, runtime }: Launch): KeptSources {
  try {
    const modules = [...programFiles(realpathSync(resolve(runtime?.cwd ?? "", file)))].filter(isCompilable);
    const entries = modules.map((path) => [path, textIfReadable(path)] as const);
    return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined));
  } catch {
    return {};
  }
}

export function haveChanged(kept: KeptSources): boolean {
  return Object.entries(kept).some(([path, text]) => textIfReadable(path) !== text);
}
