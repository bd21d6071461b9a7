/**
 * Shows the keys in a text as their callers wrote them: `orgs.--acme.leave()` as `orgs/acme.leave()`. Reports, notes and errors have
 * stored names, because scripts read them as JSON, so this runs where a text is printed. Only a text with `.-` can have
 * a name to rewrite. typed-keys.ts is the inverse.
 */
import { formatName } from "../../base/service-key.ts";

/** Quoted strings are values of the program, and are matched only to be skipped. */
const stringOrWord = /"(?:[^"\\\n]|\\.)*"?|[\w.-]+/g;
/** No stored name is longer, even with a method behind it. */
const maxWordLength = 8_192;

/**
 * A word is a name, perhaps followed by a method or by fields. Names may contain dots too, so `nameIn` returns the beginning of the
 * word that is the name. A wrong guess only misplaces the closing quote of a key that needs quotes.
 */
export function formatNames(text: string, nameIn: (word: string) => string = withoutLastField): string {
  if (!text.includes(".-")) return text;
  return text.replace(stringOrWord, (word) => {
    if (word.startsWith('"') || word.length > maxWordLength || !word.includes(".-")) return word;
    const name = nameIn(word);
    return formatName(name) + word.slice(name.length);
  });
}

/** For a text with paths into the state. `isService` says which names exist; without it, a name ends at the first dot after its escapes. */
export function formatPaths(text: string, isService?: (name: string) => boolean): string {
  return formatNames(text, (word) => {
    let name = word;
    for (;;) {
      const shorter = withoutLastField(name);
      if (shorter === name || isService?.(name) === true) return name;
      name = shorter;
    }
  });
}

function withoutLastField(word: string): string {
  const dot = word.lastIndexOf(".");
  return dot < 0 || word[dot + 1] === "-" ? word : word.slice(0, dot);
}
