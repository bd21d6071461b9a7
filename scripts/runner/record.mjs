// The record of the long tier: what each test process has found, for one tree. The tree is the content of all files that git does
// not ignore, committed or not. Another version of Node, other options of Node or other MACEKEN_ variables get a record of their own.
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { pathsFromGit, root } from "./repository.mjs";

export const recordsFolder = join(root, "build/long-tier");
const maxRecords = 10;

/**
 * @typedef {object} Result What one process has found.
 * @property {string[]} units Its files. A shard of a file is written as `FILE 2/8`.
 * @property {boolean} passed
 * @property {number} tests
 * @property {number} skipped
 * @property {number} processor In seconds.
 * @property {number} runStartMs When the command began that started this process.
 * @property {number} startMs
 * @property {number} endMs
 * @property {string} output The path of the file with its output.
 */

export class TreeRecord {
  #paths = [...new Set(pathsFromGit("ls-files", "--cached", "--others", "--exclude-standard"))].sort();
  #tree = hashOf(this.#paths);
  #file;
  /** The folder of this record, which also has the output of the processes. */
  folder;
  /** @type {Result[]} */
  results;

  constructor(nodeOptions) {
    const variables = Object.entries(process.env).filter(([name]) => name.startsWith("MACEKEN_") || name === "CI");
    const conditions = [this.#tree, process.version, process.platform, nodeOptions, variables.sort()];
    this.folder = join(
      recordsFolder,
      createHash("sha256").update(JSON.stringify(conditions)).digest("hex").slice(0, 12),
    );
    this.#file = join(this.folder, "results.jsonl");
    const lines = existsSync(this.#file) ? readFileSync(this.#file, "utf8").split("\n") : [];
    this.results = lines.flatMap(parseResult);
  }

  /** Makes the folder, and removes the oldest records beyond the limit. */
  create() {
    mkdirSync(this.folder, { recursive: true });
    const others = readdirSync(recordsFolder)
      .map((name) => join(recordsFolder, name))
      .filter((path) => path !== this.folder && statSync(path).isDirectory())
      .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs);
    for (const path of others.slice(maxRecords - 1)) rmSync(path, { recursive: true, force: true });
  }

  /** Files that have appeared since the start do not count, because running tests may have written them. */
  hasTreeChanged() {
    return hashOf(this.#paths) !== this.#tree;
  }

  /** @param {Result} result */
  add(result) {
    // The line break comes first, so that a line which was cut short does not spoil the next.
    appendFileSync(this.#file, `\n${JSON.stringify(result)}`);
    this.results.push(result);
  }

  /** Returns the latest result of a file or shard, or undefined if it has not run to its end. */
  latest(unit) {
    return this.results.findLast(({ units }) => units.includes(unit));
  }
}

/** Returns no result for an empty line, or one that was cut short. */
function parseResult(line) {
  try {
    return [JSON.parse(line)];
  } catch {
    return [];
  }
}

function hashOf(paths) {
  const hash = createHash("sha256");
  for (const path of paths) {
    // Git also lists a file that has been removed from the working tree, and a link to a folder.
    if (statSync(join(root, path), { throwIfNoEntry: false })?.isFile() !== true) continue;
    const content = readFileSync(join(root, path));
    hash.update(`${path}\0${content.length}\0`).update(content);
  }
  return hash.digest("hex");
}
