/**
 * Finds out how much memory the engine allows for long-lived objects. The engine reports only one limit, which includes
 * its young generation. That has 96 MiB, so it may be most of a small heap.
 */
const mebibyte = 1024 * 1024;
/** The young generation has three spaces of the size that `--max-semi-space-size` sets. */
const youngSpaces = 3;
const usualYoungBytes = 96 * mebibyte;
/** The size that suits small heaps. */
const smallSemiSpaceMebibytes = 16;

/** The facts about the start of the process that decide the size of its heap. */
export interface EngineStart {
  /** `heap_size_limit` of `v8.getHeapStatistics()`. */
  readonly limitBytes: number;
  /** The words of NODE_OPTIONS, followed by Node's own arguments. */
  readonly flags: readonly string[];
  /** The memory of the container, or else of the machine. */
  machineBytes(): number;
  /** `resourceLimits.maxOldGenerationSizeMb` in a worker thread. */
  workerMebibytes(): number | undefined;
}

export function oldGenerationBytes(start: EngineStart = thisStart()): number {
  // Where the engine divides the memory itself, the young generation gets less than an eighth.
  return givenOldBytes(start) ?? start.limitBytes - Math.min(usualYoungBytes, start.limitBytes / 8);
}

/** Like `oldGenerationBytes`, but where the size has to be guessed, the guess is never too small. */
export function maxOldGenerationBytes(start: EngineStart = thisStart()): number {
  const { limitBytes } = start;
  // The young generation has its usual size beside an old one of 2 GiB, and 3/256 of the old one at least.
  const isLarge = limitBytes >= 2048 * mebibyte + usualYoungBytes;
  return givenOldBytes(start) ?? limitBytes - (isLarge ? usualYoungBytes : (limitBytes * 3) / 259);
}

/** Undefined if no flag decides the size. */
function givenOldBytes(start: EngineStart): number | undefined {
  const { limitBytes, flags } = start;
  const semiSpace = flagValue(flags, "max-semi-space-size");
  const givenYoungBytes = semiSpace && youngSpaces * 2 ** Math.ceil(Math.log2(semiSpace)) * mebibyte;
  // A program may change NODE_OPTIONS after its start, so a value counts only if it explains the engine's limit.
  const explainsLimit = (bytes: number): boolean =>
    bytes < limitBytes && limitBytes - bytes <= (givenYoungBytes ?? usualYoungBytes) + mebibyte;

  const percentage = flagValue(flags, "max-old-space-size-percentage");
  const ofMachine = percentage && (start.machineBytes() * percentage) / 100;
  if (ofMachine !== undefined && explainsLimit(ofMachine)) return ofMachine;
  const given = flagValue(flags, "max-old-space-size") ?? start.workerMebibytes();
  if (given !== undefined && explainsLimit(given * mebibyte)) return given * mebibyte;
  return givenYoungBytes !== undefined && givenYoungBytes < limitBytes ? limitBytes - givenYoungBytes : undefined;
}

/**
 * Returns a warning if the young generation is too large for this heap. The engine reserves room in the heap for all young
 * objects, and without that room nearly every garbage collection is a full one. With Node 24 and a heap of 128 MiB, that made
 * `npm run bench -- sleep` 2.5 times slower. A running process cannot change the size.
 */
export function youngGenerationWarning(start: EngineStart = thisStart()): string | undefined {
  const oldBytes = oldGenerationBytes(start);
  const semiSpaceBytes = (start.limitBytes - oldBytes) / youngSpaces;
  if (semiSpaceBytes <= Math.max(oldBytes / 4, smallSemiSpaceMebibytes * mebibyte)) return undefined;
  return `a heap of ${Math.round(oldBytes / mebibyte)} MiB is too small for Node's young generation, so garbage collection may take most of the time; give Node the option --max-semi-space-size=${smallSemiSpaceMebibytes}`;
}

/** The last positive value of a flag. The engine reads `_` as `-`, and accepts one dash at the beginning. */
function flagValue(flags: readonly string[], name: string): number | undefined {
  let value: number | undefined;
  for (const [at, flag] of flags.entries()) {
    const [given, text = flags[at + 1]] = flag.replaceAll('"', "").split("=");
    if (given!.replaceAll("_", "-").replace(/^--?/, "") === name) value = Number(text) > 0 ? Number(text) : undefined;
  }
  return value;
}

export function machineBytes(): number {
  return Math.min(process.constrainedMemory() || Infinity, process.getBuiltinModule("node:os").totalmem());
}

function thisStart(): EngineStart {
  return {
    limitBytes: process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit,
    flags: [...(process.env["NODE_OPTIONS"] ?? "").split(/\s+/), ...process.execArgv],
    machineBytes,
    workerMebibytes: () => process.getBuiltinModule("node:worker_threads").resourceLimits.maxOldGenerationSizeMb,
  };
}
