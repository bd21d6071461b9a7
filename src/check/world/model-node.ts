/** One node of a model: the states and turns that are known of it, how it can begin, and what can happen in it. */
import { LoadedNode, type NodePorts } from "../node/loaded-node.ts";
import { NodeStates } from "../node/node-states.ts";
import { TurnTable, type TurnParts } from "../node/turn-table.ts";
import { ownEvents, type NodeEvent } from "../node/node-events.ts";
import { loadStoredNode, underWay, type StoredNode } from "../node/stored-node.ts";

/** One of the ways in which a node can begin. There are several if it draws something by chance when it is born. */
export interface Birth {
  readonly state: number;
  /** Pairs (node, message). */
  readonly sent: readonly number[];
  readonly drawn: string;
}

export class ModelNode {
  readonly name: string;
  readonly number: number;
  readonly states: NodeStates;
  readonly turns: TurnTable;
  /** Nodes that have ever sent it anything, in order: the queues from other nodes are empty. */
  readonly senders: number[] = [];
  readonly #parts: TurnParts;
  /** By state, the events that the node has by itself, such as timers. */
  readonly #own: (readonly number[])[] = [];

  constructor(ports: NodePorts, parts: TurnParts) {
    this.name = ports.name;
    this.number = parts.nodeNumber(ports.name);
    this.states = new NodeStates(ports);
    this.turns = new TurnTable(this.states, parts);
    this.#parts = parts;
  }

  /** `from`: the nodes that start with stored data. */
  births(from: ReadonlyMap<string, StoredNode>): Birth[] {
    const { states, turns } = this;
    const { chance, messages } = this.#parts;
    const stored = from.get(this.name);
    if (stored !== undefined) {
      const sent = states.ports.nodes.flatMap((name, number) => {
        const peer = name === this.name ? undefined : from.get(name);
        const payloads = peer === undefined ? [] : underWay(stored.kernel, peer.kernel);
        return payloads.flatMap((payload) => [number, messages.numberOf(payload.slice())]);
      });
      return [{ state: states.add(loadStoredNode(states.ports, stored), 0, []), sent, drawn: "" }];
    }
    const born = (): Birth => {
      const { node, outputs } = LoadedNode.born(states.ports);
      return { state: states.add(node, 0, []), sent: turns.outputs(outputs).sent, drawn: chance.words };
    };
    const births: Birth[] = [];
    chance.begin();
    do {
      const birth = born();
      if (chance.hasNumber)
        states.ports.notes.probe(() => {
          chance.again(true);
          const other = born();
          return other.state === birth.state && other.sent.join() === birth.sent.join();
        });
      births.push(birth);
    } while (chance.next());
    return births;
  }

  /** The numbers of the events that the node has by itself in this state. */
  ownEvents(state: number): readonly number[] {
    return this.#own[state] ?? this.#findOwnEvents(state);
  }

  #findOwnEvents(state: number): readonly number[] {
    const { events, outcomesOf } = this.#parts;
    const found = [...ownEvents(this.states.view(state), outcomesOf)];
    return (this.#own[state] = found.map((event) => events.numberOf(event, this.#keyOf(event))));
  }

  #keyOf(event: NodeEvent): string {
    if (event.kind === "timer") return `t ${event.place}`;
    if (event.kind === "effect") return `e ${event.place} ${this.#parts.clients.outcomeNumber(event.outcome)}`;
    return event.kind;
  }

  noteSender(from: number): void {
    if (this.senders.includes(from)) return;
    this.senders.push(from);
    this.senders.sort((a, b) => a - b);
  }
}
