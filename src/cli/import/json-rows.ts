/**
 * The rows of a JSON array, or of JSON Lines. This file only finds where each row ends, so that no more than one row is in memory, and
 * `JSON.parse` checks the row. A row is sent as it is written.
 */
import { messageOf } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import type { CopyFormat, ImportSource, SourceRow } from "./row-source.ts";
import { maxRowBytes, type SourceText } from "./source-text.ts";

type JsonRow = Readonly<Record<string, unknown>>;

const shapeRemedy = "Write an array of objects, or one object in each line.";

export const jsonLinesCopy: CopyFormat = {
  extension: ".jsonl",
  head: "",
  // A line break in JSON is never within a string.
  format: (json) => `${json.replace(/\n\s*/g, " ")}\n`,
};

/** `required` are the fields that the URL names. Errors: MK_IMPORT_INVALID. */
export function jsonSource(source: SourceText, required: readonly string[]): ImportSource {
  const isArray = firstCharacter(source) === "[";
  const isLines = /\.(?:jsonl|ndjson)$/i.test(source.path);

  /** Checks what only the whole file can show. */
  function validateRows(first: JsonRow, line: number, count: number, unseen: ReadonlySet<string>): void {
    const wrapped = Object.keys(first).find((name) => Array.isArray(first[name]) && first[name][0] instanceof Object);
    if (count === 1 && !isArray && !isLines && wrapped !== undefined)
      throw source.invalid(
        line,
        `the file is one object, which may be a row, or may have the rows in ${JSON.stringify(wrapped)}`,
        "Save only the array of rows. If the object is the one row, put it in [ ].",
      );
    const [missing] = unseen;
    if (missing === undefined) return;
    const near = nearestName(missing, Object.keys(first));
    const remedy = near === undefined ? "Name a field of the rows in the URL." : `Did you mean {${near}}?`;
    throw source.invalid(line, `the URL has {${missing}}, but no row has this field`, remedy);
  }

  return {
    description: isArray ? "a JSON array" : "JSON Lines",
    ...jsonLinesCopy,
    *rows(): Generator<SourceRow, void> {
      const unseen = new Set(required);
      let first: readonly [JsonRow, number] | undefined;
      let count = 0;
      for (const { line, json } of objectTexts(source, isArray)) {
        const row = parseRow(source, line, json);
        first ??= [row, line];
        count++;
        for (const name of unseen) if (Object.hasOwn(row, name)) unseen.delete(name);
        yield { line, json, placeholders: required.map((name) => (Object.hasOwn(row, name) ? row[name] : undefined)) };
      }
      if (first !== undefined) validateRows(...first, count, unseen);
      else if (!isArray && !isLines) throw source.invalid(1, "the file is empty", shapeRemedy);
    },
  };
}

/** The first character that is not white space; empty if there is none. */
export function firstCharacter(source: SourceText): string {
  for (const chunk of source.chunks()) if (chunk.trim() !== "") return chunk.trimStart()[0]!;
  return "";
}

function parseRow(source: SourceText, line: number, json: string): JsonRow {
  try {
    return JSON.parse(json) as JsonRow;
  } catch (error) {
    const message = messageOf(error);
    const position = Number(/position (\d+)/.exec(message)?.[1] ?? 0);
    const lineOfError = line + json.slice(0, position).split("\n").length - 1;
    const cause = message.replace(/(?: in JSON)? at position.*/s, "").replace(/\s+/g, " ");
    throw source.invalid(lineOfError, `the row is not valid JSON: ${cause}`, "Correct the row.");
  }
}

/** What may come next between the rows: the states of a finite automaton, with the state that each character leads to. */
const grammar: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "a row": { "{": "a row" },
  "[": { "[": "a row or ]" },
  "a row or ]": { "{": "a comma or ]", "]": "the end of the file" },
  "a comma or ]": { ",": "another row", "]": "the end of the file" },
  "another row": { "{": "a comma or ]" },
  "the end of the file": {},
};

function* objectTexts(source: SourceText, isArray: boolean): Generator<{ line: number; json: string }, void> {
  let expected = isArray ? "[" : "a row";
  let line = 1;
  let lineOfRow = 1;
  let depth = 0;
  let isInString = false;
  let isEscaped = false;
  let begun = "";
  for (const chunk of source.chunks()) {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk[at]!;
      if (character === "\n") {
        if (isInString) throw source.invalid(line, "a string is not closed", "Close it. Write a line break as \\n.");
        line++;
      } else if (isInString) {
        isInString = isEscaped || character !== '"';
        isEscaped = !isEscaped && character === "\\";
      } else if (depth > 0) {
        if (character === '"') isInString = true;
        else if (character === "{") depth++;
        else if (character === "}") depth--;
        if (depth > 0) continue;
        yield { line: lineOfRow, json: begun + chunk.slice(start, at + 1) };
        begun = "";
      } else if (character.trim() !== "") {
        const next = grammar[expected]![character];
        const found = JSON.stringify(chunk.slice(at, at + 20).split("\n", 1)[0]);
        if (next === undefined) throw source.invalid(line, `${found} stands in the place of ${expected}`, shapeRemedy);
        expected = next;
        if (character !== "{") continue;
        depth = 1;
        start = at;
        lineOfRow = line;
      }
    }
    if (depth > 0) begun += chunk.slice(start);
    if (begun.length > maxRowBytes)
      throw source.invalid(lineOfRow, "the row is not closed within 16 MiB", "Complete the row, or shorten it.");
  }
  if (depth > 0) throw source.invalid(lineOfRow, "the row is not closed", "Complete the row.");
  if (isArray && expected !== "the end of the file")
    throw source.invalid(line, "the file ends before its array is closed", "Check that the file is complete.");
}
