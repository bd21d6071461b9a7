/** Finds the line of the program that uses something, from the stack. */
import { readFileSync } from "node:fs";
import { basename, parse, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { attempt } from "../../base/error.ts";
import { buildUrl, packageUrl } from "../../base/package-location-node.ts";
import { splitClassName } from "../../base/frame-class.ts";
import { allClasses } from "../../heap/classes/class-registry.ts";

export interface SourceLocation {
  /** The file and the line, such as `shop.ts:12`. */
  readonly name: string;
  readonly file: string;
  readonly line: number;
}

/** This many stack frames are enough to get from a use through MaceKen's own functions to the program. */
const frames = 14;

const withoutScheme = (file: string): string => file.replace(/^file:\/\//, "").replaceAll("\\", "/");
/** MaceKen's own code is in the build folder, or in `src/` according to source maps. */
const ownUrls = [buildUrl, packageUrl("src/")];
/** A stack has URLs and paths, which differ if a folder has a space or an accent in its name. */
const ownFolders = ownUrls.flatMap((url) => [url.href, fileURLToPath(url)]).map(withoutScheme);

/** The services of `maceken/services` count as a program. */
function isOwn(file: string): boolean {
  const path = withoutScheme(file);
  if (path.startsWith("node:") || path === "") return true;
  return ownFolders.some(
    (folder) => path.startsWith(folder) && !/^(?:library\/|bundle\/services)/.test(path.slice(folder.length)),
  );
}

/**
 * The known source locations, by position in the running code. Formatting a stack reads source maps, so it is done once
 * for each position.
 */
const known = new Map<string, SourceLocation | undefined>();

/** The innermost line of the program on the stack. */
export function programLocation(): SourceLocation | undefined {
  const sites = stackAs((_, sites) => sites) as unknown as readonly NodeJS.CallSite[];
  const at = sites.findIndex((site) => !isOwn(site.getFileName() ?? ""));
  if (at < 0) return undefined;
  const key = `${sites[at]!.getFileName()}:${sites[at]!.getPosition()}`;
  if (!known.has(key)) known.set(key, locationIn(framesOf(stackAs(Error.prepareStackTrace))[at]));
  return known.get(key);
}

/** Whether the program has called this function, perhaps through one of the engine, and not MaceKen itself. */
export function isCalledByProgram(called: () => unknown): boolean {
  const sites = stackAs((_, sites) => sites, called) as unknown as readonly NodeJS.CallSite[];
  return !isOwn(sites.find((site) => site.getFileName())?.getFileName() ?? "");
}

function stackAs(format: typeof Error.prepareStackTrace, above?: () => unknown): string {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const trace: { stack?: string } = {};
  Error.prepareStackTrace = format;
  Error.stackTraceLimit = frames;
  try {
    Error.captureStackTrace(trace, above);
    return trace.stack!;
  } finally {
    Error.prepareStackTrace = prepareStackTrace;
    Error.stackTraceLimit = stackTraceLimit;
  }
}

export function framesOf(stack: string): string[] {
  return stack.split("\n").filter((line) => /^\s*at /.test(line));
}

function locationIn(frame = ""): SourceLocation | undefined {
  const [, file, line] = /(?:\(|at )([^()]+):(\d+):\d+\)?$/.exec(frame) ?? [];
  if (file === undefined) return undefined;
  const path = file.startsWith("file:") ? fileURLToPath(file) : file;
  return { name: `${nameOfFile(path)}:${line}`, file: path, line: Number(line) };
}

/** The name has the folders only if several modules of the program are called alike, as `orders/app.ts` and `billing/app.ts`. */
function nameOfFile(path: string): string {
  const { name, base } = parse(path);
  const modules = new Set(allClasses().map(({ compiledName }) => splitClassName(compiledName)[0]));
  const namesakes = [...modules].filter((module) => !module.startsWith("maceken/") && basename(module) === name);
  return namesakes.length > 1 ? withoutScheme(relative(process.cwd(), path)) : base;
}

/** The innermost line of the program in the stack of an error. */
export function locationOfError({ stack = "" }: Error): SourceLocation | undefined {
  for (const frame of framesOf(stack)) {
    const location = locationIn(frame);
    if (location !== undefined && !isOwn(location.file)) return location;
  }
  return undefined;
}

/** Calls a function of the program with an object that ends it at the first use, and returns the line of that use. */
export function locationOfUse(use: (trap: never) => unknown): string | undefined {
  let location: SourceLocation | undefined;
  const stop = (): never => {
    location ??= programLocation();
    throw new Error("the place is found");
  };
  try {
    const result = use(new Proxy({}, { get: stop, set: stop }) as never);
    if (result instanceof Promise) result.catch(() => {});
  } catch (error) {
    // Access to a private field bypasses the proxy and throws, so the error's stack has the line.
    if (error instanceof Error) location ??= locationOfError(error);
  }
  return location?.name;
}

const sources = new Map<string, readonly string[]>();

/** Returns the lines of the file, or none if it cannot be read. */
export function sourceOf({ file }: SourceLocation): readonly string[] {
  return sources.getOrInsertComputed(file, () => attempt(() => readFileSync(file, "utf8").split(/\r?\n/)) ?? []);
}

/** The first line of the location's file, from line `from` on, for which `isIt` is true. */
export function locationInFile(
  location: SourceLocation,
  from: number,
  isIt: (text: string) => boolean,
): string | undefined {
  const at = sourceOf(location).findIndex((text, index) => index + 1 >= from && isIt(text));
  return at < 0 ? undefined : location.name.replace(/\d+$/, String(at + 1));
}

/**
 * Finds the line that declares a volatile field. While the field is initialised again, the stack only shows the first
 * line of its class.
 */
export function locationOfField(name: string): string | undefined {
  const location = programLocation();
  return (
    location &&
    (locationInFile(location, location.line, (text) => text.includes(name) && /\bvolatile\b/.test(text)) ??
      location.name)
  );
}
