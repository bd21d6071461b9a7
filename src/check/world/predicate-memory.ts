/**
 * A cache for the results of predicates. Most states differ only in the messages that are on their way, and most
 * predicates read only services, or services and the answers of clients. Such a predicate has the same result in all
 * states that are equal in what it has read.
 *
 * The cache is bounded: an entry is replaced by the next one with the same hash.
 */
import type { Predicate } from "../../sim/world/world-definition.ts";
import { readScopes, type AppView } from "./app-view.ts";
import { hashLow } from "../tables/model.ts";

const entries = 1 << 15;
const verdicts = { unknown: 0, true: 1, otherwise: 2 } as const;

/** Results of predicates, by the values that a state has at some of its positions. */
class ResultCache {
  readonly #positions: readonly number[];
  readonly #predicates: number;
  /** The key of each entry: the values at these positions, each plus 1. */
  readonly #keys: Int32Array;
  /** The result of each predicate in each entry. */
  readonly results: Uint8Array;

  constructor(positions: readonly number[], predicates: number) {
    this.#positions = positions;
    this.#predicates = predicates;
    this.#keys = new Int32Array(entries * positions.length);
    this.results = new Uint8Array(entries * predicates);
  }

  /** The index in `results` where the results for such a state begin. Replaces the entry if it is for other values. */
  entryOf(state: Int32Array): number {
    const positions = this.#positions;
    const width = positions.length;
    const keys = this.#keys;
    let hash = 0;
    for (let i = 0; i < width; i++) hash ^= hashLow(i, state[positions[i]!]!);
    const entry = (hash >>> 0) % entries;
    const at = entry * width;
    const from = entry * this.#predicates;
    for (let i = 0; i < width; i++) {
      if (keys[at + i] === state[positions[i]!]! + 1) continue;
      for (let each = 0; each < width; each++) keys[at + each] = state[positions[each]!]! + 1;
      this.results.fill(verdicts.unknown, from, from + this.#predicates);
      break;
    }
    return from;
  }
}

export class PredicateMemory {
  readonly #view: AppView;
  readonly #predicates = new Map<Predicate, number>();
  readonly #services: ResultCache;
  readonly #answers: ResultCache;
  /** Whether each predicate has ever read the answers of clients. If it has, its results are kept in `#answers`. */
  readonly #readsAnswers: boolean[];
  #state: Int32Array = new Int32Array(0);
  #servicesEntry = 0;
  /** The entry of the current state in `#answers`, or -1 until a predicate needs it. */
  #answersEntry = -1;

  constructor(view: AppView, predicates: readonly Predicate[]) {
    this.#view = view;
    for (const predicate of predicates) this.#predicates.set(predicate, this.#predicates.size);
    const { nodes, clients } = view.positions;
    this.#services = new ResultCache(nodes, this.#predicates.size);
    this.#answers = new ResultCache([...nodes, ...clients], this.#predicates.size);
    this.#readsAnswers = predicates.map(() => false);
  }

  /** Sets the state that the other methods are about. It must not change until the next call. */
  turnTo(state: Int32Array): void {
    this.#view.turnTo(state);
    this.#state = state;
    this.#servicesEntry = this.#services.entryOf(state);
    this.#answersEntry = -1;
  }

  holds(predicate: Predicate): boolean {
    const index = this.#predicates.get(predicate)!;
    const memory = this.#readsAnswers[index]! ? this.#answers : this.#services;
    const at = this.#entryIn(memory) + index;
    const known = memory.results[at]!;
    if (known !== verdicts.unknown) return known === verdicts.true;
    const view = this.#view;
    view.readScope = readScopes.services;
    const holds = predicate(view) === true;
    if (view.readScope === readScopes.services || (view.readScope === readScopes.answers && memory === this.#answers))
      memory.results[at] = holds ? verdicts.true : verdicts.otherwise;
    else if (view.readScope === readScopes.answers) this.#readsAnswers[index] = true;
    return holds;
  }

  #entryIn(memory: ResultCache): number {
    if (memory === this.#services) return this.#servicesEntry;
    if (this.#answersEntry < 0) this.#answersEntry = this.#answers.entryOf(this.#state);
    return this.#answersEntry;
  }

  /** What is wrong in the state, according to a predicate that does not hold. */
  wrong(predicate: Predicate): string {
    const answer = predicate(this.#view);
    return typeof answer === "string" && answer !== "" ? answer : "it does not hold";
  }
}
