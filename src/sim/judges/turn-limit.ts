/**
 * Decides when work that goes on without a pause is a livelock. With `maxTurnsInARow`, that is after so many turns. Without
 * it, only work that goes round in a circle is one, because a loop that counts to a million looks like one that counts for ever.
 */
import { createHash } from "node:crypto";
import { MaceKenError } from "../../base/error.ts";
import { asText } from "../../base/visible-text.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { moduleWrites } from "../../heap/module-writes.ts";
import { classOfService } from "../../service/service-class.ts";
import { handlerOf, taskOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import { type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { everyService, wholeTables } from "../world/whole-state.ts";
import { SuspendedCall } from "../../turn/state/suspended-call.ts";
import type { TappedTurn } from "../machines/kernel-tap.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";
import { formatTarget } from "../world/format-values.ts";

/** The first test for a circle begins after so many turns, and each further one after twice as many as the one before. */
const firstTestTurns = 250_000;
/** The inputs of so many turns are compared with those of the next so many. */
const windowTurns = 2_000;
/** The states before so many turns are compared, at each end of a test. */
const maxSamples = 200;
/** Large states get fewer samples. */
const maxSampledValues = 2_000_000;

export class TurnLimit {
  readonly #maxTurns: number | undefined;
  readonly #states: () => readonly NodeState[];
  #nextTestTurns = firstTestTurns;
  #test: CircleTest | undefined;

  /** `states`: returns the states of the nodes that do the work. Errors: MK_USAGE. */
  constructor(maxTurnsInARow: number | undefined, states: () => readonly NodeState[]) {
    if (maxTurnsInARow !== undefined && !(typeof maxTurnsInARow === "number" && maxTurnsInARow >= 1))
      throw new MaceKenError("MK_USAGE", `\`maxTurnsInARow\` takes a number of turns, not ${asText(maxTurnsInARow)}`, {
        remedy: "Give a number of at least 1, or Infinity.",
      });
    this.#maxTurns = maxTurnsInARow;
    this.#states = states;
  }

  /** Whether so many turns in a row may soon be reported as a livelock. */
  isNear(turns: number): boolean {
    return turns > (this.#maxTurns ?? firstTestTurns) - 1_000;
  }

  /** Call it before each turn. `turns`: the turns in a row, with this one. `state`: of the node that runs it. */
  isLivelock(turns: number, input: TurnInput, state: NodeState): boolean {
    if (this.#maxTurns !== undefined) return turns > this.#maxTurns;
    if (turns < firstTestTurns) {
      this.#nextTestTurns = firstTestTurns;
      this.#test = undefined;
      return false;
    }
    if (turns >= this.#nextTestTurns) {
      this.#nextTestTurns *= 2;
      this.#test = new CircleTest(this.#states);
    }
    const result = this.#test?.begins(input, state);
    if (result === "no circle") this.#test = undefined;
    return result === "circle";
  }

  /** Call it after each turn that was committed. */
  ran(turn: TappedTurn): void {
    this.#test?.ran(turn);
  }
}

/**
 * Work goes round in a circle if the nodes return to an earlier state, and the turns in between have had no new inputs. The
 * inputs stand for the messages between nodes, which are in no node's state.
 */
class CircleTest {
  readonly #states: () => readonly NodeState[];
  readonly #firstInputs = new Set<string>();
  readonly #firstStates = new Set<string>();
  #turns = 0;
  #sampledValues = 0;
  /** Messages sent less messages consumed. A backlog of equal messages that shrinks is progress. */
  #backlog = 0;
  /** A random number or the outcome of an effect may be another one next time. */
  #dependsOnOutside = false;

  constructor(states: () => readonly NodeState[]) {
    this.#states = states;
  }

  ran({ consumed, outputs, randoms }: TappedTurn): void {
    this.#backlog += outputs.messages.length - (consumed.kind === "message" ? 1 : 0);
    this.#dependsOnOutside ||= randoms.length > 0 || consumed.kind === "effect";
  }

  /** Returns undefined while the test goes on. */
  begins(input: TurnInput, state: NodeState): "circle" | "no circle" | undefined {
    const turn = this.#turns++;
    if (this.#dependsOnOutside) return "no circle";
    if (turn < windowTurns) {
      this.#firstInputs.add(fingerprintOfInput(input, state));
      if (this.#maySample(turn)) this.#firstStates.add(this.#sample());
      return undefined;
    }
    if (turn < 2 * windowTurns) {
      this.#sampledValues = 0;
      return this.#firstInputs.has(fingerprintOfInput(input, state)) ? undefined : "no circle";
    }
    if (!this.#maySample(turn - 2 * windowTurns)) return "no circle";
    if (!this.#firstStates.has(this.#sample())) return undefined;
    return this.#states().some(writesToModules) ? "no circle" : "circle";
  }

  #maySample(samples: number): boolean {
    return samples < maxSamples && this.#sampledValues < maxSampledValues;
  }

  #sample(): string {
    const { hash, values } = fingerprintOf([this.#backlog, this.#states().map(contentOf)]);
    this.#sampledValues += values;
    return hash;
  }
}

/** Whether a service of the node has changed a variable of a module. It may count there, outside of the state. */
function writesToModules(state: NodeState): boolean {
  const classes = new Set(Array.from(everyService(state), ([, service]) => ` ${classOfService(service).name}.`));
  return [...moduleWrites.values()].some(({ stack = "" }) => [...classes].some((name) => stack.includes(name)));
}

/** The node's services and its pending work, without the IDs under which the tables keep it. */
function contentOf(state: NodeState): unknown[] {
  const { keyed, timers, calls } = wholeTables(state);
  const tables = [timers, calls, state.local, state.deferred];
  return [[...state.services, ...keyed], ...tables.map((table) => [...table.values()])];
}

function fingerprintOfInput(input: TurnInput, state: NodeState): string {
  const task = taskOf(input, state);
  const values = task.kind === "request" ? task.request.args : task.kind === "outcome" ? task.outcome : undefined;
  return fingerprintOf([handlerOf(input, state), values]).hash;
}

/** A hash of everything that can be reached from the root, and the number of values in it. */
function fingerprintOf(root: object): { readonly hash: string; readonly values: number } {
  const hash = createHash("sha256");
  const numbers = new Map<object, number>([[root, 0]]);
  const textOf = (value: unknown): string => {
    if (typeof value !== "object" || value === null) return `${typeof value} ${String(value)}`;
    const address = refAddress(value);
    if (address !== undefined) return address;
    return `@${numbers.getOrInsert(value, numbers.size)}`;
  };
  let values = 0;
  // The loop also visits the objects that it adds.
  for (const object of numbers.keys()) {
    if (object instanceof Date) hash.update(String(Date.prototype.getTime.call(object)));
    if (object instanceof ArrayBuffer) hash.update(new Uint8Array(object));
    for (const [label, value] of childrenOfObject(object)) {
      if (!isSerialNumber(object, label)) hash.update(`${label}=${textOf(value)};`);
      values++;
    }
    hash.update("\n");
  }
  return { hash: hash.digest("base64"), values };
}

/** Whether the field is one of MaceKen's IDs or times, which differ in each round of a circle. */
function isSerialNumber(object: object, label: string): boolean {
  if (object instanceof TimerState) return label === ".id" || label === ".dueAt";
  if (object instanceof SuspendedCall) return label === ".since";
  if (label === ".at") return object instanceof ReplyState || object instanceof DurablePromise;
  if (label !== ".call") return false;
  const { kind } = object as { readonly kind?: unknown };
  const isOrigin = kind === "node" || kind === "local";
  return object instanceof ReplyState || isOrigin || "outcome" in object;
}

const maxKept = 200;
const maxNamed = 8;

export const livelockRemedy =
  "Let one of these handlers stop, or wait with a timer before it tries again. If the work does end, allow more turns with `maxTurnsInARow`.";

/** The handlers of the latest turns, to name those of work that does not end. */
export class BusyHandlers {
  readonly #latest: string[] = [];
  #count = 0;

  /** `handler`: such as `bank.transfer`. */
  add(node: string, handler: string): void {
    this.#latest[this.#count++ % maxKept] = `${node}/${handler}`;
  }

  /** The names of the handlers, the most frequent first. */
  get words(): string {
    const counts = new Map<string, number>();
    for (const name of this.#latest) counts.set(name, (counts.get(name) ?? 0) + 1);
    const names = [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1));
    const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : "";
    return `${names.slice(0, maxNamed).map(formatTarget).join(", ")}${more}`;
  }
}
