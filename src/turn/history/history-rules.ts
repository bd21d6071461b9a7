/** Says which keys keep a history, and which names stay out of it. The recorder and the reader share these rules. */
import type { Kinds } from "../../service/kinds.ts";
import { type HistoryOutline, ownerInOutline, type OwnerOutline } from "../state/code-outline.ts";
import type { Hides } from "./history-values.ts";

const secretWords =
  /passw(?:or)?d|pass[-_ ]?(?:phrase|code)|secret|token|authorization|cookie|credential|session[-_ ]?id|connection[-_ ]?string|(?:api|access|private|session|signing|encryption)[-_ ]?key/i;
/** These count only as whole names, because harmless words contain them. */
const secretNames = /^[#_]*(?:new|old)?_?(?:auth|bearer|jwt|pwd|pin|t?otp|cv[cv])(?:_?code)?$/i;
const alwaysRecordedTries = 20;

/** What a value is recorded for: a message, a timer, an effect, a call or a field. */
export interface Subject {
  readonly name: string;
  readonly hides: Hides;
  /** The names of its parameters, if the node has its code. */
  readonly parameters?: readonly string[] | undefined;
}

interface OwnerRules {
  readonly hides: Hides;
  /** Without the usual names of secrets. */
  readonly declares: Hides;
  readonly methods: ReadonlyMap<string, readonly string[]>;
}

export class HistoryRules {
  readonly kinds: Kinds;
  /** The effects in whose arguments these rules have found no secret, each with the key that has asked for it. */
  readonly harmless = new WeakMap<object, string>();
  readonly #owners: ReadonlyMap<string, OwnerRules>;
  readonly #effects: ReadonlyMap<string, readonly string[]>;
  readonly #unknownOwner = rulesOf({ methods: {} });
  /** A turn asks many times for the rules of one key, and finding them parses its name. */
  #last = { key: "", rules: this.#unknownOwner };

  /** The outline is missing if a release before 0.9.0 has last run a stopped node. */
  constructor(kinds: Kinds, outline: HistoryOutline | undefined) {
    this.kinds = kinds;
    this.#owners = new Map(Object.entries(outline?.owners ?? {}).map(([owner, each]) => [owner, rulesOf(each)]));
    this.#effects = new Map(Object.entries(outline?.effects ?? {}));
  }

  keepsHistory(key: string): boolean {
    return this.kinds.kindOf(key)?.history !== undefined;
  }

  /** A method or a field of the key. */
  member(key: string, name: string): Subject {
    const { hides, methods } = this.#ownerOf(key);
    return { name, hides, parameters: methods.get(name) };
  }

  /** An effect of the key, or a call to the address `to`. What a callee on this node hides, its callers hide too. */
  step(key: string, name: string, to: string | undefined, ownNode: string): Subject {
    const { hides } = this.#ownerOf(key);
    if (to === undefined) return { name, hides, parameters: this.#effects.get(name) };
    if (!to.startsWith(`${ownNode}/`)) return { name, hides };
    const callee = this.#ownerOf(to.slice(ownNode.length + 1));
    return {
      name,
      hides: (step, path) => hides(step, path) || callee.declares(step, path),
      parameters: callee.methods.get(name),
    };
  }

  /** For the result of a step whose callee is not known: it may be any service that has this method. */
  anyStep(key: string, name: string): Subject {
    const { hides } = this.#ownerOf(key);
    const callees = [...this.#owners.values()].filter(({ methods }) => methods.has(name));
    return { name, hides: (step, path) => hides(step, path) || callees.some(({ declares }) => declares(step, path)) };
  }

  #ownerOf(key: string): OwnerRules {
    if (key === this.#last.key) return this.#last.rules;
    const rules = this.#owners.get(ownerInOutline(this.kinds.kindOf(key) ?? key)) ?? this.#unknownOwner;
    this.#last = { key, rules };
    return rules;
  }
}

function rulesOf({ hide = [], show = [], isLogin = false, methods }: OwnerOutline): OwnerRules {
  const declares = isLogin ? () => true : matcherOf(hide);
  const shows = matcherOf(show);
  const isUsual = (name: string): boolean => secretWords.test(name) || secretNames.test(name);
  return {
    hides: (name, path) => declares(name, path) || (isUsual(name) && !shows(name, path)),
    declares,
    methods: new Map(Object.entries(methods)),
  };
}

/**
 * Matches the paths that end with one of these names or paths, in any case. A position in a list stands for all
 * positions and may be left out, and `*` stands for any name.
 */
function matcherOf(entries: readonly string[]): Hides {
  if (entries.length === 0) return () => false;
  // Brackets may be part of a name, or stand for a step.
  const spellings = entries.flatMap((entry) => [entry, entry.replace(/\[([^\]]*)\]/g, ".$1")]);
  const patterns = [...new Set(spellings)].map((spelling) => stepsOf(spelling).reverse());
  return (_name, path) => {
    const steps = stepsOf(path).reverse();
    return patterns.some((pattern) => beginsWith(steps, pattern));
  };
}

function stepsOf(path: string): string[] {
  return path.toLowerCase().replace(/^#/, "").split(/\.#?/);
}

/** It advances through all possible positions in the pattern at once, because backtracking would let a long key stall the node. */
function beginsWith(steps: readonly string[], pattern: readonly string[]): boolean {
  let positions = [0];
  for (const step of steps) {
    const isIndex = /^\d+$/.test(step);
    const next = new Set<number>();
    for (const at of positions) {
      const expected = pattern[at]!;
      if (expected === step || expected === "*" || (isIndex && /^\d+$/.test(expected))) next.add(at + 1);
      // A name may contain dots, so `*` can take several steps.
      if (at > 0 && (isIndex || pattern[at - 1] === "*")) next.add(at);
    }
    if (next.has(pattern.length) || next.size === 0) return next.size > 0;
    positions = [...next];
  }
  return false;
}

/** Something that fails without end must not fill its history, so later tries count only if they are powers of two. */
export function isRecordedTry(count: number): boolean {
  return count <= alwaysRecordedTries || Number.isInteger(Math.log2(count));
}
