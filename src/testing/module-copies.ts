/**
 * Finds upgrades that would change nothing. In production the new version of a module takes the place of the old one. A
 * test that imports both, as `hall.v1.ts` and `hall.ts`, has two classes `Hall`: the stored objects refer to the old
 * class, so they would keep it, without `upgraded()` and without new methods.
 */
import { posix } from "node:path";
import { splitClassName } from "../base/frame-class.ts";
import { MaceKenError } from "../base/error.ts";
import { formatName } from "../base/service-key.ts";
import { classOfInstance, namesakesOf } from "../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../heap/loading/retired-classes.ts";
import type { AppDefinition } from "../service/app.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { everyService } from "../sim/world/whole-state.ts";

/** Errors: MK_UPGRADE_FAILED when a service would stay with the class of another copy of its module. */
export function requireNewClasses(state: NodeState, app: AppDefinition, node: string): void {
  const made: Record<string, unknown> = Object.fromEntries(state.services);
  const seen = new Set<unknown>();
  for (const [name, service] of everyService(state)) {
    const old = classOfInstance(service);
    if (old === undefined || seen.has(old) || isOfRetiredModule(old)) continue;
    seen.add(old);
    const namesakes = namesakesOf(old);
    if (namesakes.length === 0) continue;
    const now = classMadeBy(app, name, made);
    if (now === undefined || !namesakes.includes(now)) continue;
    const [oldModule, className] = splitClassName(old.compiledName);
    const [newModule] = splitClassName(now.compiledName);
    if (oldModule === newModule) continue;
    const path = posix.relative(posix.dirname(newModule), oldModule);
    throw new MaceKenError(
      "MK_UPGRADE_FAILED",
      `${node} would not be upgraded, because the old module is not listed in \`retired\`: ${formatName(name)} is a ${className} of ${oldModule}, and the new app has another ${className}, of ${newModule}`,
      {
        remedy: `Tell the new app which module it replaces: app({ version: ${app.version}, retired: ["${path.startsWith(".") ? path : `./${path}`}.ts"] }). Or do without the old module, and start with data that the old version has written: startSystem(apps, { from: { ${node}: "DIR" } }).`,
      },
    );
  }
}

/** Undefined if the app has no such service any more, or its constructor works only in a turn. */
function classMadeBy(app: AppDefinition, name: string, made: object): ReturnType<typeof classOfInstance> {
  try {
    const service = app.isKeyed(name) ? app.makeKey(name) : app.factories.get(name)?.(made);
    return typeof service === "object" && service !== null ? classOfInstance(service) : undefined;
  } catch {
    return undefined;
  }
}
