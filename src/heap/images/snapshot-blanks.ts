/**
 * Puts *blanks*, the definitions of shapes without their unused names (objects/unused-names.ts), into a snapshot that is
 * already written (heap-snapshot.ts). It decodes no object, and relies on the caller to know that the shapes are unused.
 */
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { readStoredDefinition, writeShapeDefinition } from "../objects/shape-format.ts";
import type { ShapeTable } from "../objects/shapes.ts";
import { entryFlag } from "./heap-snapshot.ts";

/** The encoded definitions of blanks, by the numbers of their shapes. */
export type BlankDefinitions = ReadonlyMap<number, Uint8Array>;

/** Encodes a blank for each shape that a sweep would retire now. The shapes stay as they are. */
export function encodeBlanks(shapes: ShapeTable): BlankDefinitions {
  const definitions = new Map<number, Uint8Array>();
  for (const [shape, kept] of shapes.unused.find()) {
    const writer = new Writer(64);
    writeShapeDefinition(writer, shapes.blankOf(shape, kept));
    definitions.set(shape.number, writer.view());
  }
  return definitions;
}

/** Returns a chunk of the heap with these definitions. A chunk begins with the entries that have only a shape, and others define no unused one. */
export function chunkWithBlanks(chunk: Uint8Array, isFirst: boolean, blanks: BlankDefinitions): Uint8Array {
  const reader = new Reader(chunk);
  const writer = new Writer(chunk.length);
  let copied = 0;
  if (isFirst) {
    // The id of the root, and the count of 0.
    reader.uint();
    reader.uint();
  }
  while (reader.uint() !== 0) {
    // The entry's turn.
    reader.uint();
    const reference = reader.uint();
    if (reference % 2 === 0) break;
    const begin = reader.at;
    readStoredDefinition(reader);
    const end = reader.at;
    if (reader.u8() !== entryFlag.shape) break;
    const blank = blanks.get((reference - 1) / 2);
    if (blank === undefined) continue;
    writer.raw(chunk.subarray(copied, begin));
    writer.raw(blank);
    copied = end;
  }
  writer.raw(chunk.subarray(copied));
  return writer.view();
}
