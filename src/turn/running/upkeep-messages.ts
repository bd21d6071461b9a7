/** The messages of the node to itself that drive background work on keys. keys/life/upkeep.ts handles them. */
import { upkeepService } from "../../base/service-key.ts";
import type { RequestMessage, LocalMessage } from "../state/node-state.ts";
import type { ActiveTurn } from "./active-turn.ts";

export function sendUpkeep(turn: ActiveTurn, method: string, args: readonly unknown[]): void {
  const origin = { kind: "local", call: 0 } as const;
  turn.addLocal({ request: { service: upkeepService, method, args, origin, sender: { kind: "self" } } });
}

const wakingMethods: ReadonlySet<string> = new Set([
  "wake",
  "retry",
  "dropLetter",
  "cancel",
  "dropEffect",
  "upgradeKey",
]);

/** The name of the key that a message is to wake; undefined for any other message. */
export function keyToWake({ service, method, args, sender }: RequestMessage): string | undefined {
  const wakes = wakingMethods.has(method);
  return wakes && service === upkeepService && sender.kind === "self" ? (args[0] as string) : undefined;
}

/** Only the node itself, and its other parts, can send these. To anybody else there is no such service. */
export function isUpkeep({ service, sender }: RequestMessage): boolean {
  return service === upkeepService && sender.kind === "self";
}

/** Whether the message retries a dead letter of a sleeping key. That letter is its third argument. */
export function isRetryOfSleeper(request: RequestMessage): boolean {
  return isUpkeep(request) && request.method === "retry";
}

/** Whether the message runs the next batch of a rebuild or a comparison, for which readers of lists may be waiting. */
export function drivesListPass(message: LocalMessage): boolean {
  return "request" in message && isUpkeep(message.request) && ["rebuild", "compare"].includes(message.request.method);
}

/** Wakes a key by a message, which is tried again and parked if that fails. */
export function wakeLater(turn: ActiveTurn, name: string): void {
  sendUpkeep(turn, "wake", [name]);
}
