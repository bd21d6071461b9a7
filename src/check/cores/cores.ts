/**
 * A search of every state on several cores: this thread and the worker threads that help it each search a part of the
 * states (part-search.ts). The caller provides the function that starts a thread, because the caller knows the world's
 * file.
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { isOfStates, type WorldDefinition } from "../../sim/world/world-definition.ts";
import type { SearchBounds, SearchEnd, SearchFigures } from "../search/breadth-first.ts";
import { errorOf, type FromHelper, type HelperStart, type Cores, type HelperThread } from "./core-helper.ts";
import { CoreRounds } from "./core-rounds.ts";
import { SharedNames } from "../tables/naming.ts";
import { PartExchange } from "./part-exchange.ts";
import { PartSearch, type PartMemory, type PartViolation } from "./part-search.ts";
import { type Found, walkActions } from "../search/trace-walk.ts";
import { SharedLog } from "../tables/shared-log.ts";
import { AppModel, type ModelOptions } from "../world/app-model.ts";

/**
 * Whether several cores can search this world. They cannot if nodes are interchangeable (`symmetric`) or start with
 * stored data, or if there are properties of more than single states.
 */
export function canBeShared({ properties, symmetric }: WorldDefinition, { from }: ModelOptions): boolean {
  return properties.every(isOfStates) && symmetric.length === 0 && (from?.size ?? 0) === 0;
}

/** One of the worker threads, with its messages that have not been read yet. */
class Helper {
  readonly thread: HelperThread;
  #said: FromHelper[] = [];
  #wanted: ((said: FromHelper) => void) | undefined;

  constructor(thread: HelperThread) {
    this.thread = thread;
  }

  says(message: FromHelper): void {
    if (this.#wanted === undefined) this.#said.push(message);
    else this.#wanted(message);
    this.#wanted = undefined;
  }

  next(): Promise<FromHelper> {
    const said = this.#said.shift();
    return said !== undefined ? Promise.resolve(said) : new Promise((resolve) => (this.#wanted = resolve));
  }
}

export class SearchOnCores {
  readonly #names: SharedNames;
  readonly #part: PartSearch;
  readonly model: AppModel;
  readonly #helpers: readonly Helper[];
  #failure: { readonly error: unknown } | undefined;
  #isEnded = false;
  #tellFailed!: () => void;
  readonly #failed = new Promise<void>((resolve) => (this.#tellFailed = resolve));

  constructor(definition: WorldDefinition, options: Omit<ModelOptions, "from">, bounds: SearchBounds, cores: Cores) {
    const memory: PartMemory = {
      names: SharedLog.memory(),
      exchange: PartExchange.memory(cores.count),
      rounds: CoreRounds.memory(cores.count),
    };
    const names = (this.#names = new SharedNames(new SharedLog(memory.names)));
    this.model = new AppModel(definition, options, names);
    this.#part = new PartSearch(this.model, names, bounds, memory, 0);
    this.#helpers = Array.from({ length: cores.count - 1 }, (_, at) =>
      this.#start(cores, { part: at + 1, memory, bounds, options }),
    );
  }

  #start(cores: Cores, start: HelperStart): Helper {
    const helper = new Helper(cores.start(start));
    helper.thread.on("message", (message) =>
      message.kind === "failed" ? this.#fail(errorOf(message)) : helper.says(message),
    );
    helper.thread.on("error", (error) =>
      this.#fail(
        new MaceKenError("MK_CORE_FAILED", `a worker thread of the search failed: ${messageOf(error)}`, {
          cause: error,
        }),
      ),
    );
    helper.thread.on("exit", (code) =>
      this.#fail(new MaceKenError("MK_CORE_FAILED", `a worker thread of the search ended with code ${code}`)),
    );
    return helper;
  }

  #fail(error: unknown): void {
    if (this.#isEnded) return;
    this.#failure ??= { error };
    this.#part.rounds.fail();
    this.#tellFailed();
  }

  figures(): SearchFigures & { readonly turnsExecuted: number; readonly turnsLookedUp: number } {
    const { rounds, depth, bytesPerState } = this.#part;
    return {
      states: rounds.sum("states"),
      transitions: rounds.sum("transitions"),
      depth,
      waiting: rounds.sum("layer") + rounds.sum("next"),
      bytesPerState,
      turnsExecuted: rounds.sum("turnsExecuted"),
      turnsLookedUp: rounds.sum("turnsLookedUp"),
    };
  }

  /**
   * Calls `look` after each round, and stops the search if it returns `true`. Errors: those of `check`, and
   * MK_CORE_FAILED.
   */
  async run(look: () => Promise<boolean>): Promise<SearchEnd | "stopped"> {
    return this.#orFailure(async () => {
      await this.#part.begin();
      for (;;) {
        const end = await this.#part.round();
        if (end !== undefined) {
          // What the others have noted last.
          this.#names.catchUp();
          return end;
        }
        if (await look()) this.#part.rounds.stop();
      }
    });
  }

  /** The violation that `run` found. If several parts have found one, it is that of the first of these parts. */
  async found(): Promise<Found | undefined> {
    return this.#orFailure(async () => {
      const violations: (PartViolation | undefined)[] = [this.#part.violation];
      for (const helper of this.#helpers) {
        const said = await helper.next();
        violations.push(said.kind === "done" ? said.violation : undefined);
      }
      const at = violations.findIndex((violation) => violation !== undefined);
      if (at < 0) return undefined;
      const { property, what, state } = violations[at]!;
      return { property, what, steps: walkActions(this.model, await this.#actionsTo(at, state)) };
    });
  }

  async #actionsTo(part: number, state: number): Promise<number[]> {
    const actions: number[] = [];
    while (state >= 0) {
      const path = part === 0 ? this.#part.pathTo(state) : await this.#ask(part, state);
      actions.push(path.action);
      part = path.source;
      state = path.parent;
    }
    return actions.reverse();
  }

  async #ask(part: number, state: number): Promise<ReturnType<PartSearch["pathTo"]>> {
    const helper = this.#helpers[part - 1]!;
    helper.thread.postMessage({ state });
    const said = await helper.next();
    if (said.kind !== "path")
      throw new MaceKenError("MK_CORE_FAILED", "a worker thread of the search sent an unexpected answer");
    return said;
  }

  /** If a thread has failed, throws its error, which is the cause, and not the errors that followed from it here. */
  async #orFailure<T>(work: () => Promise<T>): Promise<T> {
    const failed = this.#failed.then((): never => {
      throw this.#failure!.error;
    });
    try {
      return await Promise.race([work(), failed]);
    } catch (error) {
      // The message with the thread's own error may still be on its way.
      if (error instanceof MaceKenError && error.code === "MK_CORE_FAILED")
        await new Promise((resolve) => setTimeout(resolve, 50));
      throw this.#failure === undefined ? error : this.#failure.error;
    }
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    this.#part.rounds.fail();
    await Promise.all(this.#helpers.map(({ thread }) => thread.terminate()));
  }
}
