/**
 * Notices where a statement runs, but probably does not mean what its author thinks: it compares decimals as texts, or takes
 * a Map for a list. It goes by the names of columns, so it may say too much.
 */
import { quoteName } from "./duckdb.ts";
import { flattenTree, type SqlNode } from "./statement-needs.ts";
import type { Column } from "./table.ts";

const maxDecimalPlaces = 18;

/** `tree` is undefined for a statement that has none, such as a PIVOT. Each column that it names then gets its note. */
export function columnNotes(statement: string, tree: SqlNode | undefined, columns: readonly Column[]): string[] {
  const isNamed = (name: string): boolean => statement.toLowerCase().includes(name);
  const isCompared = tree === undefined ? isNamed : comparedIn(tree);
  const isIndexed = tree === undefined ? isNamed : indexedIn(tree);
  const notes = new Set<string>();
  for (const { name, type, decimalPlaces, hasMap } of columns) {
    const written = /^[a-z_]\w*$/i.test(name) ? name : quoteName(name);
    if (decimalPlaces !== undefined && isCompared(name.toLowerCase())) {
      const number = decimalPlaces > maxDecimalPlaces ? "DOUBLE" : `DECIMAL(38,${decimalPlaces})`;
      const cast = `${written}::${type.replace(/^\w+/, number)}`;
      notes.add(`${written} has numbers that are stored as text, so '9' is greater than '10'; write ${cast}`);
    }
    if (hasMap && isIndexed(name.toLowerCase()))
      notes.add(
        `${written} has a Map, which is JSON and not a list: its indexes count from 0, and ::JSON[] makes a list of its pairs`,
      );
  }
  return [...notes];
}

function nameOf(node: SqlNode | undefined): string | undefined {
  return node?.column_names?.at(-1)?.toLowerCase();
}

function operandsOf(node: SqlNode): readonly SqlNode[] {
  return node.child ? [node.child] : (node.children ?? node.arguments?.map(({ expression }) => expression) ?? []);
}

function operationOf(node: SqlNode): string {
  return node.function_name ?? String(node.type);
}

/** The expression whose values this one passes on, such as the `prices` of `prices[1]`. */
function sourceOf(node: SqlNode): SqlNode {
  const [first] = operandsOf(node);
  return first && /^(?:ARRAY_EXTRACT|OPERATOR_COALESCE|unnest)$/.test(operationOf(node)) ? sourceOf(first) : node;
}

/** A column may be compared unless it is only cast, counted, tested for NULL, or shown. */
function comparedIn(tree: SqlNode): (name: string) => boolean {
  const { nodes } = flattenTree(tree);
  const { select_list: shown = [], modifiers = [] } = tree.node ?? {};
  const neutral = nodes.filter((node) => /^(?:OPERATOR_(?:CAST|IS_(?:NOT_)?NULL)|count)$/.test(operationOf(node)));
  const harmless = new Set([...shown, ...neutral.flatMap(operandsOf)].map(sourceOf));
  const hasStar = shown.some((item) => item.class === "STAR");
  let reachesAll = nodes.some((node) => node.show_type === "SUMMARY");
  for (const { expression } of modifiers.flatMap(({ orders = [] }) => orders)) {
    const items = itemsMeantBy(expression, shown);
    for (const item of items) harmless.delete(sourceOf(item));
    if (items.length > 0) harmless.add(expression);
    reachesAll ||= hasStar && (expression.class === "CONSTANT" || expression.class === "STAR");
  }
  const used = nodes.filter((node) => !harmless.has(node));
  reachesAll ||= used.some((node) => node.columns === true);
  const names = new Set(used.map(nameOf));
  return (name) => reachesAll || names.has(name);
}

/** The items of the result that an expression of ORDER BY names with ALL, a position or an alias. */
function itemsMeantBy(order: SqlNode, shown: readonly SqlNode[]): readonly SqlNode[] {
  if (order.class === "STAR") return shown;
  const position = Number(order.literal?.text ?? order.value?.value);
  const name = order.column_names?.length === 1 ? nameOf(order) : null;
  return shown.filter(({ alias }, index) => index + 1 === position || alias?.toLowerCase() === name);
}

/** Functions of lists count too: `len` returns the length of a JSON text. */
function indexedIn(tree: SqlNode): (name: string) => boolean {
  const { nodes } = flattenTree(tree);
  const names = new Set<string | undefined>();
  for (const node of nodes) {
    if (!/^(?:array_\w+|list_\w+|len|length|unnest|flatten)$/i.test(operationOf(node))) continue;
    const [list, index] = operandsOf(node);
    const isTextKey = index?.literal?.kind === "STRING" || typeof index?.value?.value === "string";
    if (list !== undefined && !isTextKey) names.add(nameOf(sourceOf(list)));
  }
  for (const node of nodes) if (node.alias && names.has(node.alias.toLowerCase())) names.add(nameOf(sourceOf(node)));
  return (name) => names.has(name);
}
