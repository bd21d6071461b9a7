/** Loads a module that the user wrote through the compiler. Errors in the module are reported with the line in the user's file. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { buildUrl } from "../../base/package-location-node.ts";
import { installLoader, type LoaderOptions } from "../../compile/loader/loader.ts";
import { missingModule } from "./missing-module.ts";

/** The folder of this package's own code. The loader's errors are thrown there, but their cause is elsewhere. */
const ownFiles = buildUrl.href;

interface ModuleExports {
  readonly default?: unknown;
  /** A compiler sets this when it turns an ES module into CommonJS. */
  readonly __esModule?: unknown;
}

/** Checks that the file exists, before anything else is done, and returns its real path. Errors: MK_FILE_NOT_FOUND. */
export function requireFile(file: string): string {
  const path = resolve(file);
  if (!existsSync(path)) throw new MaceKenError("MK_FILE_NOT_FOUND", `there is no file ${file}`);
  if (!statSync(path).isFile()) throw new MaceKenError("MK_FILE_NOT_FOUND", `${file} is not a file`);
  return realpathSync(path);
}

/** The default export of a module, loaded through the compiler. Errors: MK_FILE_NOT_FOUND, MK_FILE_FAILED, MK_COMPILE_FAILED. */
export async function loadDefault(file: string, options?: LoaderOptions): Promise<unknown> {
  const path = requireFile(file);
  // The loader must be installed before the module is imported.
  installRuntime();
  installLoader(options);
  try {
    const found = ((await import(pathToFileURL(path).href)) as ModuleExports).default as ModuleExports | undefined;
    // For Node, the default export of a CommonJS module is the whole of `exports`.
    return found?.__esModule === true ? found.default : found;
  } catch (error) {
    throw asLoadError(file, path, error);
  }
}

function asLoadError(file: string, path: string, error: unknown): MaceKenError {
  if (error instanceof MaceKenError) return error;
  const failure = error as {
    code?: unknown;
    message?: unknown;
    remedy?: unknown;
    stack?: unknown;
    name?: unknown;
  } | null;
  const message = String(failure?.message ?? error);
  // The compiler is bundled apart, so its errors are of another copy of the class.
  if (failure?.code === "MK_COMPILE_FAILED") {
    return new MaceKenError("MK_COMPILE_FAILED", message.replace(/\n\s*remedy: .*$/s, ""), {
      cause: error,
      ...(typeof failure.remedy === "string" ? { remedy: failure.remedy } : {}),
    });
  }
  const missing = missingModule(failure ?? {});
  if (missing !== undefined)
    return new MaceKenError("MK_FILE_FAILED", missing.message, { cause: error, remedy: missing.remedy });
  const line = lineOf(String(failure?.stack ?? ""));
  const name =
    failure !== null && typeof failure === "object" && typeof failure.name === "string" ? `${failure.name}: ` : "";
  return new MaceKenError(
    "MK_FILE_FAILED",
    `${line ?? relative(process.cwd(), path) ?? file}: ${name}${message.split("\n")[0]}`,
    { cause: error },
  );
}

/** The location of the first stack frame that is in a file of the user and not in the loader, such as `bank.ts:3:7`. */
function lineOf(stack: string): string | undefined {
  for (const frame of stack.split("\n")) {
    const found = /((?:file:\/\/)?\/[^()]+?|\b[A-Za-z]:[\\/][^()]+?):(\d+):(\d+)\)?$/.exec(frame.trim());
    if (
      found === null ||
      !frame.trimStart().startsWith("at ") ||
      frame.includes("node:internal") ||
      frame.includes(ownFiles)
    )
      continue;
    const location = found[1]!;
    const shown = relative(process.cwd(), location.startsWith("file:") ? fileURLToPath(location) : location);
    return `${shown}:${found[2]}:${found[3]}`;
  }
  return undefined;
}
