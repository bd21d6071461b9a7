/**
 * Prints views of values (view.ts) in the style of Node's own inspect: `Map(2) { "a" => 1 }`. An object shown before
 * is printed as `-> its path`. A container that does not fit on one line shows its size, if it was measured.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { readableBytes } from "./readable-bytes.ts";
import { type ContainerView, type Sized, type View, viewOf, type ViewBounds } from "./view.ts";

const lineWidth = 100;
const identifier = /^#?[A-Za-z_$][\w$]*$/;

/** Prints one line if it fits into `width` columns, otherwise several. */
export function printView(view: View, indent = "", width = lineWidth): string {
  if (typeof view === "string") return JSON.stringify(view);
  if (typeof view !== "object" || view === null) return String(view);
  switch (view.$) {
    case "undefined":
      return "undefined";
    case "string":
      return `${JSON.stringify(view.value)}… ${view.more} more characters`;
    case "bigint":
      return `${view.value}n`;
    case "ref":
      return `ref ${view.value}`;
    case "function":
      return `[Function ${view.value}]`;
    case "number":
    case "date":
    case "regexp":
    case "symbol":
    case "words":
      return visibleLine(view.value);
    case "bytes":
      return `${view.type}(${view.length})${view.hex === "" ? "" : ` <${view.hex}${view.hex.length === 64 ? "…" : ""}>`}`;
    case "seen":
      return `-> ${view.path}${view.cycle ? " (cycle)" : ""}`;
    case "deep": {
      const size = sizeText(view);
      return `[${kindNames[view.what] ?? view.what} (${view.size.toLocaleString("en")})${size === "" ? "" : `: ${size}`}]`;
    }
    default:
      return printContainer(view, indent, width);
  }
}

function printContainer(view: ContainerView, indent: string, width: number): string {
  const [open, close] = view.$ === "array" ? ["[", "]"] : ["{", "}"];
  const label = labelOf(view);
  const inner = `${indent}  `;
  const pieces = [
    ...(view.items ?? []).map((item) => printView(item, inner, width)),
    ...(view.entries ?? []).map(
      ([key, value]) => `${printView(key, inner, width)} => ${printView(value, inner, width)}`,
    ),
    ...(view.fields ?? []).map(([name, value]) => `${fieldName(name)}: ${printView(value, inner, width)}`),
    ...(view.more === undefined ? [] : [`… ${view.more.toLocaleString("en")} more`]),
  ];
  if (pieces.length === 0) return `${label}${open}${close}`;
  const flat = `${label}${open} ${pieces.join(", ")} ${close}`;
  const size = sizeText(view);
  // A container that is not shown whole takes several lines if its size is known: the first one then shows the size.
  if (!flat.includes("\n") && indent.length + flat.length <= width && (view.more === undefined || size === ""))
    return flat;
  return `${label}${open}${size === "" ? "" : `  // ${size}`}\n${pieces.map((piece) => `${inner}${piece}`).join(",\n")}\n${indent}${close}`;
}

const kindNames: Readonly<Record<string, string>> = { map: "Map", set: "Set", array: "Array" };

/** Prints a service for the list of all services: a line for each field. */
export function printService(name: string, view: View): string {
  if (typeof view !== "object" || view === null || view.$ !== "object") return `${name}: ${printView(view)}\n`;
  const head = [name, view.class ?? "object", sizeText(view)].filter((piece) => piece !== "").join("  ");
  const rows = (view.fields ?? []).map(([field, value]) => `  ${fieldName(field)}: ${printView(value, "  ")}\n`);
  if (view.more !== undefined) rows.push(`  … ${view.more} more\n`);
  return `${head}\n${rows.join("")}`;
}

function fieldName(name: string): string {
  return identifier.test(name) ? name : JSON.stringify(name);
}

/** `1,204 objects, 96.1 KiB`; empty for one object, and where nothing was measured. */
function sizeText({ objects, bytes }: Sized): string {
  if (objects === undefined || bytes === undefined || objects < 2) return "";
  return `${objects.toLocaleString("en")} objects, ${readableBytes(bytes)}`;
}

function labelOf(view: ContainerView): string {
  switch (view.$) {
    case "map":
      return `Map(${view.size.toLocaleString("en")}) `;
    case "set":
      return `Set(${view.size.toLocaleString("en")}) `;
    case "array":
      return view.size > 6 ? `(${view.size.toLocaleString("en")}) ` : "";
    default:
      if (view.class === undefined) return "";
      return view.class === "null prototype" ? "[null prototype] " : `${visibleLine(view.class)} `;
  }
}

/** The bounds for a value that is shown within a line. */
export const brief: ViewBounds = { depth: 2, items: 4, stringUnits: 60, total: 40 };

/** A value on one line, shortened. */
export function formatValue(value: unknown): string {
  return printView(viewOf(value, brief), "", Number.POSITIVE_INFINITY);
}

export function formatValueList(values: readonly unknown[]): string {
  const max = 4;
  if (values.length <= max) return values.map(formatValue).join(", ");
  const first = values.slice(0, max - 1);
  return `${first.map(formatValue).join(", ")}, … ${values.length - first.length} more`;
}
