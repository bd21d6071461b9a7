/**
 * What the statements of a log in PostgreSQL do to its tables. Understands just these, by their text: so conditions that are wrong or missing
 * there are wrong or missing here. Throws for any other.
 */
import { isCareful } from "#maceken/database/tables.js";

type Value = number | string | boolean;
export type Row = Readonly<Record<string, unknown>>;

export interface Piece {
  readonly seq: number;
  readonly part: number;
  readonly position: number;
  readonly bytes: Uint8Array;
}

/** The tables of one server. Rows and pieces are never changed, only replaced. */
export class Tables {
  readonly nodes = new Map<string, Readonly<Record<string, Value>>>();
  readonly files = new Map<string, ReadonlyMap<string, string>>();
  readonly pieces = new Map<string, ReadonlyMap<string, readonly Piece[]>>();

  copy(): Tables {
    const copy = new Tables();
    for (const [node, row] of this.nodes) copy.nodes.set(node, row);
    for (const [node, files] of this.files) copy.files.set(node, files);
    for (const [node, pieces] of this.pieces) copy.pieces.set(node, pieces);
    return copy;
  }
}

export interface Done {
  readonly rows: readonly Row[];
  readonly rowCount: number;
  /** Undefined if it changes nothing. */
  readonly change?: (tables: Tables) => void;
}

const shortColumns = new Set(["format", "lease_ms"]);
const unique = { code: "23505" };

export function execute(text: string, values: readonly unknown[], tables: Tables, areSafe: boolean): Done {
  const statement = text.replaceAll(isCareful(true), "careful").replace(/\s+/g, " ");
  const node = values[0] as string;
  const found = tables.nodes.get(node);
  const row = found === undefined ? undefined : { ...found, careful: areSafe };
  const seen = /^SELECT (.+) FROM maceken_nodes WHERE (.+)$/.exec(statement);
  if (seen !== null) {
    const isThere = row !== undefined && holds(seen[2]!, row, values);
    return isThere ? { rows: [listed(seen[1]!, row, values)], rowCount: 1 } : nothing;
  }
  const [, update = "", then] = /^WITH own AS \((.+?) RETURNING 1\)(.+)$/.exec(statement) ?? [undefined, statement];
  const [, set, where, returning = ""] =
    /^UPDATE maceken_nodes SET (.+?) WHERE (.+?)(?: RETURNING (.+))?$/.exec(update) ?? [];
  if (set !== undefined) {
    if (row === undefined || !holds(where!, row, values)) return nothing;
    const { careful: _, ...changed } = row as Record<string, Value>;
    for (const each of set.split(", ")) {
      const [, column, value] = /^(\w+) = (.+)$/.exec(each)!;
      const next = valueOf(value!, row, values);
      changed[column!] = typeof changed[column!] === "number" ? Number(next) : next;
    }
    const change = (to: Tables): void => void to.nodes.set(node, changed);
    if (then !== undefined) return append(then, values, tables, change);
    return { rows: [listed(returning, { ...changed, careful: areSafe }, values)], rowCount: 1, change };
  }
  return other(statement, values, tables);
}

const nothing: Done = { rows: [], rowCount: 0 };

/** The files of a commit. */
function append(text: string, values: readonly unknown[], tables: Tables, change: (tables: Tables) => void): Done {
  const [node, , seq] = values as [string, string, number];
  const parameter = (at: string | undefined): unknown => values[Number(at) - 1];
  const removed = /removed AS \(DELETE FROM maceken_files USING own WHERE node = \$1 AND name = ANY\(\$(\d+)/.exec(
    text,
  );
  const named = /INSERT INTO maceken_files .+?unnest\(\$(\d+)::text\[\], \$(\d+)::text\[\]\)/.exec(text);
  const written = [...text.matchAll(/\((\d+), \$(\d+)::text, \$(\d+)::bigint, \$(\d+)::bytea\)/g)];
  const files = new Map(tables.files.get(node));
  for (const name of removed === null ? [] : (parameter(removed[1]) as string[])) files.delete(name);
  if (named !== null)
    (parameter(named[1]) as string[]).forEach((name, at) => files.set(name, (parameter(named[2]) as string[])[at]!));
  const pieces = new Map(tables.pieces.get(node));
  for (const [, part, file, position, bytes] of written) {
    const id = parameter(file) as string;
    const before = pieces.get(id) ?? [];
    const last = before.at(-1);
    if (last !== undefined && (last.seq > seq || (last.seq === seq && last.part >= Number(part)))) throw unique;
    const piece = { seq, part: Number(part), position: Number(parameter(position)), bytes: parameter(bytes) as Buffer };
    pieces.set(id, [...before, piece]);
  }
  return {
    rows: [],
    rowCount: text.startsWith(" INSERT") ? written.length : 1,
    change(to) {
      change(to);
      to.files.set(node, files);
      // The content of removed files may have gone meanwhile.
      const left = new Map(to.pieces.get(node));
      for (const [, , file] of written) left.set(parameter(file) as string, pieces.get(parameter(file) as string)!);
      to.pieces.set(node, left);
    },
  };
}

function other(text: string, values: readonly unknown[], tables: Tables): Done {
  const [node, second] = values as [string, string];
  const files = tables.files.get(node) ?? new Map<string, string>();
  const pieces = tables.pieces.get(node) ?? new Map<string, readonly Piece[]>();
  if (text.startsWith("INSERT INTO maceken_nodes (node, format) VALUES ($1, $2) ON CONFLICT DO NOTHING")) {
    if (tables.nodes.has(node)) return nothing;
    const row = { node, format: second, id: node, epoch: 0, seq: 0, beat: -1, lease_ms: 0, owner: "", lost: 0 };
    return { rows: [], rowCount: 1, change: (to) => void to.nodes.set(node, row) };
  }
  if (text.startsWith("SELECT name, file, NULL::bigint AS seq")) {
    const [, seq, part, most, mostBytes] = values as number[];
    const isNew = (piece: Piece): boolean => piece.seq > seq! || (piece.seq === seq && piece.part > part!);
    let bytes = 0;
    const next = [...files.values()]
      .flatMap((file) => (pieces.get(file) ?? []).filter(isNew).map((piece) => ({ ...piece, file, name: null })))
      .sort((a, b) => a.seq - b.seq || a.part - b.part)
      .slice(0, most)
      .filter((piece) => (bytes += piece.bytes.length) - piece.bytes.length < mostBytes!);
    const rows = [...[...files].map(([name, file]) => ({ name, file })), ...next];
    return { rows, rowCount: rows.length };
  }
  if (text.startsWith("SELECT DISTINCT file FROM maceken_pieces piece WHERE node = $1 AND NOT EXISTS")) {
    const living = new Set(files.values());
    const rows = [...pieces.keys()].filter((file) => !living.has(file)).map((file) => ({ file }));
    return { rows, rowCount: rows.length };
  }
  if (text.startsWith("DELETE FROM maceken_pieces WHERE ctid = ANY")) {
    const some = new Set((values[1] as string[]).flatMap((file) => pieces.get(file) ?? []).slice(0, 16));
    const change = (to: Tables): void => {
      const left = [...(to.pieces.get(node) ?? [])].map(([file, of]) => [file, of.filter((each) => !some.has(each))]);
      to.pieces.set(node, new Map((left as [string, readonly Piece[]][]).filter(([, of]) => of.length > 0)));
    };
    return some.size === 0 ? nothing : { rows: [], rowCount: some.size, change };
  }
  throw new Error(`the simulated database does not know this statement: ${text}`);
}

function holds(conditions: string, row: Row, values: readonly unknown[]): boolean {
  return conditions.split(" AND ").every((condition) => {
    const [left = "", sign, right = ""] = condition.split(/ ([=<]) /);
    if (sign === undefined) return valueOf(left, row, values) === true;
    const [a, b] = [valueOf(left, row, values), valueOf(right, row, values)];
    return sign === "=" ? String(a) === String(b) : Number(a) < Number(b);
  });
}

function listed(columns: string, row: Row, values: readonly unknown[]): Row {
  return Object.fromEntries(
    columns.split(", ").map((column) => {
      const [value = "", name = value] = column.split(" AS ");
      const found = value === "" ? "" : valueOf(value, row, values);
      // `pg` reads numbers of 64 bits as texts.
      return [name, typeof found === "number" && !shortColumns.has(name) ? String(found) : found];
    }),
  );
}

/** Of a column, a parameter, a number, or a sum or difference of two. */
function valueOf(text: string, row: Row, values: readonly unknown[]): Value {
  const [left = "", sign, right = ""] = text.split(/ ([+-]) /);
  if (sign !== undefined) {
    const [a, b] = [Number(valueOf(left, row, values)), Number(valueOf(right, row, values))];
    return sign === "+" ? a + b : a - b;
  }
  const parameter = /^\$(\d+)/.exec(text);
  if (parameter !== null) return values[Number(parameter[1]) - 1] as Value;
  if (/^-?\d+$/.test(text)) return Number(text);
  if (!(text in row)) throw new Error(`the simulated database does not know ${text}`);
  return row[text] as Value;
}
