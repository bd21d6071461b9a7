/** Loads the modules that an app lists as `retired`, through the compiler, before its data are read. */
import { existsSync, realpathSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { classPathOf } from "../../compile/text/class-path.ts";
import { retiredFiles, retiredMark } from "../../compile/text/module-format.ts";
import { retireClasses } from "../../heap/loading/retired-classes.ts";
import type { AppDefinition } from "../../service/app.ts";

/** Errors: MK_APP_INVALID for a module that cannot be loaded. */
export async function loadRetired({ retired, file }: AppDefinition): Promise<void> {
  for (const name of retired) {
    const url = new URL(name, file.startsWith("file:") ? file : pathToFileURL(file));
    try {
      if (existsSync(url)) retiredFiles.add(realpathSync(url));
      await import(url.href + retiredMark);
    } catch (error) {
      throw new MaceKenError("MK_APP_INVALID", `the retired module ${name} cannot be loaded: ${messageOf(error)}`, {
        cause: error,
        remedy: "List modules in `retired`, with paths relative to the file that calls app().",
      });
    }
    retireClasses(classPathOf(fileURLToPath(url)));
  }
}
