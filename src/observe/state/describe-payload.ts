/**
 * Describes a message between nodes in words: one that the log says was sent, or one that a dead letter says never
 * arrived. Changes nothing. Bytes that are not a message are reported as unreadable.
 */
import { messageOf } from "../../base/error.ts";
import { upkeepService } from "../../base/service-key.ts";
import { readPayload, type Payload } from "../../turn/state/payload.ts";
import { formatValue, formatValueList } from "../format/print-view.ts";
import { viewOf, type View } from "../format/view.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import type { Outcome } from "../../base/rejection.ts";

export interface PayloadDescription {
  readonly kind: Payload["kind"] | "unreadable";
  /** `bank.transfer("a", 3)`, `answer of call 7: 90`. */
  readonly text: string;
  readonly service?: string;
  readonly method?: string;
  readonly args?: View;
}

export function describePayload(bytes: Uint8Array): PayloadDescription {
  try {
    const payload = readPayload(bytes);
    switch (payload.kind) {
      case "request": {
        const { service, method, args, refused } = payload;
        const text = refused === undefined ? requestText(payload) : `${service}.${method}(${refused})`;
        return { kind: "request", text, service, method, args: viewOf(args) };
      }
      case "outcome":
        return { kind: "outcome", text: `answer of call ${payload.call}: ${outcomeText(payload.outcome)}` };
      case "failure": {
        const { what, error } = payload;
        const reason = error instanceof Error ? String(error) : messageOf(error);
        return { kind: "failure", text: `${what} failed: ${reason}` };
      }
    }
  } catch {
    return { kind: "unreadable", text: `${bytes.length} bytes that cannot be read` };
  }
}

export function requestText({ service, method, args }: Pick<RequestMessage, "service" | "method" | "args">): string {
  // The encoded rows that a part sends to part 0 mean nothing to people.
  if (service === upkeepService && method === "rows") return `${service}.rows of ${args[2]} in ${args[0]}`;
  return `${service}.${method}(${formatValueList(args)})`;
}

export function outcomeText(outcome: Outcome<unknown>): string {
  return outcome.ok ? formatValue(outcome.value) : String(outcome.error);
}
