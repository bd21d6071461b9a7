/** The form that filters a list of pending work. The filter is in the page's address, so that a link can share it. */
import { type Duration, millisecondsOf } from "../base/duration.ts";
import type { WorkFilter } from "../observe/state/work-filter.ts";
import { linkToView } from "./ask.ts";
import { fieldOf } from "./components.tsx";
import { shown } from "./format.ts";
import { useAnswer } from "./use-answer.ts";

const fields = {
  service: { label: "Kind, owner or key", example: "orgs/acme" },
  method: { label: "Method", example: "" },
  olderThan: { label: "Older than", example: "1 h" },
  code: { label: "Error code", example: "TypeError" },
  name: { label: "Name", example: "" },
} as const;

const fieldsOfViews = {
  calls: ["service", "method", "olderThan"],
  effects: ["service"],
  dead: ["service", "method", "code"],
  timers: ["service", "method", "name"],
} as const;

export interface FilteredView {
  readonly view: keyof typeof fieldsOfViews;
  readonly query: URLSearchParams;
}

/** Undefined for a text that is no duration. */
function ageMsOf(text: string): number | undefined {
  const ms = Math.round(millisecondsOf(text as Duration));
  return Number.isSafeInteger(ms) && ms >= 0 ? ms : undefined;
}

/** Undefined if the address has no filter. */
export function filterInAddress({ view, query }: FilteredView): WorkFilter | undefined {
  const given = fieldsOfViews[view].filter((name) => query.get(name));
  if (given.length === 0) return undefined;
  const { olderThan, ...texts } = Object.fromEntries(given.map((name) => [name, query.get(name)!]));
  return olderThan === undefined ? texts : { ...texts, olderThanMs: ageMsOf(olderThan) };
}

export function FilterForm({ view, query }: FilteredView) {
  const submit = (event: SubmitEvent): void => {
    location.hash = linkToView(
      view,
      Object.fromEntries(fieldsOfViews[view].map((name) => [name, fieldOf(event, name) || undefined])),
    );
  };
  const isAgeWrong = ageMsOf(query.get("olderThan") || "0 s") === undefined;
  const path = query.get("service");
  const { answer } = useAnswer<{ readonly problem?: string }>(path ? { command: "path check", path } : undefined);
  return (
    <form class="find" aria-label="Filter" onSubmit={submit}>
      {fieldsOfViews[view].map((name) => (
        <label key={name}>
          {fields[name].label}{" "}
          <input
            key={query.get(name)}
            type="search"
            name={name}
            placeholder={fields[name].example}
            defaultValue={query.get(name) ?? ""}
            spellcheck={false}
          />
        </label>
      ))}
      <button type="submit">Filter</button>
      <span class="error" role="alert">
        {isAgeWrong && "The age is ignored. Write it with a unit, such as 90 s, 15 min, 1 h or 2 d. "}
        {shown(answer?.problem ?? "")}
      </span>
    </form>
  );
}
