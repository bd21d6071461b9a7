/**
 * Which arguments the app's `authenticate` gets. Version 0.2.0 passed only the request, so a function whose second parameter has a
 * default must keep getting that default, unless its app has `defaults`. A newer program may expect the message there, so the node warns of such a function.
 */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Defaults } from "../../service/defaults.ts";

type AnyFunction = (...args: never[]) => unknown;

export function getsOnlyRequest(authenticate: AnyFunction, defaults: Defaults): boolean {
  return !defaults.passesSecondArguments && authenticate.length === 1;
}

/** The warning for an `authenticate` that seems to read a second argument which it does not get. Undefined for any other. */
export function missingArgumentNote({ httpOptions, hasKeys, defaults }: AppDefinition): Note | undefined {
  const authenticate = httpOptions?.authenticate;
  if (authenticate === undefined || !getsOnlyRequest(authenticate, defaults)) return undefined;
  const source = Function.prototype.toString.call(authenticate).replace(commentsAndLiterals, " ");
  // Without keys, the argument only says which message will run.
  if (!hasKeys && !/\b(?:service|message|native)\b/.test(source)) return undefined;
  // The source of a bound function is hidden.
  const mayReadMore = /\barguments\b|\[native code\]/.test(source) || hasSecondParameter(source);
  if (!mayReadMore) return undefined;
  const message =
    "`authenticate` gets only the request, and neither the key nor the message, because it has only one required parameter";
  const remedy =
    "Write (request, asked) => …, without a default or a rest parameter. If the request is enough, write (request) => yourFunction(request).";
  return { level: "warn", message, fields: { remedy } };
}

const commentsAndLiterals = /\/\/.*|\/\*[\s\S]*?\*\/|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'/g;

/** `source` is that of a function, without comments and quoted strings. */
function hasSecondParameter(source: string): boolean {
  let depth = 0;
  for (const [token] of source.matchAll(/=>|[()[\]{}]|,(?!\s*\))/g)) {
    if ("([{".includes(token)) depth++;
    else if (")]}".includes(token)) depth--;
    if (token === "," && depth === 1) return true;
    if ((token === ")" || token === "=>") && depth === 0) return false;
  }
  return false;
}
