/** A part of the state as text, coloured by kind. Longer containers are opened by state-view.tsx; this shows what it is given. */
import { fieldText } from "../observe/format/field-text.ts";
import type { ContainerView, View } from "../observe/format/view.ts";
import { bytesText, refText, shown, shownWithPaths } from "./format.ts";

export function isContainer(view: View): view is ContainerView {
  return typeof view === "object" && view !== null && ["array", "object", "map", "set", "error"].includes(view.$);
}

/** `Map(3)`, `Account`. */
export function kindText(view: ContainerView): string {
  const name = view.class ?? { array: "list", object: "object", map: "Map", set: "Set", error: "error" }[view.$];
  return view.$ === "object" || view.$ === "error" ? name : `${name}(${view.size.toLocaleString("en")})`;
}

export interface ValueEntry {
  /** The label in front of the value. */
  readonly name: string;
  /** What to add to the path of the container; undefined if no path leads there. */
  readonly step: string | undefined;
  readonly view: View;
}

/** `skip` is the index of the first item in the whole container. */
export function entriesIn({ items = [], entries = [], fields = [] }: ContainerView, skip = 0): ValueEntry[] {
  return [
    ...items.map((view, i) => ({ name: String(skip + i), step: `[${skip + i}]`, view })),
    ...entries.map(([key, view]) => ({ name: simpleText(key), step: stepOf(key), view })),
    ...fields.map(([name, view]) => ({ name, step: fieldText(name), view })),
  ];
}

function stepOf(key: View): string | undefined {
  return typeof key === "string" || typeof key === "number" ? `[${JSON.stringify(key)}]` : undefined;
}

function simpleText(view: View): string {
  if (typeof view === "string") return JSON.stringify(view);
  if (typeof view !== "object" || view === null) return String(view);
  if (isContainer(view)) return kindText(view);
  switch (view.$) {
    case "undefined":
      return "undefined";
    case "string":
      return `${JSON.stringify(view.value)} and ${view.more.toLocaleString("en")} more characters`;
    case "bytes":
      return `${view.type} of ${bytesText(view.length)} ${view.hex}`;
    case "seen":
      return `the same as ${shownWithPaths(view.path)}`;
    case "ref":
      return refText(view.value);
    case "deep":
      return `${view.what}(${view.size.toLocaleString("en")})`;
    case "bigint":
      return `${view.value}n`;
    default:
      return view.value;
  }
}

/** The beginning of what is in a container, on one line. */
export function previewText(view: ContainerView): string {
  const entries = entriesIn(view);
  const names = view.$ === "array" || view.$ === "set";
  const some = entries.slice(0, maxPreviewed).map(({ name, view: part }) => {
    const text = simpleText(part);
    return `${names ? "" : `${name}: `}${text.length > maxPreviewLength ? `${text.slice(0, maxPreviewLength)}…` : text}`;
  });
  return some.join(", ") + (view.size > some.length ? ", …" : "");
}

const maxPreviewed = 5;
const maxPreviewLength = 40;

/** A value on one line, for the cell of a table. The page of its key has all of it. */
export function CellValue({ view }: { readonly view: View }) {
  if (!isContainer(view)) return <Value view={view} />;
  return (
    <code>
      <span class="kind">{shown(kindText(view))}</span> {shown(previewText(view))}
    </code>
  );
}

export function Value({ view }: { readonly view: View }) {
  if (isContainer(view))
    return (
      <ul class="value">
        {entriesIn(view).map(({ name, view: part }) => (
          <li key={name}>
            <span class="name">{shown(name)}</span> {isContainer(part) && <span class="soft">{kindText(part)}</span>}
            <Value view={part} />
          </li>
        ))}
        {view.more !== undefined && <li class="soft">and {view.more.toLocaleString("en")} more</li>}
      </ul>
    );
  const kind = typeof view === "object" ? (view?.$ ?? "null") : typeof view;
  return <code class={`is-${kind}`}>{shown(simpleText(view))}</code>;
}
