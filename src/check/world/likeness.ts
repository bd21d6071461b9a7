/**
 * Heuristics that tell whether one state of a node, message or answer is probably the image of another under a swap of
 * names. symmetry-proof.ts uses them to choose partners. The proof does not rest on them: a wrong choice makes it fail,
 * and never makes it unsound. A *swap* exchanges two interchangeable nodes or clients, and a *partner* is an image under it.
 *
 * Each comparison renames the strings of the first subject and compares the result with the second. The difficulty is a
 * name inside a longer string. The "p1" of "locked by p1" must be swapped, but the "a" of "a coin" is no name, even if a
 * node is called "a". So there are three ways to rename, here for the swap of a and b:
 *
 * - `addressesSwapped` turns "a" into "b" and "a/bank" into "b/bank", and leaves "a coin" alone.
 * - `wordsSwapped` also turns "a coin" into "b coin".
 * - `doubtfulMasked` swaps what is certainly a name, and masks what only might be one, so "a coin" matches either way.
 */
import { canonicalForm, ObjectForms, type Rename } from "../node/canonical-form.ts";
import type { NodeStates } from "../node/node-states.ts";
import type { Swap } from "./swaps.ts";

/** The subject of a comparison: a state of a node, or a decoded message or answer. */
export type Compared = { readonly states: NodeStates; readonly state: number } | { readonly value: object };

/** How well two alike subjects match when every word that is a name is swapped. A larger number is a better match. */
export const matchQuality = { differentWords: 0, differentOrder: 1, exact: 2 } as const;

export class Likeness {
  readonly #unchanged = new RenamedView((text) => text);
  readonly #masked: RenamedView;
  /** The views are kept for each swap, because they cache hashes. */
  readonly #swapped = new Map<Swap, { readonly words: RenamedView; readonly masked: RenamedView }>();

  constructor(swaps: readonly Swap[]) {
    const allNames = swaps.flatMap(({ names }) => [...names.keys()]);
    this.#masked = new RenamedView(doubtfulMasked(allNames, new Map()));
    for (const swap of swaps)
      this.#swapped.set(swap, {
        words: new RenamedView(wordsSwapped(swap)),
        masked: new RenamedView(doubtfulMasked(allNames, swap.names)),
      });
  }

  /** Whether the subjects have the same values after the swap, in any order, and apart from doubtful names. */
  isAlike(swap: Swap, one: Compared, other: Compared): boolean {
    return this.#swapped.get(swap)!.masked.unorderedHash(one) === this.#masked.unorderedHash(other);
  }

  /** Whether the subjects still differ after only whole names and addresses are swapped. Volatile fields do not count. */
  isPlainlyDifferent(swap: Swap, one: Compared, other: Compared): boolean {
    return new RenamedView(addressesSwapped(swap)).canonicalText(one) !== this.#unchanged.canonicalText(other);
  }

  /** Ranks a pair for which `isAlike` is true. Returns a value of `matchQuality`. */
  closeness(swap: Swap, one: Compared, other: Compared): number {
    const { words } = this.#swapped.get(swap)!;
    if (words.unorderedHash(one) !== this.#unchanged.unorderedHash(other)) return matchQuality.differentWords;
    const isExact = words.canonicalText(one) === this.#unchanged.canonicalText(other);
    return isExact ? matchQuality.exact : matchQuality.differentOrder;
  }
}

// ---- the three ways to rename

/** Swaps a string that is a name, and the node of an address such as "p1/bank". */
function addressesSwapped({ names }: Swap): Rename {
  return (text) => text.replace(/^[^/]*/, (name) => names.get(name) ?? name);
}

/** Swaps every name that is a whole word of a string. */
export function wordsSwapped({ names }: Swap): Rename {
  const word = wordPattern([...names.keys()]);
  return (text) => text.replace(word, (name) => names.get(name)!);
}

/**
 * Replaces every occurrence of any name by `*`, and puts in front the partner of the one name that the string certainly
 * refers to. That is the string itself, the node of an address, or a single word such as "p1", which mixes digits with
 * other characters and so cannot be ordinary language or a number.
 */
function doubtfulMasked(allNames: readonly string[], partners: Swap["names"]): Rename {
  const anyName = new RegExp(alternationOf(allNames), "g");
  const anyWord = wordPattern(allNames);
  const certainNameIn = (text: string): string => {
    const [node = ""] = text.split("/", 1);
    if (allNames.includes(node)) return node;
    const [word = "", ...others] = text.match(anyWord) ?? [];
    return others.length === 0 && /\d/.test(word) && /\D/.test(word) ? word : "";
  };
  return (text) => {
    const name = certainNameIn(text);
    return `${partners.get(name) ?? name} ${text.replace(anyName, "*")}`;
  };
}

function wordPattern(names: readonly string[]): RegExp {
  return new RegExp(`(?<![A-Za-z0-9])(?:${alternationOf(names)})(?![A-Za-z0-9])`, "g");
}

/** A regular expression for any of the names. Longer names come first, so that "p10" is not taken for "p1". */
function alternationOf(names: readonly string[]): string {
  return names
    .filter((name) => name !== "")
    .sort((a, b) => b.length - a.length)
    .map((name) => RegExp.escape(name))
    .join("|");
}

// ---- comparing under a renaming

/** Shows subjects with their strings renamed, as a canonical text or as a hash. */
class RenamedView {
  readonly #rename: Rename;
  /** The hashes of single objects, by node and by the form of the object. States share most of their objects. */
  readonly #objectHashes = new Map<NodeStates, number[]>();

  constructor(rename: Rename) {
    this.#rename = rename;
  }

  canonicalText(subject: Compared): string {
    const root = "value" in subject ? subject.value : subject.states.view(subject.state).state;
    return canonicalForm(root, this.#rename);
  }

  /** A multiset hash: the sum of the hashes of all entries of all objects, so that their order does not matter. */
  unorderedHash(subject: Compared): number {
    return "value" in subject ? this.#hashOfValue(subject.value) : this.#hashOfState(subject.states, subject.state);
  }

  #hashOfValue(value: object): number {
    const forms = new ObjectForms(value, this.#rename);
    const reachable = new Set([value]);
    let sum = 0;
    for (const object of reachable) {
      const { parts: pieces, children } = forms.loosely(object, []);
      for (const child of children) reachable.add(child);
      sum = (sum + hashOfEntries(pieces)) | 0;
    }
    return sum;
  }

  #hashOfState(states: NodeStates, state: number): number {
    const hashes = this.#objectHashes.getOrInsert(states, []);
    const { node, images } = states.moment(state);
    let forms: ObjectForms | undefined;
    let sum = 0;
    for (const { cell, form, volatiles, opaque } of images) {
      // The node's table of calls is hashed without its entries. A Map of the program may have the same form, so each form
      // has two slots in the cache.
      const slot = 2 * form + (cell.object === node.state.calls ? 1 : 0);
      if (hashes[slot] === undefined) {
        // Viewing a state rewrites the node's objects, so it is put off until the first miss.
        forms ??= new ObjectForms(states.view(state).state, this.#rename);
        const readable = volatiles.filter((field) => !opaque.includes(field));
        const fields = readable.map(({ name, access }) => [name, access!.get(cell.object)] as const);
        hashes[slot] = hashOfEntries(forms.loosely(cell.object, fields).parts);
      }
      sum = (sum + hashes[slot]) | 0;
    }
    return sum;
  }
}

/** The constants of a multiply-xorshift hash. Any that mix well would do. */
const hashSeed = 0x811c9dc5;
const hashMultiplier = 0x2c1b3c6d;
const hashShift = 15;

function hashOfEntries(entries: readonly string[]): number {
  let sum = 0;
  for (const entry of entries) {
    let hash = hashSeed;
    for (let at = 0; at < entry.length; at++) {
      hash = Math.imul(hash ^ entry.charCodeAt(at), hashMultiplier);
      hash ^= hash >>> hashShift;
    }
    sum = (sum + hash) | 0;
  }
  return sum;
}
