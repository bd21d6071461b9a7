/**
 * The definition of a shape, the class and property names that stored objects share (shapes.ts), as bytes. The log has
 * it where it first uses the shape (docs/internals/state-format.md).
 */
import type { Reader } from "../../codec/reader.ts";
import type { Writer } from "../../codec/writer.ts";
import type { ClassRecord } from "../classes/class-record.ts";
import { currentPrivates } from "../classes/class-registry.ts";
import { constantOfClasses, constantOfKeys } from "./constant-definition.ts";
import type { Integrity, Kind, Shape, ShapeDefinition, StoredClass } from "./shapes.ts";

/** Shapes are numbered below this in any log: a larger number is damage, not a table to grow. */
export const maxShapeNumbers = 10_000_000;

/**
 * The kinds that a defined shape can have. A built-in or dictionary has one if it belongs to a class, has own
 * properties, or is not extensible.
 */
const definedKinds: readonly Kind[] = [
  "object",
  "nullObject",
  "instance",
  "denseArray",
  "array",
  "map",
  "set",
  "date",
  "regexp",
  "arrayBuffer",
  "typedArray",
  "error",
  "dictionary",
  "nullDictionary",
];

/** A flag in a definition's first byte: attributes follow the keys. */
const withAttributes = 0x80;

export function writeShapeDefinition(writer: Writer, shape: Shape): void {
  const { kind, keys, attributes } = shape;
  writer.u8(definedKinds.indexOf(kind) * 4 + shape.integrity + (attributes === "" ? 0 : withAttributes));
  if (mayHaveClass(kind)) {
    writer.string(shape.storedName ?? "");
    writer.uint(shape.classes.length);
    for (const { className, privates, fields } of shape.classes) {
      writer.string(className);
      writeStrings(writer, privates);
      writeStrings(writer, fields);
    }
  }
  writeStrings(writer, keys);
  for (let i = 0; i < attributes.length; i++) writer.u8(attributes.charCodeAt(i));
}

/** Whether objects of this kind can belong to a class: all except plain objects. */
function mayHaveClass(kind: Kind): boolean {
  return kind !== "object" && kind !== "nullObject" && kind !== "dictionary" && kind !== "nullDictionary";
}

/** `resolve` finds the classes that names in the log mean. */
export function readShapeDefinition(reader: Reader, resolve: ClassResolver): Required<ShapeDefinition> {
  const { kind, integrity, storedName, classes, keys, attributes } = readStoredDefinition(reader);
  const constant = constantOfClasses(classes) ?? constantOfKeys(keys, kind);
  const isMissing = constant?.isStatic === true && constant.object === undefined;
  const record =
    storedName === undefined ? undefined : resolve(isMissing ? constant.name : storedName, classes, kind, keys);
  return { kind, integrity, record, storedName, classes, keys, attributes, constant };
}

/** Reads a definition without looking for its class or constant in the program. */
export function readStoredDefinition(reader: Reader): Omit<Required<ShapeDefinition>, "record" | "constant"> {
  const head = reader.u8();
  const kind = definedKinds[(head & ~withAttributes) >> 2];
  if (kind === undefined) return reader.fail("unknown kind of shape");
  let storedName: string | undefined;
  const classes: StoredClass[] = [];
  if (mayHaveClass(kind)) {
    const name = reader.string();
    if (name === "" && kind === "instance") return reader.fail("an instance without a class");
    const count = reader.count();
    for (let i = 0; i < count; i++) {
      const className = reader.string();
      const privates = currentPrivates(className, readStrings(reader));
      classes.push({ className, privates, fields: readStrings(reader) });
    }
    if (name !== "") storedName = name;
  }
  const keys = readStrings(reader);
  let attributes = "";
  if (head >= withAttributes) for (let i = 0; i < keys.length; i++) attributes += String.fromCharCode(reader.u8());
  if (!/^[0-7]*$/.test(attributes)) return reader.fail("unknown attributes of a property");
  return { kind, integrity: (head & 3) as Integrity, storedName, classes, keys, attributes };
}

/**
 * Finds the class that a name in the log means. `kind` is the kind of its instances, such as "map" if the class extends
 * Map.
 */
export type ClassResolver = (
  name: string,
  classes: readonly StoredClass[],
  kind: Kind,
  keys: readonly string[],
) => ClassRecord;

function writeStrings(writer: Writer, strings: readonly string[]): void {
  writer.uint(strings.length);
  for (const string of strings) writer.string(string);
}

function readStrings(reader: Reader): string[] {
  return reader.list(() => reader.string());
}
