/**
 * Loads the module that has all of a node's start (`start-….js`) with V8's code cache, so that a restart need not parse
 * and compile it again. Only a script can have a cache that we write after its functions have run. So the module's text is run as a script, with the
 * same lines and columns, and Node gets a small stand-in under the module's name, which exports what the script
 * returns. Later imports of the module get that same copy.
 *
 * The cache is one more file among the compiled modules (cache.ts), and is trusted as they are. V8 does not notice damage in it, so it
 * begins with a checksum, which also covers the script. Whatever is missing, damaged or refused only makes the start slower.
 *
 * This file runs before the module, so it must import nothing of it, and nothing that an old Node lacks (cli/maceken.ts).
 */
import { cacheDirectory, CompileCache } from "./cache.ts";
import { type CodeCacheKeeper, codeCacheKeeper, type StartKind } from "./code-cache-keeper.ts";

/** `start-script.json`, written by scripts/start-script.mjs. */
interface StartScript {
  readonly file: string;
  /** The CRC-32 of the file. */
  readonly sum: number;
  /** Written over the file's bytes, these make it a script whose value is a function. */
  readonly edits: readonly (readonly [at: number, text: string])[];
  readonly standIn: string;
}

interface CommonJsModule {
  _compile(source: string, filename: string, format: "module"): void;
}

/** The stand-in calls the function of this name. */
const startScript = Symbol.for("maceken.startScript");
/**
 * The size of an entry's header, with the checksum and the kind of start. V8 would copy data that do not begin at a
 * multiple of eight.
 */
const headBytes = 8;
const kinds: readonly StartKind[] = ["birth", "recovery"];

/** Does nothing if the module is loaded already, in a build without it, or in another runtime than Node. */
export function loadWithCodeCache(): void {
  if ("bun" in process.versions || "deno" in process.versions) return;
  const { readFileSync } = process.getBuiltinModule("node:fs");
  const { crc32 } = process.getBuiltinModule("node:zlib");
  let described: StartScript;
  let url: URL;
  let bytes: Buffer;
  try {
    described = JSON.parse(readFileSync(new URL("start-script.json", import.meta.url), "utf8")) as StartScript;
    url = new URL(described.file, import.meta.url);
    bytes = readFileSync(url);
  } catch {
    return;
  }
  // The package has been patched, so the edits would not fit.
  if (crc32(bytes) !== described.sum) return;
  for (const [at, text] of described.edits) bytes.write(text, at, "latin1");

  const filename = process.getBuiltinModule("node:url").fileURLToPath(url);
  const Module = process.getBuiltinModule("node:module");
  const module = new Module(filename) as unknown as CommonJsModule;
  const globals = globalThis as { [startScript]?: () => unknown };
  let hasRun = false;
  globals[startScript] = () => {
    hasRun = true;
    return runScript(bytes.toString("latin1"), url.href, described.sum);
  };
  try {
    // This is how `require` loads an ES module that a tool has compiled.
    module._compile(described.standIn, filename, "module");
  } catch (error) {
    // Another tool may have replaced `_compile` with one that knows only CommonJS.
    if (hasRun) throw error;
  }
  delete globals[startScript];
}

function runScript(source: string, filename: string, sum: number): unknown {
  const { Script } = process.getBuiltinModule("node:vm");
  const { crc32 } = process.getBuiltinModule("node:zlib");
  const { dirname } = process.getBuiltinModule("node:path");
  const cache = new CompileCache(cacheDirectory(process.cwd(), dirname(process.argv[1] ?? "")));
  // The tag stands for V8's version, its flags and the processor.
  const engine = `${process.version}-${process.getBuiltinModule("node:v8").cachedDataVersionTag().toString(16)}`;
  // Cached code keeps the file name with which it was compiled, and shows it in stacks.
  const key = `${sum.toString(16)}-${crc32(filename).toString(16)}-${engine}.code`;
  const sumOf = (entry: Buffer): number => crc32(entry.subarray(4), sum);

  const found = cache.readBytes(key);
  const isWhole = found !== undefined && found.length > headBytes && found.readUInt32LE(0) === sumOf(found);
  const script = new Script(source, { filename, ...(isWhole && { cachedData: found.subarray(headBytes) }) });
  let kept = isWhole && script.cachedDataRejected !== true ? found.readUInt32LE(4) : -1;
  const keep: CodeCacheKeeper = (kind) => {
    if (kinds.indexOf(kind) <= kept) return;
    kept = kinds.indexOf(kind);
    cache.writeBytes(key, () => {
      const entry = Buffer.concat([Buffer.alloc(headBytes), script.createCachedData()]);
      entry.writeUInt32LE(kept, 4);
      entry.writeUInt32LE(sumOf(entry), 0);
      return entry;
    });
  };
  Object.defineProperty(globalThis, codeCacheKeeper, { value: keep });
  return script.runInThisContext();
}
