/**
 * Backpressure at the source. If a heavy owner gets its effects through messages that pass a shared service, it is not enough to slow down
 * those messages: they pile up there, and all run at once when another owner's message has to follow them (admission.ts). So the owner's
 * *producers* are paused, while the heap still has room for the messages that are under way.
 *
 * A producer is a chain of calls and continuations, such as a loop with `await`, or the owner's timers or messages to itself for one method.
 * It is paused only if many of its messages have come back as effects, so a heartbeat goes on. To know that, each message, reply and timer
 * remembers the producers that have caused it, on its whole way through other owners. Nothing here is durable.
 */
import { topOfName } from "../../base/service-key.ts";
import { callOfInput, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { ReplyState, RequestMessage } from "../../turn/state/node-state.ts";
import type { OwnerLoad } from "./owner-load.ts";
import type { QueueContext } from "./queue-context.ts";

/**
 * A pause has a time limit, because the backlog may be waiting for a producer's turn. Each end of a pause lets more work in, so the limit
 * grows fast: an outage of a day has six of them.
 */
const firstPauseMs = 60_000;
const pauseGrowth = 4;

export interface ProducerPorts extends QueueContext {
  readonly ownerLoad: Pick<OwnerLoad, "isHeavy" | "hasManyEffects">;
}

/** A turn of a heavy owner. */
export interface OwnerTurn {
  readonly owner: string;
  /** The name of the method, or one name for all timers, or one for all answers. */
  readonly source: string;
  readonly cause: "timer" | "answer" | "ownMessage" | "foreignMessage";
}

interface Production {
  /** The owner's messages to itself, by their method. */
  readonly messages: Map<string, Producer>;
  readonly timers: Map<string, Producer>;
  /** All its timers together, because the method of a timer that sleeps is not known. */
  readonly allTimers: Producer;
  /** The methods whose messages add effects to the backlog, and the names of those effects. */
  readonly effectMethods: Set<string>;
  readonly effectNames: Set<string>;
  sendsToOthers: boolean;
  pausedUntil: number;
  nextPauseMs: number;
}

/** The turn that runs. */
interface Running {
  /** The producers that have caused it. */
  readonly causes: readonly Producer[];
  /** Given if it is a heavy owner's. */
  readonly own?: OwnerTurn & { readonly chain: Producer };
}

export class Producers {
  readonly #ports: ProducerPorts;
  /** By heavy owner. */
  readonly #productions = new Map<string, Production>();
  /** The producers that have caused a message, a reply or a timer. */
  readonly #causes = new WeakMap<object, readonly Producer[]>();
  /** The chain of a heavy owner that waits for a reply. */
  readonly #chains = new WeakMap<ReplyState, Producer>();
  #running: Running | undefined;

  constructor(ports: ProducerPorts) {
    this.#ports = ports;
  }

  forgetLightOwners(): void {
    for (const owner of this.#productions.keys())
      if (!this.#ports.ownerLoad.isHeavy(owner)) this.#productions.delete(owner);
    this.#running = undefined;
  }

  // ---- what is paused

  arePaused(owner: string): boolean {
    const pausedUntil = this.#productions.get(owner)?.pausedUntil ?? -Infinity;
    return this.#ports.now() < pausedUntil && this.#ports.ownerLoad.hasManyEffects(owner);
  }

  pausesOwnMessages(owner: string, method: string): boolean {
    return this.#isPaused(this.#productions.get(owner)?.messages.get(method));
  }

  pausesTimer(owner: string, id: number): boolean {
    const production = this.#productions.get(owner);
    const timer = this.#ports.state().timers.get(id);
    return this.#isPaused(timer === undefined ? production?.allTimers : production?.timers.get(timer.method));
  }

  /** Whether the chain that awaits this call has to wait. */
  pausesAnswer(call: number): boolean {
    return this.#isPaused(this.#chainOf(call));
  }

  /** Whether the loop that awaits this effect has to wait. The effects of the backlog itself never do. */
  pausesLoopOver(call: number, effectName: string): boolean {
    const chain = this.#chainOf(call);
    return this.#isPaused(chain) && !this.#productions.get(chain!.owner)!.effectNames.has(effectName);
  }

  isAwaitedByLongChain(call: number): boolean {
    return (this.#chainOf(call)?.sentCount ?? 0) >= minProducedMessages;
  }

  #chainOf(call: number): Producer | undefined {
    const reply = this.#ports.state().calls.get(call);
    return reply && this.#chains.get(reply);
  }

  #isPaused(producer: Producer | undefined): boolean {
    if (producer === undefined || !this.arePaused(producer.owner)) return false;
    return producer.addsToBacklog(this.#productions.get(producer.owner)!.effectMethods, this.#ports.now());
  }

  // ---- following the turns

  /** Call it before each turn while some owner is heavy. `turn` is given if it is a heavy owner's. */
  begin(input: TurnInput, turn: OwnerTurn | undefined): void {
    const { calls, local, timers } = this.#ports.state();
    const call = callOfInput(input, this.#ports.state());
    const timer = input.kind === "timer" ? timers.get(input.id) : undefined;
    const consumed = calls.get(call) ?? timer ?? (input.kind === "local" ? local.get(input.id) : undefined);
    const inherited = consumed && this.#causes.get(consumed);
    if (turn === undefined) {
      this.#running = inherited && { causes: inherited };
      return;
    }
    const { owner, source, cause } = turn;
    const production = this.#productions.get(owner) ?? this.#addProduction(owner);
    const newProducer = (): Producer => new Producer(owner);
    const chain = this.#chainOf(call) ?? newProducer();
    // A timer that has only started a loop is not the cause of all that the loop sends.
    const causes = [chain, ...(inherited ?? []).filter((each) => each.owner !== owner)];
    if (cause === "ownMessage") causes.push(production.messages.getOrInsertComputed(source, newProducer));
    if (timer !== undefined)
      causes.push(production.allTimers, production.timers.getOrInsertComputed(timer.method, newProducer));
    this.#running = { causes, own: { ...turn, chain } };
  }

  committed(outputs: TurnOutputs): void {
    if (this.#running === undefined) return;
    const { causes, own } = this.#running;
    this.#running = undefined;
    const { calls, effects, local } = this.#ports.state();
    const messages = outputs.localIds.map((id) => local.get(id)!);
    const requests = messages.flatMap((message) => ("request" in message ? [message.request] : []));
    const localCalls = requests.flatMap(({ origin }) => (origin.kind === "local" ? [origin.call] : []));
    const effectCalls = outputs.effectKeys.map((key) => effects.get(key)!.call);
    const replies = [...localCalls, ...effectCalls].flatMap((call) => calls.get(call) ?? []);
    for (const work of [...messages, ...replies, ...outputs.timers]) this.#causes.set(work, causes);
    for (const producer of causes) {
      producer.countRemote(outputs.messages.length, this.#ports.now());
      for (const { service, method } of requests)
        if (topOfName(service) === producer.owner) producer.countReturned(method);
    }
    if (own === undefined) return;
    own.chain.sentCount += requests.length + outputs.messages.length;
    for (const reply of replies) this.#chains.set(reply, own.chain);
    this.#watchBacklog(own, requests, outputs.effectKeys);
  }

  #addProduction(owner: string): Production {
    const production: Production = {
      messages: new Map(),
      timers: new Map(),
      allTimers: new Producer(owner),
      effectMethods: new Set(),
      effectNames: new Set(),
      sendsToOthers: false,
      pausedUntil: -Infinity,
      nextPauseMs: firstPauseMs,
    };
    this.#productions.set(owner, production);
    return production;
  }

  /** Learns which messages add effects, and begins a pause if they have come by way of other owners. */
  #watchBacklog({ owner, source, cause }: OwnerTurn, requests: RequestMessage[], effectKeys: readonly string[]): void {
    const production = this.#productions.get(owner)!;
    const { effectMethods, effectNames } = production;
    const toOwner = requests.filter(({ service }) => topOfName(service) === owner);
    production.sendsToOthers ||= toOwner.length < requests.length;
    if (cause === "foreignMessage" && toOwner.some(({ method }) => effectMethods.has(method)))
      effectMethods.add(source);
    const involvesOthers = cause === "foreignMessage" || (cause === "ownMessage" && production.sendsToOthers);
    if (!involvesOthers || effectKeys.length === 0) return;
    effectMethods.add(source);
    for (const key of effectKeys) effectNames.add(this.#ports.state().effects.get(key)!.name);
    const now = this.#ports.now();
    if (now < production.pausedUntil) return;
    production.pausedUntil = now + production.nextPauseMs;
    production.nextPauseMs *= pauseGrowth;
  }
}

/** A handler that makes only a few calls is no producer, so it finishes. */
const minProducedMessages = 16;
/** The allowance of a heavy owner lets this many messages add work (admission.ts), so a slower source makes none pile up. */
const admittedPerMs = 20 / 1_000;

/** Counts the messages of one source of a heavy owner, to decide whether that source adds to the owner's backlog. */
class Producer {
  readonly owner: string;
  sentCount = 0;
  /** How many messages to the owner it has caused, by their method. */
  readonly #returned = new Map<string, number>();
  /** A leaky bucket of its messages to other parts and nodes, because nobody knows which of those come back. */
  #remote = 0;
  #remoteAt = 0;

  constructor(owner: string) {
    this.owner = owner;
  }

  countReturned(method: string): void {
    this.#returned.set(method, (this.#returned.get(method) ?? 0) + 1);
  }

  countRemote(count: number, now: number): void {
    this.#remote = this.#remoteLevel(now) + count;
    this.#remoteAt = now;
  }

  /** `effectMethods`: the owner's methods that are known to add effects. */
  addsToBacklog(effectMethods: ReadonlySet<string>, now: number): boolean {
    let count = this.#remoteLevel(now);
    for (const method of effectMethods) count += this.#returned.get(method) ?? 0;
    return count >= minProducedMessages;
  }

  #remoteLevel(now: number): number {
    return Math.max(0, this.#remote - (now - this.#remoteAt) * admittedPerMs);
  }
}
