/** Says which keys belong to an erasure that is still under way (keys/life/erasing.ts). Such keys are in the tables, but none of their code may run. */
import { formatName } from "../../base/service-key.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { NodeState } from "./node-state.ts";
import { lastNameOf } from "./service-table.ts";

/** The erased key at or below which this name lies; undefined if there is none. */
export function erasureOf({ erasing }: NodeState, kinds: Kinds, name: string): string | undefined {
  if (erasing === undefined) return undefined;
  if (erasing.has(name)) return name;
  const owner = kinds.ownerOf(name);
  return owner !== undefined && erasing.has(owner) ? owner : undefined;
}

export function isBeingErased(state: NodeState, kinds: Kinds, service: object | undefined): boolean {
  const name = state.erasing && service && lastNameOf(service);
  return name !== undefined && erasureOf(state, kinds, name) !== undefined;
}

/** The erased key whose erasure gets the next batch; undefined if none can go on. */
export function nextErasure({ erasing, sorted }: NodeState): string | undefined {
  for (const root of erasing ?? []) if (sorted?.stalledErasures?.has(root) !== true) return root;
  return undefined;
}

/** Why a key at or below the erased one cannot be made yet. */
export function formatErasure({ sorted }: NodeState, root: string): string {
  const cause = sorted?.stalledErasures?.has(root) === true ? ", and that waits for the repair of a damaged file" : "";
  return `${formatName(root)} is still being erased${cause}`;
}
