/**
 * Encodes a large answer as JSON in chunks that leave the heap at once. `JSON.stringify` needs twice the size of its
 * result in the heap, which a nearly full heap may not have. The bytes are the same.
 */
import { constants } from "node:buffer";

const chunkLength = 32 * 1024;

/** `findLoss` must have found nothing in the value. Like `JSON.stringify`, this throws a RangeError if the text is too long. */
export function jsonBytes(value: unknown): Buffer {
  const chunks: Buffer[] = [];
  let pending = "";
  let flushedLength = 0;
  write(value);
  return Buffer.concat([...chunks, Buffer.from(pending)]);

  function write(part: unknown): void {
    if (typeof part === "string" && part.length > chunkLength) writeString(part);
    else if (!isPlainContainer(part)) append(JSON.stringify(part) ?? "null");
    else if (Array.isArray(part)) writeArray(part);
    else writeObject(part as Record<string, unknown>);
  }

  function writeString(text: string): void {
    append('"');
    for (let start = 0; start < text.length;) {
      const splitsPair = (text.codePointAt(start + chunkLength - 1) ?? 0) > 0xffff;
      const end = start + chunkLength + (splitsPair ? 1 : 0);
      append(JSON.stringify(text.slice(start, end)).slice(1, -1));
      start = end;
    }
    append('"');
  }

  function writeArray(array: readonly unknown[]): void {
    append("[");
    for (let i = 0; i < array.length; i++) {
      if (i > 0) append(",");
      write(array[i]);
    }
    append("]");
  }

  function writeObject(object: Record<string, unknown>): void {
    let separator = "";
    append("{");
    for (const key of Object.keys(object)) {
      const field = object[key];
      if (isOmitted(field)) continue;
      append(`${separator}${JSON.stringify(key)}:`);
      write(field);
      separator = ",";
    }
    append("}");
  }

  function append(text: string): void {
    pending += text;
    if (pending.length < chunkLength) return;
    flushedLength += pending.length;
    if (flushedLength > constants.MAX_STRING_LENGTH) throw new RangeError("the JSON text is too long");
    chunks.push(Buffer.from(pending));
    pending = "";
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
