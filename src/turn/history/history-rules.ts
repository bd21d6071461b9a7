/** Says which keys keep a history, and what stays out of it. */
import { classOf } from "../../heap/classes/class-registry.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import type { Hides } from "./history-values.ts";

const secretNames = /password|secret|token/i;
/** The stored names of the login's classes begin like this. All their messages carry credentials. */
const loginClasses = "maceken/better-auth/";
const alwaysRecordedTries = 20;

export class HistoryRules {
  readonly kinds: Kinds;
  readonly #hiding = new Map<KindDefinition | undefined, Hides>();

  constructor(kinds: Kinds) {
    this.kinds = kinds;
    for (const kind of kinds.all.values()) {
      const isLogin = classOf(kind.type)?.chain.some(({ compiledName }) => compiledName.startsWith(loginClasses));
      const names = new Set(kind.history?.hide.flatMap((name) => [name, `#${name}`]));
      this.#hiding.set(kind, (name) => isLogin === true || names.has(name) || secretNames.test(name));
    }
  }

  /** What the history of a key hides; undefined if the key keeps none. */
  of(name: string): Hides | undefined {
    const kind = this.kinds.kindOf(name);
    return kind?.history && this.#hiding.get(kind);
  }

  /** A message that a key hides is also hidden in the histories of its callers on this node. */
  hidesCall(callee: string, method: string): boolean {
    return this.#hiding.get(this.kinds.kindOf(callee))?.(method) === true;
  }
}

/** Something that fails without end must not fill its history, so later tries count only if they are powers of two. */
export function isRecordedTry(count: number): boolean {
  return count <= alwaysRecordedTries || Number.isInteger(Math.log2(count));
}
