/**
 * Makes error messages name a value in a suspended function as the programmer wrote it, never by a variable that the
 * compiler generated. Generated names (compile/awaits/async-names.ts) begin with `$`, or with a prefix such as `$0_`.
 * `$1` is an object with variables that inner functions share, `$t1` is a temporary, and `name$1` is a variable that
 * was renamed to avoid a clash.
 */
import type { AwaitDetails } from "../base/frame-class.ts";
import type { NamedPath } from "../codec/value-path.ts";

const runtimeFields: Readonly<Record<string, string>> = {
  ".$this": "this",
  ".$awaits": "what it awaits",
  ".$result": "its result",
};

/**
 * `start` names the function. `steps` lead from its frame to the value. `temporaries` describes the fields that hold
 * values of unfinished expressions and statements.
 */
export function pathInFrame(
  start: string,
  steps: readonly string[],
  temporaries: Readonly<Record<string, string>>,
): NamedPath {
  const [field = "", ...others] = steps;
  if (/^\.\$(?:\d+_)?\d+$/.test(field)) return pathInFrame(start, others, temporaries);
  const rest = others.join("");
  if (/^\._usingCtx/.test(field)) return { path: `${start}: a resource of \`using\`` };
  if (Object.hasOwn(runtimeFields, field)) return { path: `${start}: ${runtimeFields[field]!}${rest}` };
  if (!/^\.\$(?:\d+_)?t\d+$/.test(field)) return { path: `${start}${field.replace(/\$\d+$/, "")}${rest}` };
  const text = temporaries[field.slice(1)] ?? "a value of an unfinished expression";
  if (!text.startsWith("`")) return { path: `${start}: ${rest === "" ? text : `a part of ${text}`}` };
  return {
    path: `${start}: ${text.slice(0, -1)}${rest}\``,
    remedy: "It is evaluated before the `await`, and used after it. Await first, into a variable.",
  };
}

/** The messages of the engine that quote the compiled text. */
const quotingMessage = / is not (?:a function|a constructor|(?:async )?iterable)|^Cannot destructure /;
/** The engine's own words for an expression without a name. */
const unnamed = "(intermediate value)";

/** Takes the compiler's variables out of the message of a TypeError that the engine has thrown. */
export function withoutCompilerNames(error: unknown, details?: () => AwaitDetails): unknown {
  if (!(error instanceof TypeError) || !quotingMessage.test(error.message)) return error;
  const temporaries = details?.().temporaries ?? {};
  const message = error.message
    .replaceAll("__macekenBarrier.d.P", "Promise")
    .replace(/(?<![\w$])\$(?:\d+_)?\d+\./g, "")
    .replace(/\(0 , ([\w$]+)\)/, "$1")
    .replace(
      /(?<![\w$.])\$(?:\d+_)?(?:t\d*|v|[a-z]\(\.\.\.\))(?![\w$])/g,
      (name) => temporaries[name]?.slice(1, -1) ?? unnamed,
    )
    .replace(/(?<=\w)\$\d+\b/g, "");
  if (message === error.message) return error;
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack });
}
