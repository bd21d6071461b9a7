/** The topics of services for live queries (state/live-reads.ts). lists/rows/live-rows.ts has those of lists. */
import type { ActiveTurn } from "./active-turn.ts";
import { type LiveRead, topics } from "../state/live-reads.ts";

/** Call it before the run, so that a refusal is watched too, such as that of a key which does not exist yet. */
export function subscribeToService({ liveReads, keys }: ActiveTurn, read: LiveRead, name: string): void {
  liveReads.subscribe(read, topics.all);
  liveReads.subscribe(read, keys?.isKeyed(name) === true ? topics.key(name) : topics.named);
  const owner = keys?.kinds.ownerOf(name);
  if (owner !== undefined) liveReads.subscribe(read, topics.below(owner));
}

/** Call it for a turn that commits. */
export function publishServices(turn: ActiveTurn): void {
  const { liveReads } = turn;
  const { isHousekeeping } = turn.code;
  // A start, and an operator's command that lets suspended calls go on, may run code of any service.
  if (turn.sender.kind === "birth" || (isHousekeeping && turn.hasWork)) return liveReads.publish(topics.all);
  const { all, currentKey } = turn.entered;
  for (const { name, mayHaveChanged } of all)
    if (mayHaveChanged && name !== undefined) liveReads.publish(topics.key(name));
  if (currentKey === undefined && !isHousekeeping) liveReads.publish(topics.named);
}
