/** The steps that can be taken in a state of a model (app-model.ts), as data. */
import type { NodeEvent } from "../node/node-events.ts";
import type { TurnEffect } from "../node/turn-table.ts";

/** One of the turns that can happen next in a state. */
export interface Action {
  readonly node: string;
  readonly words: string;
  readonly effect: TurnEffect;
  /** The same turn has the same identity in a model with other refinements. */
  readonly identity: string;
  /** The event that starts the turn, or undefined for a fault. */
  readonly event?: NodeEvent;
  /** The sender, if the turn consumes a message. */
  readonly from?: string;
  /** The client, if the turn is its call. */
  readonly client?: string;
  /** Whether the node loses its state, with the unconsumed messages from it and to it. */
  readonly isCrash?: true;
  /** For a start of a node in parts, what happens in the further parts. */
  readonly parts?: readonly Pick<Action, "node" | "effect">[];
}

/** Which actions a free step may take. It takes no faults, and no timer is stopped. */
export interface StepFilter {
  /** Which periodic timers fire. Others do only when a timer waits for them. Default: all. */
  timers?(name: string): boolean;
  readonly onlyTimers?: boolean;
  /** Where time passes, a timer may fire long after it is due. */
  readonly mayBeLate?: boolean;
}

export interface FreeStep {
  readonly state: Int32Array;
  readonly node: number;
  readonly event: number;
  readonly effect: TurnEffect;
  /** The name of the periodic timer whose turn it was. */
  readonly periodic: string | undefined;
}
