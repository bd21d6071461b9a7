/**
 * Finds out which variables, called methods and fields of an async function have been renamed. A variable counts as renamed if
 * one variable of the new version gets its values in the same way, and stands in its place in all its statements. Every
 * other name stands for itself.
 */
import type { FunctionFlow } from "../../base/frame-class.ts";
import { type CodePoint, type CodeVersion, codeVersionOf, commonCode, precedes, spellTerm } from "./code-version.ts";

/** The old and the new names of async functions, and those of fields, which begin with a dot. */
export type FunctionRenames = readonly (readonly [from: string, to: string])[];

const isCallee = (name: string): boolean => name.endsWith("()");
const isField = (name: string): boolean => name.startsWith(".");
const isVariable = (name: string): boolean => !isCallee(name) && !isField(name);
const isInHandler = ({ inCatch, inFinally }: CodePoint): boolean => inCatch !== undefined || inFinally === true;

/** Returns what each of `old.names` is called in the new version. */
export function currentNames(old: FunctionFlow, current: FunctionFlow, renames: FunctionRenames): string[] {
  const names = old.names.map((name) => {
    if (isField(name) && !current.names.includes(name)) return renames.find(([from]) => from === name)?.[1] ?? name;
    return isCallee(name) ? currentCallee(name, old, current, renames) : name;
  });
  const anonymous = (all: readonly string[]): string[] => all.map((name) => (isVariable(name) ? "_" : name));
  const before = codeVersionOf(old, anonymous(names));
  const now = codeVersionOf(current, anonymous(current.names));
  const common = commonCode(before, now);
  const variables = usagesOf(old, before, common);
  const candidates = usagesOf(current, now, common);
  const renamed = [...names];
  const isSameText = differsOnlyInNames(old, current, before, now);
  for (const variable of variables) {
    const fitting = candidates.filter((each) =>
      isSameText ? each.index === variable.index : replaces(each, variable),
    );
    const [name, other] = new Set(fitting.map(({ index }) => current.names[index]!));
    if (name !== undefined && other === undefined) renamed[variable.index] = name;
  }
  // Each rename was found with all other variables left open. Keep only those that also fit together.
  const statements = new Set(current.points.map(({ term }) => spellTerm(term, current.names)));
  const isRefuted = ({ index, points }: Usage): boolean =>
    renamed[index] !== names[index] && points.some((at) => !statements.has(spellTerm(old.points[at]!.term, renamed)));
  for (let wrong = variables.find(isRefuted); wrong !== undefined; wrong = variables.find(isRefuted))
    renamed[wrong.index] = names[wrong.index]!;
  // The result of an await is the same value under any name, so the statements that read it may have changed.
  for (const { index, definitions, result } of variables) {
    if (result === undefined || current.names.includes(renamed[index]!)) continue;
    const [only, other] = candidates.filter((each) => each.definitions === definitions);
    if (only?.result === undefined || other !== undefined) continue;
    const name = current.names[only.index]!;
    const definition = spellTerm(current.points[only.result]!.term, current.names);
    if (!renamed.includes(name) && spellTerm(old.points[result]!.term, renamed.with(index, name)) === definition)
      renamed[index] = name;
  }
  return renamed;
}

/**
 * Finds one of `variables` that may have been renamed while another variable took its name, although further edits have
 * prevented the proof. Returns its name and the suspected new one. `names`: the result of `currentNames`.
 */
export function findExchangedNames(
  old: FunctionFlow,
  current: FunctionFlow,
  names: readonly string[],
  variables: readonly number[],
): readonly [string, string] | undefined {
  const statements = new Set(current.points.map(({ term }) => spellTerm(term, current.names)));
  for (const variable of variables) {
    const name = names[variable];
    if (name === undefined || !current.names.includes(name)) continue;
    const changed = old.points.filter(({ term }) => term.includes(variable) && !statements.has(spellTerm(term, names)));
    const definition = changed.find(({ writes }) => writes?.includes(variable));
    // If only the definition has changed, as for reordered parameters, the name has kept its meaning.
    if (definition === undefined || changed.length === 1) continue;
    const other = current.names.find((each) => statements.has(spellTerm(definition.term, names.with(variable, each))));
    if (other !== undefined) return [name, other];
  }
  return undefined;
}

function currentCallee(name: string, old: FunctionFlow, current: FunctionFlow, renames: FunctionRenames): string {
  if (current.names.includes(name)) return name;
  const isSuccessor = (other: string): boolean =>
    (name in old.callees && old.callees[name] === current.callees[other]) ||
    renames.some(([from, to]) => `${from}()` === name && `${to}()` === other);
  const successors = current.names.filter((each) => !old.names.includes(each) && isSuccessor(each));
  return successors.length === 1 ? successors[0]! : name;
}

/** Alpha-equivalence. Variables are numbered in the order of their first use, so they then have the same numbers. */
function differsOnlyInNames(old: FunctionFlow, current: FunctionFlow, before: CodeVersion, now: CodeVersion): boolean {
  const textOf = ({ points }: FunctionFlow, version: CodeVersion): string =>
    JSON.stringify([points, version.points.map(({ code }) => code)]);
  return textOf(old, before) === textOf(current, now);
}

/** How a function uses a variable, without the names of any variables. */
interface Usage {
  readonly index: number;
  /** The statements that give it a value, each with the steps before it. */
  readonly definitions: string;
  readonly uses: readonly string[];
  readonly points: readonly number[];
  /** The point of its only definition, if that is the result of an await. */
  readonly result: number | undefined;
}

function usagesOf(flow: FunctionFlow, version: CodeVersion, common: ReadonlySet<string>): Usage[] {
  // A `catch` or `finally` block may come or go in the same edit.
  const counted = version.points.filter((each) => common.has(each.code) || !isInHandler(each));
  const regular = counted.filter((each) => common.has(each.code) && !isInHandler(each));
  regular.sort((a, b) => (a.code < b.code ? -1 : 1));
  const momentOf = (point: CodePoint): string[] => {
    if (point.kind === "given") return [];
    const earlier = regular.filter((each) => precedes(each, point));
    const steps = earlier.filter(({ kind, code }) => kind === "await" || kind === "step" || code === point.code);
    return steps.map(({ code }) => code);
  };
  return flow.names.flatMap((name, index) => {
    if (!isVariable(name)) return [];
    const points = counted.filter((each) => flow.points[each.index]!.term.includes(index));
    const useAt = ({ index: at, code }: CodePoint): string => `${code} ${flow.points[at]!.term.indexOf(index)}`;
    const writing = points.filter((each) => flow.points[each.index]!.writes?.includes(index));
    const definitions = writing.map((each) => [useAt(each), ...momentOf(each)].join());
    return {
      index,
      definitions: definitions.sort().join("\n"),
      uses: points.map(useAt),
      points: points.map((each) => each.index),
      result: writing.length === 1 && writing[0]!.kind === "result" ? writing[0]!.index : undefined,
    };
  });
}

function replaces(now: Usage, old: Usage): boolean {
  return (
    old.definitions !== "" && now.definitions === old.definitions && old.uses.every((use) => now.uses.includes(use))
  );
}

/** Whether two functions are the same but for names, time limits, and the `try` statements and retry loops of one of them. */
export function isSameButForWrappers(old: FunctionFlow, current: FunctionFlow, renames: FunctionRenames): boolean {
  const names = currentNames(old, current, renames);
  const before = codeVersionOf(old, names);
  const now = codeVersionOf(current);
  const common = commonCode(before, now);
  const isCommon = ({ code }: CodePoint): boolean => common.has(code);
  const onlyWraps = (flow: FunctionFlow, { points }: CodeVersion): boolean => {
    const namesAt = ({ index }: CodePoint): number[] =>
      (flow.points[index]!.term.slice(1) as number[]).filter((name) => !isField(flow.names[name]!));
    const shared = new Set(points.filter(isCommon).flatMap(namesAt));
    const isCounter = (name: number): boolean => !shared.has(name) && !isCallee(flow.names[name]!);
    const isOfCounters = (point: CodePoint): boolean => namesAt(point).length > 0 && namesAt(point).every(isCounter);
    return points.every((each) => isCommon(each) || isInHandler(each) || each.kind === "loop" || isOfCounters(each));
  };
  if (before.points.every(isCommon)) return onlyWraps(current, now);
  return now.points.every(isCommon) && onlyWraps(old, before);
}
