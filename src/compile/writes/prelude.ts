/**
 * Writes the line with which compiled modules begin. It brings the runtime's functions into scope, under names that the
 * module does not use, and only those that are needed. A module that needs none gets no prelude.
 */
import { barrierName } from "./barrier-contract.ts";

/** The members of the runtime that a prelude can bind (barrier-contract.ts). */
const runtimeNames = ["w", "k", "a", "c", "f", "u", "r", "i", "v", "q", "n", "m", "s", "p"] as const;

export type RuntimeName = (typeof runtimeNames)[number];

/** Local names of the runtime's members; `t` is the prefix of temporaries. */
export type PreludeNames = Readonly<Record<RuntimeName | "t", string>>;

/** Chooses names that do not occur in the text, not even written with escapes. */
export function chooseNames(code: string): PreludeNames {
  const text = code.includes("\\u") ? code + unescapeIdentifiers(code) : code;
  for (let n = 0; ; n++) {
    const prefix = n === 0 ? "$" : `$${n}_`;
    const names = [...runtimeNames, "t"].map((name) => [name, prefix + name] as const);
    if (names.every(([, local]) => !text.includes(local))) return Object.fromEntries(names) as PreludeNames;
  }
}

function unescapeIdentifiers(code: string): string {
  return code.replace(
    /\\u(?:\{([\da-fA-F]{1,6})\}|([\da-fA-F]{4}))/g,
    (whole, long: string | undefined, short: string | undefined) => {
      const point = Number.parseInt(long ?? short ?? "", 16);
      return point <= 0x10ffff ? String.fromCodePoint(point) : whole;
    },
  );
}

export interface PreludeContent {
  readonly names: PreludeNames;
  readonly used: ReadonlySet<RuntimeName>;
  /** Temporaries that the module needs outside of functions. */
  readonly variables: readonly string[];
  /** Statements that come after the declarations. */
  readonly statements: string;
  /**
   * Whether a function of this module may run before the module's first statement, as in a cycle of ES modules. In that
   * case the prelude declares functions that stand in for the runtime's own, because function declarations are hoisted.
   * When the prelude runs, it replaces them with the runtime's own functions.
   */
  readonly mayRunEarly: boolean;
  /**
   * Whether the stand-ins of `mayRunEarly` stay in place. Turbopack removes an unused one, but would keep the
   * assignment to it.
   */
  readonly keepsStandIns?: boolean;
}

export function preludeText({
  names,
  used,
  variables,
  statements,
  mayRunEarly,
  keepsStandIns,
}: PreludeContent): string {
  let text = "";
  if (used.size > 0) {
    // `v` is no function, and only the prelude itself calls `n`.
    const kept: RuntimeName[] =
      mayRunEarly && keepsStandIns === true ? [...used].filter((name) => name !== "v" && name !== "n") : [];
    const bindings = [...used].flatMap((name) => (kept.includes(name) ? [] : [`${name}:${names[name]}`]));
    const isAssigned = mayRunEarly && keepsStandIns !== true;
    for (const name of isAssigned ? used : kept) text += standIn(name, names[name]);
    text += isAssigned ? `({${bindings}}=${barrierName});` : `const {${bindings}}=${barrierName};`;
  }
  if (variables.length > 0) text += `var ${variables.join(",")};`;
  return text + statements;
}

function standIn(name: RuntimeName, local: string): string {
  // `v` is an object and not a function. An empty function can replace it: its `on` is undefined, which means off.
  return name === "v" ? `function ${local}(){}` : `function ${local}(x,y,z,q){return ${barrierName}.${name}(x,y,z,q)}`;
}
