/**
 * Inputs that wait for a large erasure or for the rebuild of a list (turn/running/needs.ts). In a search, such an input has no turn,
 * so its event is not enabled. As in the kernel (kernel/waiting/retry-lanes.ts), a waiting message holds up only the later messages of its
 * sender to the same service, and a peer's message first leaves its channel.
 */
import { splitHandler } from "../../base/service-key.ts";
import { keptFor } from "../../turn/work/set-aside.ts";
import { incompleteParts } from "../../lists/rows/global-rows.ts";
import { handlerOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { NodeMoment } from "./node-moment.ts";

/** Whether any input can be postponed in this state. In most worlds that never happens. */
export function mayPostpone(state: NodeState): boolean {
  if (state.erasing !== undefined) return true;
  for (const list of state.lists?.values() ?? [])
    if ((list.rebuild ?? list.comparison) !== undefined || incompleteParts(state, list).length > 0) return true;
  return false;
}

/**
 * For each of the node's messages to itself, the lane in which it keeps its order while it waits. Behind the index `lastInOrder`, each owner
 * is a sender of its own.
 */
function lanesOfLocal(state: NodeState, lastInOrder: number): string[] {
  const lanes = new Set<string>();
  return Array.from(state.local, ([id, message], place) => {
    const input = { kind: "local", id } as const;
    const peer = keptFor(message);
    const common = laneOf(input, state, peer);
    if (peer !== undefined || place <= lastInOrder) lanes.add(common);
    return lanes.has(common) ? common : laneOf(input, state, `owner ${message.by}`);
  });
}

/** Whether an earlier message of this peer to the same service has left the channel, and has not run yet. */
export function isBehindSetAside(input: TurnInput, state: NodeState, peer: string): boolean {
  for (const [id, message] of state.local)
    if (keptFor(message) === peer && laneOf({ kind: "local", id }, state, peer) === laneOf(input, state, peer))
      return true;
  return false;
}

function laneOf(input: TurnInput, state: NodeState, peer = ""): string {
  const handler = handlerOf(input, state);
  return `${peer} to ${splitHandler(handler).service || handler}`;
}

/**
 * The indexes of the node's messages to itself that can run next: each that is both the oldest of its sending owner and the oldest for its
 * service, as in kernel/waiting/message-queue.ts. `hasTurn` is undefined if no message can be postponed in this state.
 */
export function runnableLocal(moment: NodeMoment, hasTurn: ((place: number) => boolean) | undefined): number[] {
  const { node } = moment;
  node.show(moment);
  const { size } = node.state.local;
  if (size === 0) return [];
  if (hasTurn === undefined && size === 1) return [0];
  const senders = Array.from(node.state.local.values(), ({ by }) => by);
  // Stored data may have messages whose senders are unknown. Up to the last of them, there is one order.
  const lastInOrder = senders.lastIndexOf(undefined);
  const lanes = hasTurn === undefined ? [] : lanesOfLocal(node.state, lastInOrder);
  const receivers = node.receiversOfLocal(moment);
  const busySenders = new Set<string | undefined>();
  const busyReceivers = new Set<string | undefined>();
  const waitingLanes = new Set<string>();
  const runnable: number[] = [];
  for (const [place, sender] of senders.entries()) {
    const receiver = receivers[place];
    if (!busySenders.has(sender) && !busyReceivers.has(receiver)) {
      if (hasTurn !== undefined && (waitingLanes.has(lanes[place]!) || !hasTurn(place))) {
        waitingLanes.add(lanes[place]!);
        continue;
      }
      runnable.push(place);
      if (place <= lastInOrder) break;
    }
    busySenders.add(sender);
    if (receiver !== undefined) busyReceivers.add(receiver);
  }
  return runnable;
}
