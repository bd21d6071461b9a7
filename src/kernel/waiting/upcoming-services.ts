/**
 * Lists the services that the next queued inputs are for, so that several sleeping keys can be prefetched from disk at
 * the same time.
 */
import { DecodeError } from "../../codec/reader.ts";
import type { Channel } from "../../protocol/channel.ts";
import type { LocalMessage } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";

export const upcomingServices = {
  ofRequests(requests: Iterable<ExternalRequest>, max: number): string[] {
    return firstOf(requests, max).map(({ service }) => service);
  },

  ofLocal(ids: Iterable<number>, messages: ReadonlyMap<number, LocalMessage>, max: number): string[] {
    const found = firstOf(ids, max).map((id) => messages.get(id));
    return found.flatMap((message) => (message !== undefined && "request" in message ? message.request.service : []));
  },

  ofInbox({ inbox }: Channel, max: number): string[] {
    try {
      const payloads = firstOf(inbox, max).map(({ bytes, start }) => readPayload(bytes, start));
      return payloads.flatMap((payload) => (payload.kind === "request" ? payload.service : []));
    } catch (error) {
      // A malformed message is reported when its own turn runs.
      if (!(error instanceof DecodeError)) throw error;
      return [];
    }
  },
};

function firstOf<T>(items: Iterable<T>, max: number): T[] {
  const first: T[] = [];
  for (const item of items) if (first.push(item) === max) break;
  return first;
}
