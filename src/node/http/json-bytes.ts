/**
 * Encodes a large answer as JSON in chunks that leave the heap at once. `JSON.stringify` needs twice the size of its
 * result in the heap, which a nearly full heap may not have. The bytes are the same.
 */
import { constants } from "node:buffer";

const chunkLength = 32 * 1024;

/** `findLoss` must have found nothing in the value. Like `JSON.stringify`, this throws a RangeError if the text is too long. */
export function jsonBytes(value: unknown): Buffer {
  const encoder = new ChunkedJson();
  encoder.write(value);
  return encoder.end();
}

class ChunkedJson {
  readonly #chunks: Buffer[] = [];
  #text = "";
  #flushedLength = 0;

  write(value: unknown): void {
    if (typeof value === "string" && value.length > chunkLength) this.#writeString(value);
    else if (!isPlainContainer(value)) this.#append(JSON.stringify(value) ?? "null");
    else if (Array.isArray(value)) this.#writeArray(value);
    else this.#writeObject(value as Record<string, unknown>);
  }

  end(): Buffer {
    return Buffer.concat([...this.#chunks, Buffer.from(this.#text)]);
  }

  #writeString(text: string): void {
    this.#append('"');
    for (let start = 0; start < text.length;) {
      const splitsPair = (text.codePointAt(start + chunkLength - 1) ?? 0) > 0xffff;
      const end = start + chunkLength + (splitsPair ? 1 : 0);
      this.#append(JSON.stringify(text.slice(start, end)).slice(1, -1));
      start = end;
    }
    this.#append('"');
  }

  #writeArray(array: readonly unknown[]): void {
    this.#append("[");
    for (let i = 0; i < array.length; i++) {
      if (i > 0) this.#append(",");
      this.write(array[i]);
    }
    this.#append("]");
  }

  #writeObject(object: Record<string, unknown>): void {
    let separator = "";
    this.#append("{");
    for (const key of Object.keys(object)) {
      const value = object[key];
      if (isOmitted(value)) continue;
      this.#append(`${separator}${JSON.stringify(key)}:`);
      this.write(value);
      separator = ",";
    }
    this.#append("}");
  }

  #append(text: string): void {
    this.#text += text;
    if (this.#text.length < chunkLength) return;
    this.#flushedLength += this.#text.length;
    if (this.#flushedLength > constants.MAX_STRING_LENGTH) throw new RangeError("the JSON text is too long");
    this.#chunks.push(Buffer.from(this.#text));
    this.#text = "";
  }
}

/** Every other object in an answer has a method `toJSON`. */
function isPlainContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null && typeof (value as { toJSON?: unknown }).toJSON !== "function";
}

function isOmitted(value: unknown): boolean {
  if (typeof value !== "object" || isPlainContainer(value)) return value === undefined;
  return JSON.stringify(value) === undefined;
}
