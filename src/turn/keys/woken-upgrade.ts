/** Does for one waking key what a start does for the awake ones: new fields, frames in changed code, and `upgraded(from)`. */
import { isSuspended } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import { isFrameClass } from "../../base/frame-class.ts";
import { formatName } from "../../base/service-key.ts";
import { StandInRecord } from "../../heap/classes/class-registry.ts";
import type { StoredGroup } from "../../heap/loading/group-reader.ts";
import { methodOf } from "../../service/service-class.ts";
import { applyFates, fateOf, type FrameFate } from "../failures/outdated-frames.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { callHook } from "../running/call-handler.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import type { NodeState } from "../state/node-state.ts";
import type { WakingPorts } from "./waking.ts";

/** Whether waking would change the key, so that a copy of it must not answer. */
export function needsUpgrade(state: NodeState, ports: WakingPorts, sleeper: Sleeper, group: StoredGroup): boolean {
  if (sleeper.version < ports.appVersion && methodOf(group.roots[0]!, "upgraded") !== undefined) return true;
  if (group.shapes.some(({ record }) => record instanceof StandInRecord)) return true;
  return ports.sleepers.groups.findOutdated(group, state.constructed) !== undefined;
}

/** `complete` makes the volatile fields, when the objects have their new stored ones. */
export function upgradeWoken(
  turn: ActiveTurn,
  ports: WakingPorts,
  sleeper: Sleeper,
  group: StoredGroup,
  complete: () => void,
): void {
  if (!needsUpgrade(turn.state, ports, sleeper, group)) return complete();
  const service = group.roots[0]!;
  ports.enter(service);
  applyFates(fatesOf(sleeper, group));
  ports.sleepers.groups.findOutdated(group, turn.state.constructed)?.bringUpToDate();
  complete();
  if (sleeper.version < ports.appVersion) callHook(service, "upgraded", sleeper.version);
}

function fatesOf({ name }: Sleeper, { objects, shapes }: StoredGroup): Map<object, FrameFate> {
  const fates = new Map<object, FrameFate>();
  for (const [at, { record }] of shapes.entries()) {
    if (!(record instanceof StandInRecord)) continue;
    const object = objects[at]!;
    const isFrame = isFrameClass(record.compiledName);
    if (isFrame && !isSuspended(object)) continue;
    const fate = isFrame ? fateOf(object) : undefined;
    if (fate === undefined || !("move" in fate))
      throw new MaceKenError("MK_CLASS_MISSING", `the sleeping key ${formatName(name)} needs ${record.compiledName}`);
    fates.set(object, fate);
  }
  return fates;
}
