/** How many columns of a terminal a text takes, so that tables stay aligned with keys in any script. An estimate: terminals differ for rare characters. */

const printableAscii = /^[ -~]*$/;
/** Combining marks and format characters. */
const zeroWidth = /[\p{Mn}\p{Me}\p{Cf}]/u;
/** The wide and fullwidth blocks of Chinese, Japanese and Korean, and emoji. */
const doubleWidth =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u;

export function textWidth(text: string): number {
  if (printableAscii.test(text)) return text.length;
  let width = 0;
  for (const character of text) {
    if (!zeroWidth.test(character)) width += doubleWidth.test(character) ? 2 : 1;
  }
  return width;
}

/** The blanks that fill a column of this width beside the text. */
export function padding(text: string, width: number): string {
  return " ".repeat(Math.max(0, width - textWidth(text)));
}
