/** The lanes of the peers' channels: turns the next message of an inbox into an input, or sets it aside behind one that has failed. */
import { messageOf } from "../../base/error.ts";
import { indexOfPart } from "../../base/part.ts";
import { DecodeError } from "../../codec/reader.ts";
import type { Channel } from "../../protocol/channel.ts";
import { messageInput, type TurnInput } from "../../turn/contract/turn-input.ts";
import { setAside } from "../../turn/work/set-aside.ts";
import { type Payload, readPayload } from "../../turn/state/payload.ts";
import type { OwnerLoad } from "./owner-load.ts";
import { type Lane, type LaneSize, type Lanes, makeLane } from "./lanes.ts";
import type { RetryLanes } from "./retry-lanes.ts";
import { isMismatch } from "../../turn/state/mismatches.ts";
import { mayHaveRun } from "../../codec/outcome-bytes.ts";
import { withoutFinalMark } from "../../turn/state/final-calls.ts";
import { isLeaving } from "../../turn/current/routes.ts";
import { loseLeavingRequest } from "../../turn/work/kept-calls.ts";
import type { QueueContext } from "./queue-context.ts";

export interface InboxPorts extends QueueContext {
  readonly lanes: Lanes;
  readonly aside: RetryLanes;
  /** During a shortage, requests of peers stay in the node's inboxes and, when those are full, in the peers' outboxes. */
  readonly ownerLoad: OwnerLoad;
  /** Whether all channels wait for older messages of the node to itself. */
  mustWait(): boolean;
}

export class Inboxes {
  readonly #ports: InboxPorts;
  readonly #channelLanes = new Map<Channel, Lane>();

  constructor(ports: InboxPorts) {
    this.#ports = ports;
  }

  /** Called when a message has arrived in the channel's inbox. */
  wake(channel: Channel): void {
    this.#ports.lanes.wake(this.#channelLanes.get(channel) ?? this.#addLane(channel));
  }

  #addLane(channel: Channel): Lane {
    const lane = makeLane(channel.peer, true, {
      isEmpty: () => channel.inbox.length === 0,
      peek: () => this.#read(channel),
      take: () => channel.consume(),
    });
    lane.channel = channel;
    this.#channelLanes.set(channel, lane);
    return lane;
  }

  sizes(): LaneSize[] {
    return Array.from(this.#channelLanes, ([{ inbox }, lane]) => ({ lane, count: inbox.length }));
  }

  /** Called when messages that had to stay in their channels may run. */
  wakeAll(): void {
    for (const lane of this.#channelLanes.values()) if (!lane.isEmpty()) this.#ports.lanes.wake(lane);
  }

  /**
   * Called when the channel restarts. A message that failed at its head is gone with the inbox, so the next message
   * gets all of its tries.
   */
  beginAnew(channel: Channel): void {
    const lane = this.#channelLanes.get(channel);
    if (lane !== undefined) lane.attempts = 0;
    this.#ports.aside.dropExpected();
  }

  #read(channel: Channel): TurnInput | undefined {
    const { ownerLoad, part, aside } = this.#ports;
    const message = channel.inbox.peek();
    if (message === undefined || this.#ports.mustWait()) return undefined;
    try {
      const payload = readPayload(message.bytes, message.start);
      if (payload.kind === "request" && ownerLoad.shortageForAll !== undefined) return undefined;
      if (this.#waitsForMemory(channel, payload)) return undefined;
      if (payload.kind === "failure") this.#noteFailure(channel.peer, payload.what, payload.error);
      const begun = this.#ports.state().histories?.get(channel.peer)?.begun;
      const trace = channel.traces.received.of(channel.executed + 1);
      const input = messageInput(channel.peer, this.#withDoubt(channel.peer, payload), begun, trace, part);
      if (channel.executed < channel.sentBeforeRestore && input.kind === "request" && isLeaving(input.request))
        return loseLeavingRequest(input.request);
      return aside.isEmpty ? input : this.#unlessBehind(channel, input);
    } catch (error) {
      return this.#unreadable(channel.peer, error);
    }
  }

  /** A call that has outlasted a restore may have run, or may have been sent again, in turns that are lost. */
  #withDoubt(peer: string, payload: Payload): Payload {
    if (payload.kind !== "outcome" || payload.outcome.ok) return payload;
    const lastOldId = this.#ports.state().peerCalls?.get(peer)?.lastOldId ?? 0;
    return withoutFinalMark(payload.call) > lastOldId ? payload : { ...payload, outcome: mayHaveRun(payload.outcome) };
  }

  /** Held calls must drain in a full heap too, so a pause lets refusals and the answers to retries pass. */
  #waitsForMemory(channel: Channel, payload: Payload): boolean {
    const { memory, areResendsBehind, state } = this.#ports;
    if (payload.kind !== "outcome") return memory.verdict.isPaused;
    if (isMismatch(payload.outcome.error)) return areResendsBehind() && !this.mustKeepMoving(channel);
    return memory.verdict.isPaused && state().calls.get(payload.call)?.held === undefined;
  }

  /** The first lane whose next message may run. */
  readyLane(): Lane | undefined {
    return [...this.#channelLanes.values()].find((lane) => lane.pausedUntil === 0 && lane.peek() !== undefined);
  }

  #noteFailure(peer: string, what: string, error: unknown): void {
    const message = `${peer}: ${what} failed, and no caller waits for the answer: ${messageOf(error)}`;
    this.#ports.note({ level: "warn", message });
  }

  #unreadable(peer: string, error: unknown): TurnInput {
    if (!(error instanceof DecodeError)) throw error;
    const message = `a message from ${peer} could not be read and was dropped: ${error.message}`;
    this.#ports.note({ level: "error", code: "MK_FRAME_MALFORMED", message });
    return { kind: "unusable", what: "bytes that cannot be read" };
  }

  /**
   * A message behind one that has failed moves to the retry lane as well, so that messages for other services go on.
   * While the messages in that lane are running, it waits for them in its channel.
   */
  #unlessBehind(channel: Channel, input: TurnInput): TurnInput | undefined {
    const { aside } = this.#ports;
    const lane = aside.laneFor(input, channel.peer);
    if (lane === undefined) return input;
    const runs = lane.pausedUntil === 0 && !lane.isEmpty();
    const hasRoom = !aside.isFull || (lane.wait !== undefined && this.mustKeepMoving(channel));
    const staysHere = !hasRoom || this.#channelLanes.get(channel)!.attempts > 0;
    return runs || staysHere ? undefined : setAside(input);
  }

  /**
   * Whether waiting inputs may need something that arrives behind the channel's messages: the rows of a list, or the
   * acknowledgements that make room in the outbox. To stop such a channel at the limit of the retry lanes would be a
   * deadlock, so only a shortage of memory stops it.
   */
  mustKeepMoving({ peer, outbox }: Channel): boolean {
    const part = indexOfPart(this.#ports.part, peer);
    return this.#ports.outboxes.crowded.has(outbox) || (part !== undefined && this.#ports.awaitsRows(part));
  }
}
