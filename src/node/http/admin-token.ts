/** The syntax of a dashboard's token. The dashboard's page uses this file too, so it imports nothing. */

const minTokenLength = 16;

/** Why the text cannot be a token, without quoting it; undefined if it can. */
export function tokenProblem(text: string): string | undefined {
  const other = /[^\x21-\x7e]/u.exec(text);
  if (other === null && text.length >= minTokenLength) return undefined;
  const rule = `needs at least ${minTokenLength} characters, without blanks and accents`;
  if (other === null) return `${rule}, and has only ${text.length}`;
  const code = other[0].codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0");
  return `${rule}, and has ${/\s/.test(other[0]) ? "a blank or line break" : "the character"} U+${code} at position ${other.index + 1}`;
}
