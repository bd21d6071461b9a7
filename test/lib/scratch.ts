/** Temporary directories that a test need not remove. */
import { removeDirectory, temporaryDirectory } from "./consumer-project.ts";

const directories: string[] = [];

/** Makes an empty directory. It is removed when the process exits, so after every hook that stops a node in it. */
export function scratchDirectory(name: string): string {
  if (directories.length === 0) process.once("exit", () => directories.forEach(removeDirectory));
  const directory = temporaryDirectory(name);
  directories.push(directory);
  return directory;
}
