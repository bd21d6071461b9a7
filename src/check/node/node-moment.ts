/** The data with which a search describes one node (loaded-node.ts): its ports, its states and the results of its turns. */
import type { NodePart } from "../../base/part.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { Refinements } from "../tables/refinements.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";
import type { Chance } from "./chance.ts";
import type { CheckedTurn } from "./checked-turn.ts";
import type { LoadedNode } from "./loaded-node.ts";
import type { Image } from "./object-images.ts";
import type { TimerOrder, TimerOrders } from "./timer-order.ts";

/** How many starts of another release a node has had. A node that is not deployed stays in the first phase. */
export const phases = { old: 0, new: 1, back: 2 } as const;

/** How a node runs its app in a search with deployments. */
export interface NodeRelease {
  /** The class in deployed-node.ts, which no other search loads. */
  readonly Node: typeof LoadedNode;
  /** The phase in which the node is born with this release. */
  readonly phase: number;
  /** Whether another release may take over the node's suspended calls. */
  readonly isReplaced: boolean;
  /** Whether a call that ends with a mismatch counts as a handler that throws. It does where no properties could notice. */
  readonly mustCatch: boolean;
  readonly programHash?: string;
  readonly helpersHash?: string;
}

export interface NodePorts {
  readonly name: string;
  /** All nodes of the world, in order. */
  readonly nodes: readonly string[];
  /** Whether the search swaps nodes or clients. */
  readonly isSymmetric: boolean;
  readonly app: AppDefinition;
  readonly release?: NodeRelease | undefined;
  /** The part of a sharded node, or undefined for a node in one piece. */
  readonly part: NodePart | undefined;
  readonly chance: Chance;
  readonly turn: CheckedTurn;
  readonly notes: SearchNotes;
  readonly refined: Refinements;
  /**
   * The number of each canonical text of an object (canonical-form.ts). A node that draws by chance can be born in
   * several ways. All of these share this table and `orders`, so that their states can be compared.
   */
  readonly forms: Map<string, number>;
  readonly orders: TimerOrders;
}

/** What a search keeps of a node beside its heap. */
export interface ExtraState {
  /**
   * New calls get numbers above this floor, because outcomes of abandoned calls with lower numbers may still be on
   * their way.
   */
  readonly floor: number;
  readonly timers: TimerOrder;
  /** How many restarts have changed the state. */
  readonly restarts: number;
  readonly phase: number;
  /** The keyed services whose `restarted()` has not run since the last restart. It runs when they are next used. */
  readonly asleep: readonly string[];
}

/** One state of a node. */
export interface NodeMoment extends ExtraState {
  readonly node: LoadedNode;
  readonly images: readonly Image[];
  /** States that count as equal have the same key. */
  readonly key: string;
}

/** The result of a turn. */
export interface RanTurn {
  readonly outputs: TurnOutputs;
  /** The error that code of the turn threw, if any. */
  readonly error: unknown;
  readonly to: NodeMoment;
  /** Whether the timer that was set first has fired or was cancelled. */
  readonly endsOldestTimer: boolean;
  /** The input has to wait for an erasure or a rebuild, so the turn has not happened. */
  readonly isPostponed?: true;
  /** Only with deployments: whether the receiver's declarations have refused the input, and whether the turn has used other keys. */
  readonly isMismatch?: boolean | undefined;
  readonly hasReachedOut?: boolean | undefined;
  /** For a start, what becomes of each suspended call. The next field says why the start has not happened. */
  readonly fates?: readonly string[] | undefined;
  readonly refusal?: string;
}

let keyBytes = Buffer.allocUnsafe(1024);

/** Encodes numbers as a short string, with seven bits in each character (a varint). */
export function keyOfNumbers(numbers: readonly number[]): string {
  if (keyBytes.length < numbers.length * 5) keyBytes = Buffer.allocUnsafe(numbers.length * 10);
  let length = 0;
  for (let number of numbers) {
    for (; number > 0x7f; number >>>= 7) keyBytes[length++] = (number & 0x7f) | 0x80;
    keyBytes[length++] = number;
  }
  return keyBytes.toString("latin1", 0, length);
}
