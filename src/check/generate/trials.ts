/**
 * Tries calls one at a time in a seed state, and partitions them into equivalence classes by what they do. A few calls of
 * each class are kept. A call that throws or never ends by itself is reported as left out, not as a violation, because the
 * generated values may be to blame.
 *
 * A *column* is a field of the state with all its values, such as `shop/orders.placed[].count` (facts.ts). A *hint* is a value
 * from the state or from an earlier call that is worth trying as an argument.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { differingColumns, keysSuffix, leavesOf } from "./facts.ts";
import { callsToTry, type ModelOperation, type Operations } from "./operations.ts";
import { type Reached, type Runs, runsFrom } from "./runs.ts";
import { answerKind, formatClientCall, isRefusal } from "./serializability.ts";
import { callWithKey, columnWithoutKey, keyOfCall, keysAsHints, valuesOfKey } from "./targets.ts";
import { answerRoot, inventedPeople, inventedThings, type SeenValue } from "./values.ts";
import { type Move, setupClient, type Workbench } from "./workbench.ts";
import { isPlainObject } from "../../codec/primitive.ts";

/** A state in which nothing is in progress, with the calls that lead to it. */
export interface SeedState {
  readonly state: Int32Array;
  readonly setup: readonly ClientCall[];
  readonly path: readonly Move[];
  /** The arguments and answers of the setup, the latest first. */
  readonly seen: readonly SeenValue[];
}

/** A call, and what it does by itself in a seed state. */
export interface Trial {
  readonly operation: ModelOperation;
  readonly call: ClientCall;
  /** The equivalence class: the operation, the kind of answer, the number of turns, and the columns that change. */
  readonly behaviour: string;
  /** Whether the call takes several turns or sets a timer, so that another call can come in between. */
  readonly isLong: boolean;
  readonly isRefused: boolean;
  /** The end of the call, if it succeeds and changes the state. */
  readonly after: Reached | undefined;
  /** A state in which the call waits and nothing more can happen, if there is one. */
  readonly stuck: Reached | undefined;
}

/** How many calls of one equivalence class are kept. */
const maxPerBehaviour = 4;
/** How many values of one collection in the state become hints. */
const maxHintsPerColumn = 3;
/** The size of a collection may be a limit, such as the number of seats. Smaller sizes are tried anyway. */
const minHintedSize = 3;

export class Trials {
  /** For the report: by operation, a call that could not be used, and the reason. */
  readonly unusable = new Map<string, string>();
  /** The first call that throws by itself although generated values cannot be to blame. */
  throwing: { readonly seed: SeedState; readonly call: ClientCall } | undefined;
  readonly #bench: Workbench;
  readonly #operations: Operations;
  /** The kept trials, by operation and state. */
  readonly #cache = new Map<string, readonly Trial[]>();

  constructor(bench: Workbench, operations: Operations) {
    this.#bench = bench;
    this.#operations = operations;
  }

  /** The calls of all operations that are worth making in a seed state. */
  all(seed: SeedState): Trial[] {
    return this.#operations.all.flatMap((operation) => this.of(operation, seed));
  }

  /** The calls of one operation that are worth making in a seed state. */
  of(operation: ModelOperation, seed: SeedState): readonly Trial[] {
    return this.#cache.getOrInsertComputed(`${operation.name} ${seed.state.join()}`, () =>
      this.#choose(operation, seed),
    );
  }

  #choose(operation: ModelOperation, seed: SeedState): Trial[] {
    const trials = this.candidates(operation, seed).flatMap((call) => this.run(operation, call, seed) ?? []);
    const kept = [...Map.groupBy(trials, ({ behaviour }) => behaviour).values()].flatMap(representativesOf);
    // A deadlock needs opposite calls, such as a transfer from ann to ben and one from ben to ann.
    for (const { call } of kept.filter(({ isLong, after }) => isLong && after !== undefined)) {
      const mirror = mirrorOf(operation, call);
      const trial = mirror === undefined ? undefined : this.run(operation, mirror, seed);
      if (trial !== undefined && !trial.isRefused) kept.push(trial);
    }
    return kept;
  }

  /** All calls of an operation that are tried in a state, with values from that state. */
  candidates(operation: ModelOperation, { state, seen }: Pick<SeedState, "state" | "seen">): ClientCall[] {
    const keys: SeenValue[] = [];
    const listItems: SeenValue[] = [];
    for (const [where, values] of this.#bench.facts(state))
      for (const value of values.slice(0, maxHintsPerColumn)) {
        if (where.endsWith(keysSuffix) || where.endsWith(".id")) keys.push({ where, value });
        else if (where.endsWith("[]") && typeof value === "string") listItems.push({ where, value });
      }
    keys.push(...this.#keysOfPlainObjects(state));
    const nodes = this.#bench.nodeStates(state);
    for (const node of nodes) keys.push(...keysAsHints(node.state, node.app));
    // An answer that is also a key in the state is almost certainly the id of something that was just created.
    const returnedIds = seen.filter(
      ({ where, value }) => where.startsWith(answerRoot) && keys.some((key) => key.value === value),
    );
    const hints = { keys: [...returnedIds, ...keys, ...seen, ...listItems], amounts: this.amountsIn(state) };
    return callsToTry(operation, hints, nodes.find(({ name }) => name === operation.target.node)!.state);
  }

  /** A field that holds a plain object may be used as a dictionary. */
  #keysOfPlainObjects(state: Int32Array): SeenValue[] {
    return this.#bench
      .nodeStates(state)
      .flatMap((node) => [...node.state.services.values()])
      .flatMap((service) => Object.entries(service))
      .flatMap(([where, field]) => {
        const keys = isPlainObject(field) ? Object.keys(field) : [];
        return keys.slice(0, maxHintsPerColumn).map((value) => ({ where, value }));
      });
  }

  /** The numbers in a state that are no keys, and the sizes of its collections. */
  amountsIn(state: Int32Array): number[] {
    const amounts: number[] = [];
    for (const [column, values] of this.#bench.facts(state)) {
      if (column.endsWith(keysSuffix)) continue;
      for (const value of values) if (typeof value === "number") amounts.push(value);
      if (values.length >= minHintedSize) amounts.push(values.length);
    }
    return amounts;
  }

  /** Makes one call by itself. Returns undefined, and records why, if the call cannot be used. */
  run(operation: ModelOperation, call: ClientCall, seed: SeedState): Trial | undefined {
    const bench = this.#bench;
    const runs = runsOfCall(runsFrom(bench, bench.withCall(seed.state, setupClient, call), "one at a time"));
    const [failed] = runs.failed;
    if (failed !== undefined && isProgramToBlame(operation, [...seed.path, ...failed.path]))
      this.throwing ??= { seed, call };
    const problem = this.#problemWith(runs);
    if (problem !== undefined) {
      if (!this.unusable.has(operation.name)) this.markUnusable(operation, call, problem);
      return undefined;
    }
    for (const { kind, request } of runs.settled.flatMap(({ path }) => path))
      if (kind === "message" && request !== undefined) this.#operations.internalMethods.add(request);
    return this.#classify(operation, call, seed.state, runs);
  }

  markUnusable({ name, target }: ModelOperation, call: ClientCall, problem: string): void {
    const withoutNode = formatClientCall(call).slice(`${target.node}/`.length);
    this.unusable.set(name, `${withoutNode} ${problem}`);
  }

  /** Says for the report why a call with these runs cannot be used, or returns undefined if it can. */
  #problemWith({ settled, stuck: [stuck], failed: [failed], isCut }: Runs): string | undefined {
    const { model } = this.#bench;
    if (failed !== undefined) return `throws by itself: ${withFirstFrame(model.failureIn(failed.state)!)}`;
    const absent = stuck === undefined ? undefined : model.absentPeers(stuck.state)[0]?.peer;
    if (absent !== undefined) return `waits for the node ${absent}; add its app, as ${absent}.ts or ${absent}=FILE`;
    if (isCut || (settled.length === 0 && stuck === undefined)) return "does not end within the bounds of a run";
    return undefined;
  }

  #classify(operation: ModelOperation, call: ClientCall, before: Int32Array, { settled, stuck: [stuck] }: Runs): Trial {
    const bench = this.#bench;
    const answerAt = ({ state }: Reached): Outcome<unknown> => bench.answer(state, setupClient)!;
    const end = settled.find((each) => !isRefusal(answerAt(each))) ?? settled[0];
    if (end === undefined) {
      const behaviour = `${operation.name} waits`;
      return { operation, call, behaviour, isLong: true, isRefused: false, after: undefined, stuck };
    }
    const answer = answerAt(end);
    // Strings and objects often echo the arguments, which would put every call into a class of its own.
    const mayEcho = typeof answer.value === "string" || isPlainObject(answer.value);
    const kind = mayEcho ? isRefusal(answer) : answerKind(answer);
    const changed = differingColumns(this.#bench.facts(before), this.#bench.facts(end.state));
    const columns = new Set(changed.map((column) => columnWithoutKey(operation.target, withoutMapKeys(column))));
    const setsTimer = (): boolean => bench.moves(end.state).length > bench.moves(before).length;
    return {
      operation,
      call,
      behaviour: `${operation.name} ${kind} ${end.path.length} ${[...columns].sort().join()}`,
      isLong: end.path.length > 1 || stuck !== undefined || setsTimer(),
      isRefused: !answer.ok,
      after: changed.length > 0 && !isRefusal(answer) ? end : undefined,
      stuck,
    };
  }
}

/** Keeps the runs that begin with the call, not with a timer, and the failures that come after the call. */
function runsOfCall({ settled, stuck, failed, isCut }: Runs): Runs {
  const beginsWithCall = ({ path }: Reached): boolean => path[0]?.kind === "call";
  return {
    settled: settled.filter(beginsWithCall),
    stuck: stuck.filter(beginsWithCall),
    failed: failed.filter(({ path }) => path.some(({ kind }) => kind === "call")),
    isCut,
  };
}

/** An exception is the program's fault if schemas have accepted all arguments, and no effect has had a generated outcome. */
function isProgramToBlame({ parameters }: ModelOperation, path: readonly Move[]): boolean {
  return parameters.every(({ schema }) => schema !== undefined) && path.every(({ kind }) => kind !== "effect");
}

/** Shortens a stack trace to its first line and its first frame. */
function withFirstFrame(stack: string): string {
  const [message = "", ...rest] = stack.split("\n").map((line) => line.trim());
  const frame = rest.find((line) => line.startsWith("at "));
  return frame === undefined ? message : `${message} ${frame}`;
}

function withoutMapKeys(column: string): string {
  return column.replaceAll(/\("[^"]*"\)/g, "()");
}

/**
 * Chooses from an equivalence class the first call, and for each input one call that differs from it in that input only.
 * Pairs of these calls collide in some inputs and not in others. Of numbers the largest is taken, because it is the most
 * likely to exhaust something.
 */
function representativesOf(trials: readonly Trial[]): Trial[] {
  const first = trials[0]!;
  // A single turn that changes nothing cannot interfere with another call, whatever its inputs are.
  if (first.after === undefined && !first.isLong) return [first];
  const firstInputs = inputsOf(first);
  const byInput = new Map<number, Trial>();
  for (const trial of trials.slice(1)) {
    const inputs = inputsOf(trial);
    const differing = [...inputs.keys()].filter((at) => inputs[at] !== firstInputs[at]);
    if (differing.length !== 1) continue;
    const at = differing[0]!;
    const input = inputs[at];
    const chosen = byInput.get(at);
    if (chosen === undefined || (typeof input === "number" && input > Number(inputsOf(chosen)[at])))
      byInput.set(at, trial);
  }
  return [first, ...byInput.values()].slice(0, maxPerBehaviour);
}

function inputsOf({ operation, call }: Trial): unknown[] {
  const { args, user } = call;
  const userId = (user as { id?: unknown } | undefined)?.id ?? user;
  return leavesOf("", [...valuesOfKey(operation.target, call), args, userId]).map(({ value }) => value);
}

/** The call with its first two strings exchanged, if they are of one kind. The key of a keyed service counts as the first. */
function mirrorOf({ target }: ModelOperation, call: ClientCall): ClientCall | undefined {
  const [one, other] = [keyOfCall(target, call)?.value, ...call.args].filter((each) => typeof each === "string");
  if (one === undefined || other === undefined || one === other) return undefined;
  if ([inventedPeople, inventedThings].some((kind) => kind.includes(one) !== kind.includes(other))) return undefined;
  const exchanged = (value: unknown): unknown => {
    if (value === one) return other;
    return value === other ? one : value;
  };
  return callWithKey(target, { ...call, args: call.args.map(exchanged) }, other);
}
