/**
 * Copies values for a history without what is hidden. It remembers the hidden texts, because a program passes a secret
 * on under other names, uses it as the key of a map, or quotes it in an error.
 */
import { type HistoryRow, rowLayouts, typeOfRow } from "./history-rows.ts";
import type { Subject } from "./history-rules.ts";
import { BoundedCopy, hiddenText, mayHaveHidden, searchValue } from "./history-values.ts";

/** One value adds at most a quarter of them, so that it does not push out those of the others. */
const maxSecrets = 128;
const maxTextsInValue = 16;
/** A smaller number is more likely to be an amount or a count. */
const minSecretNumber = 100_000_000;
/** Such a text is too likely to be something else, as in `authorization = "pending"`. */
const commonText = /^(?:.{0,3}|[\p{L}_]{0,15})$/su;
/** A shorter secret is masked only where it is a whole text. */
const minQuotedLength = 8;
/** A cut text that ends with fewer characters of a secret stays as it is. */
const minCutLength = 3;
/** A long secret is known by its beginning, because its copy may have been cut. */
const comparedLength = 64;

export type Copy = Pick<BoundedCopy, "value" | "isCut">;

export const hiddenCopy: Copy = { value: hiddenText, isCut: false };

export function isHidden({ name, hides }: Subject): boolean {
  return hides(name, name);
}

export class Secrets {
  readonly #texts: string[] = [];

  get isEmpty(): boolean {
    return this.#texts.length === 0;
  }

  /** The arguments of a message or a timer. */
  copyInput(subject: Subject, args: unknown): Copy {
    if (isHidden(subject) && Array.isArray(args)) this.learn(args.slice(0, maxTextsInValue));
    return this.copyArguments(subject, args);
  }

  copyArguments(subject: Subject, args: unknown): Copy {
    return isHidden(subject) ? hiddenCopy : this.#copy(subject, args, subject.parameters ?? []);
  }

  /** A result, or the value of a field whose path is the subject's name. */
  copyValue(subject: Subject, value: unknown, isSecret = isHidden(subject)): Copy {
    if (!isSecret) return this.#copy(subject, value);
    this.learn([value]);
    return hiddenCopy;
  }

  /** These two learn what a copy would. They make one only if the value may have a hidden name. */
  searchInput(subject: Subject, args: unknown): void {
    const { name, hides, parameters = [] } = subject;
    if (isHidden(subject) || mayHaveHidden(args, hides, name, parameters)) this.copyInput(subject, args);
  }

  searchValue(subject: Subject, value: unknown): void {
    if (isHidden(subject) || mayHaveHidden(value, subject.hides, subject.name)) this.copyValue(subject, value);
  }

  /** Takes the texts that were hidden so far out of all that follows the row's fields, and out of the path of a change. */
  mask(row: HistoryRow): void {
    if (this.#texts.length === 0) return;
    const type = typeOfRow(row);
    if (type === "change") row[1] = this.maskText(row[1] as string);
    for (let at = 1 + rowLayouts[type].fields.length; at < row.length; at++) row[at] = this.#maskValue(row[at]);
  }

  /** The known secrets that this value contains. */
  findIn(value: unknown): string[] {
    const texts = this.#texts.length === 0 ? [] : textsIn(value);
    return this.#texts.filter((secret) => texts.some((text) => text.includes(secret.slice(0, comparedLength))));
  }

  maskText(text: string): string {
    let masked = text;
    for (const secret of this.#texts) {
      if (masked === secret) return hiddenText;
      if (secret.length >= minQuotedLength) masked = masked.replaceAll(secret, hiddenText);
      const cutAt = secret.length > comparedLength ? masked.indexOf(secret.slice(0, comparedLength)) : -1;
      if (cutAt >= 0) masked = masked.slice(0, cutAt) + hiddenText;
      else if (masked.endsWith("…")) masked = withoutCutSecret(masked, secret);
    }
    return masked;
  }

  #maskValue(value: unknown): unknown {
    if (typeof value === "string") return this.maskText(value);
    if (typeof value === "number") return this.#texts.includes(String(value)) ? hiddenText : value;
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => this.#maskValue(item));
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [this.maskText(name), this.#maskValue(item)]),
    );
  }

  #copy({ name, hides }: Subject, value: unknown, parameters?: readonly string[]): Copy {
    const copy = new BoundedCopy(value, hides, name, parameters);
    this.learn(copy.isCut ? searchValue(value, hides, name, parameters).hidden : copy.hidden);
    return copy;
  }

  /** Remembers the texts in these values as secrets. The oldest are forgotten first, and of one call's texts, the last. */
  learn(values: readonly unknown[]): void {
    if (values.length === 0) return;
    const texts = new Set(values.flatMap((value) => textsIn(value).slice(0, maxTextsInValue)));
    const secrets = [...texts].filter((text) => !commonText.test(text) && text !== hiddenText);
    for (const text of secrets.slice(0, maxSecrets / 4).reverse()) {
      if (!this.#texts.includes(text)) this.#texts.push(text);
      if (this.#texts.length > maxSecrets) this.#texts.shift();
    }
  }
}

/** The cut of a copy may have left only the beginning of a secret at the end of a text. */
function withoutCutSecret(text: string, secret: string): string {
  for (let length = Math.min(secret.length, comparedLength); length >= minCutLength; length--)
    if (text.endsWith(`${secret.slice(0, length)}…`)) return text.slice(0, -length - 1) + hiddenText;
  return text;
}

/** A text itself, or the texts and long numbers in another value. */
function textsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  const { leaves } = searchValue(value, () => false);
  return leaves.filter((each) => typeof each === "string" || Number(each) >= minSecretNumber).map(String);
}
