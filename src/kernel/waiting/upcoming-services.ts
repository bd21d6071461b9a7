/**
 * Lists the services that the next queued inputs are for, so that several sleeping keys can be prefetched from disk at
 * the same time.
 */
import { unlessThrown } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import { DecodeError } from "../../codec/reader.ts";
import type { Channel } from "../../protocol/channel.ts";
import type { LocalMessage } from "../../turn/state/node-state.ts";
import { type Payload, readPayload } from "../../turn/state/payload.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";

export const upcomingServices = {
  ofRequests(requests: Iterable<ExternalRequest>, max: number): string[] {
    return takeFirst(requests, max).map(({ service }) => service);
  },

  ofLocal(ids: Iterable<number>, messages: ReadonlyMap<number, LocalMessage>, max: number): string[] {
    const found = takeFirst(ids, max).map((id) => messages.get(id));
    return found.flatMap((message) => (message !== undefined && "request" in message ? message.request.service : []));
  },

  ofInbox({ inbox }: Channel, max: number): string[] {
    const read = (): Payload[] => takeFirst(inbox, max).map(({ bytes, start }) => readPayload(bytes, start));
    // A malformed message is reported when its own turn runs.
    const payloads = unlessThrown(DecodeError, read) ?? [];
    return payloads.flatMap((payload) => (payload.kind === "request" ? payload.service : []));
  },
};
