/**
 * Runs the handshake: finds out which node is at the other end of a connection, and what the two nodes know of each
 * other. This file checks the keys that peers have proved, pins the key of a peer that is met for the first time, and
 * sends and judges greetings, the first frames on a connection (K3, K6: no session opens if the numbers in them do not
 * fit). It only decides; peers.ts closes the connections. Everything that is learned about a peer gets a turn of its
 * own, which is durable before this node says anything that depends on it.
 */
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart } from "../../base/part.ts";
import type { Channel } from "../../protocol/channel.ts";
import { protocolVersion, type Hello } from "../../protocol/frame.ts";
import { checkGreeting, judgeGreeting, newerWins, type Judgement } from "../../protocol/handshake.ts";
import { checkKey, type KeyVerdict } from "../../protocol/pinning.ts";
import type { Session } from "../../protocol/session.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import { endedIncarnations, type ChannelRestarts } from "./channel-restarts.ts";
import { incarnationTowards } from "../../turn/state/peer-tables.ts";

export interface IntroductionPorts extends KernelContext {
  readonly restarts: Pick<ChannelRestarts, "isUnderWay" | "learnIncarnation">;
}

/**
 * "wait": this node has told the peer something that it did not know, and the peer will greet again. "postpone": this node
 * is learning something about the peer; once that is durable, the same greeting is judged again.
 */
export type GreetingAnswer = "open" | "close" | "wait" | "postpone";

/**
 * How many times a peer without a configured address may connect before its published key is known. After that it is
 * refused, and is given the reason.
 */
const maxUndiscoveredDials = 100;

export class Introductions {
  readonly #kernel: IntroductionPorts;
  readonly #closePeer: (peer: string) => void;
  /** Peers about which a turn that has not run yet will learn something. */
  readonly #learning = new Set<string>();
  /** Peers whose last greeting seemed to come from older data. */
  readonly #doubted = new Set<string>();

  /** How often each peer has connected while its key was not known. */
  readonly #undiscoveredDials = new Map<string, number>();

  constructor(kernel: IntroductionPorts, closePeer: (peer: string) => void) {
    this.#kernel = kernel;
    this.#closePeer = closePeer;
  }

  isListed(peer: string): boolean {
    const { acceptsAny, listed } = this.#kernel.options.peering;
    return acceptsAny || listed.has(peer);
  }

  /** Whether the peer is another part of this node. */
  isPart(peer: string): boolean {
    return indexOfPart(this.#kernel.options.part, peer) !== undefined;
  }

  /** Whether to greet the node that was dialled. Throws when it is not `peer`. */
  mayGreet(session: Session, peer: string): boolean {
    const { options, channels, durable } = this.#kernel;
    const channel = channels.getOrCreate(peer);
    // If the peer also knows this node only by its address, it will close this connection. Learn its key now: there is
    // no later chance.
    if (this.#checkKey(session, channel) === "pin" && !options.peering.keys.has(peer))
      this.#learnKey(peer, session.key);
    // Do not greet the peer before the first contact is durable: the peer would start to send at once, and nothing may
    // be read from it until then.
    return channel.metTurn <= durable;
  }

  /**
   * "pin" means that the key has to be stored first, and "wait" that this node's own dial decides
   * (protocol/pinning.ts).
   */
  #checkKey({ key, dialled }: Session, { peer, key: pinned }: Channel): KeyVerdict {
    const { options, channels } = this.#kernel;
    const { peering } = options;
    if (peering.key === "") return "known";
    if (key === peering.key)
      throw new MaceKenError("MK_PEER_NAME_TAKEN", `the address of ${peer} is this node's own address`, {
        remedy: "Give --peer the address of the other node.",
      });
    const owner = channels.byKey(key);
    if (owner !== undefined && owner.peer !== peer)
      throw new MaceKenError("MK_PEER_NAME_TAKEN", `the node at the address of ${peer} is ${owner.peer}`, {
        remedy: "Give each peer one name.",
      });
    const configured = peering.keys.get(peer) ?? (pinned === "" ? peering.publishedKey?.(peer) : undefined);
    if (pinned === "" && configured === undefined && peering.sought?.has(peer) === true)
      this.#undiscoveredDials.set(peer, (this.#undiscoveredDials.get(peer) ?? 0) + 1);
    return checkKey({
      peer,
      key,
      pinned,
      configured,
      dialled: dialled !== undefined,
      dials: peering.dials.has(peer) && (this.#undiscoveredDials.get(peer) ?? 0) <= maxUndiscoveredDials,
      acceptsAny: peering.acceptsAny && !this.isPart(peer),
    });
  }

  #learnKey(peer: string, key: string): void {
    this.#learn(peer, `pin the key of ${peer}`, () => this.#pin(peer, key));
  }

  #pin(peer: string, key: string): void {
    const { channels, executed, options } = this.#kernel;
    const { peering } = options;
    const channel = channels.getOrCreate(peer);
    if (channel.key === key) return;
    channels.pin(channel, key, executed);
    if (this.isPart(peer)) return;
    const given = peering.keys.has(peer) || peering.publishedKey?.(peer) === key;
    this.#kernel.note({
      level: given ? "info" : "warn",
      message: given
        ? `${peer} has proved the configured key`
        : `${peer} was met for the first time and is known by the key ${key} from now on`,
      fields: { peer, key },
    });
  }

  /** Queues `run` as a system turn, unless one is already queued for this peer. */
  #learn(peer: string, what: string, run: () => void): void {
    if (this.#learning.has(peer)) return;
    this.#learning.add(peer);
    this.#kernel.queue.addSystem({
      kind: "system",
      what,
      run: () => {
        this.#learning.delete(peer);
        run();
      },
    });
  }

  /**
   * Whether everything that was learned about the peer is durable. Because of this, this node can only have forgotten a
   * peer that it has talked with if it has lost data.
   */
  isSettled(peer: string): boolean {
    return !this.#learning.has(peer) && this.#kernel.channels.getOrCreate(peer).metTurn <= this.#kernel.durable;
  }

  /**
   * Sends the greeting: which node this is, and how far it has come with the peer. Does nothing if this connection's
   * last greeting contained the same two incarnations.
   */
  greet(session: Session): void {
    const { channels, state, options, limits } = this.#kernel;
    const channel = channels.getOrCreate(session.peer!);
    const incarnation = incarnationTowards(state, channel.peer);
    if (
      session.ownGreeting?.incarnation === incarnation &&
      session.ownGreeting.knownIncarnation === channel.incarnation
    )
      return;
    session.hello({
      version: protocolVersion,
      node: options.name,
      incarnation,
      knownIncarnation: channel.incarnation,
      received: channel.received,
      consumed: channel.consumed,
      released: channel.released,
      acknowledged: channel.acknowledged,
      maxMessageBytes: limits.maxMessageBytes,
    });
  }

  /**
   * Decides what to do with a connection on which the other side has sent the greeting `hello`. `wasPostponed`: it did so
   * some time ago, and the decision had to wait. Throws the reason for which the peer is to be refused.
   */
  answer(session: Session, hello: Hello, wasPostponed: boolean): GreetingAnswer {
    const { options, channels, state, restarts } = this.#kernel;
    // The birth turn is not durable yet. The other side will try again in a moment.
    if (this.#kernel.durable === 0) return "close";
    checkGreeting(hello, { node: options.name, incarnation: state.incarnation }, session.dialled, session.key !== "");
    // If the key that was proved is pinned for a peer, that peer's name is used here, whatever name the node gives
    // itself.
    const peer = session.dialled ?? channels.byKey(session.key)?.peer ?? hello.node;
    if (peer === options.name) throw new MaceKenError("MK_PEER_NAME_TAKEN", `another node is also called ${peer}`);
    if (session.dialled === undefined && !this.isListed(peer))
      throw new MaceKenError("MK_PEER_REFUSED", `${peer} is not listed as a peer of ${options.name}`);
    session.peer = peer;
    const channel = channels.getOrCreate(peer);
    const verdict = this.#checkKey(session, channel);
    if (verdict === "wait" || restarts.isUnderWay(channel)) return "close";
    if (!this.isSettled(peer)) return "postpone";
    const judgement = this.#judge(peer, channel, hello, wasPostponed);
    if (judgement === "doubt") return "close";
    if (judgement === "meet") {
      this.#learn(peer, `meet ${peer}`, () => {
        if (verdict === "pin") this.#pin(peer, session.key);
        this.#kernel.restarts.learnIncarnation(peer, "", hello.incarnation);
      });
      return "postpone";
    }
    if (verdict === "pin") {
      this.#learnKey(peer, session.key);
      return "postpone";
    }
    if (judgement === "open") {
      this.#doubted.delete(peer);
      return "open";
    }
    // This greeting tells the peer what it does not know about this node.
    this.greet(session);
    if (judgement === "tell") return "wait";
    this.#closePeer(peer);
    const before = channel.incarnation;
    this.#learn(peer, `learn that ${peer} restarted with other data`, () =>
      this.#kernel.restarts.learnIncarnation(peer, before, hello.incarnation),
    );
    return "close";
  }

  /**
   * A greeting may look older than it is, because a message on another connection has overtaken it. The next greeting
   * was written after that, so the peer is refused only if that one looks old as well.
   */
  #judge(peer: string, channel: Channel, hello: Hello, wasPostponed: boolean): Judgement | "doubt" {
    const { state } = this.#kernel;
    try {
      return judgeGreeting(hello, channel, {
        self: incarnationTowards(state, peer),
        ended: endedIncarnations(state, peer),
      });
    } catch (error) {
      if (wasPostponed) return "doubt";
      if (this.#doubted.has(peer)) throw error;
      this.#doubted.add(peer);
      return "doubt";
    }
  }

  /** Whether to keep `session` and not `existing`, two connections with the same peer. Both sides decide the same. */
  isKept(session: Session, hello: Hello, existing: Session): boolean {
    const { options } = this.#kernel;
    const isProving = session.key !== "";
    return newerWins(
      isProving ? options.peering.key : options.name,
      isProving ? session.key : hello.node,
      existing.dialled !== undefined,
      session.dialled !== undefined,
    );
  }
}
