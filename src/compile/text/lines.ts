/**
 * Finds the lines of a text and the positions in them. Lines, columns and offsets count from zero.
 */
export class Lines {
  readonly #starts: number[] = [0];

  constructor(text: string) {
    for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) this.#starts.push(at + 1);
  }

  lineOf(offset: number): number {
    let low = 0;
    let high = this.#starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#starts[middle]! <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  positionOf(offset: number): readonly [line: number, column: number] {
    const line = this.lineOf(offset);
    return [line, offset - this.#starts[line]!];
  }

  offsetOf(line: number, column: number): number {
    return this.#starts[line]! + column;
  }
}
