/** One turn in the history of a key, as JSON with a *row* for each thing that happened. Stored data depend on this. */
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { utf8Length } from "./history-values.ts";

/**
 * For each type of row: its code, its fields, and the name of its *content*, which is a value of the program. A code has four bits, so
 * only five are free: 11 to 15. Readers skip a row whose code they do not know.
 */
export const rowLayouts = {
  message: { code: 0, fields: ["name", "call", "from", "user"], content: "args" },
  answer: { code: 1, fields: ["name", "call"], content: "value" },
  effect: { code: 2, fields: ["id", "name"], content: "args" },
  call: { code: 3, fields: ["id", "name", "to"], content: "args" },
  wait: { code: 4, fields: ["id", "name"], content: "args" },
  result: { code: 5, fields: ["id", "name", "ms", "call"], content: "value" },
  change: { code: 6, fields: ["name"], content: "value" },
  timer: { code: 7, fields: ["name"], content: "args" },
  failure: { code: 8, fields: ["name", "try", "id", "call"], content: "error" },
  dead: { code: 9, fields: [], content: "error" },
  operator: { code: 10, fields: ["name"], content: "value" },
} as const;

export type HistoryRowType = keyof typeof rowLayouts;

/** The bits of a row's head, above its code. With `error`, the content is the text of an error. */
export const rowFlag = { error: 16, cut: 32, direct: 64 } as const;

/**
 * The head is followed by the fields, with null for an absent one, and by the content unless that is undefined. The code
 * of a Rejection stands between them.
 */
export type HistoryRow = [head: number, ...values: unknown[]];

/** `version` is that of the app. `isBirth` is 1 if the key did not exist before the turn. */
export type StoredTurn = [version: number, isBirth: number, rows: HistoryRow[]];

const rowTypes = Object.keys(rowLayouts) as HistoryRowType[];
const maxTurnBytes = 8 * 1024;
/** This is enough for the version, the brackets and the flag of the first row. */
const turnHeadBytes = 32;
const scratch = new Writer(1024);

/** False for a row that a later release has written. */
export function isKnownRow([head]: HistoryRow): boolean {
  return head % rowFlag.error < rowTypes.length;
}

export function typeOfRow([head]: HistoryRow): HistoryRowType {
  return rowTypes[head % rowFlag.error]!;
}

/** The result is valid only until the next call. */
export function encodeTurn(turn: StoredTurn): Uint8Array {
  const text = JSON.stringify(turn);
  const fits = text.length * 3 <= maxTurnBytes || utf8Length(text) <= maxTurnBytes;
  scratch.reset();
  scratch.string(fits ? text : JSON.stringify([turn[0], turn[1], shortened(turn[2])]));
  return scratch.view();
}

export function decodeTurn(bytes: Uint8Array): StoredTurn {
  return JSON.parse(new Reader(bytes).string()) as StoredTurn;
}

/** Replaces the long contents of the last rows, and drops the last rows if that is not enough. */
function shortened(rows: HistoryRow[]): HistoryRow[] {
  const bytesOf = (value: unknown): number => utf8Length(JSON.stringify(value)) + 1;
  let excess = bytesOf(rows) + turnHeadBytes - maxTurnBytes;
  for (let at = rows.length - 1; at > 0 && excess > 0; at--) {
    const row = rows[at]!;
    const fields = row.slice(1, 1 + rowLayouts[typeOfRow(row)].fields.length);
    const short: HistoryRow = [row[0] | rowFlag.cut, ...fields, "…"];
    const savedBytes = bytesOf(row) - bytesOf(short);
    if (savedBytes <= 0) continue;
    rows[at] = short;
    excess -= savedBytes;
  }
  while (excess > 0 && rows.length > 1) excess -= bytesOf(rows.pop());
  rows[0]![0] |= rowFlag.cut;
  return rows;
}
