/** The views of pending work: suspended calls with their lines, effects, dead letters and timers, each with the operator's actions. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { DeadLetterReport } from "../node/operators/dead-letters.ts";
import type { DeferredReport } from "../observe/state/deferred.ts";
import type { EffectReport, EffectReports } from "../observe/state/effects.ts";
import { formatErrorText } from "../observe/format/format-names.ts";
import { letterText, timersOfCallsText, waitText } from "../observe/format/phrase.ts";
import type { SuspendedCallReport } from "../observe/state/suspended.ts";
import type { TimerReport, TimerReports } from "../observe/state/timers.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { askNode, viewed } from "./ask.ts";
import { ActionButton, Pager, Status, Table } from "./components.tsx";
import { useAnswer } from "./use-answer.ts";
import { counted, keyPath, serviceIn, shown, shownWithKeys, spanText, timeText } from "./format.ts";
import { Value } from "./value.tsx";
import { formatPause, resumeCommand } from "../observe/format/pauses.ts";
import { type FilteredView, FilterForm, filterInAddress } from "./filter-form.tsx";
import { RedoButton } from "./redo-button.tsx";
import { KeyLink } from "./data-view.tsx";

const maxLetterLength = 200;

/** The ID as the command line takes it, such as `3/17`. */
function idInPart(id: number | string): string {
  return shown((viewed.part === undefined ? "" : `${viewed.part}/`) + String(id).replace(/^[^@]+(?=@)/, keyPath));
}

/** The title of some work. If that belongs to a key of a kind, it links to the key's page, which has its timeline. */
function WorkTitle({ text, service = serviceIn(text) }: { readonly text: string; readonly service?: string | null }) {
  const isKey = service && !service.includes("/") && keyPath(service).includes("/");
  const title = shownWithKeys(text, service);
  return isKey ? <KeyLink service={service} text={title} /> : <code>{title}</code>;
}

/** For each effect in the list, and each that is paused: a button that pauses or resumes all of its name. */
function PauseButtons({ effects, paused = [], again }: EffectReports & { again(): Promise<void> }) {
  const names = [...new Set([...paused, ...effects.map(({ effect }) => effect)])].sort();
  return (
    <ul class="kinds">
      {names.map((name) => {
        const isPaused = paused.includes(name);
        return (
          <li key={name}>
            <code>{shown(name)}</code> {isPaused && <b>is paused</b>}{" "}
            <ActionButton
              done={again}
              label={isPaused ? "Resume effects" : "Pause effects"}
              about={`named ${shown(name)}`}
              command={{ command: isPaused ? "effects resume" : "effects pause", names: [name] }}
              result={`${shown(name)} ${isPaused ? "goes on" : "is paused"}`}
            />
          </li>
        );
      })}
    </ul>
  );
}

const dropTexts = {
  effects: {
    noun: "Effect",
    warning:
      "The call that waits for it gets an error, and is held unless it catches that. It may have happened all the same.",
  },
  dead: {
    noun: "Letter",
    warning: "It is deleted, and will never run. If a caller waits for it, that caller gets an error.",
  },
} as const;

interface RetryOrDropProps {
  readonly canRetry?: boolean | undefined;
  readonly list: keyof typeof dropTexts;
  readonly id: number;
  readonly what: string;
  again(): Promise<void>;
}

function RetryOrDrop({ list, id, what, canRetry = true, again }: RetryOrDropProps) {
  const { noun, warning } = dropTexts[list];
  const common = { about: `${noun.toLowerCase()} ${idInPart(id)}, ${what}`, done: again };
  const retry = { command: `${list} retry`, ids: [id] } as const;
  const drop = { command: `${list} drop`, ids: [id] } as const;
  return (
    <>
      {canRetry && <ActionButton {...common} label="Retry" command={retry} result={`${noun} ${id} runs again`} />}
      <ActionButton {...common} label="Drop" command={drop} result={`${noun} ${id} is dropped`} warning={warning} />
    </>
  );
}

type Cursor = { after: number } | { afterKey: string };

/** The field of the answer that has the rows. */
const listFields = {
  "dead ls": "letters",
  "frames ls": "calls",
  "deferred ls": "deferred",
  "timers ls": "timers",
  "effects ls": "effects",
} as const;

type ListPage<Row> = Partial<Record<(typeof listFields)[keyof typeof listFields], readonly Row[]>> & {
  readonly more: boolean;
  readonly sleepers?: { readonly afterKey: string } | undefined;
  /** The dead letters that were retried, and have not ended yet. */
  readonly running?: readonly number[];
};

interface ListProps<Row, Extra> extends FilteredView {
  readonly title: string;
  /** The text for an empty list. */
  readonly none: string;
  readonly command: keyof typeof listFields;
  /** As for `Table`. A first column with the head "ID" is filled here. */
  readonly heads: readonly string[];
  /** The announcement for a new row. */
  news?(row: Row): string;
  children(row: Row, again: () => Promise<void>): readonly ComponentChildren[];
  /** The content above the list, which is also shown if the list is empty. */
  before?(answer: Extra, again: () => Promise<void>): ComponentChildren;
}

/** A paged list in the order of IDs, in which the entries of sleeping keys come last. */
function List<Row extends { readonly id: number }, Extra = unknown>(props: ListProps<Row, Extra>) {
  const { title, none, command, heads, news, children, before } = props;
  const filter = filterInAddress(props);
  const [cursors, setCursors] = useState<readonly Cursor[]>([]);
  const [isQuick, setQuick] = useState(false);
  const question = { command, filter, owner: command === "effects ls" ? filter?.service : undefined };
  const asked = useAnswer<ListPage<Row> & Extra>(
    { ...question, ...cursors.at(-1) },
    {
      everyMs: isQuick ? 500 : 5_000,
      // Many sleeping keys may have no entry, so it reads on until the page has a row.
      async complete(first, isWanted) {
        let page = first;
        while (page.sleepers !== undefined && page[listFields[command]]!.length === 0 && isWanted())
          page = {
            ...first,
            sleepers: undefined,
            ...(await askNode<object>({ ...question, afterKey: page.sleepers.afterKey })),
          };
        return page;
      },
    },
  );
  const { answer, again } = asked;
  const { running = [], sleepers, more = false } = answer ?? {};
  const rows = answer?.[listFields[command]] ?? [];
  const next = sleepers ? { afterKey: sleepers.afterKey } : more && rows.length > 0 && { after: rows.at(-1)!.id };
  const inPart = viewed.part === undefined ? "" : ` in part ${viewed.part}`;
  const isFirstList = command !== "deferred ls";
  useKeptFocus();
  /** The highest ID that was seen. Infinity while there are several pages, because new rows cannot be recognised then. */
  const seen = useRef<number>(undefined);
  useEffect(() => {
    setQuick(running.length > 0);
    if (answer === undefined) seen.current = undefined;
    if (answer === undefined || cursors.length > 0) return;
    const fresh = seen.current === undefined ? [] : rows.filter(({ id }) => id > seen.current!);
    seen.current = next ? Infinity : Math.max(0, ...rows.map(({ id }) => Number(id) || 0));
    if (news !== undefined && fresh.length > 0)
      announce(fresh.length === 1 ? news(fresh[0]!) : `${fresh.length} more ${title.toLowerCase()}`);
  }, [answer]);
  return (
    <>
      <h2>{title}</h2>
      {isFirstList && <FilterForm {...props} />}
      <Status asked={asked} />
      {answer && before?.(answer, again)}
      {answer && (
        <Table
          name={title}
          heads={heads}
          running={running}
          none={running.length === 0 && `${filter === undefined ? none : "Nothing matches the filter"}${inPart}.`}
        >
          {rows.map((row) => (
            <tr key={row.id}>
              {heads[0] === "ID" && (
                <th scope="row" class="id">
                  {idInPart(row.id)}
                </th>
              )}
              {children(row, again)}
            </tr>
          ))}
        </Table>
      )}
      {running.length > 0 && <p>{counted(running.length, "retried letter is", "retried letters are")} running.</p>}
      {(cursors.length > 0 || next) && (
        <Pager
          isFixed={isFirstList}
          isEmpty={answer !== undefined && rows.length + running.length === 0}
          steps={{
            Previous: cursors.length > 0 && (() => setCursors(cursors.slice(0, -1))),
            Next: next && (() => setCursors([...cursors, next])),
          }}
        >
          <span aria-live="polite">Page {cursors.length + 1}</span>
        </Pager>
      )}
    </>
  );
}

export function CallsView(address: FilteredView) {
  return (
    <>
      <List<SuspendedCallReport>
        {...address}
        title="Calls that wait"
        none="No call is suspended at an await"
        command="frames ls"
        heads={["ID", "Call", "Waits", ""]}
      >
        {callCells}
      </List>
      <List<DeferredReport>
        {...address}
        title="Deferred calls"
        none="No call waits behind a guard or an exclusive group"
        command="deferred ls"
        heads={["Call", "From", "Waits"]}
      >
        {({ what, from, waitsFor }) => [
          <th scope="row" class="what">
            <WorkTitle text={what} />
          </th>,
          <td>{shown(from)}</td>,
          <td>for {shownWithKeys(waitsFor)}</td>,
        ]}
      </List>
    </>
  );
}

function callCells(call: SuspendedCallReport, again: () => Promise<void>) {
  const { id, what, service = serviceIn(what) ?? null, since, waitingSince, waitsFor, join, functions } = call;
  const job = `${functions[0]?.function ?? "a job"}${service === null ? "" : ` of ${keyPath(service)}`}`;
  const about = `call ${idInPart(id)}, ${shownWithKeys(what || job, service)}`;
  const told = what === "" ? "" : ", and a caller that waits gets an error";
  return [
    <td class="what">
      <WorkTitle service={service} text={what || job} />
      {what === "" && <div class="soft">a call that nobody awaits</div>}
      {functions.map(({ function: name, file, line, locals }, i) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: a function may call itself
        <div key={i} class="frame">
          at {shown(name)}
          {file !== "" && ` (${shown(file)}:${line})`}
          {Object.entries(locals).map(([name, value]) => (
            <div key={name} class="local">
              {shown(name)} = {shownWithKeys(value)}
            </div>
          ))}
        </div>
      ))}
    </td>,
    <td>
      {waitingSince && <b>{spanText(Date.now() - Date.parse(waitingSince))}</b>}
      {waitsFor[0]?.startsWith("until ") && join === undefined ? " " : " for "}
      {shownWithKeys(waitText(waitsFor, join))}
      {since !== null && since !== waitingSince && <div class="soft">the call began {timeText(since)}</div>}
    </td>,
    <td class="actions">
      <ActionButton
        done={again}
        label="Cancel"
        about={about}
        command={{ command: "frames cancel", id }}
        result={`Call ${idInPart(id)} is cancelled`}
        warning={`The await throws MK_CANCELLED, so catch and finally blocks run${told}.`}
      />
      {waitsFor.some((text) => /^(?:reply of|an operator)/.test(text)) && (
        <RedoButton id={id} about={about} done={again} />
      )}
    </td>,
  ];
}

function ErrorText({ error, stack = [] }: { readonly error: string; readonly stack?: readonly string[] | undefined }) {
  return (
    <div class="error">
      {shown(formatErrorText(error))}
      {stack.map((line) => (
        <div key={line} class="frame">
          {shown(line)}
        </div>
      ))}
    </div>
  );
}

export function EffectsView(address: FilteredView) {
  return (
    <List<EffectReport, EffectReports>
      {...address}
      title="Effects"
      none="No effect waits, runs or has failed"
      command="effects ls"
      heads={["ID", "Effect", "State", " Tries", ""]}
      before={(answer, again) => (
        <>
          <PauseButtons {...answer} again={again} />
          {answer.pausedOwners?.map((pause) => (
            <p key={resumeCommand(pause)}>
              {shown(formatPause(pause))} <b>is paused</b> until <code>{shown(resumeCommand(pause))}</code>
            </p>
          ))}
        </>
      )}
    >
      {({ id, what, service, state, paused, since, tries, triesSince, nextTry, error, stack }, again) => {
        const owner = service === null ? "" : ` for ${keyPath(service)}`;
        return [
          <td class="what">
            <WorkTitle service={service} text={what} />
            <div class="soft">
              {shown(owner)}
              {since !== null && ` since ${timeText(since)}`}
            </div>
          </td>,
          <td>
            <span class={`state ${state}`}>{paused && state === "waits" ? "paused" : state}</span>
            {nextTry !== undefined && <> until {timeText(nextTry)}</>}
            {error !== undefined && <ErrorText error={error} stack={stack} />}
          </td>,
          <td class="number">
            {tries ?? ""}
            {triesSince !== undefined && <div class="soft">since the restart</div>}
          </td>,
          <td class="actions">
            <RetryOrDrop list="effects" id={id} what={shownWithKeys(what + owner)} again={again} />
          </td>,
        ];
      }}
    </List>
  );
}

export function DeadView(address: FilteredView) {
  // A letter has no `service` if its key is stored without a kind.
  const keyOf = ({ service, job, what }: DeadLetterReport) => service ?? job?.split(" of ")[1] ?? serviceIn(what);
  const titleOf = (letter: DeadLetterReport): string => shownWithKeys(letter.job ?? letter.what, keyOf(letter));
  return (
    <List<DeadLetterReport>
      {...address}
      title="Dead letters"
      none="There are no dead letters"
      command="dead ls"
      heads={["ID", "Message", "Error", " Tries", ""]}
      news={(letter) => `New letter ${idInPart(letter.id)}, ${titleOf(letter)}`}
    >
      {(letter, again) => {
        const { id, at, service, error, errorId, stack, attempts, caller, peer, canRetry, retryAt, input } = letter;
        const title = titleOf(letter);
        const owner = service === undefined || title.includes(keyPath(service)) ? "" : ` for ${keyPath(service)}`;
        return [
          <td class="what">
            <WorkTitle service={keyOf(letter) ?? null} text={letterText(letter, maxLetterLength) + owner} />
            <div class="soft">
              {timeText(at)}
              {peer !== undefined && `, ${shown(peer)}`}
              {caller === "waits" && ", held until it is retried or dropped"}
              {letter.isCancelled ? ", its call was cancelled" : canRetry === false && ", cannot run again"}
            </div>
            <details>
              <summary>Content</summary>
              <Value view={input} />
            </details>
          </td>,
          <td>
            <ErrorText error={error} stack={stack?.slice(0, 1)} />
            {errorId !== undefined && <div class="soft">Error ID: {errorId}</div>}
            {retryAt !== undefined && <div class="soft">Next try: {timeText(retryAt)}</div>}
          </td>,
          <td class="number">{attempts}</td>,
          <td class="actions">
            <RetryOrDrop list="dead" id={id} what={title + owner} canRetry={canRetry} again={again} />
          </td>,
        ];
      }}
    </List>
  );
}

export function TimersView(address: FilteredView) {
  return (
    <List<TimerReport, TimerReports>
      {...address}
      title="Timers"
      none="No timer is set by schedule or every"
      command="timers ls"
      heads={["ID", "Message", "Due", "Repeats"]}
      before={({ ofCalls }) => ofCalls !== undefined && <p>{timersOfCallsText(ofCalls)}</p>}
    >
      {({ what, dueAt, periodMs, name, cron, months, timeZone }) => [
        <td class="what">
          <WorkTitle text={what} />
          {name !== undefined && <div class="soft">{shown(name)}</div>}
        </td>,
        <td>{timeText(dueAt)}</td>,
        <td>
          {timeZone !== undefined
            ? `${cron ?? (months === 1 ? "every month" : `every ${months} months`)} in ${timeZone}`
            : periodMs > 0
              ? `every ${spanText(periodMs)}`
              : "once"}
        </td>,
      ]}
    </List>
  );
}
