/**
 * Decides which inputs of heavy owners (owner-load.ts) may begin. In each interval, such an owner has an *allowance* of a few turns that add
 * waiting work. When it is used up, the sources of those turns wait: the owner's timers, or the messages for one method.
 *
 * Messages keep their order, so one that waits may delay other owners. It is then *urgent*, and runs beyond the allowance (priority
 * inheritance). A whole shortage of memory has only one allowance, which is reserved for reads and urgent messages, and limits them too.
 * So that few messages can become urgent, their producers are paused early (producers.ts).
 */
import { topOfName } from "../../base/service-key.ts";
import { requestOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { OwnerLoad } from "./owner-load.ts";
import { type OwnerTurn, Producers } from "./producers.ts";
import type { QueueContext } from "./queue-context.ts";

/** This is not zero, because the backlog may be waiting for one of these turns. */
const turnsPerAllowance = 5;
/** With more heavy owners, each key may be an owner of its own. Ever new owners would then go on filling the heap. */
const maxHeavyOwners = 100;
/** The sources of turns that are not the name of a method. */
const timers = "#timers";
const answers = "#answers";

export interface AdmissionPorts extends QueueContext {
  readonly ownerLoad: OwnerLoad;
}

interface Allowance {
  usedTurns: number;
  /** The sources of these turns. */
  readonly sources: Set<string>;
  /** Answers or urgent messages have added work beyond the allowance. */
  isOverdrawn: boolean;
}

export class OwnerAdmission {
  readonly producers: Producers;
  /**
   * The timer for which a key has woken, or 0. It fires even if its key's work makes the owner heavy, because the key could otherwise wake
   * and fall asleep for ever.
   */
  wokenTimer = 0;
  readonly #ports: AdmissionPorts;
  /** By owner. An allowance that is unused has no entry. */
  readonly #allowances = new Map<string, Allowance>();
  #wasShort = false;
  /** The turn that runs, if it is a heavy owner's. */
  #running: (OwnerTurn & { readonly freedMessages: number }) | undefined;
  #isRunningCharged = false;

  constructor(ports: AdmissionPorts) {
    this.#ports = ports;
    this.producers = new Producers(ports);
  }

  get isShort(): boolean {
    return this.#ports.memory.verdict.shortage !== undefined;
  }

  /** Call it when the backlog has been counted. */
  renew(isNewInterval: boolean): void {
    const isShort = this.isShort;
    if (isShort !== this.#wasShort || (isNewInterval && !isShort)) this.#allowances.clear();
    for (const owner of this.#allowances.keys())
      if (!this.#ports.ownerLoad.isHeavy(owner)) this.#allowances.delete(owner);
    this.producers.forgetLightOwners();
    this.#wasShort = isShort;
    this.#running = undefined;
  }

  // ---- before a turn

  admitsTimer(service: string, id: number): boolean {
    const { ownerLoad } = this.#ports;
    if (id === this.wokenTimer) return true;
    if (!ownerLoad.isHeavy(service)) return !this.isShort || ownerLoad.heavyCount <= maxHeavyOwners;
    const owner = topOfName(service);
    if (this.isShort || this.#isUsedUp(owner, timers)) return false;
    return !this.producers.pausesTimer(owner, id);
  }

  admitsMessage(receiver: string, method: string, isUrgent: boolean): boolean {
    const { ownerLoad, memory } = this.#ports;
    if (!ownerLoad.holdsMessagesTo(receiver)) return true;
    const isAllowed = !this.#isUsedUp(topOfName(receiver), method);
    if (!this.isShort) return isAllowed || isUrgent;
    return isAllowed && !memory.verdict.isPaused && (isUrgent || this.#ports.onlyReads(receiver, method));
  }

  /** An answer usually finishes work, so it waits only if it would continue a producer. `id` is the number of its message. */
  admitsAnswer(id: number, call: number): boolean {
    if (!this.producers.isAwaitedByLongChain(call)) return true;
    const receiver = this.#ports.receiverOf({ kind: "local", id });
    if (receiver === undefined || !this.#ports.ownerLoad.holdsMessagesTo(receiver)) return true;
    return !this.#isUsedUp(topOfName(receiver), answers) && !this.producers.pausesAnswer(call);
  }

  /** Whether a message that this owner has sent waits, unless it is urgent. All of them do while its allowance is overdrawn. */
  holdsMessageFrom(owner: string, receiver: string, method: string): boolean {
    if (!this.#ports.ownerLoad.holdsMessagesTo(owner)) return false;
    if (this.producers.pausesOwnMessages(owner, method) && topOfName(receiver) === owner) return true;
    return this.#allowances.get(owner)?.isOverdrawn === true;
  }

  #isUsedUp(owner: string, source: string): boolean {
    const allowance = this.#allowances.get(owner);
    return allowance !== undefined && allowance.usedTurns >= turnsPerAllowance && allowance.sources.has(source);
  }

  // ---- charging a turn

  /** Call it before each turn while some owner is heavy. Afterwards, the state no longer says whose input it was. */
  begin(input: TurnInput): void {
    const { ownerLoad } = this.#ports;
    const state = this.#ports.state();
    const request = requestOf(input, state);
    const receiver = isFollowed(input) ? this.#ports.receiverOf(input) : undefined;
    const isHeavy = receiver !== undefined && ownerLoad.isHeavy(receiver);
    const turn = isHeavy ? turnOf(input, state, topOfName(receiver)) : undefined;
    this.producers.begin(input, turn);
    this.#running = undefined;
    this.#isRunningCharged = false;
    // Outcomes of effects and of calls to peers have their own backpressure.
    if (turn === undefined || input.kind === "effect" || input.kind === "outcome") return;
    const { owner, source } = turn;
    this.#running = { ...turn, freedMessages: input.kind === "local" ? 1 : 0 };
    // Above the operator's budget, writes from outside the process are refused. A peer's cannot be refused, so each of them counts.
    if (request?.origin.kind !== "node" || !ownerLoad.isAboveOperatorBudget || this.isShort) return;
    if (!this.#ports.onlyReads(receiver!, source) && !this.#isUsedUp(owner, source)) this.charge();
  }

  /** Messages usually run at once, so they count as waiting work only when they pile up. */
  committed(outputs: TurnOutputs): void {
    this.producers.committed(outputs);
    if (this.#running === undefined) return;
    const { effectKeys, localIds } = outputs;
    const addsMessages = localIds.length > this.#running.freedMessages && this.#ports.ownerLoad.hasManyMessages;
    if (effectKeys.length > 0 || addsMessages) this.charge();
  }

  /** Counts the running turn against its owner's allowance, if that owner is heavy. */
  charge(): void {
    if (this.#running === undefined || this.#isRunningCharged) return;
    const { owner, source } = this.#running;
    const allowance = this.#allowances.getOrInsert(owner, { usedTurns: 0, sources: new Set(), isOverdrawn: false });
    allowance.isOverdrawn ||= this.#isUsedUp(owner, source);
    allowance.usedTurns++;
    allowance.sources.add(source);
    this.#isRunningCharged = true;
  }
}

function turnOf(input: TurnInput, state: NodeState, owner: string): OwnerTurn {
  if (input.kind === "timer") return { owner, source: timers, cause: "timer" };
  const request = requestOf(input, state);
  if (request === undefined) return { owner, source: answers, cause: "answer" };
  const isOwn = input.kind === "local" && state.local.get(input.id)?.by === owner;
  return { owner, source: request.method, cause: isOwn ? "ownMessage" : "foreignMessage" };
}

/** Requests from outside have their own backpressure. A timer with a need only wakes its key. */
function isFollowed(input: TurnInput): boolean {
  if (input.kind === "timer") return input.need === undefined;
  if (input.kind === "request") return input.request.origin.kind === "node";
  return input.kind === "local" || input.kind === "effect" || input.kind === "outcome";
}
