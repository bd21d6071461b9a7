/** The random numbers, texts and names of TPC-C (clauses 2.1.6 and 4.3.2), from a seed. */
import { Random } from "../../test/lib/random.ts";

const digits = "0123456789";
const alphanumerics = `abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ${digits}`;
const syllables = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

/** All ranges include both of their ends. */
export class RandomValues extends Random {
  int(min: number, max: number): number {
    return min + Math.floor(this.fraction() * (max - min + 1));
  }

  /** The specification's NURand, with its constants A and C. */
  nonUniform(a: number, c: number, min: number, max: number): number {
    const skewed = this.int(0, a) | this.int(min, max);
    return ((skewed + c) % (max - min + 1)) + min;
  }

  text(minLength: number, maxLength = minLength, alphabet = alphanumerics): string {
    let text = "";
    for (let left = this.int(minLength, maxLength); left > 0; left--)
      text += alphabet[this.int(0, alphabet.length - 1)];
    return text;
  }

  digits(length: number): string {
    return this.text(length, length, digits);
  }

  shuffled<T>(values: readonly T[]): T[] {
    const result = [...values];
    for (let i = result.length - 1; i > 0; i--) {
      const j = this.int(0, i);
      [result[i], result[j]] = [result[j]!, result[i]!];
    }
    return result;
  }
}

/** The name for a number from 0 to 999 has a syllable for each digit. */
export function lastName(number: number): string {
  return Array.from(`${number}`.padStart(3, "0"), (digit) => syllables[Number(digit)]).join("");
}
