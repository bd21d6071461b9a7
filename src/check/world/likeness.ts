/**
 * Says whether a state of a node, a message or an answer looks like another one after a swap of names. That is how the proof of a
 * symmetry finds partners; the proof itself does not rest on it.
 *
 * Two things are *alike* if they have the same values in the same fields, in whatever order. A text that is a name, or an address
 * on a node, must be swapped, and so must a single name such as "p1" inside a text. Other names in texts may be any member's,
 * because the "a" of "a coin" is no name.
 */
import { canonicalForm, ObjectForms, type Rename } from "../node/canonical-form.ts";
import type { NodeStates } from "../node/node-states.ts";
import type { Swap } from "./swaps.ts";

/** A state of a node, or a value that can be read again and again. */
export type Compared = { readonly states: NodeStates; readonly state: number } | { readonly value: object };

/** A way to write names, with what is known of the forms that it gives. */
class Spelling {
  readonly rename: Rename;
  /** By node and form of an object. */
  readonly #digests = new Map<NodeStates, number[]>();

  constructor(rename: Rename) {
    this.rename = rename;
  }

  /** The same for things with the same parts. */
  digest(thing: Compared): number {
    let sum = 0;
    if ("value" in thing) {
      const forms = new ObjectForms(thing.value, this.rename);
      const objects = new Set([thing.value]);
      for (const object of objects) {
        const { parts, children } = forms.loosely(object, []);
        for (const child of children) objects.add(child);
        sum = (sum + digestOf(parts)) | 0;
      }
      return sum;
    }
    const { states, state } = thing;
    let known = this.#digests.get(states);
    if (known === undefined) this.#digests.set(states, (known = []));
    const { node, images } = states.moment(state);
    let forms: ObjectForms | undefined;
    for (const { cell, form, volatiles, opaque } of images) {
      // A Map of the program may have the form of the table of calls.
      const at = 2 * form + (cell.object === node.state.calls ? 1 : 0);
      if (known[at] === undefined) {
        forms ??= new ObjectForms(states.view(state).state, this.rename);
        const kept = volatiles.filter((field) => !opaque.includes(field));
        const fields = kept.map(({ name, access }) => [name, access!.get(cell.object)] as const);
        known[at] = digestOf(forms.loosely(cell.object, fields).parts);
      }
      sum = (sum + known[at]) | 0;
    }
    return sum;
  }

  text(thing: Compared): string {
    const root = "value" in thing ? thing.value : thing.states.view(thing.state).state;
    return canonicalForm(root, { rename: this.rename }).text;
  }
}

export class Likeness {
  readonly #asItIs = new Spelling((text) => text);
  readonly #blind: Spelling;
  readonly #swapped: ReadonlyMap<Swap, { readonly words: Spelling; readonly blind: Spelling }>;

  constructor(swaps: readonly Swap[]) {
    const all = swaps.flatMap(({ names }) => [...names.keys()]);
    const [anyName, anyWord] = [new RegExp(patternOf(all), "g"), wordPattern(all)];
    const blind = (names: Swap["names"]): Spelling =>
      new Spelling((text) => {
        const [first = ""] = text.split("/", 1);
        const [word = "", ...more] = text.match(anyWord) ?? [];
        const name = all.includes(first) ? first : more.length === 0 && /\d/.test(word) && /\D/.test(word) ? word : "";
        return `${names.get(name) ?? name} ${text.replace(anyName, "*")}`;
      });
    this.#blind = blind(new Map());
    this.#swapped = new Map(
      swaps.map((swap) => [swap, { words: new Spelling(wordsSwapped(swap)), blind: blind(swap.names) }]),
    );
  }

  isAlike(swap: Swap, one: Compared, other: Compared): boolean {
    return this.#swapped.get(swap)!.blind.digest(one) === this.#blind.digest(other);
  }

  /** Whether they differ in more than volatile fields and names inside texts. */
  isPlainlyDifferent({ names }: Swap, one: Compared, other: Compared): boolean {
    const whole = new Spelling((text) => text.replace(/^[^/]*/, (name) => names.get(name) ?? name));
    return whole.text(one) !== this.#asItIs.text(other);
  }

  /** Of two that are alike. 1: names inside texts are swapped too. 2: and everything is in the same place. */
  closeness(swap: Swap, one: Compared, other: Compared): 0 | 1 | 2 {
    const { words } = this.#swapped.get(swap)!;
    if (words.digest(one) !== this.#asItIs.digest(other)) return 0;
    return words.text(one) === this.#asItIs.text(other) ? 2 : 1;
  }
}

/** Swaps the names that are whole words of a text. */
export function wordsSwapped({ names }: Swap): Rename {
  const word = wordPattern([...names.keys()]);
  return (text) => text.replace(word, (name) => names.get(name)!);
}

function wordPattern(names: readonly string[]): RegExp {
  return new RegExp(`(?<![A-Za-z0-9])(?:${patternOf(names)})(?![A-Za-z0-9])`, "g");
}

function patternOf(names: readonly string[]): string {
  return names
    .filter((name) => name !== "")
    .sort((a, b) => b.length - a.length)
    .map((name) => name.replace(/[^\w]/g, "\\$&"))
    .join("|");
}

function digestOf(parts: readonly string[]): number {
  let sum = 0;
  for (const part of parts) {
    let hash = 0x811c9dc5;
    for (let at = 0; at < part.length; at++) {
      hash = Math.imul(hash ^ part.charCodeAt(at), 0x2c1b3c6d);
      hash ^= hash >>> 15;
    }
    sum = (sum + hash) | 0;
  }
  return sum;
}
