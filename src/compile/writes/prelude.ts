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

/**
 * Binds the members that a module uses. If a function of the module may run before its first statement, as in a cycle of ES modules, the
 * prelude declares *stand-ins* for them, because function declarations are hoisted. When it runs, it replaces these with the runtime's own
 * functions. For Turbopack they are kept, because it removes an unused one, but would keep the assignment to it.
 */
export function runtimeBindings(
  names: PreludeNames,
  used: readonly RuntimeName[],
  standIns: "none" | "replaced" | "kept",
): string {
  if (used.length === 0) return "";
  const declare = (members: readonly RuntimeName[]): string =>
    members.map((name) => standIn(name, names[name])).join("");
  const bind = (members: readonly RuntimeName[]): string =>
    `{${members.map((name) => `${name}:${names[name]}`)}}=${barrierName}`;
  if (standIns === "replaced") return `${declare(used)}(${bind(used)});`;
  // `v` is no function, and only the prelude itself calls `n`.
  const kept = standIns === "kept" ? used.filter((name): boolean => name !== "v" && name !== "n") : [];
  return `${declare(kept)}const ${bind(used.filter((name) => !kept.includes(name)))};`;
}

function standIn(name: RuntimeName, local: string): string {
  // `v` is an object and not a function. An empty function can replace it: its `on` is undefined, which means off.
  return name === "v" ? `function ${local}(){}` : `function ${local}(x,y,z,q){return ${barrierName}.${name}(x,y,z,q)}`;
}
