/** A sum that is rounded only once, so that the order of its numbers does not matter. It is a floating-point expansion (Shewchuk, 1997). */
export class ExactSum {
  /** How many numbers were added. */
  count = 0;
  /** The first `#size` of these add up to the exact sum. Their bits do not overlap, and the smallest comes first. */
  readonly #partials: number[] = [];
  #size = 0;

  add(value: number): void {
    this.#grow(value);
    this.count++;
  }

  remove(value: number): void {
    this.#grow(-value);
    this.count--;
  }

  addSum(other: ExactSum): void {
    for (let at = 0; at < other.#size; at++) this.#grow(other.#partials[at]!);
    this.count += other.count;
  }

  #grow(value: number): void {
    const partials = this.#partials;
    let carry = value;
    let size = 0;
    for (let at = 0; at < this.#size; at++) {
      const error = roundingError(carry, partials[at]!);
      carry += partials[at]!;
      if (error !== 0) partials[size++] = error;
    }
    partials[size] = carry;
    this.#size = size + 1;
  }

  get value(): number {
    const partials = this.#partials;
    let total = 0;
    for (let at = this.#size - 1; at >= 0; at--) {
      const error = roundingError(total, partials[at]!);
      total += partials[at]!;
      if (error === 0) continue;
      // If the addition has rounded a tie to even, the smaller partials decide on which side of the tie the sum really is.
      const wasTie = roundingError(total, 2 * error) === 0;
      const isBeyondTie = wasTie && at > 0 && Math.sign(partials[at - 1]!) === Math.sign(error);
      return isBeyondTie ? total + 2 * error : total;
    }
    return total;
  }
}

/** The exact sum of two numbers minus their rounded sum (Knuth's TwoSum). */
function roundingError(a: number, b: number): number {
  const sum = a + b;
  const roundedB = sum - a;
  return a - (sum - roundedB) + (b - roundedB);
}
