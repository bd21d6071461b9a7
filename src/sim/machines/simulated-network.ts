/**
 * Connections between the processes of a world. Each has two streams of bytes with latency, which are cut into reads of
 * any size. Connections can stall, break in the middle of a frame, or stay open at one end only. As with TCP, nothing
 * is lost or reordered within a connection; only the whole connection can be lost.
 *
 * This file deals with bytes and links, not with frames. A process sees the network through simulated-transport.ts.
 */
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import { between, chance } from "../time/choices.ts";
import type { Timeline, EventOwner } from "../time/timeline.ts";
import type { Names, Peering } from "../../kernel/contract/kernel-options.ts";

/** The properties of the way from one node to another. */
export interface Link {
  readonly from: string;
  readonly to: string;
  latencyMs: number;
  jitterMs: number;
  /** How many of a thousand writes TCP has to send again. */
  lossPerMille: number;
  /** Infinity: as fast as the sender writes. */
  bytesPerMs: number;
  /** How many partitions block this link now. */
  blocked: number;
  /** The largest number of bytes in one read. */
  maxReadBytes: number;
}

const perfectLink = {
  latencyMs: 0,
  jitterMs: 0,
  lossPerMille: 0,
  bytesPerMs: Infinity,
  blocked: 0,
  maxReadBytes: Infinity,
};

/** Receives the events of the network: the transport of a process. */
export interface Listener extends EventOwner {
  readonly node: string;
  dialled(end: End, peer: string): void;
  accepted(end: End): void;
  dialFailed(peer: string, reason: string): void;
  read(end: End, bytes: Uint8Array): void;
  drained(end: End): void;
  /** The connection is gone. Called at most once for each end, and not after the listener has closed the end itself. */
  closed(end: End): void;
}

const dialTimeoutMs = 5_000;
const closeTimeoutMs = 1_000;
/** How long TCP takes to find out that the other side is gone, as in tcp-transport.ts. */
const keepAliveMs = 30_000;
/** A process with a backoff dials another 40 times a second, so this many dials are a livelock. */
const maxDialsPerSecond = 1_000;

/** One side of a connection. */
export class End {
  readonly listener: Listener;
  /** Bytes that this end has written and the other has not read. */
  readonly outgoing: Stream;
  other!: End;
  /** The owner has closed this end, or was notified that it is closed. */
  isClosed = false;
  isPaused = false;
  /** The number that the transport gave to this end. */
  number = 0;

  constructor(listener: Listener, link: Link) {
    this.listener = listener;
    this.outgoing = new Stream(link);
  }
}

/** Bytes on their way. An undefined chunk is the end of the stream. */
class Stream {
  readonly link: Link;
  readonly chunks = new Queue<Uint8Array | undefined>();
  bytes = 0;
  arrivesAtMs = 0;
  /** The writer was told to wait, and must be notified when the stream is empty. */
  owesDrained = false;
  /** Chunks that have arrived and wait because the reader pauses or the link is blocked. */
  arrived = 0;

  constructor(link: Link) {
    this.link = link;
  }
}

/** The fingerprint of a node's key. */
export function simulatedKey(node: string): string {
  return `key of ${node}`;
}

export class SimulatedNetwork {
  readonly #timeline: Timeline;
  /** Links are created when they are first used: a world of a thousand nodes has a million. */
  readonly #links = new Map<string, Map<string, Link>>();
  /** The nodes that other nodes know. */
  readonly #known: ReadonlySet<string>;
  /** The initial settings of every link. */
  readonly #usual: Partial<Link>;
  readonly #listening = new Map<string, Listener>();
  /** The ends of connections, by node. */
  readonly #ends = new Map<string, Set<End>>();
  /** How many bytes may be on their way before a writer has to wait. */
  windowBytes = 64 * 1024;
  /** How long TCP takes to send something again. */
  resendMs = 200;
  /**
   * A dial to a node that cannot be reached waits until it can, instead of failing after a while: so nothing has to
   * happen while the node is away, and the connection is there as soon as it is back.
   */
  doDialsWait = false;
  readonly #waiting = new Set<{ readonly from: Listener; readonly peer: string }>();
  keyOf: (node: string) => string = simulatedKey;
  /** How many connections there have been. */
  connections = 0;
  /** Called with a description, in place of a dial, if a process dials without end. */
  onLivelock: ((what: string) => void) | undefined;
  readonly #lastDials = new Map<Link, { from: Listener; to: Listener | undefined; second: number; count: number }>();

  /** `nodes` includes the parts of nodes. `inner`: those that only the other parts of their node know, which is all but the first. */
  constructor(timeline: Timeline, nodes: readonly string[], usual: Partial<Link>, inner: readonly string[] = []) {
    this.#timeline = timeline;
    this.#known = new Set(nodes.filter((node) => !inner.includes(node)));
    this.#usual = usual;
    for (const node of nodes) {
      this.#links.set(node, new Map());
      this.#ends.set(node, new Set());
    }
  }

  /**
   * The configuration of a node's peers: whom it knows and dials. `dials` is undefined if it dials all others. Unless
   * `areKeysKnown`, it has to learn the keys of the nodes that it dials. With `idlesFirst`, it dials only when it has a
   * message to send. `parts` are the parts of its own node, which all dial each other.
   */
  peeringOf(
    node: string,
    dials: readonly string[] | undefined,
    areKeysKnown: boolean,
    idlesFirst = false,
    parts: readonly string[] = [],
  ): Peering {
    const network = this;
    const withParts = (others: Names): Names =>
      parts.length <= 1
        ? others
        : new Set([...(this.#known.has(node) ? others : []), ...parts.filter((part) => part !== node)]);
    const listed = withParts(new AllBut(this.#known, node));
    const dialled = dials === undefined ? listed : withParts(new Set(dials));
    const isGiven = (other: string): boolean => listed.has(other) && (areKeysKnown || !dialled.has(other));
    return {
      // The key is read lazily, because in a test it may come from the data of a node that starts later.
      get key() {
        return network.keyOf(node);
      },
      listed,
      dials: dialled,
      keys: { has: isGiven, get: (other) => (isGiven(other) ? this.keyOf(other) : undefined) },
      acceptsAny: false,
      restsFirst: idlesFirst,
    };
  }

  link(from: string, to: string): Link {
    const links = this.#links.get(from);
    assert(links !== undefined && from !== to && this.#links.has(to), "a link joins two nodes of the world");
    return links.getOrInsertComputed(to, () => ({ from, to, ...perfectLink, ...this.#usual }));
  }

  *links(): Iterable<Link> {
    for (const from of this.#links.keys())
      for (const to of this.#links.keys()) if (from !== to) yield this.link(from, to);
  }

  endsOf(node: string): ReadonlySet<End> {
    return this.#ends.get(node)!;
  }

  listen(listener: Listener): void {
    this.#listening.set(listener.node, listener);
    this.#dialWaiting();
  }

  #latency(link: Link): number {
    const { choices } = this.#timeline;
    let latencyMs = link.latencyMs + (link.jitterMs === 0 ? 0 : between(choices, 0, link.jitterMs, "latency"));
    while (chance(choices, link.lossPerMille, "loss")) latencyMs += this.resendMs;
    return latencyMs;
  }

  // ---- opening

  #dialWaiting(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const { from, peer } of waiting) if (!from.isDead) this.dial(from, peer);
  }

  /** Returns how often the process has dialled this process of the peer in the present second. */
  #countDial(from: Listener, link: Link): number {
    const to = this.#listening.get(link.to);
    const second = Math.floor(this.#timeline.nowMs / 1_000);
    const last = this.#lastDials.get(link);
    if (last?.from === from && last.to === to && last.second === second) return ++last.count;
    this.#lastDials.set(link, { from, to, second, count: 1 });
    return 1;
  }

  dial(from: Listener, peer: string): void {
    const there = this.link(from.node, peer);
    if (this.onLivelock !== undefined && this.#countDial(from, there) > maxDialsPerSecond)
      return this.onLivelock(`a livelock: ${from.node} has dialled ${peer} ${maxDialsPerSecond} times within a second`);
    const back = this.link(peer, from.node);
    const thereMs = this.#latency(there);
    if (there.blocked > 0 || back.blocked > 0) {
      if (this.doDialsWait) return void this.#waiting.add({ from, peer });
      this.#timeline.after(dialTimeoutMs, from, () => from.dialFailed(peer, "no answer"));
      return;
    }
    this.#timeline.after(thereMs, undefined, () => {
      if (from.isDead) return;
      const target = this.#listening.get(peer);
      const backMs = this.#latency(back);
      if (target === undefined || target.isDead) {
        if (this.doDialsWait) return void this.#waiting.add({ from, peer });
        this.#timeline.after(backMs, from, () => from.dialFailed(peer, "refused"));
        return;
      }
      const near = new End(from, there);
      const far = new End(target, back);
      near.other = far;
      far.other = near;
      this.#ends.get(from.node)!.add(near);
      this.#ends.get(peer)!.add(far);
      this.connections++;
      near.outgoing.arrivesAtMs = far.outgoing.arrivesAtMs = this.#timeline.nowMs + backMs;
      this.#timeline.after(0, target, () => {
        if (!far.isClosed) target.accepted(far);
      });
      this.#timeline.after(backMs, from, () => {
        if (near.isClosed) from.dialFailed(peer, "reset");
        else from.dialled(near, peer);
      });
    });
  }

  /** A connection from something that is not a node. Returns the function that sends bytes on it, and then closes it. */
  stranger(node: string): ((bytes: Uint8Array) => void) | undefined {
    const target = this.#listening.get(node);
    if (target === undefined || target.isDead) return undefined;
    const far = new End(target, { from: node, to: "", ...perfectLink });
    far.other = far;
    this.#timeline.after(0, target, () => target.accepted(far));
    return (bytes) => {
      this.#timeline.after(1, target, () => {
        if (!far.isClosed) target.read(far, bytes);
      });
      this.#timeline.after(2, target, () => this.#notifyClosed(far));
    };
  }

  // ---- writing and reading

  /** Returns false if more than `windowBytes` are on their way. */
  write(end: End, bytes: Uint8Array): boolean {
    if (end.isClosed) return true;
    const stream = end.outgoing;
    this.#send(end, bytes);
    if (stream.bytes <= this.windowBytes) return true;
    stream.owesDrained = true;
    return false;
  }

  #send(end: End, bytes: Uint8Array | undefined): void {
    const stream = end.outgoing;
    const { other } = end;
    if (other === end) return;
    // The other side does not know this connection any more. That side resets the connection when bytes reach it.
    if (other.isClosed || other.listener.isDead) {
      if (this.#listening.has(other.listener.node) && stream.link.blocked === 0)
        this.#timeline.after(this.#latency(stream.link) * 2, end.listener, () => this.#notifyClosed(end));
      return;
    }
    stream.chunks.push(bytes);
    const length = bytes?.length ?? 0;
    stream.bytes += length;
    const { nowMs } = this.#timeline;
    stream.arrivesAtMs =
      Math.max(stream.arrivesAtMs, nowMs + this.#latency(stream.link)) +
      (stream.link.bytesPerMs === Infinity ? 0 : length / stream.link.bytesPerMs);
    this.#timeline.after(stream.arrivesAtMs - nowMs, other.listener, () => this.#arrive(end));
  }

  #arrive(end: End): void {
    const stream = end.outgoing;
    if (stream.arrived > 0 || stream.link.blocked > 0 || end.other.isPaused) stream.arrived++;
    else this.#readOne(end);
  }

  #readOne(end: End): void {
    const stream = end.outgoing;
    const { other } = end;
    if (stream.chunks.length === 0) return;
    const bytes = stream.chunks.shift();
    if (bytes === undefined) {
      this.#notifyClosed(other);
      return;
    }
    stream.bytes -= bytes.length;
    if (stream.bytes === 0 && stream.owesDrained) {
      stream.owesDrained = false;
      this.#timeline.after(0, end.listener, () => {
        if (!end.isClosed) end.listener.drained(end);
      });
    }
    this.#deliver(other, bytes, stream.link.maxReadBytes);
  }

  /**
   * Like a socket, passes the bytes in a Buffer that is overwritten after the read. The network owns the bytes that
   * were written, so it may overwrite them.
   */
  #read(end: End, bytes: Uint8Array): void {
    const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    end.listener.read(end, chunk);
    chunk.fill(0x55);
  }

  #deliver(end: End, bytes: Uint8Array, maxReadBytes: number): void {
    if (bytes.length <= maxReadBytes) {
      if (!end.isClosed) this.#read(end, bytes);
      return;
    }
    for (let at = 0; at < bytes.length && !end.isClosed && !end.listener.isDead;) {
      const length = 1 + this.#timeline.choices.choose(maxReadBytes, "read size");
      this.#read(end, bytes.subarray(at, at + length));
      at += length;
    }
  }

  resume(end: End): void {
    end.isPaused = false;
    this.#deliverArrived(end.other);
  }

  /** Delivers the chunks that have arrived in the meantime, one after the other. */
  #deliverArrived(end: End): void {
    const stream = end.outgoing;
    if (stream.arrived === 0 || stream.link.blocked > 0 || end.other.isPaused) return;
    this.#timeline.after(0, end.other.listener, () => {
      if (stream.arrived === 0 || stream.link.blocked > 0 || end.other.isPaused) return;
      stream.arrived--;
      this.#readOne(end);
      this.#deliverArrived(end);
    });
  }

  // ---- closing and breaking

  /** Called by the owner, which is not notified of this end again. */
  close(end: End): void {
    if (end.isClosed) return;
    this.#send(end, undefined);
    this.#forget(end);
    this.#timeline.after(closeTimeoutMs, end.other.listener, () => this.#notifyClosed(end.other));
  }

  #forget(end: End): void {
    end.isClosed = true;
    this.#ends.get(end.listener.node)?.delete(end);
  }

  /** An end that was not notified finds out through TCP's keep-alive. */
  #probeLater(end: End): void {
    this.#timeline.after(keepAliveMs, end.listener, () => this.#notifyClosed(end));
  }

  #notifyClosed(end: End): void {
    if (end.isClosed || end.listener.isDead) return;
    this.#forget(end);
    end.listener.closed(end);
  }

  /**
   * Breaks the connection. Of the bytes on their way a part arrives, cut anywhere. Then both sides are notified, or
   * only this one if `isHalf`.
   */
  reset(end: End, isHalf: boolean): void {
    const { choices } = this.#timeline;
    const { other } = end;
    for (const each of [end, other]) {
      const stream = each.outgoing;
      const reader = each.other;
      const kept = choices.choose(stream.bytes + 1, "kept at a reset");
      const left: Uint8Array[] = [];
      for (let sum = 0; stream.chunks.length > 0;) {
        const chunk = stream.chunks.shift();
        if (chunk === undefined || sum >= kept) continue;
        left.push(chunk.subarray(0, kept - sum));
        sum += chunk.length;
      }
      stream.bytes = 0;
      const receives = each === other || !isHalf;
      this.#timeline.after(this.#latency(stream.link), reader.listener, () => {
        for (const chunk of left) if (!reader.isClosed) this.#deliver(reader, chunk, stream.link.maxReadBytes);
        if (receives) this.#notifyClosed(reader);
      });
    }
    if (isHalf) {
      this.#probeLater(other);
      // This end is closed after a while. The other side is not notified, and goes on writing.
      this.#timeline.after(this.#latency(other.outgoing.link) + 0.001, end.listener, () => this.#notifyClosed(end));
    }
  }

  /**
   * Closes the connections of a dead process. Its operating system notifies the other sides, unless the machine is gone
   * as well.
   */
  died(listener: Listener, withMachine: boolean): void {
    if (this.#listening.get(listener.node) === listener) this.#listening.delete(listener.node);
    for (const end of [...this.endsOf(listener.node)]) {
      if (end.listener !== listener) continue;
      this.#forget(end);
      if (withMachine || end.outgoing.link.blocked > 0) {
        this.#probeLater(end.other);
        continue;
      }
      if (this.#timeline.choices.choose(2, "last words") === 0)
        this.#timeline.after(this.#latency(end.outgoing.link), end.other.listener, () => this.#notifyClosed(end.other));
      // Everything that the process had written still arrives, followed by the end of the stream.
      else {
        const stream = end.outgoing;
        stream.chunks.push(undefined);
        this.#timeline.after(
          Math.max(stream.arrivesAtMs - this.#timeline.nowMs, this.#latency(stream.link)),
          end.other.listener,
          () => this.#arrive(end),
        );
      }
    }
  }

  block(link: Link): void {
    link.blocked++;
  }

  /** After a while, TCP sends the bytes again that could not pass. */
  unblock(link: Link): void {
    link.blocked--;
    if (link.blocked > 0) return;
    for (const end of this.endsOf(link.from)) {
      if (end.outgoing.link !== link || end.outgoing.arrived === 0) continue;
      this.#timeline.after(between(this.#timeline.choices, 0, this.resendMs, "resend"), undefined, () =>
        this.#deliverArrived(end),
      );
    }
    this.#dialWaiting();
  }
}

/**
 * The names of all nodes but one: the nodes that each node knows. A separate list for each node would have a hundred
 * million names in a world of ten thousand nodes.
 */
class AllBut implements Names {
  readonly #all: ReadonlySet<string>;
  readonly #but: string;

  constructor(all: ReadonlySet<string>, but: string) {
    this.#all = all;
    this.#but = but;
  }

  has(name: string): boolean {
    return name !== this.#but && this.#all.has(name);
  }

  *[Symbol.iterator](): Iterator<string> {
    for (const name of this.#all) if (name !== this.#but) yield name;
  }
}
