/** Reads the files that declare imported types. A compiled module depends on them, so caches and bundlers have to know them. */
import { readFileSync } from "node:fs";
import { attempt } from "../../base/error.ts";

/** Returns undefined if there is no such file. */
export type ReadFile = (path: string) => string | undefined;

export function textOfFile(path: string): string | undefined {
  return attempt(() => readFileSync(path, "utf8"));
}

/** Reports each file that it has read, so that a bundler can watch it. */
export function watchedFiles(watch: (path: string) => void): ReadFile {
  return (path) => {
    const text = textOfFile(path);
    if (text !== undefined) watch(path);
    return text;
  };
}
