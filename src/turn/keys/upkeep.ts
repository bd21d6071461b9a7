/**
 * Background work on keys: erasures and rebuilds of lists that are too large for one turn, and the rows that parts send each other. It is
 * driven by messages of the node to itself, so it is durable, takes turns with all other inputs, and needs nothing of the kernel.
 */
import { upkeepService } from "../../base/service-key.ts";
import { type CopyMessage, receiveCopy } from "../lists/global-rows.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { LocalMessage, NodeState, RequestMessage } from "../state/node-state.ts";
import { continueErasure, type ErasingPorts } from "./erasing.ts";

/** Only the node itself, and its other parts, can send these. To anybody else there is no such service. */
export function isUpkeep({ service, sender }: RequestMessage): boolean {
  return service === upkeepService && sender.kind === "self";
}

export function hasUpkeep(state: NodeState, { lists }: ErasingPorts): boolean {
  return state.erasing !== undefined || lists.rebuild.hasWork(state);
}

/** Sends the message for the next batch. One is under way whenever there is work. */
export function scheduleUpkeep(turn: ActiveTurn): void {
  const origin = { kind: "local", call: 0 } as const;
  turn.addLocal({ request: { service: upkeepService, method: "next", args: [], origin, sender: { kind: "self" } } });
}

export function isUpkeepScheduled({ local }: NodeState): boolean {
  const isNext = (message: LocalMessage): boolean =>
    "request" in message && isUpkeep(message.request) && message.request.method === "next";
  for (const message of local.values()) if (isNext(message)) return true;
  return false;
}

export function runUpkeep(turn: ActiveTurn, ports: ErasingPorts, { method, args }: RequestMessage): void {
  const { state } = turn;
  if (method === "next") {
    if (state.erasing !== undefined) continueErasure(turn, ports);
    else ports.lists.rebuild.step(turn);
    if (hasUpkeep(state, ports)) scheduleUpkeep(turn);
  } else if (method === "resend") beginRebuild(turn, ports, args[0] as string, "part 0 needs its rows");
  else receiveCopy(turn, [method, ...args] as unknown as CopyMessage);
}

/** Does nothing if the app has no such list. */
export function beginRebuild(turn: ActiveTurn, ports: ErasingPorts, id: string, reason: string): void {
  const list = ports.kinds.lists.get(id);
  if (list === undefined) return;
  const wasScheduled = hasUpkeep(turn.state, ports);
  ports.lists.rebuild.begin(turn, list, reason);
  if (!wasScheduled && hasUpkeep(turn.state, ports)) scheduleUpkeep(turn);
}
