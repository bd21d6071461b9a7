/**
 * Loads the file of a world (a model for the simulator and the checker) in the same way as an app, or the apps from
 * which a model is generated.
 */
import type { DeploymentPlan } from "../../check/verdict/deployment-plan.ts";
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";
import type { Deployment } from "../../check/world/deployed-world.ts";
import { WorldDefinition } from "../../sim/world/world-definition.ts";
import { isOfAnotherCopy } from "../../base/other-copy.ts";
import { AppDefinition } from "../../service/app.ts";
import { loadApp, loadDefault, type NamedApp, namedApps } from "./load-app.ts";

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

/** Loads the earlier release of the world in `file`, or of these apps. Errors: MK_USAGE, MK_FILE_FAILED. */
export async function loadDeployment(
  plan: DeploymentPlan | undefined,
  file: string,
  present: WorldDefinition | readonly LoadedApp[],
): Promise<Deployment | undefined> {
  if (plan === undefined) return undefined;
  const { deploymentOfApps, deploymentOfWorld } = await import("../../check/deploy/load-release.ts");
  return present instanceof WorldDefinition
    ? deploymentOfWorld(plan, file, present, loadDefault)
    : deploymentOfApps(plan, present, loadDefault);
}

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
