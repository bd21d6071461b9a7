/**
 * Reads what Writer wrote. Every read is checked against the end of the input, because bytes from outside may be
 * hostile: a bad length throws a DecodeError before memory of that length is reserved, and never causes a crash or an
 * endless loop.
 */
import { readNarrow } from "./narrow-text.ts";

export class DecodeError extends Error {
  override readonly name = "DecodeError";
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(`${message} at byte ${offset}`);
    this.offset = offset;
  }
}

/**
 * The input is well-formed, but the reader of a message does not accept it: it would cost too much (message-extent.ts,
 * engine-work.ts), or has a value that the program cannot decode (value-codec.ts).
 */
export class ExcessError extends DecodeError {}

const scratch = new DataView(new ArrayBuffer(8));
const scratchBytes = new Uint8Array(scratch.buffer);
const chunkUnits = 4096;
/** Shorter strings are made from a list of their characters: in one piece, which the engine need not join later. */
const shortUnits = 38;
const codeLists = Array.from({ length: shortUnits }, (_, units) => [...new Uint8Array(units)]);

export class Reader {
  readonly bytes: Uint8Array;
  readonly end: number;
  at: number;

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    // Subclasses of Uint8Array may have a slice() that does not copy, as Node's Buffer has. So the bytes are read
    // through a plain one.
    this.bytes =
      bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.at = start;
    this.end = end;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  get done(): boolean {
    return this.at >= this.end;
  }

  fail(message: string): never {
    throw new DecodeError(message, this.at);
  }

  exceed(message: string): never {
    throw new ExcessError(message, this.at);
  }

  expectEnd(): void {
    if (this.at !== this.end) this.fail(`${this.end - this.at} bytes too many`);
  }

  u8(): number {
    if (this.at >= this.end) this.fail("input ends early");
    return this.bytes[this.at++]!;
  }

  u32(): number {
    if (this.end - this.at < 4) this.fail("input ends early");
    const { bytes, at } = this;
    this.at = at + 4;
    return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
  }

  uint(): number {
    const first = this.u8();
    return first < 0x80 ? first : this.#longUint(first);
  }

  #longUint(first: number): number {
    let value = first & 0x7f;
    let scale = 1;
    let byte: number;
    do {
      if (scale === 2 ** 49) this.fail("integer is too long");
      byte = this.u8();
      scale *= 0x80;
      value += (byte & 0x7f) * scale;
    } while (byte >= 0x80);
    if (byte === 0 || !Number.isSafeInteger(value)) this.fail("integer is not in its shortest form, or too large");
    return value;
  }

  /**
   * Reads the number of things that follow, which take at least `bytesEach` each. Fails if the rest of the input could
   * not hold them.
   */
  count(bytesEach = 1): number {
    const count = this.uint();
    if (count * bytesEach > this.end - this.at) this.fail("count is larger than the input");
    return count;
  }

  /** Reads a count, and then as many items. */
  list<T>(readItem: (reader: Reader) => T, bytesEach = 1): T[] {
    const items: T[] = [];
    for (let left = this.count(bytesEach); left > 0; left--) items.push(readItem(this));
    return items;
  }

  f64(): number {
    if (this.end - this.at < 8) this.fail("input ends early");
    const { bytes, at } = this;
    for (let i = 0; i < 8; i++) scratchBytes[i] = bytes[at + i]!;
    this.at = at + 8;
    return scratch.getFloat64(0, true);
  }

  /** A view of the next bytes; copy it if it must outlive the input. */
  raw(length: number): Uint8Array {
    if (length > this.end - this.at) this.fail("input ends early");
    const view = this.bytes.subarray(this.at, this.at + length);
    this.at += length;
    return view;
  }

  blob(): Uint8Array {
    return this.raw(this.uint());
  }

  /** Reads a string that probably occurs often: the name of a service, a method or a property. */
  name(): string {
    const { bytes, at } = this;
    const header = at < this.end ? bytes[at]! : 0;
    const length = header >> 1;
    // Only short names with one byte for each character are remembered.
    if (length === 0 || length >= shortUnits || header % 2 === 1 || length >= this.end - at) return this.string();
    let name = repeatedName(bytes, at + 1, length);
    if (name === undefined) {
      name = this.string();
      rememberName(bytes, at + 1, name);
    } else this.at = at + 1 + length;
    return name;
  }

  skipString(): void {
    const header = this.uint();
    const length = header % 2 === 1 ? header - 1 : header / 2;
    if (length > this.end - this.at) this.fail("string is longer than the input");
    this.at += length;
  }

  string(): string {
    const header = this.uint();
    const wide = header % 2 === 1;
    const units = (header - (wide ? 1 : 0)) / 2;
    if (units * (wide ? 2 : 1) > this.end - this.at) this.fail("string is longer than the input");
    if (!wide && units < shortUnits) {
      const { bytes, at } = this;
      const codes = codeLists[units]!;
      let i = 0;
      // The loop is unrolled four times, for the reason given in narrow-text.ts.
      for (; i + 4 <= units; i += 4) {
        codes[i] = bytes[at + i]!;
        codes[i + 1] = bytes[at + i + 1]!;
        codes[i + 2] = bytes[at + i + 2]!;
        codes[i + 3] = bytes[at + i + 3]!;
      }
      for (; i < units; i++) codes[i] = bytes[at + i]!;
      this.at = at + units;
      return String.fromCharCode.apply(null, codes);
    }
    return wide ? this.#wideString(units) : this.#longString(units);
  }

  #longString(units: number): string {
    this.at += units;
    return readNarrow(this.bytes, this.at - units, this.at);
  }

  #wideString(units: number): string {
    const { bytes } = this;
    let text = "";
    let left = units;
    let anyWide = false;
    const codes = new Uint16Array(Math.min(units, chunkUnits));
    while (left > 0) {
      const count = Math.min(left, chunkUnits);
      for (let i = 0; i < count; i++, this.at += 2) {
        const unit = bytes[this.at]! | (bytes[this.at + 1]! << 8);
        codes[i] = unit;
        if (unit > 0xff) anyWide = true;
      }
      text += String.fromCharCode.apply(
        null,
        (count === codes.length ? codes : codes.subarray(0, count)) as unknown as number[],
      );
      left -= count;
    }
    // Every string has one encoding: in the wide form without a wide character, equal values would have different
    // bytes.
    if (!anyWide) this.fail("string is not in its shortest form");
    return text;
  }
}

/**
 * Interns names that occur often in messages. The same bytes then give the same string each time, which the engine has
 * already hashed and made a property key. A new name replaces an old one, so the table does not grow.
 */
const slotCount = 512;
const names: string[] = new Array<string>(slotCount).fill("");

function slotOf(bytes: Uint8Array, at: number, length: number): number {
  return (
    (length * 7 + bytes[at]! * 31 + bytes[at + (length >> 1)]! * 17 + bytes[at + length - 1]! * 131) & (slotCount - 1)
  );
}

/** Returns the name in these bytes, one for each character, if it is remembered. `length` is at least 1. */
function repeatedName(bytes: Uint8Array, at: number, length: number): string | undefined {
  const name = names[slotOf(bytes, at, length)]!;
  if (name.length !== length) return undefined;
  for (let i = 0; i < length; i++) if (name.charCodeAt(i) !== bytes[at + i]) return undefined;
  return name;
}

function rememberName(bytes: Uint8Array, at: number, name: string): void {
  names[slotOf(bytes, at, name.length)] = name;
}
