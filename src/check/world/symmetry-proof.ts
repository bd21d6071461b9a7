/**
 * Proves a symmetry while the search goes on. A *swap* exchanges two interchangeable nodes or clients (swaps.ts). Under
 * each swap, every state of a node, every message and every answer has a *partner*. Partners are not made by renaming,
 * but found by running the program: the first states of two nodes are partners, and for each turn that the search
 * takes, the partner of its event runs in the partner of its state. One of the results must send to the swapped nodes,
 * answer the swapped clients and look alike (likeness.ts), and becomes the partner. So the partner of a run is a run,
 * whatever the program does with names.
 */
import { bytesOf, valuesOf } from "../../sim/world/message-copies.ts";
import { type ClientCall, declaredAt } from "../../sim/world/world-definition.ts";
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { formatNodeEvent } from "../node/node-events.ts";
import { PairTable } from "../tables/pair-table.ts";
import type { TurnEffect } from "../node/turn-table.ts";
import { locationOfError, locationInFile } from "../verdict/source-location.ts";
import type { AppModel } from "./app-model.ts";
import { type Compared, Likeness, matchQuality } from "./likeness.ts";
import type { OwnEvent } from "./model-node.ts";
import { Partners } from "./partners.ts";
import type { Swap } from "./swaps.ts";

/** One way in which a turn or a birth can go. */
type Move = Pick<TurnEffect, "to" | "sent" | "answered" | "failure" | "drawn">;

type Turn = readonly [node: number, state: number, event: number];

/**
 * A link joins two things that have to be partners. `there` and `back` are the tables of partners for the two
 * directions.
 */
interface Link {
  readonly one: number;
  readonly other: number;
  readonly there: number[];
  readonly back: number[];
  readonly isState?: true;
  things(): readonly [Compared, Compared];
}

/** "ambiguous" means that no partner was found, which need not be the program's fault. */
type Match = "matched" | "unlike" | "ambiguous";

export class SymmetryProof {
  /** The tables of partners, one for each swap. */
  readonly partners: readonly Partners[];
  /**
   * Why the proof has failed, if it has. "broken" means that the symmetry does not hold. "order" means that the cause
   * may be states that counted as equal although their keys are in different orders. "unproven" means that the symmetry
   * may hold, but cannot be used.
   */
  failure: "broken" | "order" | "unproven" | undefined;
  readonly #model: AppModel;
  readonly #likeness: Likeness;
  /**
   * These tables record what is proven: pairs (state, event) for each node, pairs (node, state), and pairs (client,
   * state).
   */
  readonly #turns: readonly PairTable[];
  readonly #agendas = new PairTable();
  readonly #clients = new PairTable();

  /** Errors: MK_WORLD_INVALID when nodes without clients do not start alike. */
  constructor(model: AppModel, swaps: readonly Swap[]) {
    this.#model = model;
    this.#likeness = new Likeness(swaps);
    this.#turns = model.nodes.map(() => new PairTable());
    this.partners = swaps.map((swap) => new Partners(model, swap));
    if (this.partners.some(({ positions }) => positions.includes(-1))) this.failure = "unproven";
    const moves = model.births.map((births) =>
      births.map(({ state, sent, drawn }): Move => ({ to: state, sent, drawn, answered: [], failure: undefined })),
    );
    for (const partners of this.partners) {
      const { nodes, clients, words } = partners.swap;
      for (const [node, births] of moves.entries())
        for (const birth of births) {
          const match = this.#match(partners, node, birth, moves[nodes[node]!]!);
          if (match === "matched") continue;
          const first = (of: number): Compared => ({ states: model.nodes[of]!.states, state: moves[of]![0]!.to });
          const isPlain = births.length === 1 && clients.every((partner, client) => partner === client);
          if (isPlain && this.#likeness.isPlainlyDifferent(partners.swap, first(node), first(nodes[node]!)))
            throw invalidWorld("the nodes in `symmetric` do not start in the same state");
          this.#fail(match, `${model.nodes[node]!.name} starts differently when ${words} are swapped`);
          return;
        }
    }
  }

  /**
   * Must be called before a state of the world is expanded. Afterwards, all components of its successors have partners.
   */
  prove(state: Int32Array): void {
    const model = this.#model;
    for (let client = 0; client < model.clients.names.length; client++)
      this.#proveClient(client, state[model.layout.client(client)]!);
    for (let node = 0; node < model.nodes.length; node++) this.#proveAgenda(node, state[node]!);
    model.eachTurn(state, (node, event) => {
      const turns: Turn[] = [[node, state[node]!, event]];
      for (const turn of turns) this.#proveTurn(turn, turns);
    });
  }

  /** Records that the proof has failed. `locations` are the responsible lines of the program. */
  refute(why: string, locations: readonly (string | undefined)[]): void {
    if (this.failure !== undefined) return;
    const { notes, refined, definition } = this.#model;
    if (refined.order !== true && notes.has("order")) this.failure = "order";
    else {
      this.failure = "broken";
      for (const location of [...locations, lineOfSymmetric(declaredAt.get(definition.symmetric))])
        notes.gap("symmetry", why, location);
    }
  }

  #fail(match: Match, why: string, locations: readonly string[] = []): void {
    if (match === "unlike") this.refute(why, locations);
    else this.failure ??= "unproven";
  }

  /** Whether the pair has to be proven now. */
  #isNew(table: PairTable, first: number, second: number): boolean {
    if (this.failure !== undefined || table.get(first, second) >= 0) return false;
    table.set(first, second, 1);
    return true;
  }

  #proveClient(client: number, state: number): void {
    if (!this.#isNew(this.#clients, client, state)) return;
    const { clients } = this.#model;
    for (const partners of this.partners) {
      const { swap, calls } = partners;
      const partner = swap.clients[client]!;
      const partnerState = partners.ofClient(state);
      const ours = clients.next(client, state);
      const theirs = clients.next(partner, partnerState);
      let match: Match = ours === null && theirs === null ? "matched" : "unlike";
      if (ours !== null && theirs !== null && swap.nodes[ours.node] === theirs.node) {
        const things = (): [Compared, Compared] => [asValue(ours.call), asValue(theirs.call)];
        match = this.#join(swap, [[{ one: ours.event, other: theirs.event, there: calls, back: calls, things }]]);
      }
      if (match !== "matched") {
        const name = clients.names[client];
        const other = clients.names[partner];
        const call = `call ${clients.states.madeBy(state) + 1} of client ${name}`;
        const how = name === other ? "tells them apart" : `is not like that of ${other}`;
        return this.#fail(match, `${swap.words} cannot be swapped, because ${call} ${how}`);
      }
      this.#proveClient(partner, partnerState);
    }
  }

  /** Proves that the same kinds of events can happen in a state and in its partner. */
  #proveAgenda(node: number, state: number): void {
    if (!this.#isNew(this.#agendas, node, state)) return;
    const { nodes } = this.#model;
    // The proof covers only the turns that happen, so it cannot show that an input waits in the partner too.
    if (nodes[node]!.agenda(state).postpones) return this.#fail("ambiguous", "inputs may be postponed");
    const summary = (at: number, of: number, partners?: Partners): string => {
      const { events, isUrgent, isIdle, waitsForPeriodic } = nodes[at]!.agenda(of);
      const kinds = new Set(events.map((own) => this.#kindOf(own, partners)));
      return `${[...kinds].sort()} ${isUrgent} ${isIdle} ${waitsForPeriodic}`;
    };
    for (const partners of this.partners) {
      const partner = partners.swap.nodes[node]!;
      const partnerState = partners.states[node]![state]!;
      if (summary(node, state, partners) !== summary(partner, partnerState)) {
        const what = `the timers, effects or guards of ${nodes[node]!.name}`;
        return this.refute(`${what} are different when ${partners.swap.words} are swapped`, []);
      }
      this.#proveAgenda(partner, partnerState);
    }
  }

  /**
   * Classifies an event, so that the events of one kind are either all possible or all impossible. With `partners`,
   * returns the kind after their swap.
   */
  #kindOf({ event, periodic }: OwnEvent, partners?: Partners): string {
    const counter = this.#model.counterOf(periodic);
    return `${this.#model.events.all[event]!.kind} ${counter < 0 ? "" : (partners?.positions[counter] ?? counter)}`;
  }

  /** Adds the turn's partners to `next`. */
  #proveTurn([node, state, event]: Turn, next: Turn[]): void {
    if (!this.#isNew(this.#turns[node]!, state, event)) return;
    const { nodes } = this.#model;
    const { name, turns, states } = nodes[node]!;
    const moves = turns.get(state, event);
    for (const partners of this.partners) {
      const partner = partners.swap.nodes[node]!;
      const partnerState = partners.states[node]![state]!;
      // Timers and effects are identified by their indexes, which may differ in the partner.
      const own = nodes[node]!.agenda(state).events.find((each) => each.event === event);
      const events =
        own === undefined
          ? [partners.ofEvent(event)]
          : nodes[partner]!.agenda(partnerState)
              .events.filter((each) => this.#kindOf(each) === this.#kindOf(own, partners))
              .map((each) => each.event);
      const others = events.flatMap((each) => nodes[partner]!.turns.get(partnerState, each));
      for (const move of moves) {
        const match = this.#match(partners, node, move, others);
        if (match === "matched") continue;
        const turn = `${name}: ${formatNodeEvent(this.#model.events.all[event]!, states.view(state))}`;
        const why = `${turn} does something else when ${partners.swap.words} are swapped`;
        return this.#fail(match, why, turns.linesOf(state, event));
      }
      for (const each of events) next.push([partner, partnerState, each]);
    }
  }

  /** Finds the partner of a move of this node among the moves of the node's partner. */
  #match(partners: Partners, node: number, move: Move, others: readonly Move[]): Match {
    const ways: Link[][] = [];
    for (const other of others) {
      const links = this.#linksOf(partners, node, move, other);
      if (links === undefined) continue;
      if (links.every(({ one, other, there }) => there[one] === other)) return "matched";
      if (other.drawn === move.drawn) ways.unshift(links);
      else ways.push(links);
    }
    const match = this.#join(partners.swap, ways);
    // The few random numbers that were tried may favour one member.
    const isSampled = match === "unlike" && move.drawn.includes("random") && this.#model.notes.has("chance");
    return isSampled ? "ambiguous" : match;
  }

  /**
   * Chooses the closest way to pair up the results, or the first of equally close ones, and records its links as
   * partners.
   */
  #join(swap: Swap, ways: readonly (readonly Link[])[]): Match {
    const likeness = this.#likeness;
    const isFree = ({ one, other, there, back }: Link): boolean =>
      there[one] === other || (there[one] === undefined && back[other] === undefined);
    const closeness = (link: Link): number => likeness.closeness(swap, ...link.things());
    const alike = ways.filter((links) =>
      links.every((link) => link.there[link.one] === link.other || likeness.isAlike(swap, ...link.things())),
    );
    const free = alike.filter((links) => links.every(isFree));
    if (free.length === 0) {
      // No way is both alike and free of other partners. That need not be the program's fault: equal states may have
      // their keys in different orders, and equal values different bytes.
      const isExcusable = (link: Link): boolean =>
        isFree(link) ||
        link.isState !== true ||
        this.#model.refined.order === true ||
        closeness(link) === matchQuality.exact;
      return alike.some((links) => links.every(isExcusable)) ? "ambiguous" : "unlike";
    }
    const scores = free.length === 1 ? [0] : free.map((links) => links.reduce((sum, link) => sum + closeness(link), 0));
    for (const link of free[scores.indexOf(Math.max(...scores))]!) {
      if (!isFree(link)) return "ambiguous";
      link.there[link.one] = link.other;
      link.back[link.other] = link.one;
    }
    return "matched";
  }

  /**
   * Returns the links between two moves, or undefined unless the other move sends to the swapped nodes and answers the
   * swapped clients.
   */
  #linksOf(partners: Partners, node: number, move: Move, other: Move): Link[] | undefined {
    const { swap, states } = partners;
    const { nodes, messages, clients } = this.#model;
    if ((move.failure === undefined) !== (other.failure === undefined)) return undefined;
    const partner = swap.nodes[node]!;
    const links: Link[] = [
      {
        one: move.to,
        other: other.to,
        there: states[node]!,
        back: states[partner]!,
        isState: true,
        things: () => [
          { states: nodes[node]!.states, state: move.to },
          { states: nodes[partner]!.states, state: other.to },
        ],
      },
    ];
    const add = (pairs: readonly Pair[] | undefined, table: number[], read: (number: number) => object): boolean => {
      for (const [one, other] of pairs ?? [])
        links.push({
          one,
          other,
          there: table,
          back: table,
          things: () => [{ value: read(one) }, { value: read(other) }],
        });
      return pairs !== undefined;
    };
    const sent = paired(move.sent, other.sent, (to) => swap.nodes[to] ?? to);
    const answered = paired(move.answered, other.answered, (request) => 1 + swap.clients[request - 1]!);
    return add(sent, partners.messages, (message) => readPayload(messages.payloadOf(message))) &&
      add(answered, partners.outcomes, (outcome) => clients.states.outcome(outcome))
      ? links
      : undefined;
  }
}

function asValue({ service, method, args, user }: ClientCall): Compared {
  return { value: { service, method, args: valuesOf(bytesOf([user, ...args], "a call")) } };
}

type Pair = readonly [number, number];

/** Both lists have pairs (receiver, value). Pairs up the values that a receiver and its partner get, in order. */
function paired(
  ours: readonly number[],
  theirs: readonly number[],
  partnerOf: (receiver: number) => number,
): Pair[] | undefined {
  if (ours.length !== theirs.length) return undefined;
  const pairs: Pair[] = [];
  const next = new Map<number, number>();
  for (let at = 0; at < ours.length; at += 2) {
    const receiver = partnerOf(ours[at]!);
    let other = next.get(receiver) ?? 0;
    while (other < theirs.length && theirs[other] !== receiver) other += 2;
    if (other >= theirs.length) return undefined;
    next.set(receiver, other + 2);
    pairs.push([ours[at + 1]!, theirs[other + 1]!]);
  }
  return pairs;
}

/** Finds the line that declares the symmetry. `declaration` is an error that was created where `world` was called. */
function lineOfSymmetric(declaration: Error | undefined): string | undefined {
  const location = declaration && locationOfError(declaration);
  if (location === undefined) return undefined;
  return locationInFile(location, location.line, (text) => /\bsymmetric\b/.test(text)) ?? location.name;
}
