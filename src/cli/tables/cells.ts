/**
 * Turns any value of a program into a *cell*: a JSON text, and the SQL type that holds it. It refuses no value and leaves none out, whatever
 * its depth and its cycles. Also writes cells as CSV.
 */
import { DurablePromise, fulfilled, pending } from "../../async/durable-promise.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { fieldText } from "../../observe/format/field-text.ts";
import { encodedScalarOf } from "../../observe/format/plain-value.ts";
import { fieldsOf, isArrayKey } from "../../observe/format/view.ts";
import { DeferredState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { csvQuoted, csvStyles, csvText, plainNumber } from "../command/csv.ts";

/** As DuckDB names it. `NULL` is the type of a column in which no row has a value. */
export type CellType =
  "NULL" | "BOOLEAN" | "BIGINT" | "DOUBLE" | typeof bigintType | "VARCHAR" | "TIMESTAMP" | "JSON" | `${string}[]`;

/** What the type of a cell or a column does not say about its values. */
export interface CellTraits {
  /** Whether a decimal or a bigint is written as a string, at any depth. */
  hasNumberText?: boolean;
  /** The most digits behind the point, if the value is a decimal or a list of them. Infinite for one with an exponent. */
  decimalPlaces?: number;
  /** Whether the value is a Map, or a list of them. */
  hasMap?: boolean;
}

export function addTraits(traits: CellTraits, { hasNumberText, decimalPlaces, hasMap }: CellTraits): void {
  if (hasNumberText) traits.hasNumberText = true;
  if (decimalPlaces !== undefined) traits.decimalPlaces = Math.max(traits.decimalPlaces ?? 0, decimalPlaces);
  if (hasMap) traits.hasMap = true;
}

export interface JsonCell extends Readonly<CellTraits> {
  readonly json: string;
  readonly type: CellType;
}

/** Parquet would store a HUGEINT as a double, and so lose digits. */
export const bigintType = "DECIMAL(38,0)";
const maxBigintDigits = 38;
/** Lists that are nested more deeply are JSON. */
const deepestList = "[][][]";
/** Shared objects can make a text exponentially long, so a cell repeats only this many values. */
const maxRepeatedValues = 100_000;

const nullCell: JsonCell = { json: "null", type: "NULL" };

/** The narrowest type that holds the values of both. */
export function commonType(a: CellType, b: CellType): CellType {
  if (a === b || b === "NULL") return a;
  if (a === "NULL") return b;
  if ((a === "BIGINT" && b === "DOUBLE") || (a === "DOUBLE" && b === "BIGINT")) return "DOUBLE";
  if (!a.endsWith("[]") || !b.endsWith("[]")) return "JSON";
  return `${commonType(a.slice(0, -2) as CellType, b.slice(0, -2) as CellType)}[]`;
}

/** A list or an object that is being written, or has been. */
interface Container {
  /** Undefined for a list. */
  readonly names: readonly string[] | undefined;
  readonly values: readonly unknown[];
  /** Whether it is an object or a Map, or lies within one. */
  readonly isJson: boolean;
  readonly parent: Container | undefined;
  /** Its index among the values of its parent. */
  readonly position: number;
  next: number;
  itemType: CellType;
  isOpen: boolean;
}

/**
 * The cell of `value`, which is the field `field` of `service`. A cycle is cut with `{"$ref": "this.FIELD[0]"}`, which says where the object
 * is written out. The walk has its own stack, because a linked list may be longer than the call stack.
 */
export function cellOf(value: unknown, service: object, field: string): JsonCell {
  const single = scalarCell(value);
  if (single !== undefined) return single;
  const seen = new Map<unknown, Container>();
  let repeatsLeft = maxRepeatedValues;
  let json = "";
  let top: Container | undefined;
  let type: CellType = "NULL";
  const traits: CellTraits = {};
  const add = (found: CellType): void => {
    if (top === undefined) type = found;
    else if (top.names === undefined) top.itemType = commonType(top.itemType, found);
  };
  const write = (each: unknown): void => {
    const known = typeof each === "object" ? seen.get(each) : undefined;
    // In a graph with cycles, every path leads to the same objects again.
    if (known?.isOpen === true) repeatsLeft = 0;
    const isCut = each === service || (known !== undefined && repeatsLeft <= 0);
    const cell = isCut ? referenceCell(known, field) : scalarCell(each);
    if (cell !== undefined) {
      json += cell.json;
      add(cell.type);
      if (cell.hasNumberText) addTraits(traits, top?.isJson ? { hasNumberText: true } : cell);
      return;
    }
    const [names, values] = contentOf(each as object);
    if (known !== undefined) repeatsLeft -= 1 + values.length;
    const isMap = each instanceof Map;
    if (isMap && !top?.isJson) traits.hasMap = true;
    const isJson = isMap || names !== undefined || top?.isJson === true;
    top = {
      names,
      values,
      isJson,
      parent: top,
      position: (top?.next ?? 0) - 1,
      next: 0,
      itemType: "NULL",
      isOpen: true,
    };
    seen.set(each, top);
    json += names === undefined ? "[" : "{";
  };
  write(value);
  while (top !== undefined) {
    const { names, values, next, itemType, isJson }: Container = top;
    if (next < values.length) {
      if (next > 0) json += ",";
      if (names !== undefined) json += `${textJson(names[next]!)}:`;
      top.next++;
      write(values[next]);
      continue;
    }
    json += names === undefined ? "]" : "}";
    top.isOpen = false;
    top = top.parent;
    add(!isJson && !itemType.endsWith(deepestList) ? `${itemType}[]` : "JSON");
  }
  return { json, type, ...traits };
}

/** A path of a long chain names only its last steps. */
const maxPathSteps = 32;

/** `target` is undefined for the service itself. */
function referenceCell(target: Container | undefined, field: string): JsonCell {
  let path = "";
  let at = target;
  for (let steps = 0; at?.parent !== undefined && steps < maxPathSteps; steps++) {
    const name = at.parent.names?.[at.position];
    path = (name === undefined ? `[${at.position}]` : fieldText(name)) + path;
    at = at.parent;
  }
  const start = at === undefined ? "this" : `this${fieldText(field)}${at.parent === undefined ? "" : "…"}`;
  return { json: JSON.stringify({ $ref: start + path }), type: "JSON" };
}

function textCell(text: string): JsonCell {
  return { json: textJson(text), type: "VARCHAR" };
}

const needsEscape = /["\\\0-\x1f\ud800-\udfff]/;

/** Like `JSON.stringify`, which takes several times as long for a short text. */
export function textJson(text: string): string {
  return needsEscape.test(text) ? JSON.stringify(text) : `"${text}"`;
}

/** JSON has no NaN and no infinity, so they are strings. */
export function numberJson(value: number): string {
  return Number.isFinite(value) ? String(value) : `"${value}"`;
}

/** Undefined for a value that contains others. */
function scalarCell(value: unknown): JsonCell | undefined {
  switch (typeof value) {
    case "string":
      return textCell(value);
    case "number":
      return { json: numberJson(value), type: Number.isSafeInteger(value) ? "BIGINT" : "DOUBLE" };
    case "boolean":
      return { json: String(value), type: "BOOLEAN" };
    case "undefined":
      return nullCell;
    case "bigint": {
      const text = String(value);
      return {
        json: `"${text}"`,
        type: text.replace("-", "").length > maxBigintDigits ? "JSON" : bigintType,
        hasNumberText: true,
      };
    }
    case "symbol":
      return textCell(String(value));
    case "function":
      return textCell(value.name);
    default:
      return value === null ? nullCell : scalarObjectCell(value as object);
  }
}

function scalarObjectCell(value: object): JsonCell | undefined {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === Set.prototype) return undefined;
  const address = refAddress(value);
  if (address !== undefined) return textCell(address);
  if (value instanceof Date || value instanceof RegExp) {
    const hasFields = prototype === Date.prototype ? Object.keys(value).length > 0 : fieldsOf(value).length > 0;
    if (hasFields) return undefined;
    return value instanceof Date ? dateCell(value) : textCell(String(value));
  }
  // A decimal of a library, for example, is stored as a text.
  const encoded = encodedScalarOf(value);
  if (typeof encoded === "string" && plainNumber.test(encoded)) return decimalCell(encoded);
  return encoded === undefined ? undefined : scalarCell(encoded);
}

function decimalCell(text: string): JsonCell {
  const decimalPlaces = /e/i.test(text) ? Infinity : (text.split(".")[1]?.length ?? 0);
  return { json: `"${text}"`, type: "VARCHAR", hasNumberText: true, decimalPlaces };
}

function dateCell(date: Date): JsonCell {
  const text = Number.isNaN(date.getTime()) ? "Invalid Date" : date.toISOString();
  // Neither SQL nor spreadsheets read the years that ISO 8601 writes with a sign.
  return { json: `"${text}"`, type: /^(?!0000)\d/.test(text) ? "TIMESTAMP" : "JSON" };
}

type Content = [names: readonly string[] | undefined, values: readonly unknown[]];

function contentOf(value: object): Content {
  if (Array.isArray(value)) return arrayContent(value);
  if (value instanceof ArrayBuffer) return [undefined, [...new Uint8Array(value)]];
  if (value instanceof DataView)
    return [undefined, [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)]];
  if (ArrayBuffer.isView(value)) return [undefined, [...(value as Uint8Array)]];
  const fields = fieldsOf(summaryOfHandle(value) ?? value);
  const inner = builtInValueOf(value);
  if (inner === undefined) return objectContent(fields);
  if (fields.length > 0) return objectContent([["$value", inner], ...fields]);
  if (Array.isArray(inner)) return [undefined, inner];
  const entries = [...(inner as Map<unknown, unknown>)];
  return entries.every(([key]) => typeof key === "string")
    ? objectContent(entries as [string, unknown][])
    : [undefined, entries];
}

/** What an object holds as a built-in, without the fields that a subclass or the program has added. */
function builtInValueOf(value: object): unknown {
  if (value instanceof Set) return [...value];
  if (value instanceof Map) return new Map(value);
  if (value instanceof Date) return new Date(value.getTime());
  return value instanceof RegExp ? String(value) : undefined;
}

function objectContent(fields: readonly (readonly [string, unknown])[]): Content {
  return [fields.map(([name]) => name), fields.map(([, each]) => each)];
}

/** An array with more holes than this is written as an object, because its length may be billions. */
const maxHoles = 1_000;

function arrayContent(array: readonly unknown[]): Content {
  const names = Object.keys(array);
  const last = names.at(-1);
  const isRegular = (last === undefined || isArrayKey(last)) && array.length - names.length <= maxHoles;
  if (isRegular && Object.getPrototypeOf(array) === Array.prototype) return [undefined, array];
  const fields = fieldsOf(array);
  if (isRegular && fields.length === names.length) return [undefined, array];
  return objectContent([...fields, ["length", array.length]]);
}

/** The handles of timers, replies and promises lead into the runtime, so only what the program can learn from them is shown. */
function summaryOfHandle(value: object): object | undefined {
  if (value instanceof TimerState) return { method: value.method, args: value.args, dueAt: new Date(value.dueAt) };
  if (value instanceof DeferredState) return { settled: value.settled };
  if (value instanceof ReplyState) return { settled: value.outcome !== null, ...value.outcome };
  if (!(value instanceof DurablePromise)) return undefined;
  if (value.state === pending) return { settled: false };
  const ok = value.state === fulfilled;
  return { settled: true, ok, [ok ? "value" : "error"]: value.value };
}

/** UTF-8 cannot hold half of a surrogate pair, so its escape in a JSON text becomes six ordinary characters. */
export function withoutLoneSurrogates(json: string): string {
  if (!json.includes("\\ud")) return json;
  return json.replace(/\\(?:\\|ud[89a-f])/g, (found) => (found === "\\\\" ? found : `\\${found}`));
}

export interface CsvColumn extends Pick<CellTraits, "hasNumberText"> {
  readonly type: string;
}

/** Rows of cells as lines of CSV. */
export function csvRows(rows: readonly (readonly string[])[], columns: readonly CsvColumn[]): string {
  return rows.map((row) => `${row.map((cell, i) => csvField(cell, columns[i]!)).join(",")}\n`).join("");
}

export function csvField(json: string, { type, hasNumberText }: CsvColumn): string {
  if (json === "null") return "";
  if (!json.startsWith('"')) return /^[[{]/.test(json) ? csvQuoted(json) : json;
  const text = json.includes("\\") ? (JSON.parse(json) as string) : json.slice(1, -1);
  const isDigits = /INT|DECIMAL/.test(type) && /^-?[\d.]+$/.test(text);
  return isDigits ? text : csvText(text, hasNumberText ? csvStyles.decimal : csvStyles.text);
}

/** Returns a function that writes the cells of a row as a JSON object. */
export function jsonRowWriter(names: readonly string[]): (cells: readonly string[]) => string {
  const heads = names.map((name, index) => `${index === 0 ? "" : ","}${JSON.stringify(name)}:`);
  return (cells) => {
    let json = "{";
    for (let index = 0; index < heads.length; index++) json += heads[index]! + cells[index]!;
    return `${json}}`;
  };
}
