/**
 * Asserts the invariants of lists (list-rules.ts) while a world runs. A check reads all keys of a node, so a large node is checked
 * only after every few turns, and at the end of the run.
 */
import type { KernelView } from "../../kernel/kernel-view.ts";
import { executorOf } from "../machines/kernel-tap.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import { findDrift, findStaleCopy, findWrongIndex } from "./list-rules.ts";

/** A node with up to this many keys is checked after each turn. On average, no turn pays for more keys. */
const keysPerTurn = 25;

export class ListWatch {
  readonly #parts: readonly SimulatedMachine[];
  readonly #turnsSinceCheck = new Map<SimulatedMachine, number>();

  /** `parts`: the machines of one node, part 0 first. */
  constructor(parts: readonly SimulatedMachine[]) {
    this.#parts = parts;
  }

  /** Call it after each turn of a part. Returns what is wrong. `comparesCopies`: false if the numbers of messages may have gone back. */
  afterTurn(part: SimulatedMachine, comparesCopies: boolean): string | undefined {
    const { lists, keyed, sorted } = part.kernel!.view.state;
    if (lists === undefined) return undefined;
    const turns = (this.#turnsSinceCheck.get(part) ?? 0) + 1;
    const onDisk = sorted?.files.reduce((sum, { entries }) => sum + entries, 0) ?? 0;
    const isDue = turns * keysPerTurn >= keyed!.size + onDisk;
    this.#turnsSinceCheck.set(part, isDue ? 0 : turns);
    return isDue ? this.#check(part, comparesCopies) : undefined;
  }

  /** Call it when the world has settled. Returns what is wrong. */
  atEnd(comparesCopies: boolean): string | undefined {
    for (const part of this.#parts) {
      const fault = part.kernel?.view.state.lists && this.#check(part, comparesCopies);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  #check(part: SimulatedMachine, comparesCopies: boolean): string | undefined {
    const executor = executorOf(part.kernel!);
    const fault =
      findDrift(executor, part.clock.wallMs()) ??
      findWrongIndex(executor) ??
      (comparesCopies ? this.#staleCopy(part) : undefined);
    return fault && `${part.name}: ${fault}`;
  }

  #staleCopy(part: SimulatedMachine): string | undefined {
    const [first, ...others] = this.#parts;
    const collector = first!.kernel?.view;
    for (const { kernel } of part === first ? others : [part]) {
      if (collector === undefined || kernel === undefined) continue;
      if (!hasConsumedAll(collector, kernel.view) || !hasConsumedAll(kernel.view, collector)) continue;
      const stale = findStaleCopy(collector.state, kernel.view.state);
      if (stale !== undefined) return stale;
    }
    return undefined;
  }
}

function hasConsumedAll(receiver: KernelView, sender: KernelView): boolean {
  const sent = sender.channels.get(receiver.options.name)?.sent ?? 0;
  return sent === (receiver.channels.get(sender.options.name)?.executed ?? 0);
}
