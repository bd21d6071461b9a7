/**
 * Gives the reports that commands print as JSON the paths of keys in place of their stored names, as format-names.ts does for
 * text. The program's own values stay as they are, except that a ref shows the path of its key.
 */
import { formatName } from "../../base/service-key.ts";
import { formatErrorText, formatNames, formatPaths } from "./format-names.ts";
import type { View } from "./view.ts";

const wordsOf = (words: string): ReadonlySet<string> => new Set(words.split(" "));

/** These fields have the program's data, an opaque cursor, or a path of the file system. */
const untouchedFields = wordsOf("row group order params name word stack cursor next directory file");
const viewFields = wordsOf("view before after key");
/** These have a stored name, which `@` and a token follow in an ID. */
const nameFields = wordsOf("service owner example erasing id idInKey callId cancelled ended");
/** In the input of a dead letter: the node's own objects, and their texts. */
const ownFields = wordsOf(
  "effect dropped mismatch sender promise source service what sleeper name asked to recordedIn",
);

/** `field` is the name under which the report has the value. */
export function withKeyPaths(value: unknown, field = ""): unknown {
  if (untouchedFields.has(field)) return value;
  if (viewFields.has(field) || (typeof value !== "string" && (field === "args" || field === "input")))
    return formatView(value as View, field === "input");
  if (field === "error" || field === "problem") return typeof value === "string" ? formatErrorText(value) : value;
  if (typeof value === "string")
    return nameFields.has(field) ? value.replace(/[^@/]+/g, formatName) : formatPaths(value);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => withKeyPaths(item, field));
  const entries = Object.entries(value);
  return Object.fromEntries(entries.map(([name, each]) => [name, withKeyPaths(each, field === "locals" ? "" : name)]));
}

/** `isOwn`: the view is that of an object of the node, and not of the program. */
export function formatView(view: View, isOwn: boolean): View {
  if (typeof view !== "object" || view === null) return isOwn && typeof view === "string" ? formatNames(view) : view;
  if (view.$ === "ref") return { ...view, value: view.value.replace(/[^/]+/g, formatName) };
  if (view.$ === "seen") return { ...view, path: formatPaths(view.path) };
  if (!("size" in view) || view.$ === "deep") return view;
  const { items, entries, fields } = view;
  return {
    ...view,
    ...(items && { items: items.map((item) => formatView(item, false)) }),
    ...(entries && { entries: entries.map(([key, each]) => [formatView(key, false), formatView(each, false)]) }),
    ...(fields && { fields: fields.map(([name, each]) => [name, formatView(each, isOwn && ownFields.has(name))]) }),
  };
}
