/**
 * A peer's message that cannot run yet leaves its channel and becomes a message of the node to itself, so that it blocks no others.
 * The kernel decides when (kernel/waiting/retry-lanes.ts). The simulator and the model checker run the same turn.
 */
import { assert } from "../../base/assert.ts";
import { activeTurn } from "../running/active-turn.ts";
import type { SystemInput, TurnInput } from "../contract/turn-input.ts";
import type { LocalMessage } from "../state/node-state.ts";
import { noteOpenCall } from "./kept-calls.ts";

/** The peer that sent this message, if it has moved to a retry lane; undefined for the node's own messages. */
export function keptFor(message: LocalMessage): string | undefined {
  if (!("request" in message)) return message.from;
  const { origin } = message.request;
  return origin.kind === "node" ? origin.node : undefined;
}

/** The input of a turn in which a peer's message leaves its channel, to wait among the messages of the node to itself. */
export type SetAside = SystemInput & { readonly message: LocalMessage };

export function setAside(input: TurnInput): SetAside {
  assert(input.kind === "request" || input.kind === "outcome", "other messages of peers run no handler");
  const message: LocalMessage =
    input.kind === "request"
      ? { request: input.request }
      : { call: input.call, outcome: input.outcome, from: input.node };
  const what = input.kind === "request" ? `${input.request.service}.${input.request.method}` : "an answer";
  return {
    kind: "system",
    what: `set aside ${what}`,
    message,
    run() {
      const turn = activeTurn("a message is set aside");
      turn.addLocal(message);
      if (input.kind === "request") noteOpenCall(turn, input.request);
    },
  };
}
