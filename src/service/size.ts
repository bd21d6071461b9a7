/** Amounts of memory or disk space, as programs and operators write them. Every option, flag and setting that takes one is read here. */
import { asText } from "../base/visible-text.ts";

/**
 * `1500` is bytes. A text has a unit, with or without a space. Each unit is 1,024 times the one before, so "1GB" and "1 GiB" are the same.
 * @example
 * const limits: Size[] = [1500, "512KB", "16 MiB", "1.5GB"];
 */
export type Size =
  | number
  | `${number}${"" | " "}${"B" | "kB" | `${"K" | "M" | "G" | "T"}${"" | "B" | "i" | "iB"}` | `${"k" | "m" | "g" | "t"}b`}`;

export const sizeRemedy = 'Write a number and its unit, such as "512KB", "16 MB" or "1.5GB".';

const sizeForm = /^(\d+(?:_\d+)*(?:\.\d+)?|\.\d+)\s*(?:b|bytes?|([kmgt])(?:i?b?|(?:ilo|ega|iga|era)bytes?))$/i;

/** NaN for anything that is not a size, such as a text without a unit. */
export function sizeInBytes(size: Size): number {
  if (typeof size === "number") return size;
  const [, amount, prefix] = sizeForm.exec(asText(size).trim()) ?? [];
  if (amount === undefined) return Number.NaN;
  const power = prefix === undefined ? 0 : "kmgt".indexOf(prefix.toLowerCase()) + 1;
  return Math.round(Number(amount.replaceAll("_", "")) * 1024 ** power);
}
