/**
 * Judges the end of a run with a deployment, by differential testing. An end consists of every stored value, every answer
 * and every run of an effect with its arguments. Only what the app names in `mayDiffer` is left out. Times and IDs need no
 * exception, because the clock and chance are the same in the runs that are compared.
 *
 * 1. A value on which both releases agree must be the same in a run that changes between them.
 * 2. A disturbed run (runs-with-starts.ts) must end as some run of the same calls that is not disturbed.
 */
import { isDeepStrictEqual } from "node:util";
import { formatName } from "../../base/service-key.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { parameterNamesOfEffect } from "../../service/parameters.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { allServices, nameOfService } from "../../turn/state/service-table.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import { differingColumns, formatFact, isSameColumn } from "../generate/facts.ts";
import type { Operations } from "../generate/operations.ts";
import { formatClientCall } from "../generate/serializability.ts";
import { isTargetOf } from "../generate/targets.ts";
import type { Move, OpenTurn, StartedEffect } from "../generate/workbench.ts";
import {
  callStepsOf,
  type DeployedRun,
  isUpkeepTurn,
  labelOfTurn,
  type Runner,
  type RunStep,
} from "./runs-with-starts.ts";
import { without } from "../node/state-difference.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

/** For each *column*, such as `shop/orders/a.lines[].cents`, its values as texts. */
type End = Map<string, string[]>;

type EffectRun = readonly [name: string, args: readonly (readonly [parameter: string, text: string])[]];

const maxShownColumns = 6;
/** The search for an undisturbed run gives up after this many states. */
const maxSearched = 5_000;

export class RunEnds {
  readonly #runner: Runner;
  readonly #operations: Operations;
  readonly #mayDiffer: ReadonlySet<string>;
  /** What `mayDiffer` calls each column. */
  readonly #names = new Map<string, string>();
  readonly #ofNodes = new Map<string, End>();
  readonly #ofEffects = new WeakMap<StartedEffect, EffectRun>();

  constructor(runner: Runner, operations: Operations, mayDiffer: readonly string[]) {
    this.#runner = runner;
    this.#operations = operations;
    this.#mayDiffer = new Set(mayDiffer);
  }

  /**
   * Describes what is wrong with the end of a run, and gives the entries of `mayDiffer` that concern it. `earlier` and `later`
   * follow the same script in one release each.
   */
  judge(
    run: DeployedRun,
    earlier: DeployedRun,
    later: DeployedRun,
  ): { readonly what: string; readonly names: readonly string[] } | "undecided" | undefined {
    const ends = [run, earlier, later].map((each) => this.#endOf(each, true)) as [End, End, End];
    const [fromEarlier, fromLater] = [differingColumns(ends[0], ends[1]), differingColumns(ends[0], ends[2])];
    if (fromEarlier.length === 0 || fromLater.length === 0) return undefined;
    const agreed = fromEarlier.filter((column) => isSameColumn(ends[1].get(column), ends[2].get(column)));
    if (agreed.length === 0) {
      const isExplained = !run.isDisturbed || this.#hasUndisturbedTwin(run);
      if (isExplained !== false) return isExplained === true ? undefined : isExplained;
    }
    const [fewer, more] = [fromEarlier, fromLater].sort((a, b) => a.length - b.length) as [string[], string[]];
    const columns = [...new Set([...agreed, ...fewer.slice(0, maxShownColumns / 2), ...more])].slice(
      0,
      maxShownColumns,
    );
    const lines = ["deployed meanwhile", "deployed earlier", "deployed later"].flatMap((title, at) => [
      `${title}:`,
      ...columns.map((column) => `  ${column}: ${ends[at]!.get(column)?.join(", ") ?? "none"}`),
    ]);
    // A value on which both releases agree is no candidate for `mayDiffer`.
    const closest = fewer === fromEarlier ? earlier : later;
    const names =
      agreed.length > 0
        ? []
        : [...fewer.flatMap((column) => this.#names.get(column) ?? []), ...this.#differingEffects(run, closest)];
    return { what: lines.join("\n"), names: [...new Set(names)] };
  }

  /** The effects that two runs have started differently often, or else their parameters with different arguments. */
  #differingEffects(...runs: DeployedRun[]): string[] {
    const [one, other] = runs.map(({ path }) => {
      const end: End = new Map();
      for (const [name, args] of path.flatMap((step) => this.#effectsOf(step)))
        for (const [parameter, text] of [[name, ""], ...args])
          end.set(parameter!, [...(end.get(parameter!) ?? []), text!].sort());
      return end;
    });
    const names = differingColumns(one!, other!);
    return names.filter((name) => !names.some((effect) => name.startsWith(`${effect}.`)));
  }

  /** A depth-first search that prefers the order of `target`, and gives up a run once it has an effect or an answer that `target` lacks. */
  #hasUndisturbedTwin(target: DeployedRun): boolean | "undecided" {
    const runner = this.#runner;
    const unordered = (run: DeployedRun): End =>
      new Map(Array.from(this.#endOf(run, false), ([column, values]) => [column, values.toSorted()]));
    const wanted = unordered(target);
    const calls = callStepsOf(target).flatMap(({ call, isReading }) => (isReading ? [] : [call!]));
    const starts = target.path.filter(({ kind }) => kind === "start").map(({ node }) => node);
    const startAt = target.path.findIndex(({ kind }) => kind === "start");
    const labels = target.path.map(labelOfTurn);
    const count = ({ path }: DeployedRun, test: (step: RunStep) => boolean): number => path.filter(test).length;
    const isTimer = ({ kind, isPeriodic }: Move | OpenTurn): boolean => kind === "timer" && !isPeriodic;
    const isPeriodic = (move: Move): boolean => move.isPeriodic;
    const isCut = runner.dueTurns(target).length > 0;
    const stack = [runner.first];
    const visited = new Set<string>();
    for (let run = stack.pop(); run !== undefined; run = stack.pop()) {
      const outputs = [...this.#outputsOf(run, false)];
      if (run.isDisturbed || runner.failureOf(run) !== undefined) continue;
      if (!outputs.every(([column, values]) => without(values, wanted.get(column)).length === 0)) continue;
      const left = without(
        calls,
        callStepsOf(run).map(({ call }) => call!),
      );
      const key = JSON.stringify([run.state.join(), run.met, left.map((each) => calls.indexOf(each)), outputs.sort()]);
      if (visited.has(key)) continue;
      if (visited.add(key).size > maxSearched) return "undecided";
      const node = starts[count(run, ({ kind }) => kind === "start")];
      if (node === undefined && left.length === 0 && isDeepStrictEqual(unordered(run), wanted)) return true;

      const from = run;
      const isAllowed = (move: OpenTurn): boolean =>
        (!move.isPeriodic || count(from, isPeriodic) < count(target, isPeriodic)) &&
        (!isTimer(move) || count(from, isTimer) < 2 * count(target, isTimer) + 4) &&
        (!move.hasFailed || labels.includes(labelOfTurn(move)));
      const rankOf = ({ path }: DeployedRun): number => {
        const step = path.at(-1);
        if (step === undefined || step.kind === "start" || isUpkeepTurn(step)) return labels.length + 1;
        const positions = [...labels.keys()].filter((at) => labels[at] === labelOfTurn(step));
        const position = positions[count(from, (each) => labelOfTurn(each) === labelOfTurn(step))] ?? labels.length;
        const isEarly = node !== undefined && step.call !== undefined && position > startAt;
        return isEarly ? labels.length + 2 + position : position;
      };
      // The calls keep their order, but any of them may be put off until after a start.
      const latest = run.path.findLast(({ kind }) => kind === "start" || kind === "call")?.call;
      const allowed =
        node === undefined
          ? left.slice(0, 1)
          : left.filter((call) => calls.lastIndexOf(call) >= calls.indexOf(latest!));
      // Work that has to end would disturb the run, unless the nodes have begun it by themselves.
      const mayStart = isCut || runner.dueTurns(run).length === 0 || left.length === calls.length;
      const next = [
        ...runner
          .turns(run)
          .filter(isAllowed)
          .flatMap((turn) => turn.moves().map((move) => runner.after(from, move))),
        ...allowed.flatMap((call) => runner.call(from, call)),
        ...(node !== undefined && mayStart ? [runner.start(run, node)] : []),
      ].sort((a, b) => rankOf(a) - rankOf(b));
      stack.push(...next.reverse());
    }
    return false;
  }

  /** Without `withReading`, the answers of calls that change nothing are left out, since they may show work half done. */
  #endOf(run: DeployedRun, withReading: boolean): End {
    const end = this.#outputsOf(run, withReading);
    for (const { name, number, states } of this.#runner.bench.model.nodes) {
      const at = run.state[number]!;
      const stored = this.#ofNodes.getOrInsertComputed(`${name} ${at}`, () =>
        this.#storedIn(name, states.view(at).state),
      );
      for (const [column, values] of stored) end.set(column, values);
    }
    return end.set("messages under way", [String(this.#runner.hasMessages(run))]);
  }

  #storedIn(node: string, state: NodeState): End {
    const end: End = new Map();
    const nameOf = (object: object): string | undefined => nameOfService(state, object);
    for (const [name, service] of allServices(state)) {
      end.set(`${node}/${formatName(name)}`, ["exists"]);
      this.#flatten(end, `${node}/${formatName(name)}`, "", service, [], nameOf);
    }
    const counts = {
      "calls that still wait": [...waitingCalls(state)].length,
      timers: state.timers.size,
      "unfinished effects": state.effects.size,
      "deferred messages": state.deferred.size,
      "dead letters": state.dead.size,
    };
    for (const [what, count] of Object.entries(counts)) end.set(`${what} in ${node}`, [String(count)]);
    return end;
  }

  /** The answers and the runs of effects, which only grow as a run goes on. */
  #outputsOf(run: DeployedRun, withReading: boolean): End {
    const end: End = new Map();
    for (const [at, { call, isReading }] of callStepsOf(run).entries()) {
      const answer = run.answers[at];
      if (answer === undefined || (isReading && !withReading)) continue;
      const type = this.#operations.all.find(({ target }) => isTargetOf(target, call!))?.target.type;
      const value = answer.ok ? answer.value : Symbol(`the error ${answer.error.message}`);
      this.#flatten(end, `the answer to ${formatClientCall(call!)}`, `${type?.name}.${call!.method}`, value);
    }
    for (const [name, args] of run.path.flatMap((step) => this.#effectsOf(step))) {
      const column = `runs of the effect ${name}`;
      end.set(column, [...(end.get(column) ?? []), `(${args.map(([, text]) => text).join(", ")})`].sort());
    }
    return end;
  }

  #effectsOf({ node, effects }: RunStep): EffectRun[] {
    const format = ({ name, args }: StartedEffect): EffectRun => {
      const effect = this.#runner.bench.model.nodes.find((each) => each.name === node)!.presentApp.effects[name];
      const parameters = effect === undefined ? [] : parameterNamesOfEffect(effect);
      const texts = args.map((value, at): [string, string] => {
        const [end, parameter] = [new Map() as End, `${name}.${parameters[at] || at + 1}`];
        this.#flatten(end, "", parameter, value);
        return [
          parameter,
          Array.from(end, ([column, values]) => `${column} ${values.join(" ")}`.trim())
            .sort()
            .join(" "),
        ];
      });
      return [name, texts.slice(0, texts.findLastIndex(([, text]) => text !== "") + 1)];
    };
    return effects.flatMap((effect) =>
      this.#mayDiffer.has(effect.name) ? [] : [this.#ofEffects.getOrInsertComputed(effect, format)],
    );
  }

  /** Adds the values below `value`. `name` is its name for `mayDiffer`, which begins again at each instance of a class. */
  #flatten(
    end: End,
    column: string,
    name: string,
    value: unknown,
    ancestors: readonly unknown[] = [],
    nameOf?: (service: object) => string | undefined,
  ): void {
    if (value === undefined || this.#mayDiffer.has(name) || ancestors.includes(value)) return;
    const service = ancestors.length > 0 && Object(value) === value ? nameOf?.(value as object) : undefined;
    const text = service === undefined ? textOf(value) : formatName(service);
    if (text !== undefined) {
      this.#names.set(column, name);
      end.getOrInsertComputed(column, () => []).push(text);
      return;
    }
    const record = classOfInstance(value as object);
    const owner = record === undefined ? name : shortName(record.name);
    for (const [label, child] of childrenOfObject(value as object)) {
      const property = /^\.(#?[\p{ID_Continue}$]+)$/u.exec(label)?.[1];
      if (property !== undefined && record?.omitted.has(property)) continue;
      const isItem = Array.isArray(value) && label !== ".length";
      const suffix = isItem ? "[]" : label.replace(/^\.(?:keys|has)\(.*/s, ".keys()");
      const inner = property === undefined || Array.isArray(value) ? owner : `${owner}.${property}`;
      this.#flatten(end, column + suffix, inner, child, [...ancestors, value], nameOf);
    }
  }
}

/** Returns undefined for an object whose members are compared. */
function textOf(value: unknown): string | undefined {
  if (typeof value === "function") return "a function";
  if (typeof value !== "object" || value === null) return formatFact(value);
  if (value instanceof Date) return String(value.toJSON());
  if (value instanceof Error || value instanceof RegExp) return String(value);
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString("hex");
  const name = classOfInstance(value)?.compiledName ?? "";
  // Timers, events and replies have the numbers of the search, and show in the turns that they lead to.
  return refAddress(value) ?? (name.startsWith("maceken#") ? shortName(name).replace(/State$/, "") : undefined);
}
