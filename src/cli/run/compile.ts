/** `maceken compile`: fills the loader's cache, so that the first start is as fast as every other. */
import { accessSync, constants, existsSync, mkdirSync } from "node:fs";
import { relative, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { compileAhead } from "../../compile/loader/ahead-of-time.ts";
import { cacheDirectory } from "../../compile/loader/cache.ts";
import { keepCodeCache } from "../../compile/loader/code-cache-keeper.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import { warmUp } from "./warm-up.ts";

export const command: CommandSpec = {
  name: "compile",
  summary: "compile a program before its first start",
  description:
    "Compiles the files, all that they import, and the packages in use, into the cache that `maceken run` and maceken/register\nread: node_modules/.cache/maceken, or $MACEKEN_CACHE. Run it last when you build an image. The program is not started.\nWarnings name lines that will fail when they run. They change the exit code only with --strict.",
  arguments: [{ name: "PATH", help: "files and folders; default: this folder", optional: true, multiple: true }],
  options: {
    strict: { type: "boolean", help: `exit code ${exitCode.appFailed} if there are warnings` },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken compile dist",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const paths = input.lists["PATH"] ?? [];
  const starts = (paths.length === 0 ? ["."] : paths).map((path) => resolve(path));
  for (const start of starts)
    if (!existsSync(start)) throw new MaceKenError("MK_FILE_NOT_FOUND", `there is no file or folder ${start}`);
  const directory = cacheDirectory(process.cwd());
  if (directory === undefined) throw unusable("there is no folder for the cache");
  try {
    if (!existsSync(directory)) mkdirSync(directory, { recursive: true });
    accessSync(directory, constants.W_OK);
  } catch (error) {
    throw unusable(`the cache cannot be written: ${(error as Error).message}`);
  }
  const { modules, failed, warnings } = compileAhead(starts, directory);
  // A file that was named is certainly part of the program.
  const named = failed.find(({ filename }) => starts.includes(filename));
  if (named !== undefined) throw named.error;
  await warmUp();
  // Label V8's code cache as that of a first start, so that a node which can write it makes a better one at its first
  // restart.
  keepCodeCache("birth");
  const others = failed.map(({ filename }) => relative(process.cwd(), filename));
  if (input.flags["json"] === true) await printJson({ directory, modules, failed: others, warnings });
  else {
    await print(`compiled ${modules} modules into ${relative(process.cwd(), directory) || directory}\n`);
    for (const warning of warnings) await print(`warning: ${warning}\n`);
    if (others.length > 0)
      await print(`not compiled, which matters only if the program loads them: ${listOf(others)}\n`);
  }
  return input.flags["strict"] === true && warnings.length > 0 ? exitCode.appFailed : exitCode.ok;
}

const maxListed = 10;

function listOf(files: readonly string[]): string {
  const more = files.length - maxListed;
  return files.slice(0, maxListed).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

function unusable(message: string): MaceKenError {
  return new MaceKenError("MK_DIRECTORY_UNUSABLE", message, {
    remedy: "Set $MACEKEN_CACHE to a folder that you can write to.",
  });
}
