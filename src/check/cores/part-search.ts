/**
 * One core's part of a breadth-first search that several cores share. A hash of the states of the nodes decides which
 * part a state of the world belongs to. All cores expand a layer together, in rounds: each expands some of its states
 * and gives away those found that belong to others, then takes in the ones that it was given. So the first violation
 * has a shortest trace here too, and the cores find every state that one core would find. If there are several shortest
 * traces, it may be another one.
 */
import type { AppModel } from "../world/app-model.ts";
import type { SearchBounds, SearchEnd } from "../search/breadth-first.ts";
import { CoreRounds, type RoundsMemory } from "./core-rounds.ts";
import type { SharedNames } from "../tables/naming.ts";
import { PartExchange, type ExchangeMemory } from "./part-exchange.ts";
import { PartPaths } from "./part-paths.ts";
import type { SharedLogMemory } from "../tables/shared-log.ts";
import { StateLayers } from "../search/state-layers.ts";
import { WorldRules } from "../world/world-rules.ts";

/** The most states that a core expands in a round: that takes some fifty milliseconds. */
const statesPerRound = 16_000;

/** The memory that the cores share. */
export interface PartMemory {
  readonly names: SharedLogMemory;
  readonly exchange: ExchangeMemory;
  readonly rounds: RoundsMemory;
}

export interface PartViolation {
  readonly property: string;
  readonly what: string;
  /** The number of the state in its part. */
  readonly state: number;
}

export class PartSearch {
  readonly rounds: CoreRounds;
  readonly #model: AppModel;
  readonly #names: SharedNames;
  readonly #bounds: SearchBounds;
  readonly #exchange: PartExchange;
  readonly #paths: PartPaths;
  readonly #layers: StateLayers<PartPaths>;
  readonly #part: number;
  readonly #rules: WorldRules;

  /** `names`: the same that the model was made with. */
  constructor(model: AppModel, names: SharedNames, bounds: SearchBounds, memory: PartMemory, part: number) {
    this.#model = model;
    this.#names = names;
    this.#bounds = bounds;
    this.#part = part;
    this.rounds = new CoreRounds(memory.rounds, part);
    this.#exchange = new PartExchange(memory.exchange, part, { width: model.width, deciding: model.nodes.length });
    this.#paths = new PartPaths(memory.exchange.length);
    this.#rules = new WorldRules(model);
    this.#layers = new StateLayers(model, this.#rules, { paths: this.#paths, others: this.#exchange, naming: names });
  }

  get depth(): number {
    return this.#layers.depth;
  }

  get bytesPerState(): number {
    return this.#layers.visited.bytesPerState;
  }

  get violation(): PartViolation | undefined {
    const { violation } = this.#layers;
    return violation === undefined ? undefined : { property: this.#rules.broken, ...violation };
  }

  pathTo(state: number): ReturnType<PartPaths["pathTo"]> {
    return this.#paths.pathTo(state);
  }

  /** To be called once, before the first round. Errors: MK_CORE_FAILED. */
  async begin(): Promise<void> {
    // All cores must have made their tables (naming.ts) before one of them writes names that the search needs: the
    // others could not read them.
    await this.rounds.meet();
    this.#layers.begin();
  }

  /**
   * Runs a round. Returns why the search is over, the same on each core, or undefined if there are more rounds. Errors:
   * MK_CORE_FAILED; MK_NONDETERMINISTIC; any error that a property throws.
   */
  async round(): Promise<SearchEnd | "stopped" | undefined> {
    const { rounds } = this;
    const layers = this.#layers;
    const { maxStates, maxDepth } = this.#bounds;
    this.#paths.source = this.#part;
    for (let i = 0; i < statesPerRound && layers.layerLength > 0; i++) layers.expand();
    rounds.say({ waits: this.#exchange.flush() ? 1 : 0, layer: layers.layerLength });
    await rounds.meet();
    const isOver = rounds.sum("layer") === 0 && rounds.sum("waits") === 0;
    const isStopped = rounds.isStopped;
    this.#names.catchUp();
    this.#exchange.receive((state, { low, high, parent, action, word }, from) => {
      this.#paths.source = from;
      layers.receive(state, low, high, parent, action, word);
    });
    this.#say();
    await rounds.meet();
    if (rounds.sum("violated") > 0) return "violated";
    if (rounds.sum("states") >= maxStates) return "states";
    if (isStopped) return "stopped";
    if (!isOver) return undefined;
    if (rounds.sum("next") === 0) return "complete";
    layers.nextLayer();
    return layers.depth >= maxDepth ? "depth" : undefined;
  }

  #say(): void {
    const layers = this.#layers;
    this.rounds.say({
      next: layers.nextLength,
      violated: layers.violation === undefined ? 0 : 1,
      states: layers.visited.count,
      transitions: layers.transitions,
      ...this.#model.turnCounts(),
    });
  }
}
