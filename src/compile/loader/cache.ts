/**
 * Keeps compiled modules on disk, each beside the source that it was made from. An entry counts only if that source is
 * exactly the text at hand: comparing is faster than any hash. So a copy of the cache is valid in another directory,
 * with other file times, and under another version of Node.
 *
 * It is safe to kill the process (SIGKILL) and to share the cache between processes: an entry is written under a
 * temporary name and renamed into place, and its lengths and checksum are checked when it is read. An entry that is
 * incomplete or damaged counts as absent. If the directory cannot be used or written, that is no error. If there are
 * more than `maxEntries`, the first write of a process removes the oldest ones.
 */
import {
  closeSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { attempt } from "../../base/error.ts";
import { checksum } from "../text/checksum.ts";

export interface CacheEntry {
  readonly format: "module" | "commonjs";
  readonly code: string;
  /** The other files that the compiler has asked for, by their paths from the module, each with a hash of its text. */
  readonly typeFiles?: Readonly<Record<string, string>> | undefined;
}

const magic = "maceken-compiled-3";
const maxEntries = 50_000;
/**
 * The limit for the V8 code caches of code-cache.ts, which take about a megabyte for each version of MaceKen and of
 * Node.
 */
const maxCodeCaches = 16;
const staleTemporaryMs = 3_600_000;

export class CompileCache {
  readonly #directory: string | undefined;
  #hasWritten = false;
  #isReadOnly = false;

  /** Without a directory, the cache keeps nothing. */
  constructor(directory: string | undefined) {
    this.#directory = directory;
    this.#isReadOnly = directory === undefined;
  }

  /** Returns the entry if it is intact and was compiled from `source`. `key` is a file name. */
  read(key: string, source: string): CacheEntry | undefined {
    const bytes = this.readBytes(key);
    if (bytes === undefined) return undefined;
    const start = bytes.indexOf(10) + 1;
    if (start === 0 || start > 200 || start % 4 !== 0) return undefined;
    const [name, format, sourceBytes, codeBytes, filesBytes, sum] = bytes.toString("latin1", 0, start - 1).split(" ");
    if (name !== magic || (format !== "module" && format !== "commonjs")) return undefined;
    const middle = start + Number(sourceBytes);
    const end = middle + Number(codeBytes);
    if (bytes.length !== end + Number(filesBytes) || Number(sum) !== checksum(bytes, start)) return undefined;
    if (bytes.toString("utf8", start, middle) !== source) return undefined;
    const typeFiles = end === bytes.length ? undefined : JSON.parse(bytes.toString("utf8", end));
    // Most files of a large program need no barrier. Their code is the source.
    return { format, code: middle === end ? source : bytes.toString("utf8", middle, end), typeFiles };
  }

  /** `key` is a file name. Returns false if nothing could be written. */
  write(key: string, source: string, { format, code, typeFiles }: CacheEntry): boolean {
    if (this.#isReadOnly) return false;
    const texts = [source, code === source ? "" : code, JSON.stringify(typeFiles) ?? ""].map((text) =>
      Buffer.from(text),
    );
    const body = Buffer.concat(texts);
    const head = `${magic} ${format} ${texts.map(({ length }) => length).join(" ")} ${checksum(body, 0)}`;
    // The texts begin at a multiple of four bytes, because the checksum reads words.
    const padded = `${head.padEnd(Math.ceil((head.length + 1) / 4) * 4 - 1)}\n`;
    return this.writeBytes(key, () => Buffer.concat([Buffer.from(padded, "latin1"), body]));
  }

  /** Returns the raw file, which the caller must validate. */
  readBytes(key: string): Buffer | undefined {
    return attempt(() => (this.#directory === undefined ? undefined : readFileSync(join(this.#directory, key))));
  }

  /** Calls `make` only if a file can be created. Returns false if nothing could be written. */
  writeBytes(key: string, make: () => Buffer): boolean {
    if (this.#directory === undefined || this.#isReadOnly) return false;
    const temporary = join(this.#directory, `${key}.${process.pid}.${Math.random().toString(36).slice(2)}.tmp`);
    try {
      if (!this.#hasWritten) {
        this.#hasWritten = true;
        makeDirectory(this.#directory, 0o755);
        this.#prune(this.#directory);
      }
      const file = openSync(temporary, "wx");
      try {
        writeFileSync(file, make());
      } finally {
        closeSync(file);
      }
      renameSync(temporary, join(this.#directory, key));
      return true;
    } catch {
      remove(temporary);
      this.#isReadOnly = true;
      return false;
    }
  }

  /** Runs at the first write of a process. Removes temporary files that killed processes left, and entries if there are too many. */
  #prune(directory: string): void {
    const names = readdirSync(directory);
    for (const name of names) {
      if (name.endsWith(".tmp") && Date.now() - modified(join(directory, name)) > staleTemporaryMs)
        remove(join(directory, name));
    }
    const codeCaches = names.filter((name) => name.endsWith(".code"));
    removeOldest(directory, codeCaches, maxCodeCaches);
    removeOldest(directory, names, maxEntries);
  }
}

/** If there are more than `max`, keeps the newest half of that number. */
function removeOldest(directory: string, names: readonly string[], max: number): void {
  if (names.length <= max) return;
  const byAge = names
    .map((name) => ({ path: join(directory, name), at: modified(join(directory, name)) }))
    .sort((a, b) => a.at - b.at);
  for (const { path } of byAge.slice(0, byAge.length - max / 2)) remove(path);
}

/**
 * Creates the directory and its parents. Does not use the `recursive` option of Node's mkdir, which never returns on
 * some file systems (/proc).
 */
function makeDirectory(path: string, mode: number): void {
  if (isDirectory(path)) return;
  if (dirname(path) !== path) makeDirectory(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    // Another process has just created it.
    if (!isDirectory(path)) throw error;
  }
}

function remove(path: string): void {
  // The file may be gone already, or the directory unusable.
  attempt(() => unlinkSync(path));
}

function modified(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/**
 * `$MACEKEN_CACHE`, else node_modules/.cache/maceken of the nearest folder at or above the first of `starts` that has
 * node_modules, or of the next one, else a folder for this user in the system's temporary directory. That last folder is
 * only used if it belongs to this user and nobody else can write to it, because its compiled text is run.
 */
export function cacheDirectory(...starts: readonly string[]): string | undefined {
  const chosen = process.env["MACEKEN_CACHE"]?.replace(/[\r\n]+$/, "");
  if (chosen !== undefined && chosen !== "") return resolve(chosen);
  for (const start of starts) {
    for (let directory = start; ; directory = dirname(directory)) {
      if (isDirectory(join(directory, "node_modules"))) return join(directory, "node_modules", ".cache", "maceken");
      if (dirname(directory) === directory) break;
    }
  }
  const user = process.getuid?.();
  const shared = join(tmpdir(), `maceken-cache-${user ?? "user"}`);
  try {
    makeDirectory(shared, 0o700);
    const found = lstatSync(shared);
    return found.isDirectory() && (user === undefined || (found.uid === user && (found.mode & 0o022) === 0))
      ? shared
      : undefined;
  } catch {
    return undefined;
  }
}

function isDirectory(path: string): boolean {
  return attempt(() => statSync(path).isDirectory()) ?? false;
}
