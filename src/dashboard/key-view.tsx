/** One key: its fields, the work that waits for it, the keys below it, and its history or last turns. It wakes no key. */
import type { OfParts, Overview } from "../node/operators/dashboard-data.ts";
import type { KeySummary, KeyTable } from "../observe/key-table.ts";
import type { FirstOf, PendingReport } from "../observe/state/pending.ts";
import { linkToView } from "./ask.ts";
import { Status, Table } from "./components.tsx";
import { KeyLink, KeyRows, kindsBelow, label, linkToData, WithTables } from "./data-view.tsx";
import { counted, shown, shownWithKeys, timeText } from "./format.ts";
import { KeyTimeline } from "./history-view.tsx";
import { StateTree } from "./state-view.tsx";
import { TurnList } from "./turns-view.tsx";
import { useAnswer } from "./use-answer.ts";

/** The number of keys of each kind that the page of their owner shows. */
const maxKeysBelow = 10;

const states: Readonly<Record<KeySummary["state"], string>> = {
  awake: "in memory",
  asleep: "asleep on disk",
  erasing: "being erased",
  absent: "does not exist",
};

export function OneKeyView({ overview, service }: { readonly overview: Overview; readonly service: string }) {
  const asked = useAnswer<KeySummary>({ command: "key", service: service.trim() });
  const { answer } = asked;
  return (
    <WithTables overview={overview} current={answer?.kind}>
      <h2>{answer === undefined ? "Key" : shown(answer.path)}</h2>
      <Status asked={asked} />
      {answer !== undefined && <KeySections overview={overview} summary={answer} />}
    </WithTables>
  );
}

function KeySections({ overview, summary }: { readonly overview: Overview; readonly summary: KeySummary }) {
  const { service, kind, params, owner, state, work, part, hasHistory } = summary;
  return (
    <>
      <p class="links">
        <span class={work === undefined ? "state away" : "state"}>{states[state]}</span>
        {part !== undefined && <span class="state">part {part}</span>}
        {owner !== undefined && (
          <span>
            Owner: <KeyLink service={owner} text={label(params[0]!)} />
          </span>
        )}
        <a href={linkToData({ kind, owner: owner === undefined ? undefined : params[0] })}>
          {owner === undefined ? "All" : "Its"} {kind}
        </a>
      </p>
      {hasHistory && (
        <>
          <h3>History</h3>
          <KeyTimeline service={service} dashboards={overview.dashboards} />
        </>
      )}
      {work !== undefined && (
        <>
          <h3>Fields</h3>
          <StateTree path={service} service={service} turn={undefined} part={part} />
          <h3>Waiting work</h3>
          <Work {...summary} work={work} />
        </>
      )}
      {state !== "erasing" &&
        kindsBelow(overview, kind).map(({ name }) => (
          <KeysBelow key={name} overview={overview} kind={name} owner={params[0]!} />
        ))}
      {work !== undefined && !hasHistory && (
        <>
          <h3>Last turns</h3>
          <TurnList question={{ command: "key turns", service }} state={{ path: service, service, part }} />
        </>
      )}
    </>
  );
}

function Work({ work, service, path, part }: KeySummary & { readonly work: PendingReport }) {
  const { timers, suspended, waiting, toItself, deferred, effects, deadLetters } = work;
  const due = timers.first.map(({ what, dueAt }) => `${what}, due ${timeText(dueAt)}`);
  const sorts: readonly (readonly [title: string, view: string, entries: FirstOf | undefined])[] = [
    ["Timer", "timers", { count: timers.count, first: due }],
    ["Suspended call", "calls", suspended],
    ["Awaited reply", "calls", waiting],
    ["Message", "backlog", toItself],
    ["Deferred message", "calls", deferred],
    ["Effect", "effects", effects],
    ["Dead letters", "dead", deadLetters === 0 ? undefined : { count: 1, first: [counted(deadLetters, "letter")] }],
  ];
  const rows = sorts.flatMap(([title, view, { count, first } = { count: 0, first: [] }]) =>
    [...first, ...(count > first.length ? [`and ${count - first.length} more`] : [])].map((text, i) => (
      <tr key={`${title} ${i}`}>
        <th scope="row">
          <a href={linkToView(view, view === "backlog" ? {} : { service: path }, part)}>{title}</a>
        </th>
        <td>
          {text.split("\n").map((line, j) => (
            <div key={j}>
              <code>{shownWithKeys(line, service)}</code>
            </div>
          ))}
        </td>
      </tr>
    )),
  );
  return (
    <Table name="Waiting work" heads={["Work", "What"]} none="Nothing waits.">
      {rows}
    </Table>
  );
}

function KeysBelow({ overview, kind, owner }: { readonly overview: Overview } & Record<"kind" | "owner", string>) {
  const asked = useAnswer<OfParts<KeyTable>>({ command: "key table", kind, owner });
  const { answer } = asked;
  const hasMore = answer !== undefined && (answer.more || answer.rows.length > maxKeysBelow);
  return (
    <section>
      <h3>Its {kind}</h3>
      {hasMore && (
        <a class="beside" href={linkToData({ kind, owner })}>
          Show all its {kind}
        </a>
      )}
      <Status asked={asked} />
      {answer !== undefined && (
        <KeyRows overview={overview} table={{ ...answer, rows: answer.rows.slice(0, maxKeysBelow) }} />
      )}
    </section>
  );
}
