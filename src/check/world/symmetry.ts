/**
 * For worlds with interchangeable nodes, which differ only in their names: states that differ only by an exchange of
 * these names count as one (Ip and Dill 1996). The fingerprint of a state is the smallest one of all its exchanged
 * forms. The states themselves are kept and explored as they are.
 */
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { readPayload } from "../../turn/state/payload.ts";
import type { AppModel } from "./app-model.ts";
import { canonicalForm, type Rename } from "../node/canonical-form.ts";
import { hashHigh, hashLow } from "../tables/model.ts";
import { PairTable } from "../tables/pair-table.ts";

/** The number of orders of five nodes. More exchanges would cost more time than they save. */
const mostPermutations = 120;

interface Permutation {
  /** By node, the node whose name it gets. */
  readonly to: readonly number[];
  readonly rename: Rename;
}

export class Symmetry {
  readonly #model: AppModel;
  readonly #permutations: readonly Permutation[];
  readonly #classes = new Map<string, number>();
  /**
   * For states of nodes, messages, queues and states of clients, by permutation and number: the class of the renamed
   * text. Equal texts have the same class.
   */
  readonly #nodeStates: readonly PairTable[];
  readonly #messages = new PairTable();
  readonly #queues = new PairTable();
  readonly #clients = new PairTable();
  low = 0;
  high = 0;

  /** Errors: MK_WORLD_INVALID when the nodes are not alike. */
  constructor(model: AppModel) {
    this.#model = model;
    const { symmetric, clients } = model.definition;
    for (const [client, calls] of clients) {
      const called = calls.find(({ node }) => symmetric.flat().includes(node));
      if (called !== undefined)
        throw invalidWorld(
          `client ${client} calls ${called.node}, so ${called.node} is not interchangeable with the other nodes in \`symmetric\``,
        );
    }
    const names = model.nodes.map(({ name }) => name);
    const groups = symmetric.map((group) => group.map((name) => names.indexOf(name)));
    const identity = model.nodes.map(({ number }) => number);
    let all: number[][] = [identity];
    for (const group of groups) {
      const orders = permutationsOf(group);
      all = all.flatMap((to) =>
        orders.map((order) => to.map((target, node) => (group.includes(node) ? order[group.indexOf(node)]! : target))),
      );
    }
    if (all.length > mostPermutations)
      throw invalidWorld(
        `the nodes in \`symmetric\` can be swapped in ${all.length} ways; at most ${mostPermutations} are supported`,
      );
    this.#permutations = all.map((to) => ({ to, rename: renaming(names, to) }));
    this.#nodeStates = model.nodes.map(() => new PairTable());
    this.#demandAlike(model.initial()[0]!);
  }

  #demandAlike(initial: Int32Array): void {
    const form = (permutation: number): string =>
      [...this.#placed(initial, 0, permutation)].sort(([a], [b]) => a - b).join(" ");
    for (let permutation = 1; permutation < this.#permutations.length; permutation++) {
      if (form(permutation) !== form(0)) throw invalidWorld("the nodes in `symmetric` do not start in the same state");
    }
  }

  /** Computes the fingerprint of the state that begins at `rows[from]`, and leaves it in `low` and `high`. */
  fingerprint(rows: Int32Array, from: number): void {
    let [least, leastHigh] = [0, 0];
    for (let permutation = 0; permutation < this.#permutations.length; permutation++) {
      let low = 0;
      let high = 0;
      for (const [place, value] of this.#placed(rows, from, permutation)) {
        low ^= hashLow(place, value);
        high ^= hashHigh(place, value);
      }
      if (permutation > 0 && (high >>> 0 > leastHigh >>> 0 || (high === leastHigh && low >>> 0 >= least >>> 0)))
        continue;
      least = low;
      leastHigh = high;
    }
    this.low = least;
    this.high = leastHigh;
  }

  /** The places and values that the state has after the exchange of names. */
  *#placed(rows: Int32Array, from: number, permutation: number): Iterable<readonly [place: number, value: number]> {
    const model = this.#model;
    const { to } = this.#permutations[permutation]!;
    const { length } = model.nodes;
    for (const { number } of model.nodes)
      yield [to[number]!, this.#nodeState(number, rows[from + number]!, permutation)];
    for (let sender = 0; sender < length; sender++) {
      for (let receiver = 0; receiver < length; receiver++) {
        const queue = rows[from + model.layout.queue(sender, receiver)]!;
        if (queue !== 0) yield [model.layout.queue(to[sender]!, to[receiver]!), this.#queue(queue, permutation)];
      }
    }
    for (let client = 0; client < model.clients.names.length; client++)
      yield [model.layout.client(client), this.#client(rows[from + model.layout.client(client)]!, permutation)];
    for (let place = model.layout.linear(0); place < model.width; place++) yield [place, rows[from + place]!];
  }

  #nodeState(node: number, state: number, permutation: number): number {
    const { states } = this.#model.nodes[node]!;
    return this.#classOf(this.#nodeStates[node]!, permutation, state, (form) => `n ${form(states.view(state).state)}`);
  }

  #queue(queue: number, permutation: number): number {
    return this.#classOf(this.#queues, permutation, queue, () => {
      const messages = this.#model.messages.inQueue(queue);
      return `q ${Array.from(messages, (message) => this.#message(message, permutation)).join(" ")}`;
    });
  }

  #message(message: number, permutation: number): number {
    const payload = this.#model.messages.payloadOf(message);
    return this.#classOf(this.#messages, permutation, message, (form) => `m ${form(readPayload(payload))}`);
  }

  #client(state: number, permutation: number): number {
    const { states } = this.#model.clients;
    return this.#classOf(
      this.#clients,
      permutation,
      state,
      (form) => `c ${states.madeBy(state)} ${form([...states.answersOf(state)])}`,
    );
  }

  /** `describe` is called only the first time. It gets a function that writes an object with exchanged names. */
  #classOf(
    table: PairTable,
    permutation: number,
    number: number,
    describe: (form: (root: object) => string) => string,
  ): number {
    const known = table.get(permutation, number);
    if (known >= 0) return known;
    const { rename } = this.#permutations[permutation]!;
    const text = describe((root) => canonicalForm(root, { rename }).text);
    const found = this.#classes.get(text) ?? this.#classes.size + 1;
    this.#classes.set(text, found);
    table.set(permutation, number, found);
    return found;
  }
}

/**
 * Renames texts that are a node's name or an address on that node, and the numbers of calls, which say which node they
 * call (loaded-node.ts).
 */
function renaming(names: readonly string[], to: readonly number[]): Rename {
  const renamed = new Map(names.map((name, node) => [name, names[to[node]!]!]));
  return {
    text(text) {
      const slash = text.indexOf("/");
      const name = renamed.get(slash < 0 ? text : text.slice(0, slash));
      if (name === undefined) return text;
      return slash < 0 ? name : name + text.slice(slash);
    },
    call(call) {
      const node = (call - 1) % names.length;
      return call - node + to[node]!;
    },
  };
}

function permutationsOf(items: readonly number[]): number[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, index) =>
    permutationsOf(items.filter((_, other) => other !== index)).map((rest) => [item, ...rest]),
  );
}
