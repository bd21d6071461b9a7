/**
 * Shows the keys in a text as their callers wrote them: `orgs.--acme.leave()` as `orgs/acme.leave()`. Reports, notes and errors have
 * stored names, so this runs where a text is printed, and json-names.ts where JSON is. Only a text with `.-` can have
 * a name to rewrite. The program's own text may have these characters too, as in `12.-20. Mai`, and is never rewritten.
 * typed-keys.ts is the inverse.
 */
import { formatName } from "../../base/service-key.ts";

/** A value of the program, or a key that is already formatted. */
const quotedString = /"(?:[^"\\\n]|\\.)*"?/;
/** A RegExp of the program, as a value is printed. */
const regExpLiteral = /(?<![^\s([])\/(?:[^/\\\n]|\\.)+\/[dgimsuvy]*(?![^\s,)\]])/;
/** How an error of MaceKen begins when it is written as a text. */
const ownError = /MK_\w+: |MaceKenError: /;
/** The words with which the node introduces the message of an error, or another text of the program. Dead letters store such texts, so old ones stay in the list. */
const errorIntroductions = [
  /(?<=[\w)"`] )(?:failed(?: \(try \d+\)| \d+ times?|, and [\w ]+)?|waits|ran|thrown|one more(?: dead letter)?): /,
  /threw |with the idempotency key /,
  /dead letter \d+: /,
  /: (?<=argument \d+ of [\w.-]+: )/,
  /(?!MaceKenError)(?:[A-Z]\w*)?(?:Error|Rejection): /,
];
/** The message of a program's error, which lasts to the end of its line. */
const programError = `(?:${errorIntroductions.map(({ source }) => source).join("|")})(?!${ownError.source}).*`;
/** The program's texts are matched only to be skipped. */
export const programTexts = `${quotedString.source}|${regExpLiteral.source}|${programError}`;
const pieces = new RegExp(`${programTexts}|([\\w.-]+)`, "g");
/** The node's own messages about a key have its name as their first argument. */
const keyOfUpkeep = /(?<=#keys\.\w+\()"([\w.-]+)"/g;
/** No stored name is longer, even with a method behind it. */
const maxWordLength = 8_192;

/**
 * A word is a name, perhaps followed by a method or by fields. Names may contain dots too, so `nameIn` returns the beginning of the
 * word that is the name. A wrong guess only misplaces the closing quote of a key that needs quotes.
 */
export function formatNames(text: string, nameIn: (word: string) => string = withoutLastField): string {
  if (!text.includes(".-")) return text;
  return text.replace(keyOfUpkeep, "$1").replace(pieces, (piece, word: string | undefined) => {
    if (word === undefined || word.length > maxWordLength || !word.includes(".-")) return piece;
    const name = nameIn(word);
    return formatName(name) + word.slice(name.length);
  });
}

/** For an error as a text. Only the errors of MaceKen have stored names. */
export function formatErrorText(error: string): string {
  return error.search(ownError) === 0 ? formatNames(error) : error;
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

/** For a line about a hit of `find`. Those about a dead letter, an effect or a timer have the program's texts, and no names. */
export function formatHitLine(kind: string, line: string): string {
  return kind === "dead" || kind === "effect" || kind === "timer" ? line : formatPaths(line);
}

function withoutLastField(word: string): string {
  const dot = word.lastIndexOf(".");
  return dot < 0 || word[dot + 1] === "-" ? word : word.slice(0, dot);
}
