/**
 * Decides which messages of a node to itself can run next. That is each message that is both
 * the oldest of its sending owner and the oldest for its service, as in kernel/waiting/message-queue.ts. A postponed message leaves the queue,
 * and then holds up only the later messages of its lane (postponed-inputs.ts).
 */
import type { NodeMoment } from "./node-moment.ts";
import { lanesOfLocal } from "./postponed-inputs.ts";

/** Returns the indexes of those messages, in order. `hasTurn` is undefined if no message can be postponed in this state. */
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
