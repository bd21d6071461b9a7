/**
 * Finds the tables and columns that a statement may read, so that the scan can leave out the others (projection pushdown). It may name
 * too many, which only costs time. A statement with a construct that is not known here gets all columns.
 */
import type { MemoryDatabase } from "./duckdb.ts";

/** With these words, a statement can reach a table that it does not name. */
const readsCatalog = /\b(?:show|pragma|information_schema|(?:duckdb|pg|pragma|sqlite)_\w+|query(?:_table)?\s*\()/i;

/** The tables that the statement may read. A name in a string or a comment counts too. */
export function tablesIn(statement: string, names: readonly string[]): readonly string[] {
  if (readsCatalog.test(statement)) return names;
  return names.filter((name) => new RegExp(`(?<!\\w)${name.replaceAll(".", "\\.")}(?!\\w)`, "i").test(statement));
}

/** An object in DuckDB's syntax tree, with the properties that matter here. Empty ones are absent. */
export interface SqlNode {
  /** Only expressions have it. */
  readonly class?: string;
  readonly type?: unknown;
  readonly alias?: string;
  readonly node?: SqlNode;
  readonly select_list?: readonly SqlNode[];
  readonly show_type?: string;
  /** Whether a star is a `COLUMNS(…)`. */
  readonly columns?: boolean;
  readonly function_name?: string;
  readonly child?: SqlNode;
  /** Since DuckDB 2, a function has `arguments` instead of `children`, and a constant a `literal` instead of a `value`. */
  readonly children?: readonly SqlNode[];
  readonly arguments?: readonly { readonly expression: SqlNode }[];
  readonly value?: { readonly value?: unknown };
  readonly literal?: { readonly kind: string; readonly text?: string };
  readonly from_table?: SqlNode;
  readonly table_name?: string;
  readonly column_name_alias?: readonly string[];
  readonly ref_type?: string;
  readonly left?: SqlNode;
  readonly right?: SqlNode;
  readonly function?: { readonly function_name?: string };
  /** The `t` of `t.to_json()`. */
  readonly schema?: string;
  readonly column_names?: readonly string[];
  readonly modifiers?: readonly { readonly orders?: readonly { readonly expression: SqlNode }[] }[];
}

/** These reach a column only by its name, unlike `*`, `COLUMNS(…)` and `#1`. */
const knownExpression =
  /^(?:BETWEEN|CASE|CAST|COLLATE|COLUMN_REF|COMPARISON|CONJUNCTION|CONSTANT|FUNCTION|LAMBDA|OPERATOR|SUBQUERY|TYPE|WINDOW)$/;
const knownQuery = /^(?:SELECT|SET_OPERATION|CTE|RECURSIVE_CTE)_NODE$/;
const knownJoin = /^(?:REGULAR|CROSS|ASOF|POSITIONAL)$/;
/** Other table functions may take the name of a table. */
const knownTableFunction = /^(?:unnest|range|generate_series|json_each|json_tree)$/i;
/** The first two tell a table from a view, which depends on all columns (sql.ts). The last one binds a statement in a string. */
const revealingNames: readonly string[] = ["rowid", "stored", "json_serialize_plan"];

/** Only a single SELECT has a syntax tree. */
export async function treeOf({ connection }: MemoryDatabase, statement: string): Promise<SqlNode | undefined> {
  const parse = "SELECT json_serialize_sql($1::VARCHAR, skip_null := true, skip_empty := true)";
  let statements: readonly SqlNode[] | undefined;
  try {
    const answer = await connection.runAndReadAll(parse, [statement]);
    ({ statements } = JSON.parse(answer.value(0, 0) as string) as { statements?: SqlNode[] });
  } catch {
    return undefined; // A tree with the number 1e999, for example, is not valid JSON.
  }
  return statements?.length === 1 ? statements[0] : undefined;
}

/** Texts in lower case, among which are the names of all columns that the statement reads. Undefined if it may read any column. */
export function columnsIn(statement: string, tree: SqlNode | undefined): Set<string> | undefined {
  if (tree === undefined || readsCatalog.test(statement)) return undefined;
  const { nodes, texts } = flattenTree(tree);
  const orderings = new Set(nodes.flatMap(orderByAllOf));
  if (!nodes.every((node) => orderings.has(node) || isKnown(node)) || mayReadWholeRow(nodes)) return undefined;
  return revealingNames.some((name) => texts.has(name)) ? undefined : texts;
}

export function flattenTree(tree: SqlNode): { readonly nodes: readonly SqlNode[]; readonly texts: Set<string> } {
  const nodes = [tree];
  const texts = new Set<string>();
  // The loop also visits the nodes that it adds.
  for (const node of nodes)
    for (const value of Object.values(node) as unknown[]) {
      if (typeof value === "string") texts.add(value.toLowerCase());
      else if (typeof value === "object" && value !== null) nodes.push(value);
    }
  return { nodes, texts };
}

const propertyOfBareStar = /^(?:class|type|columns|query_location\w*)$/;

/** The `ORDER BY ALL` of a query is parsed as a star, but means only the columns of the result. */
function orderByAllOf({ modifiers = [] }: SqlNode): SqlNode[] {
  return modifiers
    .flatMap(({ orders }) => (orders?.length === 1 ? [orders[0]!.expression] : []))
    .filter((node) => node.class === "STAR" && Object.keys(node).every((key) => propertyOfBareStar.test(key)));
}

function isKnown(node: SqlNode): boolean {
  if (node.class !== undefined) return knownExpression.test(node.class);
  if (node.type === "SELECT_NODE") return isKnownSource(node.from_table);
  return typeof node.type !== "string" || !node.type.endsWith("_NODE") || knownQuery.test(node.type);
}

function isKnownSource(source: SqlNode | undefined): boolean {
  switch (source?.type) {
    case "EMPTY":
    case "EXPRESSION_LIST":
    case "SUBQUERY":
      return true;
    case "BASE_TABLE":
      // `tickets t(a, b)` names columns by their positions.
      return source.table_name !== undefined && source.column_name_alias === undefined;
    case "JOIN":
      if (source.alias !== undefined || !knownJoin.test(source.ref_type ?? "")) return false;
      return isKnownSource(source.left) && isKnownSource(source.right);
    case "TABLE_FUNCTION":
      return knownTableFunction.test(source.function?.function_name ?? "");
    default:
      return false;
  }
}

/** The name of a table, used as a value, stands for a whole row. */
function mayReadWholeRow(nodes: readonly SqlNode[]): boolean {
  const tables = nodes.filter(({ type }) => type === "BASE_TABLE");
  const names = new Set(tables.map((table) => (table.alias ?? table.table_name)?.toLowerCase()));
  return nodes.some((node) => {
    const name = node.column_names?.at(-1) ?? node.schema;
    return name === undefined ? node.class === "COLUMN_REF" : names.has(name.toLowerCase());
  });
}
