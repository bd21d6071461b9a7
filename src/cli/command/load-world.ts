/**
 * Loads the file of a world (a model for the simulator and the checker) in the same way as an app, or the apps from
 * which a model is generated.
 */
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";
import type { Deployment } from "../../check/deploy/deployment.ts";
import { loadDefault } from "../../node/running/load-default.ts";
import { WorldDefinition } from "../../sim/world/world-definition.ts";
import { isOfAnotherCopy } from "../../base/other-copy.ts";
import { AppDefinition } from "../../service/app.ts";
import { loadApp, type NamedApp, namedApps } from "./load-app.ts";

const remedy = "Export the world as the module's default: export default world({ nodes, clients, properties }).";

/** Errors: MK_FILE_NOT_FOUND, MK_FILE_FAILED, MK_COMPILE_FAILED, MK_WORLD_INVALID. */
export async function loadWorld(file: string): Promise<WorldDefinition> {
  const found = await loadDefault(file);
  if (found instanceof WorldDefinition) return found;
  if (found === undefined) throw new MaceKenError("MK_WORLD_INVALID", `${file} has no default export`, { remedy });
  if (isOfAnotherCopy(found, WorldDefinition)) {
    throw new MaceKenError("MK_WORLD_INVALID", `${file} uses another copy of maceken than this command`, {
      remedy: "Run the copy that the world imports: npx maceken, in its folder.",
    });
  }
  throw new MaceKenError("MK_WORLD_INVALID", `the default export of ${file} is not a world`, { remedy });
}

/** Loads the code for deployments, and then the earlier release. */
export const loadDeployment: typeof Deployment.load = async (...args) =>
  (await import("../../check/deploy/deployment.ts")).Deployment.load(...args);

export interface LoadedApp extends NamedApp {
  readonly app: AppDefinition;
}

/**
 * The apps that arguments of the form APP or NAME=APP name; undefined for a single file that exports no app, and so should
 * export a world. Errors: those of `loadApp`, MK_USAGE.
 */
export async function loadApps(
  command: { readonly name: string },
  texts: readonly string[],
): Promise<LoadedApp[] | undefined> {
  const [only = ""] = texts;
  if (texts.length === 1 && existsSync(only)) {
    const found = await loadDefault(only);
    if (!(found instanceof AppDefinition || isOfAnotherCopy(found, AppDefinition))) return undefined;
  }
  const apps: LoadedApp[] = [];
  for (const named of namedApps(command, texts)) apps.push({ ...named, app: await loadApp(named.path) });
  return apps;
}
