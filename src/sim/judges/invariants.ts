/**
 * Checks Ken's promises while a world runs: K1 at each recovery, K2, K3 and K4 at each message that is consumed, K5 at
 * each acknowledgement, K9 at each timer, and the order of timers and of messages within a node. Also records each turn, in the trace and for the reference run.
 *
 * K7 is checked in simulated-machine.ts, K10 in simulated-client.ts, and K2 for effects in world.ts.
 *
 * The invariants K1 to K10 are listed in ARCHITECTURE.md. The reference run repeats the turns without faults
 * (reference-run.ts).
 */
import { MaceKenError, messageOf, stackOf } from "../../base/error.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import { handlerOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import { type Consumed, formatClientId, type TapListener, type TappedTurn } from "../machines/kernel-tap.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import type { Timeline } from "../time/timeline.ts";
import type { FailedCalls } from "./failed-calls.ts";
import type { ChannelHistory, NodeHistory, TurnHistory } from "./turn-history.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { formatOutcome, formatReceived, formatInvocation, formatTarget } from "../world/format-values.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import { noHandlerThrows } from "../world/world-definition.ts";
import { listedHandler } from "../world/handlers.ts";
import { OrderWatch } from "./order-watch.ts";

/** Coverage of the runs, from which the verdict names the properties and handlers that were never reached. */
export interface Seen {
  /** `sometimes` properties that have held. */
  readonly reached: Set<string>;
  /** Handlers that have run, such as `bank.transfer`, and those that there are. */
  readonly ran: Set<string>;
  readonly handlers: Set<string>;
  readonly failedCalls: FailedCalls;
}

export interface InvariantPorts {
  readonly timeline: Timeline;
  readonly history: TurnHistory;
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  violated(property: string, what: string): void;
  readonly begins: TapListener["begins"];
  readonly committed: TapListener["ran"];
  /** The world is in a state on which its properties must be checked. */
  settled(): void;
  /** A process of the node has run its first turn. */
  started(): void;
  readonly seen: Seen | undefined;
  /** False after a node has lost data or gone back to an old backup: then message numbers begin again. */
  areChannelsIntact(): boolean;
}

/** Another node, and the messages between it and this one. */
interface Peer {
  readonly machine: SimulatedMachine;
  readonly sent: ChannelHistory;
  readonly received: ChannelHistory;
  /** How many of the messages sent to it were consumed by durable turns, as of the last check. */
  durablyConsumed: number;
}

export class InvariantWatch implements TapListener {
  readonly #ports: InvariantPorts;
  readonly #machine: SimulatedMachine;
  readonly #history: NodeHistory;
  readonly #peers = new Map<string, Peer>();
  /** The description of the running turn, for the trace. */
  #words = "";
  #order: OrderWatch | undefined;

  constructor(machine: SimulatedMachine, ports: InvariantPorts) {
    this.#machine = machine;
    this.#ports = ports;
    this.#history = ports.history.node(machine.name);
  }

  /** Undefined if the world has no node of this name. */
  #peer(name: string): Peer | undefined {
    let peer = this.#peers.get(name);
    if (peer !== undefined) return peer;
    const { history, machines } = this.#ports;
    const machine = machines.get(name);
    const sent = history.channel(this.#machine.name, name);
    if (machine === undefined || sent === undefined) return undefined;
    peer = { machine, sent, received: history.channel(name, this.#machine.name)!, durablyConsumed: 0 };
    this.#peers.set(name, peer);
    return peer;
  }

  recovered(lastTurn: number): void {
    const { name, durable } = this.#machine;
    const { history, violated, timeline } = this.#ports;
    if (lastTurn > 0) timeline.note(name, `recovers up to turn ${lastTurn}`);
    if (lastTurn < durable)
      violated(
        "K1 what was durable is recovered",
        `${name} recovers up to turn ${lastTurn}, and turn ${durable} was durable`,
      );
    history.cut(name, lastTurn);
  }

  started(kernel: Kernel): void {
    this.#machine.kernel = kernel;
    this.#order = new OrderWatch(kernel);
    this.#ports.started();
    // The acknowledgements that a recovered node believes in are not sent again, so they are checked here.
    for (const { peer, acknowledged } of kernel.view.channels.all())
      if (acknowledged > 0) this.acknowledged(peer, acknowledged);
  }

  calledDirectly(handler: string): void {
    this.#ports.seen?.ran.add(listedHandler(handler, this.#machine.kernel!.view.options.app));
  }

  callEnded(handler: string, error: unknown): void {
    // At a first start, there is no kernel yet, and only a direct call can fail.
    const app = this.#machine.kernel?.view.options.app;
    if (app !== undefined) this.#ports.seen?.failedCalls.note(handler, error, app);
  }

  begins(input: TurnInput, consumed: Consumed, clock: TurnClock): void {
    const { name } = this.#machine;
    this.#ports.begins(input, consumed, clock);
    const { view } = this.#machine.kernel!;
    this.#ports.seen?.ran.add(listedHandler(handlerOf(input, view.state), view.options.app));
    if (this.#ports.timeline.trace !== undefined) this.#words = formatConsumedInput(input, consumed, view.state);
    const { violated, areChannelsIntact } = this.#ports;
    const disorder = this.#order!.violationBy(input);
    if (disorder !== undefined) violated("messages and timers keep their order", `${name}: ${disorder}`);
    if (consumed.kind === "timer") {
      const dueAt = view.state.timers.get(consumed.id)?.dueAt;
      if (dueAt !== undefined && dueAt > clock.now)
        violated(
          "K9 a timer is never early",
          `${name}: timer ${consumed.id} fires ${dueAt - clock.now} ms before it is due`,
        );
    }
    if (consumed.kind !== "message" || !areChannelsIntact()) return;
    const { received, machine: sender } = this.#peer(consumed.from)!;
    const number = received.consumed.length + 1;
    const sent = received.sent[number - 1];
    if (sent === undefined)
      violated(
        "K3 a message is consumed once",
        `${name} is about to consume message ${number} of ${consumed.from}, which no surviving turn has sent: ${handlerOf(input, view.state)}`,
      );
    else if (sender.durable < sent.turn)
      violated(
        "K2 nothing leaves before it is durable",
        `${name} is about to consume message ${number} of ${consumed.from}, sent by turn ${sent.turn}, and only ${sender.durable} is durable there`,
      );
    else if (Buffer.compare(sent.payload, consumed.payload) !== 0)
      violated(
        "K4 a channel is consumed in order",
        `${name} is about to consume another message ${number} of ${consumed.from} than was sent`,
      );
  }

  ran(ran: TappedTurn): void {
    const { history, timeline } = this.#ports;
    const { name } = this.#machine;
    const { clock, consumed, outputs, parked } = ran;
    this.#ports.committed(ran);
    history.add(this.#history, ran);
    for (const { node, payload } of outputs.messages)
      this.#peer(node)?.sent.sent.push({ turn: clock.turnNumber, payload });
    if (consumed.kind === "message") this.#peer(consumed.from)!.received.consumed.push(clock.turnNumber);
    if (timeline.trace !== undefined) {
      const words = consumed.kind === "birth" ? "first start" : consumed.kind === "restart" ? "restart" : this.#words;
      timeline.note(
        name,
        `turn ${clock.turnNumber}  ${words}${parked === undefined ? "" : " (dead letter)"}${formatOutputs(outputs)}`,
      );
    }
    timeline.hash.int(clock.turnNumber);
    for (const { payload } of outputs.messages) timeline.hash.bytes(payload);
  }

  postponed(turn: TappedTurn, why: string): void {
    const { history, timeline } = this.#ports;
    const { name } = this.#machine;
    history.addPostponed(this.#history, turn);
    if (timeline.trace !== undefined) timeline.note(name, `${this.#words} has to wait: ${why}`);
  }

  failed(input: TurnInput, error: unknown): void {
    this.#order?.failed();
    this.misbehaved(handlerOf(input, this.#machine.kernel!.view.state), error);
  }

  misbehaved(where: string, error: unknown): void {
    const handler = formatTarget(where);
    if (error instanceof MaceKenError && error.code === "MK_NONDETERMINISTIC")
      return this.#ports.violated(error.code, `${this.#machine.name}: ${handler}: ${error.message}`);
    this.#ports.violated(
      noHandlerThrows,
      `${this.#machine.name}: ${handler} threw ${stackOf(error) ?? messageOf(error)}`,
    );
  }

  /** This node believes that a peer has durably consumed the messages up to this one, and will not send them again. */
  acknowledged(name: string, number: number): void {
    const peer = this.#peer(name);
    if (peer === undefined || number <= peer.durablyConsumed || !this.#ports.areChannelsIntact()) return;
    const { sent, machine } = peer;
    let known = peer.durablyConsumed;
    while (known < sent.consumed.length && sent.consumed[known]! <= machine.durable) known++;
    peer.durablyConsumed = known;
    this.#ports.history.settle(sent, known);
    if (number > known)
      this.#ports.violated(
        "K5 an acknowledgement is honest",
        `${this.#machine.name} was told that ${name} has consumed message ${number}, and durable is only message ${known}`,
      );
  }

  settled(): void {
    this.#ports.settled();
  }
}

/** The input of a turn for the trace, such as `bank.transfer("ann", 5) from shop`. */
function formatConsumedInput(input: TurnInput, consumed: Consumed, state: NodeState): string {
  const stored = handlerOf(input, state);
  const handler = formatTarget(stored);
  switch (consumed.kind) {
    case "message":
      if (consumed.isSetAside) return `a message from ${consumed.from} is set aside`;
      return formatReceived(stored, consumed.payload, consumed.from);
    case "call":
      return `${formatInvocation(stored, input.kind === "request" ? input.request.args : [])}, call ${consumed.number} of ${formatClientId(consumed.client)}`;
    case "timer":
      return `${handler} by its timer`;
    case "local":
      return `${handler} by itself`;
    case "deferred":
      return `${handler}, deferred before`;
    case "effect":
      return `${handler} gets ${formatOutcome(consumed.outcome)} from an effect`;
    case "system":
      return consumed.what;
    default:
      return consumed.kind;
  }
}

/** The outputs of a turn for the trace, such as ` -> shop.paid to shop, answers 5`. */
function formatOutputs({ messages, answers, effectKeys }: TurnOutputs): string {
  const parts = messages.map(({ node, payload }) => {
    const read = readPayload(payload);
    return `${read.kind === "request" ? formatTarget(`${read.service}.${read.method}`) : read.kind} to ${node}`;
  });
  for (const { outcome } of answers) parts.push(`answers ${formatOutcome(outcome)}`);
  if (effectKeys.length > 0) parts.push(`${effectKeys.length} effects`);
  return parts.length === 0 ? "" : ` -> ${parts.join(", ")}`;
}
