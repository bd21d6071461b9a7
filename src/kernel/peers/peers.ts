/**
 * Manages the connections to peers: one session for each peer, frames in and out, heartbeats, and timeouts for idle and
 * dead connections. introductions.ts decides which node is at the other end, and the channels (protocol/) decide what
 * is sent when. Nothing here can make a message leave early (K2), be consumed twice (K3) or get lost (K6). Anything
 * malformed closes its connection and changes nothing.
 *
 * A *greeting* is the handshake frame. A peer *rests* when its idle connection was closed, until either side has
 * something to send.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError, releaseTooOld } from "../../base/error.ts";
import { nearestName, didYouMean } from "../../base/near-names.ts";
import { indexOfPart, partsDiffer } from "../../base/part.ts";
import { appended, none } from "../../base/short-list.ts";
import { DecodeError, Reader } from "../../codec/reader.ts";
import type { Channel } from "../../protocol/channel.ts";
import {
  failsSkipTest,
  fateFrame,
  firstOptionalFrame,
  frameType,
  fullPayloadFrame,
  partFrame,
  peerStartFrame,
  forwardedFrame,
  readHello,
  stallFrame,
  announcesSkip,
  traceFrame,
  traceStateFrame,
  type Hello,
} from "../../protocol/frame.ts";
import { maxTraceLength } from "../../protocol/message-traces.ts";
import { frameOverheadBytes, Session } from "../../protocol/session.ts";
import { refusedQuota } from "../../turn/state/dead-letters.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import { fateAt, withFate } from "../../turn/state/payload.ts";
import { Dialling } from "./dialling.ts";
import { InboxPressure } from "./inbox-pressure.ts";
import { Introductions, type IntroductionPorts } from "./introductions.ts";
import type { KernelEffect } from "../contract/kernel-effect.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";

export interface PeerPorts extends IntroductionPorts {
  readonly queue: Pick<TurnQueue, "addSystem" | "inboxes" | "lanes">;
  readonly resends: { calleeStarted(callee: string | undefined): void };
}

const watchEveryMs = 1_000;
const pingAfterMs = 5_000;
const pongTimeoutMs = 10_000;
/** The shorter timeout for a connection that the peer wants to replace, because that connection may be half-open. */
const probeTimeoutMs = 2_000;
const greetingTimeoutMs = 10_000;
/**
 * A failover happens after a second of silence, so a connection that was silent this long belongs to the old process.
 */
const movedAfterMs = 900;
/** Requests from outside and their answers travel between parts, and may be longer than messages. */
const partFrameBytes = 2 ** 31 - 1;
/** These refusals outlast a greeting, because only sending the message again shows whether they still hold. */
const refusalsOfMessages: ReadonlySet<string | undefined> = new Set(["MK_TOO_LARGE", "MK_RELEASE_TOO_OLD"]);

/** Whether this node can talk to a peer, as far as it knows. */
export type Reach =
  | { readonly state: "connected" | "resting" | "away" }
  | { readonly state: "refused"; readonly code: string }
  | { readonly state: "unreachable"; readonly sinceMs: number; readonly reason: string };

export class Peers {
  /** Whether there is a connection. Without a connection, `flush` and `becameDurable` have nothing to do. */
  hasWork = false;
  /** By name, the version of the app that each other part of this node had on its last connection. */
  readonly partVersions = new Map<string, number>();
  readonly #kernel: PeerPorts;
  readonly #sessions = new Map<number, Session>();
  readonly #open = new Map<string, Session>();
  /**
   * Sessions that may have something to write at the end of this step. Using lists with flags instead of Sets, here and
   * in channel-table.ts, saves 3 % of a hop's instructions (bench/README.md, "Counting instructions").
   */
  #touched: readonly Session[] = none;
  /**
   * Sessions whose greeting has to wait while something is being learned about the peer. Once that is durable, the
   * greeting is judged again.
   */
  readonly #postponed = new Set<Session>();
  /**
   * By open session that is being probed: the newer connections that have lost against it. They are closed when the probe
   * ends. Until then their peer would only dial again and lose again.
   */
  readonly #losers = new Map<Session, Session[]>();
  /** By peer, the error code with which either side has last refused the connection. */
  readonly #refused = new Map<string, string>();
  /** The unknown nodes that `warnUnknown` has reported. */
  readonly #warned = new Set<string>();
  readonly #dialling: Dialling;
  readonly #introductions: Introductions;
  /**
   * Sessions that have not greeted yet, or in which either side owes an acknowledgement. Only these are checked
   * regularly, so an idle connection costs nothing.
   */
  readonly #watched = new Set<Session>();
  /** Sessions that this side closes when they are idle: the peer dialled them, but this side could dial as well. */
  readonly #mayRest = new Set<Session>();
  #restCheckAt = 0;
  readonly #pressure: InboxPressure;
  /** The channel that has received messages in this step. All frames of a step are from one connection. */
  #receiving: Channel | undefined;

  constructor(kernel: PeerPorts) {
    const emit = (effect: KernelEffect): void => kernel.emit(effect);
    this.#kernel = kernel;
    this.#pressure = new InboxPressure(kernel);
    this.#introductions = new Introductions(kernel, (peer) => this.closePeer(peer));
    this.#dialling = new Dialling(kernel.options.peering, kernel.limits, emit, (note) => kernel.note(note));
  }

  #now(): number {
    return this.#kernel.clock.now;
  }

  opened(connection: number, dialled: string | undefined, key: string): void {
    assert((key === "") === (this.#kernel.options.peering.key === ""), "all connections prove a key, or none does");
    const session = new Session(connection, dialled, key, this.#now(), fateAt);
    this.#sessions.set(connection, session);
    this.hasWork = true;
    this.#watched.add(session);
    if (dialled === undefined) return;
    if (this.#open.has(dialled)) return this.#close(session);
    const channel = this.#kernel.channels.get(dialled);
    if (channel !== undefined && this.#kernel.restarts.isUnderWay(channel)) return this.#close(session);
    this.#orRefuse(session, () => {
      if (!this.#introductions.mayGreet(session, dialled)) return this.#close(session);
      this.#introductions.greet(session);
      this.#touchSession(session);
    });
  }

  closed(connection: number): void {
    const session = this.#sessions.get(connection);
    if (session === undefined) return;
    this.#forget(session);
    const peer = session.dialled ?? session.channel?.peer;
    if (peer !== undefined && !this.#open.has(peer)) this.#redial(peer);
  }

  dialFailed(peer: string, reason: string): void {
    this.#dialling.failed(peer, reason, this.#now(), this.#introductions.isPart(peer));
    if (!this.#open.has(peer)) this.#redial(peer);
  }

  /**
   * Called when the peer has published its address anew. Its new process may have connected already, or its old one may
   * have taken the log back.
   */
  moved(peer: string, isHeard: boolean): void {
    const session = this.#open.get(peer);
    this.#dialling.placed(peer, session !== undefined);
    if (session === undefined) return;
    if (isHeard || this.#now() - session.lastReceivedAt < movedAfterMs) return this.#probe(session);
    this.#close(session);
    if (session.dialled === undefined) this.#redial(peer);
  }

  /** Pings the peer with a short timeout, because the connection may be half-open. */
  #probe(session: Session): void {
    session.ping(this.#now() + probeTimeoutMs);
    this.#watched.add(session);
    this.#touchSession(session);
  }

  #redial(peer: string): void {
    this.#dialling.again(peer, this.#refused.has(peer), (this.#kernel.channels.get(peer)?.outbox.length ?? 0) > 0);
  }

  #forget(session: Session): void {
    this.#sessions.delete(session.connection);
    session.isClosed = true;
    this.#postponed.delete(session);
    this.#watched.delete(session);
    this.#mayRest.delete(session);
    this.#pressure.closed(session);
    const peer = session.channel?.peer;
    if (peer === undefined || this.#open.get(peer) !== session) return;
    this.#open.delete(peer);
    session.channel!.disconnected();
    this.#closeLosers(session);
  }

  #closeLosers(probed: Session): void {
    const losers = this.#losers.get(probed) ?? [];
    this.#losers.delete(probed);
    for (const loser of losers) if (!loser.isClosed) this.#close(loser);
  }

  #close(session: Session, error?: MaceKenError): void {
    if (error !== undefined) session.goodbye(error.code, error.message);
    this.#flushSession(session);
    this.#kernel.emit({ kind: "close", connection: session.connection });
    this.#forget(session);
    if (session.dialled !== undefined && !this.#open.has(session.dialled)) this.#redial(session.dialled);
  }

  frames(connection: number, frames: readonly Uint8Array[]): void {
    const session = this.#sessions.get(connection);
    if (session === undefined) return;
    session.lastReceivedAt = this.#now();
    session.answerDueAt = Infinity;
    if (this.#losers.size > 0) this.#closeLosers(session);
    for (const frame of frames) {
      if (session.isClosed) return;
      try {
        this.#frame(session, new Reader(frame));
      } catch (error) {
        this.#failed(session, error);
      }
    }
  }

  #orRefuse(session: Session, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#failed(session, error);
    }
  }

  /** An error that the other side has caused closes its connection. Any other error is a bug in this node. */
  #failed(session: Session, error: unknown): void {
    if (error instanceof DecodeError)
      this.#refuse(
        session,
        new MaceKenError("MK_FRAME_MALFORMED", `a connection sent something malformed: ${error.message}`),
      );
    else if (error instanceof MaceKenError) this.#refuse(session, error);
    else throw error;
  }

  #refuse(session: Session, error: MaceKenError): void {
    const { peer, connection } = session;
    const key = peer ?? "inbound";
    // Report each reason once: a peer that keeps trying must not fill the log. For strangers, node/watching/peer-notes.ts
    // limits how often notes are written.
    if (peer === undefined || this.#refused.get(key) !== error.code) {
      this.#kernel.note({
        level: "warn",
        code: error.code,
        message: error.message,
        fields: { peer, connection, remedy: error.remedy },
      });
    }
    this.#refused.set(key, error.code);
    this.#close(session, error);
  }

  #frame(session: Session, reader: Reader): void {
    const type = reader.u8();
    const { channel } = session;
    if (channel === undefined || type === frameType.hello || type === frameType.goodbye)
      return this.#outsideChannel(session, type, reader);
    if (announcesSkip(type, reader)) return;
    if (type !== frameType.rest) this.#refused.delete(channel.peer);
    this.#channelFrame(session, channel, type, reader);
  }

  #outsideChannel(session: Session, type: number, reader: Reader): void {
    if (type === frameType.hello) {
      const hello = readHello(reader);
      reader.expectEnd();
      // A second greeting means that what the two nodes know of each other has changed since the first.
      if (session.isOpen) return this.#close(session);
      session.peerGreeting = hello;
      this.#handleGreeting(session, hello, false);
      return;
    }
    if (type === frameType.goodbye) {
      const code = reader.string();
      const message = reader.string();
      reader.expectEnd();
      const peer = session.peer ?? "a peer";
      if (failsSkipTest(code, message)) throw releaseTooOld(peer, "its messages wait in the outbox");
      if (this.#refused.get(peer) !== code)
        this.#kernel.note({
          level: "warn",
          code,
          message: `${peer} closed the connection: ${message}`,
          fields: { peer: session.peer, connection: session.connection },
        });
      this.#refused.set(peer, code);
      this.#close(session);
      return;
    }
    if (session.peerGreeting === undefined) reader.fail("a frame before the greeting");
    this.#close(session);
  }

  #acknowledgement(channel: Channel, reader: Reader): void {
    const number = reader.uint();
    reader.expectEnd();
    if (!this.#kernel.channels.acknowledge(channel, number))
      throw new MaceKenError(
        "MK_PEER_ROLLED_BACK",
        `${channel.peer} acknowledged message ${number}, but only ${channel.released} were sent`,
      );
  }

  #channelFrame(session: Session, channel: Channel, type: number, reader: Reader): void {
    switch (type) {
      case frameType.message:
        return this.#message(session, channel, reader);
      case frameType.acknowledgement:
        return this.#acknowledgement(channel, reader);
      case frameType.ping:
        reader.expectEnd();
        session.pong();
        this.#touchSession(session);
        return;
      case frameType.pong:
        reader.expectEnd();
        return;
      case frameType.rest:
        reader.expectEnd();
        this.#dialling.rest(channel.peer);
        this.#close(session);
        return;
      case traceFrame: {
        const number = reader.uint();
        const trace = reader.string();
        reader.expectEnd();
        if (number === channel.received + 1 && trace.length <= maxTraceLength)
          channel.traces.received.set(number, trace);
        return;
      }
      case traceStateFrame: {
        const number = reader.uint();
        const state = reader.string();
        reader.expectEnd();
        if (number === channel.received + 1) channel.traces.received.addState(number, state);
        return;
      }
      case fateFrame:
        session.receivedFate = { number: reader.uint(), fate: reader.u8() };
        reader.expectEnd();
        return;
      case fullPayloadFrame:
        // The bytes are copied, because the message may come in a later step, when the transport has reused them.
        session.receivedPayload = { number: reader.uint(), bytes: reader.raw(reader.remaining).slice() };
        return;
      case stallFrame:
        return session.noteStall({ number: reader.uint(), message: reader.string(), error: reader.string() });
      default:
        if (type < firstOptionalFrame) reader.fail(`unknown frame type ${type}`);
        if (!this.#introductions.isPart(channel.peer)) return;
        if (type === partFrame) this.#meetPart(session, reader);
        else if (type === peerStartFrame) this.#kernel.resends.calleeStarted(reader.string());
        else if (type === forwardedFrame)
          this.#kernel.emit({ kind: "passed", connection: session.connection, frame: reader.bytes });
    }
  }

  /**
   * Holds back messages to a part that runs an older version of the app, because it may not understand them. A node in
   * one piece never has this problem.
   */
  #meetPart(session: Session, reader: Reader): void {
    const { options, state } = this.#kernel;
    const [count, version] = [reader.uint(), reader.uint()];
    session.channel!.sentBeforeRestore = reader.remaining > 0 ? reader.uint() : 0;
    if (count !== options.part!.count) throw partsDiffer(session.peer!, count, options.part!.count);
    this.partVersions.set(session.peer!, version);
    session.isBlockedByVersion = version < state.version;
    this.#touchSession(session);
    if (session.isBlockedByVersion)
      this.#kernel.note({
        level: "info",
        message: `messages for ${session.peer} wait until it runs version ${state.version} of the app`,
      });
  }

  #message(session: Session, channel: Channel, reader: Reader): void {
    const number = reader.uint();
    let { bytes, at: start } = reader;
    if (session.receivedFate?.number === number) {
      bytes = withFate(reader.raw(reader.remaining), session.receivedFate.fate);
      start = 0;
    }
    if (session.receivedPayload !== undefined) {
      if (session.receivedPayload.number === number) {
        bytes = session.receivedPayload.bytes;
        start = 0;
      }
      session.receivedPayload = undefined;
    }
    switch (channel.receive(number, bytes, start)) {
      case "accepted":
        this.#kernel.counters.received++;
        session.received(bytes.length - start);
        this.#pressure.received(session, this.#now());
        if (this.#receiving === undefined) this.#kernel.queue.inboxes.wake(channel);
        this.#receiving = channel;
        return;
      case "duplicate":
        this.#kernel.counters.duplicates++;
        session.acknowledgeAgain();
        this.#touchSession(session);
        return;
      case "gap":
        throw new MaceKenError(
          "MK_FRAME_MALFORMED",
          `${channel.peer} sent message ${number} instead of message ${channel.received + 1}`,
        );
    }
  }

  /** Called when more turns are durable: a greeting may have waited for one of them. */
  becameDurable(): void {
    for (const session of this.#postponed) {
      if (!this.#introductions.isSettled(session.peer!)) continue;
      this.#postponed.delete(session);
      this.#orRefuse(session, () => this.#handleGreeting(session, session.peerGreeting!, true));
    }
  }

  #handleGreeting(session: Session, hello: Hello, wasPostponed: boolean): void {
    const answer = this.#introductions.answer(session, hello, wasPostponed);
    if (answer === "close") return this.#close(session);
    if (answer === "postpone") {
      this.#postponed.add(session);
      return;
    }
    this.#touchSession(session);
    if (answer === "wait") return;
    const channel = this.#kernel.channels.getOrCreate(session.peer!);
    const existing = this.#open.get(channel.peer);
    if (existing === undefined && this.#isAboutToLose(session, hello)) return this.#close(session);
    if (existing !== undefined && existing !== session) {
      if (this.#introductions.isKept(session, hello, existing)) {
        // Put the new session in place first. Otherwise closing the old one would dial the peer again.
        this.#open.set(channel.peer, session);
        this.#close(existing);
      } else {
        const waiting = this.#losers.get(existing)?.filter(({ isClosed }) => !isClosed) ?? [];
        this.#losers.set(existing, [...waiting, session]);
        return this.#probe(existing);
      }
    }
    this.#introductions.greet(session);
    this.#admit(session, channel, hello);
  }

  /**
   * Whether two parts have dialled each other at once, and the other connection is going to be kept. This connection
   * must not open even briefly, because forwarded requests without a key would fail when it closes.
   */
  #isAboutToLose(session: Session, hello: Hello): boolean {
    if (session.dialled !== undefined || !this.#introductions.isPart(session.peer!)) return false;
    return [...this.#watched].some(
      (other) =>
        other.dialled === session.peer &&
        this.#now() - other.lastReceivedAt < probeTimeoutMs &&
        this.#introductions.isKept(other, hello, session),
    );
  }

  #admit(session: Session, channel: Channel, hello: Hello): void {
    const { peer } = channel;
    const isPossible = this.#kernel.channels.acknowledge(channel, Math.min(hello.consumed, channel.released));
    assert(isPossible, "the greeting's numbers were checked");
    this.#kernel.counters.retransmitted += Math.max(
      0,
      Math.min(channel.transmitted, channel.released) - Math.max(hello.received, channel.acknowledged),
    );
    session.open(channel, hello);
    const { options, limits, state } = this.#kernel;
    const { connection } = session;
    const part = indexOfPart(options.part, peer);
    if (part === undefined)
      this.#kernel.emit({ kind: "admit", connection, maxFrameBytes: limits.maxMessageBytes + frameOverheadBytes });
    else {
      session.introducePart(options.part!.count, state.version, state.sentBeforeRestore ?? 0);
      this.#kernel.emit({ kind: "admit", connection, maxFrameBytes: partFrameBytes, part });
      this.#watched.add(session);
    }
    this.#open.set(peer, session);
    if (!refusalsOfMessages.has(this.#refused.get(peer))) this.#refused.delete(peer);
    if (session.dialled === undefined || !this.#dialling.wasOnlyResting(peer)) this.#mayHaveStarted(peer);
    this.#dialling.met(peer);
    if (session.dialled === undefined && part === undefined && this.#dialling.canDial(peer)) this.#mayRest.add(session);
    channel.transmitted = channel.released;
    // A message that is refused again reports its stall on the new connection.
    this.#kernel.queue.lanes.conditions.broadcast(refusedQuota.kind, refusedQuota.topic);
  }

  /** Only part 0 meets other nodes. A part that was not connected may have missed its report. */
  #mayHaveStarted(peer: string): void {
    const isPart = this.#introductions.isPart(peer);
    this.#kernel.resends.calleeStarted(isPart ? undefined : peer);
    for (const name of isPart ? [] : this.partVersions.keys()) {
      const session = this.#open.get(name);
      if (session === undefined) continue;
      session.reportPeerStart(peer);
      this.#touchSession(session);
    }
  }

  /** Called at a start. With `restsFirst`, only those peers are dialled for which something waits. */
  dialAll(): void {
    const { dials, restsFirst } = this.#kernel.options.peering;
    if (restsFirst === true) for (const channel of this.#kernel.channels.all()) this.touch(channel);
    else for (const peer of dials) this.#dialling.dial(peer, 0);
  }

  closePeer(peer: string): void {
    const open = this.#open.get(peer);
    if (open !== undefined) this.#close(open);
  }

  reachOf(peer: string): Reach {
    if (this.#open.has(peer)) return { state: "connected" };
    const code = this.#refused.get(peer);
    if (code !== undefined) return { state: "refused", code };
    const failing = this.#dialling.failing(peer);
    if (failing !== undefined) return { state: "unreachable", sinceMs: failing.sinceMs, reason: failing.reason };
    return { state: this.#dialling.isResting(peer) ? "resting" : "away" };
  }

  /** Tells the peer that the next message of its channel waits for room among the dead letters. */
  reportStall({ peer, executed }: Channel, { service, method }: RequestMessage, error: MaceKenError): void {
    const session = this.#open.get(peer);
    if (session === undefined) return;
    session.reportStall({ number: executed + 1, message: `${service}.${method}`, error: String(error) });
    this.#touchSession(session);
  }

  stallOf(peer: string): Session["stall"] {
    return this.#open.get(peer)?.stall;
  }

  /** Whether this node does not read the peer's connection, because too many of its messages wait here. */
  isPaused(peer: string): boolean {
    const session = this.#open.get(peer);
    return session !== undefined && this.#pressure.isPaused(session);
  }

  /** Called when the channel's watermarks have moved, so that its session may have something to write. */
  touch(channel: Channel): void {
    const session = this.#open.get(channel.peer);
    if (session !== undefined) this.#touchSession(session);
    else if (channel.outbox.length > 0) this.#dialling.wake(channel.peer);
  }

  #touchSession(session: Session): void {
    if (session.isTouched) return;
    session.isTouched = true;
    this.#touched = appended(this.#touched, session);
  }

  /** Dials a resting peer because this node has something to tell it other than messages. */
  wake(peer: string): void {
    this.#dialling.wake(peer);
  }

  congested(connection: number): void {
    const session = this.#sessions.get(connection);
    if (session !== undefined) session.congested = true;
  }

  drained(connection: number): void {
    const session = this.#sessions.get(connection);
    if (session === undefined) return;
    session.congested = false;
    this.#touchSession(session);
  }

  /**
   * Emits one write for each session that has something to send, at the end of a step. Returns when the next tick is
   * needed.
   */
  flush(): number {
    this.#receiving?.copyInbox();
    this.#receiving = undefined;
    if (this.#touched.length > 0) this.#flushTouched();
    if (this.#pressure.size > 0) this.#pressure.flush(this.#now());
    this.hasWork = this.#sessions.size > 0;
    const watchAt = this.#now() + watchEveryMs;
    const restAt = this.#mayRest.size > 0 ? Math.max(this.#restCheckAt, watchAt) : Infinity;
    return this.#watched.size + this.#pressure.size > 0 ? watchAt : restAt;
  }

  #flushTouched(): void {
    for (const session of this.#touched) {
      if (session.isClosed) continue;
      session.isTouched = false;
      let more = false;
      if (session.isOpen && !session.congested) {
        const channel = session.channel!;
        more = this.#fill(session);
        // The session was refused and closed because of a message that it was about to send.
        if (session.isClosed) continue;
        if (channel.acknowledged < channel.released || session.owesAcknowledgement) this.#watched.add(session);
        if (channel.transmitted < channel.released) channel.transmitted = channel.released;
      }
      this.#flushSession(session, more);
    }
    this.#touched = none;
  }

  #fill(session: Session): boolean {
    try {
      return session.fill();
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.#refuse(session, error);
      return false;
    }
  }

  #flushSession(session: Session, more = false): void {
    if (session.output.length === 0) return;
    this.#kernel.emit({ kind: "transmit", connection: session.connection, bytes: session.output.copy(), more });
    session.output.reset();
    // The rest follows when the transport has taken this batch, so a slow peer costs the memory of one batch only.
    if (more) session.congested = true;
  }

  /**
   * Sends acknowledgements that were not worth a write of their own, pings silent peers that owe something, and closes
   * connections that never greeted or did not answer.
   */
  tick(): void {
    for (const session of [...this.#watched]) {
      const silentMs = this.#now() - session.lastReceivedAt;
      if (session.owesAcknowledgement) {
        session.acknowledgeSoon();
        this.#touchSession(session);
      }
      if (!session.isOpen) {
        if (silentMs > greetingTimeoutMs) this.#close(session);
      } else if (this.#owesNothing(session)) this.#watched.delete(session);
      else if (this.#pressure.isPaused(session)) continue;
      else if (this.#now() >= session.answerDueAt) {
        this.#close(session);
        // The peer dialled this connection and may not have noticed that it is dead, so this side dials now. If this
        // side had dialled it, `#close` has already dialled again.
        if (session.dialled === undefined) this.#redial(session.peer!);
      } else if (silentMs > pingAfterMs && session.answerDueAt === Infinity) {
        session.ping(this.#now() + pongTimeoutMs);
        this.#touchSession(session);
      }
    }
    for (const session of this.#pressure.tick(this.#now())) this.#touchSession(session);
    this.#restIdle();
  }

  /**
   * Whether the session needs no heartbeats. A session with another part usually does, because that part may owe answers
   * to forwarded requests, of which only the driver knows.
   */
  #owesNothing({ answerDueAt, channel }: Session): boolean {
    const { acknowledged, released, peer } = channel!;
    const mayOweAnswers = this.#introductions.isPart(peer) && this.#kernel.options.peering.forwardsNothing !== true;
    return answerDueAt === Infinity && acknowledged === released && !mayOweAnswers;
  }

  #restIdle(): void {
    const { idleConnectionMs } = this.#kernel.limits;
    if (this.#mayRest.size === 0 || this.#now() < this.#restCheckAt) return;
    this.#restCheckAt = this.#now() + idleConnectionMs / 4;
    for (const session of this.#mayRest) {
      if (!session.isIdle(this.#now(), idleConnectionMs)) continue;
      this.#dialling.rest(session.channel!.peer);
      session.rest();
      this.#close(session);
    }
  }

  /** Warns the operator once if a message was sent to a name that nobody configured. The message is kept. */
  warnUnknown(node: string): void {
    if (this.#open.has(node) || this.#warned.has(node) || this.#introductions.isListed(node)) return;
    this.#warned.add(node);
    const near = nearestName(node, this.#kernel.options.peering.listed);
    this.#kernel.note({
      level: "warn",
      code: "MK_PEER_UNKNOWN",
      message: `a message for ${node} is kept until ${node} becomes a peer of this node (--peer)${didYouMean(near)}`,
    });
  }
}
