/**
 * Reads the parameters of a method or effect from its text, so that a start can tell whether stored arguments still fit.
 * What the text does not show, as in a bound function, counts as taking any arguments.
 */
import { wrappedFunctionOf } from "./effect.ts";

/**
 * The names of parameters: "" for a pattern or a name that a minifier has chosen. "?" follows the name if the parameter
 * is optional or has a default, and a rest parameter is "...".
 */
export type ParameterList = readonly string[];

/** What the compiler puts behind an optional parameter (compile/module/optional-parameters.ts). */
const optionalMark = "/*?*/";

const anyArguments: ParameterList = ["..."];

export function minArguments(parameters: ParameterList): number {
  return parameters.findLastIndex((each) => each !== "..." && !each.endsWith("?")) + 1;
}

export function maxArguments(parameters: ParameterList): number {
  return parameters.includes("...") ? Infinity : parameters.length;
}

/** For one function: the new name of each parameter whose stored arguments are still right. */
export type ParameterRenames = Readonly<Record<string, string>>;

/** In the order of their weight. "added": a new parameter has no default. "renamed": a position has a new name. */
export type ParameterChange = "moved" | "added" | "removed" | "renamed";

/**
 * How `now` differs from `before` for a call that was stored with `given` arguments, or undefined if the arguments mean the same. A
 * declared rename, a new optional parameter at the end and a minifier's names are no difference.
 */
export function changeOfParameters(
  before: ParameterList,
  now: ParameterList,
  renames: ParameterRenames = {},
  given: number = before.length,
): ParameterChange | undefined {
  const bare = (parameter: string): string => parameter.replace(/\?$|^\.\.\.$/, "");
  const names = now.map(bare);
  const declared = (name: string): string => (Object.hasOwn(renames, name) ? renames[name]! : name);
  const old = before.map(bare).map((name, position) => (names[position] === name ? name : declared(name)));
  const differing = [...old.keys()].filter((position) => position < given && old[position] !== names[position]);
  const isIn = (list: readonly string[], name = ""): boolean => name !== "" && list.includes(name);
  if (differing.some((position) => isIn(names, old[position]) || isIn(old, names[position]))) return "moved";
  if (minArguments(now) > maxArguments(before)) return "added";
  if (Math.min(given, maxArguments(before)) > maxArguments(now)) return "removed";
  return differing.some((position) => old[position] && names[position]) ? "renamed" : undefined;
}

/** What the compiler puts before the parameters of an async method (compile/awaits/async-functions.ts). */
const compiledAsyncHead = /^[^{]*\{\s*(?:if\s*\(|return\s)[\w$.]+\.on\b.*?\(\s*async\b/s;
const compiledAsyncTail = /\.apply\(this,\s*arguments\);?\s*\}$/;

const known = new WeakMap<object, ParameterList>();

export function parametersOf(method: object): ParameterList {
  return known.getOrInsertComputed(method, () => listOf(parameterTexts(method), method));
}

/** The parameters that take the arguments of `this.turn.outside`. */
export function parametersOfEffect(effect: object): ParameterList {
  const wrapped = wrappedFunctionOf(effect);
  if (wrapped === undefined) return listOf(textsOfPlainEffect(effect), effect);
  const parameters = parametersOf(wrapped);
  return parameters[0] === "..." ? parameters : parameters.slice(1);
}

/** The names as they are written, whatever the function does with its arguments. A pattern has "", and a rest parameter keeps its dots. */
export function parameterNames(method: object): string[] {
  return namesIn(parameterTexts(method, false));
}

/** Like `parameterNames`, for the arguments of `this.turn.outside`. */
export function parameterNamesOfEffect(effect: object): string[] {
  const wrapped = wrappedFunctionOf(effect);
  return wrapped === undefined ? namesIn(textsOfPlainEffect(effect)) : parameterNames(wrapped).slice(1);
}

/** The second arguments of the calls of `turn.every` in a class, as they are written. */
export function schedulesIn(type: object): string[] {
  const text = Function.prototype.toString.call(type);
  const calls = [...text.matchAll(/(?<=\bturn\.every)\(/g)];
  const written = calls.flatMap(({ index }) => splitList(text, index)?.[1] ?? []);
  return [...new Set(written.map((each) => withoutComments(each).replace(/\s+/g, " ").replace(/, }$/, " }")))];
}

function namesIn(items: readonly string[] = []): string[] {
  return items.map((item) => withoutComments(item).replace(/^(\.{3})?\s*_*([\p{ID_Continue}$]*).*/su, "$1$2"));
}

/** A plain effect gets its arguments as one array. */
function textsOfPlainEffect(effect: object): string[] | undefined {
  const [first = ""] = parameterTexts(effect) ?? [];
  return first.trimStart().startsWith("[") ? splitList(first, first.indexOf("[")) : undefined;
}

/** With `mustBeAll`, it returns undefined if the function may read further arguments. */
function parameterTexts(callable: object, mustBeAll = true): string[] | undefined {
  let text = Function.prototype.toString.call(callable);
  if (compiledAsyncTail.test(text)) text = text.replace(compiledAsyncHead, "").replace(compiledAsyncTail, "");
  if (mustBeAll && /\barguments\b(?=\s*[.[),;])|\[native code\]/.test(text)) return undefined;
  const single = /^\s*(?:async\s+)?([\w$]+)\s*=>/.exec(text);
  return single === null ? splitList(text, text.indexOf("(")) : [single[1]!];
}

const tokens = /\/\*.*?\*\/|\/\/[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`(?:\\.|[^`\\])*`|[()[\]{},]/gs;

/** The items of the list whose bracket is at `start`. Undefined if it does not end. */
function splitList(text: string, start: number): string[] | undefined {
  const list = text.slice(start);
  const items: string[] = [];
  let depth = 0;
  let from = 1;
  for (const { 0: token, index } of list.matchAll(tokens)) {
    if ("([{".includes(token)) depth++;
    else if (")]}".includes(token)) depth--;
    if (depth > 1 || (depth === 1 && token !== ",")) continue;
    const item = list.slice(from, index);
    if (depth === 0) return withoutComments(item) === "" ? items : [...items, item];
    items.push(item);
    from = index + 1;
  }
  return undefined;
}

function withoutComments(text: string): string {
  return text.replace(tokens, (token) => (token.startsWith("/") ? "" : token)).trim();
}

function listOf(items: readonly string[] | undefined, callable: object): ParameterList {
  if (items === undefined) return anyArguments;
  // A minifier leaves no blank behind a comma or around a brace, and gives the same names to other parameters in each build.
  const isMinified =
    items.length === 1
      ? /^[\w$]{1,2}(?:=|$)/.test(items[0]!) && !/\) \{| =>|\{\s/.test(Function.prototype.toString.call(callable))
      : items.slice(1).some((item) => /^\S/.test(item));
  return items.map((item) => {
    const text = withoutComments(item);
    if (text.startsWith("...")) return "...";
    // A leading underscore only says that the parameter is not used.
    const name = isMinified ? "" : /^_*([\p{ID_Continue}$]*)/u.exec(text)![1]!;
    const isOptional = text === "" || hasDefault(text) || item.trimEnd().endsWith(optionalMark);
    return isOptional ? `${name}?` : name;
  });
}

function hasDefault(parameter: string): boolean {
  if (!/^[[{]/.test(parameter)) return parameter.includes("=");
  let depth = 0;
  for (const { 0: token, index } of parameter.matchAll(tokens)) {
    if ("([{".includes(token)) depth++;
    else if (")]}".includes(token)) depth--;
    if (depth === 0) return index < parameter.length - 1;
  }
  return false;
}
