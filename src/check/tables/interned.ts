/** Interns values: those with equal keys have the same number, and the first of them stands for all. */
export class Interned<T> {
  /** The values by their numbers. */
  readonly all: T[] = [];
  readonly #numbers = new Map<string, number>();

  numberOf(value: T, key: string): number {
    return this.#numbers.getOrInsertComputed(key, () => this.all.push(value) - 1);
  }
}
