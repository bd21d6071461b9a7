/** The rule of architecture.test.ts about names: where the field has a usual word, the source uses no word of its own. */
import { parseSync, Visitor } from "oxc-parser";
import type { Rule } from "./source-rules.ts";

/** Each pattern is tried on a name without its `#`. */
const usualWords: readonly (readonly [pattern: RegExp, usual: string])[] = [
  [/^(?:most|longest)(?:[A-Z]|$)|[a-z](?:Most|Longest)(?:[A-Z]|$)|[a-z]Max$/, "max, at the beginning"],
  [/^(?:least|shortest)(?:[A-Z]|$)|[a-z](?:Least|Shortest)(?:Ms|Bytes)$/, "min, at the beginning"],
  [/^demand(?:[A-Z]|$)/, "validate, require or assert"],
  [/^lack(?:[A-Z]|$)|[hH]eldBack/, "unavailable or backpressure"],
  [/[pP]atience/, "timeout"],
  [/^look(?:Ms|EveryMs|AgainMs)?$/, "poll or check"],
  [/^beats?(?:[A-Z]|$)|Beats?(?:[A-Z]|$)/, "heartbeat"],
  [/^inWords$|InWords$/, "format"],
  [/[dD]eadly/, "poison"],
];

function usualWordFor(name: string): string | undefined {
  return usualWords.find(([pattern]) => pattern.test(name))?.[1];
}

/** A violation begins with the name and the file, so that an exception can be for one name in one room or in all. */
export const usualNamesRule: Rule = (files) =>
  files.flatMap(({ path, text }) => {
    // Parsing takes long, so only files are parsed that have such a word outside of lines of comment.
    const code = text.replace(/^\s*(?:\/\/|\/?\*).*$/gm, "");
    const suspects = [...new Set(code.match(/\w+/g))].filter((word) => usualWordFor(word) !== undefined);
    if (suspects.length === 0) return [];
    const names = new Set<string>();
    const add = ({ name }: { readonly name: string }): void => {
      names.add(name);
    };
    new Visitor({ Identifier: add, PrivateIdentifier: add }).visit(parseSync(path, text).program);
    return suspects
      .filter((word) => names.has(word))
      .map((name) => `${name} in ${path}: the usual word is ${usualWordFor(name)}`);
  });

/** Names that are public, stored or sent, in the form of the exceptions of architecture.test.ts. */
export const keptNames: Readonly<Record<string, string>> = {
  "violationInWords in src/": "exported by maceken/check",
  "demandMember in src/library/": "a method that programs call in their subclasses of OverlayNode",
  "look in src/library/": "a message of Chord and Pastry, which is stored and sent",
  "heldBack in src/": "a field of `status --json`",
  "beat in src/database/": "a column of maceken_nodes",
  "isDeadly in src/sim/": "a member of the option `tampering` of simulate()",
};
