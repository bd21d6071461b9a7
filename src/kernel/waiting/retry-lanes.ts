/**
 * Retries without head-of-line blocking. An input whose handler failed is postponed: it gets a lane of its own for its
 * further tries, so that it holds up nothing else. Only later messages of the same sender to the same service stay
 * behind it: they follow into its lane, which keeps their order (K4). Within the node, each owner is
 * one sender. A peer's message cannot wait outside of its
 * channel, so it first becomes a message of this node to itself, in a turn that runs no handler. Nothing else here is
 * durable: after a restart, an input is where it was before it failed.
 */
import { Queue } from "../../base/queue.ts";
import type { Outcome } from "../../base/rejection.ts";
import { keptFor } from "../../turn/work/set-aside.ts";
import type { LocalMessage, NodeState } from "../../turn/state/node-state.ts";
import { lengthOfArguments } from "../../turn/state/payload.ts";
import { callOfInput, serviceName, type TurnInput, requestOf } from "../../turn/contract/turn-input.ts";
import { keyToWake, isUpkeep } from "../../turn/running/upkeep-messages.ts";
import { makeLane, type Lane, type LaneSize, type Lanes } from "./lanes.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";
import type { QueueContext } from "./queue-context.ts";

/**
 * An input that waits in a table of the state. Other inputs are not tried again, or first become a message of the node
 * to itself.
 */
type AsideInput = Exclude<TurnInput, { kind: "request" | "outcome" | "system" | "unusable" }>;

/**
 * The maximum number of a node's inputs that may wait in retry lanes. When there are more, peers' messages stay in
 * their channels, unless that could be a deadlock (inboxes.ts).
 */
const maxInputsAside = 10_000;
/** Full lanes drain to this share of their limits. They would otherwise all be woken again for each message. */
const drainedShare = 0.9;

export interface RetryPorts extends QueueContext {
  readonly conditions: Lanes["conditions"];
  /** The owner that has sent a message of the node to itself. Empty for all messages that keep one order. */
  senderOf(id: number): string;
  /** Called when a queue has no inputs left, so that the messages behind it may run. */
  emptied(lane: Lane): void;
}

interface SideQueue {
  readonly lane: Lane;
  readonly inputs: Queue<AsideInput>;
  /** The memory that each of these inputs uses. */
  readonly weights: Queue<number>;
  /** The last of these inputs for whose answer a peer waits. */
  lastCall: TurnInput | undefined;
}

export class RetryLanes {
  readonly #queues = new LinkedMap<string, SideQueue>();
  readonly #byLane = new WeakMap<Lane, SideQueue>();
  readonly #ports: RetryPorts;
  #length = 0;
  #bytes = 0;
  #isDraining = false;

  constructor(ports: RetryPorts) {
    this.#ports = ports;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  get isFull(): boolean {
    return this.#isFilledTo(1);
  }

  #isFilledTo(share: number): boolean {
    return this.#length >= share * maxInputsAside || this.#bytes >= share * this.#ports.limits.inboxMemoryBytes;
  }

  /** Whether a peer's message at the head of this lane would stop a channel, or delay a call, if it waited for a backlog (admission.ts). */
  isUrgent(lane: Lane): boolean {
    const queue = this.#byLane.get(lane);
    return this.#isDraining || (queue?.lastCall !== undefined && queue.lastCall !== queue.inputs.peek());
  }

  /** Undefined if this is no retry lane, or its first message is still in its channel. */
  headOf(lane: Lane): TurnInput | undefined {
    return this.#byLane.get(lane)?.inputs.peek();
  }

  /** All inputs of a lane are of the same kind as its head, and from the same sender. */
  *sizes(): Iterable<LaneSize & { readonly head: AsideInput }> {
    for (const { lane, inputs } of this.#queues.values()) {
      const head = inputs.peek();
      if (head !== undefined) yield { lane, head, count: inputs.length - (this.#isPending(head) ? 0 : 1) };
    }
  }

  /** The lane of the input's queue; undefined if none of the queue has failed. `peer`: the sender, for a peer's message. */
  laneFor(input: TurnInput, peer?: string): Lane | undefined {
    return this.isEmpty ? undefined : this.#queues.get(this.#keyOf(input, peer))?.lane;
  }

  /** A message whose sender is unknown may be from any owner, so the messages of all owners stay behind it. */
  #keyOf(input: TurnInput, peer: string | undefined): string {
    const state = this.#ports.state();
    const message = input.kind === "local" ? state.local.get(input.id) : undefined;
    const sender = peer ?? (message && keptFor(message));
    const key = queueKeyOf(input, state, sender);
    const owner = input.kind === "local" && sender === undefined ? this.#ports.senderOf(input.id) : "";
    return owner === "" || this.#queues.has(key) ? key : queueKeyOf(input, state, `owner ${owner}`);
  }

  /** Makes a lane for a peer's message that will follow. `name` says in notes where the message comes from. */
  expect(input: TurnInput, name: string, peer: string): Lane {
    return this.#queueOf(input, name, peer).lane;
  }

  /** Returns the lane that the input has now. */
  add(input: TurnInput, name: string): Lane {
    const { conditions } = this.#ports;
    const queue = this.#queueOf(input, name);
    const { lane, inputs, weights } = queue;
    const message = input.kind === "local" ? this.#ports.state().local.get(input.id) : undefined;
    const bytes = message === undefined ? 0 : weightOf(message);
    inputs.push(input as AsideInput);
    weights.push(bytes);
    this.#length++;
    this.#bytes += bytes;
    if (message !== undefined && isCallOfPeer(message)) {
      queue.lastCall = input;
      if (lane.wait?.ofKind.kind === "backlog") conditions.broadcast("backlog", lane.wait.ofTopic.topic);
    }
    if (this.isFull && !this.#isDraining) {
      this.#isDraining = true;
      conditions.signal("backlog");
    }
    return lane;
  }

  #queueOf(input: TurnInput, name: string, peer?: string): SideQueue {
    const key = this.#keyOf(input, peer);
    const known = this.#queues.get(key);
    if (known !== undefined) return known;
    const inputs = new Queue<AsideInput>();
    const queue: SideQueue = {
      inputs,
      weights: new Queue<number>(),
      lastCall: undefined,
      lane: makeLane(
        name,
        true,
        {
          isEmpty: () => inputs.length === 0,
          peek: () => this.#peek(key, queue),
          take: () => this.#take(key, queue),
        },
        "side",
      ),
    };
    this.#queues.set(key, queue);
    this.#byLane.set(queue.lane, queue);
    return queue;
  }

  #peek(key: string, queue: SideQueue): TurnInput | undefined {
    const { inputs } = queue;
    while (inputs.length > 0 && !this.#isPending(inputs.peek()!)) this.#take(key, queue);
    return inputs.peek();
  }

  #take(key: string, queue: SideQueue): void {
    const { lane, inputs, weights } = queue;
    const input = inputs.shift();
    if (input === queue.lastCall) queue.lastCall = undefined;
    this.#length--;
    this.#bytes -= weights.shift()!;
    this.#isDraining &&= this.#isFilledTo(drainedShare);
    if (inputs.length > 0) return;
    this.#queues.delete(key);
    this.#ports.emptied(lane);
  }

  /** Closes the queues whose first message is still in its channel, because it may be gone with the channel. */
  dropExpected(): void {
    for (const [key, { inputs }] of this.#queues) if (inputs.length === 0) this.#queues.delete(key);
  }

  /** Returns false for an input that was cancelled or rescheduled in the meantime. */
  #isPending(input: AsideInput): boolean {
    const { timers, deferred, effects, local } = this.#ports.state();
    switch (input.kind) {
      case "timer":
        return (timers.get(input.id)?.dueAt ?? Infinity) <= this.#ports.now();
      case "effect":
        return effects.has(input.key);
      case "local":
        return local.has(input.id);
      case "deferred":
        return deferred.has(input.id);
    }
  }
}

/** Inputs of the same queue run in order. */
function queueKeyOf(input: TurnInput, state: NodeState, sender: string | undefined): string {
  switch (input.kind) {
    case "timer":
    case "deferred":
      return `${input.kind} ${input.id}`;
    case "effect":
      return `effect ${input.key}`;
    case "local":
    case "request":
    case "outcome":
    case "system":
    case "unusable":
      return queueKeyOfMessage(input, state, sender);
  }
}

function queueKeyOfMessage(input: TurnInput, state: NodeState, sender = ""): string {
  const request = requestOf(input, state);
  // A message that wakes a sleeping key gets a queue of its own, so that a key that cannot wake holds up no other
  // background work. The messages of an upgrade are not tried again, and keep their order.
  const sleeper = request === undefined || request.method === "upgradeKey" ? undefined : keyToWake(request);
  if (sleeper !== undefined) return `waking ${sleeper}`;
  // No other background work waits during the pauses of a comparison.
  if (request?.method === "compare" && isUpkeep(request)) return "comparison";
  if (request !== undefined) return `${sender} to ${request.service}`;
  const call = callOfInput(input, state);
  const service = state.calls.get(call)?.service ?? null;
  return service === null ? `call ${call}` : `${sender} to ${serviceName(service, state)}`;
}

function isCallOfPeer(message: LocalMessage): boolean {
  return "request" in message && message.request.origin.kind === "node" && message.request.origin.call !== 0;
}

/** Returns the memory that a peer's message uses, or 0 for the node's own messages. */
function weightOf(message: LocalMessage): number {
  if (keptFor(message) === undefined) return 0;
  const { args } = "request" in message ? message.request : { args: [valueOf(message.outcome)] };
  return lengthOfArguments(args);
}

const valueOf = (outcome: Outcome<unknown>): unknown => (outcome.ok ? outcome.value : outcome.error);
