/**
 * Checks the order of a node's timers, and of its messages to itself. One owner's
 * timers fire by their due time, one owner's messages keep their order, and so do the messages to one service.
 *
 * An input that fails or has to wait may be overtaken. From the first such input on, a process is held only to the order of one owner's
 * messages to one service.
 */
import type { Kernel } from "../../kernel/kernel.ts";
import { handlerOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { NodeState, LocalMessage, TimerState } from "../../turn/state/node-state.ts";
import { formatTarget } from "../world/format-values.ts";
import { topOfName, upkeepService } from "../../base/service-key.ts";
import { keptFor } from "../../turn/work/set-aside.ts";
import { nameOfService } from "../../turn/state/service-table.ts";

/** Each input is compared with this many of the oldest entries of its table, so that a flood costs no quadratic time. */
const maxCompared = 100;

/**
 * Checks the order within one process: one owner's timers fire by their due time, one owner's messages keep their
 * order, and so do the messages to one service. An input that fails or has to wait may be overtaken. From the first
 * such input on, the process is held only to the order of one owner's messages to one service.
 */
export class OrderWatch {
  readonly #view: Kernel["view"];
  #mayBeOvertaken = false;

  constructor({ view }: Kernel) {
    this.#view = view;
  }

  failed(): void {
    this.#mayBeOvertaken = true;
  }

  /** Call it before the turn. Describes what the input overtakes although it must not. */
  violationBy(input: TurnInput): string | undefined {
    if (input.kind !== "local" && input.kind !== "timer") return undefined;
    const { state, backlog } = this.#view;
    if (!this.#mayBeOvertaken) this.#mayBeOvertaken = [...backlog.conditions()].length > 0;
    const id = input.kind === "local" ? this.#earlierMessage(input.id) : this.#earlierTimer(input.id);
    if (id === undefined) return undefined;
    const nameOf = (each: TurnInput): string => formatTarget(handlerOf(each, state));
    return `${nameOf(input)} runs before ${nameOf({ ...input, id })}`;
  }

  #earlierMessage(id: number): number | undefined {
    const { local } = this.#view.state;
    const message = local.get(id)!;
    return findAmongOldest(local, (other, otherId) => otherId < id && this.#keepsOrder(other, message));
  }

  #keepsOrder(earlier: LocalMessage, later: LocalMessage): boolean {
    if (keptFor(earlier) !== undefined || keptFor(later) !== undefined) return false;
    const hasSameSender = earlier.by === undefined || earlier.by === later.by;
    // The rebuild of lists passes a message that waits for its receiver's backlog.
    if (this.#view.backlog.hasHeavyOwners && isRebuild(later)) return false;
    const service = serviceOf(earlier);
    const hasSameService = service !== undefined && service === serviceOf(later);
    if (this.#mayBeOvertaken) return hasSameSender && hasSameService && service !== upkeepService;
    return hasSameSender || hasSameService;
  }

  #earlierTimer(id: number): number | undefined {
    if (this.#mayBeOvertaken) return undefined;
    const { state } = this.#view;
    const timer = state.timers.get(id)!;
    const isEarlier = (other: TimerState): boolean =>
      Number.isInteger(timer.dueAt) && other.dueAt === timer.dueAt
        ? other.id < id
        : other.dueAt < Math.floor(timer.dueAt);
    const owner = ownerOf(state, timer);
    if (owner === undefined) return undefined;
    return findAmongOldest(state.timers, (other) => isEarlier(other) && ownerOf(state, other) === owner);
  }
}

function isRebuild(message: LocalMessage): boolean {
  return (
    "request" in message &&
    message.request.service === upkeepService &&
    ["rebuild", "compare"].includes(message.request.method)
  );
}

function findAmongOldest<T>(
  table: ReadonlyMap<number, T>,
  isIt: (entry: T, id: number) => boolean,
): number | undefined {
  const oldest = table.entries().take(maxCompared);
  return oldest.find(([id, entry]) => isIt(entry, id))?.[0];
}

function serviceOf(message: LocalMessage): string | undefined {
  return "request" in message ? message.request.service : undefined;
}

/** Undefined for the timer of a `sleep`, because who waits for that may change. */
function ownerOf(state: NodeState, { service }: TimerState): string | undefined {
  const name = nameOfService(state, service);
  return name && topOfName(name);
}
