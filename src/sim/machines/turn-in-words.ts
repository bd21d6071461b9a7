/**
 * Describes a turn in one line for people: the input that it consumes, as long as that is available, and its results.
 */
import { handlerOf, type TurnInput } from "../../turn/running/turn-input.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import type { Consumed, RecordedTurn } from "../judges/turn-history.ts";
import { outcomeInWords, valuesInWords } from "../world/value-words.ts";

/** For example `bank.transfer("ann", 5) from shop`. */
export function inputInWords(input: TurnInput, consumed: Consumed, state: NodeState): string {
  const handler = handlerOf(input, state);
  switch (consumed.kind) {
    case "message": {
      const payload = readPayload(consumed.payload);
      if (payload.kind === "request") return `${handler}(${valuesInWords(payload.args)}) from ${consumed.from}`;
      return payload.kind === "outcome"
        ? `${handler} gets ${outcomeInWords(payload.outcome)} from ${consumed.from}`
        : `${consumed.from}: ${payload.what} failed`;
    }
    case "call":
      return `${handler}(${input.kind === "request" ? valuesInWords(input.request.args) : ""}), call ${consumed.number} of ${consumed.client}`;
    case "timer":
      return `${handler} by its timer`;
    case "local":
      return `${handler} by itself`;
    case "deferred":
      return `${handler}, deferred before`;
    case "effect":
      return `${handler} gets ${outcomeInWords(consumed.outcome)} from an effect`;
    case "system":
      return consumed.what;
    default:
      return consumed.kind;
  }
}

/** For example ` -> shop.paid to shop, answers 5`. */
export function outputsInWords({ messages, answers, effectKeys }: RecordedTurn["outputs"]): string {
  const parts = messages.map(({ node, payload }) => {
    const read = readPayload(payload);
    return read.kind === "request" ? `${read.service}.${read.method} to ${node}` : `${read.kind} to ${node}`;
  });
  for (const { outcome } of answers) parts.push(`answers ${outcomeInWords(outcome)}`);
  if (effectKeys.length > 0) parts.push(`${effectKeys.length} effects`);
  return parts.length === 0 ? "" : ` -> ${parts.join(", ")}`;
}
