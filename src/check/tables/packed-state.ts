/**
 * Packs the states that wait in a search. Most of a state's integers are 0 (empty queues), so a bit for each integer
 * says whether it is not 0, and only those integers follow.
 */

/** The maximum number of integers that a state of `width` integers takes when it is packed. */
export function maxPackedLength(width: number): number {
  return width + ((width + 31) >>> 5);
}

/** Packs the state that begins at `rows[from]` into `packed`, from index `at` on. Returns the index behind it. */
export function pack(rows: Int32Array, from: number, width: number, packed: Int32Array, at: number): number {
  const bitWords = (width + 31) >>> 5;
  let end = at + bitWords;
  for (let word = 0, position = 0; word < bitWords; word++) {
    let bits = 0;
    for (const last = Math.min(position + 32, width); position < last; position++) {
      const value = rows[from + position]!;
      if (value === 0) continue;
      bits |= 1 << (position & 31);
      packed[end++] = value;
    }
    packed[at + word] = bits;
  }
  return end;
}

/** Unpacks the state that begins at `packed[at]` into `state`. Returns the index behind it. */
export function unpack(packed: Int32Array, at: number, state: Int32Array): number {
  const bitWords = (state.length + 31) >>> 5;
  let end = at + bitWords;
  state.fill(0);
  for (let word = 0; word < bitWords; word++) {
    for (let bits = packed[at + word]!; bits !== 0; bits &= bits - 1)
      state[word * 32 + 31 - Math.clz32(bits & -bits)] = packed[end++]!;
  }
  return end;
}
