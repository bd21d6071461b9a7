/** Names a value in a suspended function as the programmer has written it, and never by a variable of the compiler. */
import type { NamedPath } from "../codec/value-path.ts";

const runtimeFields: Readonly<Record<string, string>> = {
  ".$this": "this",
  ".$awaits": "what it awaits",
  ".$result": "its result",
};

/**
 * `start` names the function. `steps` lead from its frame to the value. `temporaries` says what the fields hold that
 * belong to unfinished expressions and statements.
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
