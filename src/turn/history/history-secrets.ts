/**
 * Copies values for a history without what is hidden. It remembers the hidden texts, because a program passes a secret
 * on under other names, uses it as the key of a map, or quotes it in an error.
 */
import { type HistoryRow, rowLayouts, typeOfRow } from "./history-rows.ts";
import type { Subject } from "./history-rules.ts";
import { BoundedCopy, hiddenText } from "./history-values.ts";

const maxSecrets = 32;
/** Such a text is too likely to be something else, as in `authorization = "pending"`. */
const commonText = /^(?:.{0,3}|[\p{L}_]{0,15})$/su;
/** A shorter secret is masked only where it is a whole text. */
const minQuotedLength = 8;
/** A long secret is known by its beginning, because its copy may have been cut. */
const comparedLength = 64;

export type Copy = Pick<BoundedCopy, "value" | "isCut">;

export const hiddenCopy: Copy = { value: hiddenText, isCut: false };

export function isHidden({ name, hides }: Subject): boolean {
  return hides(name, name);
}

export class Secrets {
  readonly #texts: string[] = [];

  /** The arguments of a message or a timer. */
  copyInput(subject: Subject, args: unknown): Copy {
    if (isHidden(subject) && Array.isArray(args)) this.#learn(args.slice(0, maxSecrets));
    return this.copyArguments(subject, args);
  }

  copyArguments(subject: Subject, args: unknown): Copy {
    return isHidden(subject) ? hiddenCopy : this.#copy(subject, args, subject.parameters ?? []);
  }

  /** A result, or the value of a field whose path is the subject's name. */
  copyValue(subject: Subject, value: unknown, isSecret = isHidden(subject)): Copy {
    if (!isSecret) return this.#copy(subject, value);
    this.#learn([value]);
    return hiddenCopy;
  }

  /** A field that has not changed, and so gets no row. */
  noteText(subject: Subject, text: string): void {
    if (isHidden(subject)) this.#learn([text]);
  }

  /** Takes the texts that were hidden so far out of the row's content, and out of the path of a change. */
  mask(row: HistoryRow): void {
    if (this.#texts.length === 0) return;
    const type = typeOfRow(row);
    if (type === "change") row[1] = this.maskText(row[1] as string);
    if (row.length > 1 + rowLayouts[type].fields.length) row[row.length - 1] = this.#maskValue(row.at(-1));
  }

  maskText(text: string): string {
    let masked = text;
    for (const secret of this.#texts) {
      if (secret.length >= minQuotedLength) masked = masked.replaceAll(secret, hiddenText);
      if (masked.slice(0, comparedLength) === secret.slice(0, comparedLength)) return hiddenText;
    }
    return masked;
  }

  #maskValue(value: unknown): unknown {
    if (typeof value === "string") return this.maskText(value);
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) return value.map((item) => this.#maskValue(item));
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [this.maskText(name), this.#maskValue(item)]),
    );
  }

  #copy({ name, hides }: Subject, value: unknown, parameters?: readonly string[]): Copy {
    const copy = new BoundedCopy(value, hides, name, parameters);
    this.#learn(copy.hidden);
    return copy;
  }

  /** The reader of a history may meet more secrets than fit, and then needs the latest. */
  #learn(values: readonly unknown[]): void {
    for (const value of values) {
      const isSecret = typeof value === "string" && !commonText.test(value) && value !== hiddenText;
      if (isSecret && !this.#texts.includes(value)) this.#texts.push(value);
      if (this.#texts.length > maxSecrets) this.#texts.shift();
    }
  }
}
