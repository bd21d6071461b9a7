/**
 * Backpressure at the source. If a heavy owner gets its effects through messages that pass a shared service, it is not enough to slow down
 * those messages: they pile up there, and all run at once when another owner's message has to follow them (admission.ts). So the owner's
 * *producers* are paused, while the heap still has room for the messages that are under way.
 *
 * A producer has sent many messages since its owner became heavy. It is a chain of calls and continuations, such as a loop with `await`,
 * or the owner's timers, or its messages to itself for one method. Nothing here is durable.
 */
import { topOfName } from "../../base/service-key.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { NodeState, ReplyState } from "../../turn/state/node-state.ts";
import type { OwnerLoad } from "./owner-load.ts";

/** A handler that makes only a few calls is no producer, so it finishes. */
const minProducedMessages = 16;
/**
 * A pause has a time limit, because the backlog may be waiting for a producer's turn. Each end of a pause lets more work in, so the limit
 * grows fast: an outage of a day has six of them.
 */
const firstPauseMs = 60_000;
const pauseGrowth = 4;

export interface ProducerPorts {
  readonly ownerLoad: Pick<OwnerLoad, "isHeavy" | "hasManyEffects">;
  state(): NodeState;
  now(): number;
}

/** A turn of a heavy owner. */
export interface OwnerTurn {
  readonly owner: string;
  /** The name of the method, or one name for all timers, or one for all answers. */
  readonly source: string;
  readonly cause: "timer" | "answer" | "ownMessage" | "foreignMessage";
  /** The reply that an answer settles. */
  readonly reply: ReplyState | undefined;
}

interface Production {
  readonly sentBySource: Map<string, number>;
  /** The effects that messages have added to the backlog. */
  readonly effectNames: Set<string>;
  sendsToOthers: boolean;
  pausedUntil: number;
  nextPauseMs: number;
}

export class Producers {
  readonly #ports: ProducerPorts;
  /** By heavy owner. */
  readonly #productions = new Map<string, Production>();
  /** How many messages the chain that waits for a reply has sent. */
  readonly #sentByChain = new WeakMap<ReplyState, number>();

  constructor(ports: ProducerPorts) {
    this.#ports = ports;
  }

  forgetLightOwners(): void {
    for (const owner of this.#productions.keys())
      if (!this.#ports.ownerLoad.isHeavy(owner)) this.#productions.delete(owner);
  }

  arePaused(owner: string): boolean {
    const pausedUntil = this.#productions.get(owner)?.pausedUntil ?? -Infinity;
    return this.#ports.now() < pausedUntil && this.#ports.ownerLoad.hasManyEffects(owner);
  }

  pausesSource(owner: string, source: string): boolean {
    if (!this.arePaused(owner)) return false;
    const sent = this.#productions.get(owner)!.sentBySource.get(source) ?? 0;
    return sent >= minProducedMessages;
  }

  /** Whether a loop that sends messages and awaits this effect has to wait. The effects of the backlog itself never do. */
  pausesLoopOver(service: string, effectName: string): boolean {
    const owner = topOfName(service);
    return this.arePaused(owner) && !this.#productions.get(owner)!.effectNames.has(effectName);
  }

  isAwaitedByProducer(reply: ReplyState | undefined): boolean {
    return this.#sentBefore(reply) >= minProducedMessages;
  }

  #sentBefore(reply: ReplyState | undefined): number {
    return reply === undefined ? 0 : (this.#sentByChain.get(reply) ?? 0);
  }

  committed(turn: OwnerTurn, outputs: TurnOutputs): void {
    const production = this.#productions.get(turn.owner) ?? this.#addProduction(turn.owner);
    this.#countMessages(production, turn, outputs);
    const involvesOthers = turn.cause === "foreignMessage" || (turn.cause === "ownMessage" && production.sendsToOthers);
    if (involvesOthers && outputs.effectKeys.length > 0) this.#pause(production, outputs.effectKeys);
  }

  #addProduction(owner: string): Production {
    const production: Production = {
      sentBySource: new Map(),
      effectNames: new Set(),
      sendsToOthers: false,
      pausedUntil: -Infinity,
      nextPauseMs: firstPauseMs,
    };
    this.#productions.set(owner, production);
    return production;
  }

  #countMessages(production: Production, { owner, source, cause, reply }: OwnerTurn, outputs: TurnOutputs): void {
    const { local, calls } = this.#ports.state();
    const messages = outputs.localIds.map((id) => local.get(id)!);
    const requests = messages.flatMap((message) => ("request" in message ? [message.request] : []));
    const sent = requests.length + outputs.messages.length;
    for (const { service, origin } of requests) {
      production.sendsToOthers ||= topOfName(service) !== owner;
      const awaited = origin.kind === "local" ? calls.get(origin.call) : undefined;
      if (awaited !== undefined) this.#sentByChain.set(awaited, this.#sentBefore(reply) + sent);
    }
    if (cause === "timer" || cause === "ownMessage")
      production.sentBySource.set(source, (production.sentBySource.get(source) ?? 0) + sent);
  }

  #pause(production: Production, effectKeys: readonly string[]): void {
    const { effects } = this.#ports.state();
    const now = this.#ports.now();
    for (const key of effectKeys) production.effectNames.add(effects.get(key)!.name);
    if (now < production.pausedUntil) return;
    production.pausedUntil = now + production.nextPauseMs;
    production.nextPauseMs *= pauseGrowth;
  }
}
