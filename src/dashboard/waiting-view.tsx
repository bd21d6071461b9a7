/** The views of pending work: suspended calls with their lines, effects, dead letters and timers, each with the operator's actions. */
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { formatName, isPathName, splitHandler } from "../base/service-key.ts";
import type { DeadLetterReports } from "../node/operators/dead-letters.ts";
import type { DeferredReports } from "../observe/state/deferred.ts";
import type { EffectReport, EffectReports } from "../observe/state/effects.ts";
import { formatErrorText } from "../observe/format/format-names.ts";
import { callTitle, letterText, timersOfCallsText, waitText } from "../observe/format/phrase.ts";
import type { SuspendedCallReports } from "../observe/state/suspended.ts";
import type { TimerReports } from "../observe/state/timers.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { viewed } from "./ask.ts";
import { ActionButton, Button, Table, ErrorMessage } from "./components.tsx";
import { useAnswer, type Asked } from "./use-answer.ts";
import { shown, shownWithKeys, spanText, timeText } from "./format.ts";
import { Value } from "./value.tsx";
import { formatPause, resumeCommand } from "../observe/format/pauses.ts";
import { type FilteredView, FilterForm, filterInAddress } from "./filter-form.tsx";
import { RedoButton } from "./redo-button.tsx";
import { KeyLink } from "./data-view.tsx";

const everyMs = 5_000;
const maxLetterLength = 200;

/** The ID as the command line takes it, such as `3/17`. */
function idInPart(id: number | string): string {
  return shownWithKeys(viewed.part === undefined ? String(id) : `${viewed.part}/${id}`);
}

/** The title of some work. If that belongs to a key of a kind, it links to the key's page, which has its timeline. */
function WorkTitle({ service, text }: { readonly service: string; readonly text: string }) {
  return isPathName(service) && !service.includes("/") ? (
    <KeyLink service={service} text={text} />
  ) : (
    <code>{text}</code>
  );
}

/** For each effect in the list, and each that is paused: a button that pauses or resumes all of its name. */
function PauseButtons({
  effects,
  paused,
  again,
}: {
  readonly effects: readonly EffectReport[];
  readonly paused: readonly string[];
  again(): Promise<void>;
}) {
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
              action={{
                label: isPaused ? "Resume effects" : "Pause effects",
                about: `named ${shown(name)}`,
                command: { command: isPaused ? "effects resume" : "effects pause", names: [name] },
                result: `${shown(name)} ${isPaused ? "goes on" : "is paused"}`,
              }}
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
    warning: "The message is deleted and will never run. A caller that waits for it gets an error.",
  },
} as const;

function RetryOrDrop({
  list,
  id,
  what,
  canRetry = true,
  again,
}: {
  readonly canRetry?: boolean | undefined;
  readonly list: keyof typeof dropTexts;
  readonly id: number;
  readonly what: string;
  again(): Promise<void>;
}) {
  const { noun, warning } = dropTexts[list];
  const about = `${noun.toLowerCase()} ${id}, ${shownWithKeys(what)}`;
  const retry = { command: `${list} retry`, ids: [id] } as const;
  const drop = { command: `${list} drop`, ids: [id] } as const;
  return (
    <>
      {canRetry && (
        <ActionButton
          done={again}
          action={{ label: "Retry", about, command: retry, result: `${noun} ${id} runs again` }}
        />
      )}
      <ActionButton
        done={again}
        action={{ label: "Drop", about, command: drop, result: `${noun} ${id} is dropped`, warning }}
      />
    </>
  );
}

type Cursors = readonly ({ after: number } | { afterKey: string })[];
const firstPage: Cursors = [{ after: 0 }];

/** A paged list in the order of IDs, in which the entries of sleeping keys come last. `none` is the text for an empty list. */
function List<
  T extends { readonly more: boolean; readonly sleepers?: { readonly afterKey: string } },
  Row extends { readonly id: number },
>({
  title,
  none,
  command,
  filtered,
  rowsOf,
  news,
  children,
  before,
}: {
  readonly title: string;
  readonly none: string;
  /** The announcement for a new row. */
  news?(row: Row): string;
  readonly command: "dead ls" | "frames ls" | "deferred ls" | "timers ls" | "effects ls";
  readonly filtered?: FilteredView;
  rowsOf(answer: T): readonly Row[];
  children(rows: readonly Row[], again: () => Promise<void>): ComponentChildren;
  /** The content above the list, which is also shown if the list is empty. */
  before?(answer: T, again: () => Promise<void>): ComponentChildren;
}) {
  const filter = filtered && filterInAddress(filtered);
  const filterText = JSON.stringify(filter);
  const [paging, setPaging] = useState({ filterText, cursors: firstPage });
  const after = paging.filterText === filterText ? paging.cursors : firstPage;
  const setAfter = (cursors: Cursors): void => setPaging({ filterText, cursors });
  const { answer, error, again }: Asked<T> = useAnswer<T>({ command, filter, ...after.at(-1) }, everyMs);
  const rows = answer === undefined ? [] : rowsOf(answer);
  const afterKey = answer?.sleepers?.afterKey;
  const next = afterKey !== undefined ? { afterKey } : answer?.more && rows.length > 0 && { after: rows.at(-1)!.id };
  const emptyText = filter === undefined ? none : "Nothing matches the filter.";
  useKeptFocus();
  /** The highest ID that was seen. Infinity while there are several pages, because new rows cannot be recognised then. */
  const seen = useRef<number>(undefined);
  useEffect(() => {
    // A filter may match nothing in many sleeping keys, so the page reads on until it has a row.
    if (filter !== undefined && afterKey !== undefined && rows.length === 0)
      setAfter([...after.slice(0, Math.max(1, after.length - 1)), { afterKey }]);
    if (answer === undefined) seen.current = undefined;
    if (answer === undefined || after.length > 1) return;
    const fresh = seen.current === undefined ? [] : rows.filter(({ id }) => id > seen.current!);
    seen.current = next ? Infinity : Math.max(0, ...rows.map(({ id }) => Number(id) || 0));
    if (news !== undefined && fresh.length > 0)
      announce(fresh.length === 1 ? news(fresh[0]!) : `${fresh.length} more ${title.toLowerCase()}`);
  }, [answer]);
  return (
    <>
      <h2>{title}</h2>
      {filtered !== undefined && command !== "deferred ls" && <FilterForm {...filtered} />}
      <ErrorMessage error={error} />
      {answer === undefined && error === undefined && <p class="soft">Reading …</p>}
      {answer !== undefined && before?.(answer, again)}
      {answer !== undefined && rows.length === 0 && (
        <p>{afterKey === undefined ? emptyText : "None so far. The next page reads more sleeping keys."}</p>
      )}
      {rows.length > 0 && children(rows, again)}
      {(after.length > 1 || next) && (
        <p class="pages">
          <Button isDisabled={after.length === 1} onClick={() => setAfter(after.slice(0, -1))}>
            Previous
          </Button>
          <Button isDisabled={!next} onClick={() => next && setAfter([...after, next])}>
            Next
          </Button>
          <span aria-live="polite">Page {after.length}</span>
        </p>
      )}
    </>
  );
}

type ViewAddress = Pick<FilteredView, "query">;

export function CallsView({ query }: ViewAddress) {
  return (
    <>
      <SuspendedCalls query={query} />
      <DeferredCalls query={query} />
    </>
  );
}

function DeferredCalls({ query }: ViewAddress) {
  return (
    <List
      title="Deferred calls"
      none="No call waits behind a guard or an exclusive group."
      command="deferred ls"
      filtered={{ view: "calls", query }}
      rowsOf={(answer: DeferredReports) => answer.deferred}
    >
      {(calls) => (
        <Table name="Deferred calls" heads={["Call", "From", "Waits"]}>
          {calls.map(({ id, what, from, waitsFor }) => (
            <tr key={id}>
              <th scope="row" class="what">
                <code>{shownWithKeys(what)}</code>
              </th>
              <td>{shown(from)}</td>
              <td>for {shownWithKeys(waitsFor)}</td>
            </tr>
          ))}
        </Table>
      )}
    </List>
  );
}

function SuspendedCalls({ query }: ViewAddress) {
  return (
    <List
      title="Calls that wait"
      none="No call is suspended at an await."
      command="frames ls"
      filtered={{ view: "calls", query }}
      rowsOf={(answer: SuspendedCallReports) => answer.calls}
    >
      {(calls, again) => (
        <Table name="Calls" heads={["ID", "Call", "Waits", ""]}>
          {calls.map(({ id, what, service, since, waitingSince, waitsFor, join, functions }) => (
            <tr key={id}>
              <th scope="row" class="id">
                {idInPart(id)}
              </th>
              <td class="what">
                <WorkTitle
                  service={service ?? splitHandler(what).service}
                  text={shownWithKeys(callTitle(what, service))}
                />
                {functions.map(({ function: title, file, line, locals }, i) => (
                  // biome-ignore lint/suspicious/noArrayIndexKey: a function may call itself
                  <div key={i} class="frame">
                    at {shown(title)}
                    {file !== "" && ` (${shown(file)}:${line})`}
                    {Object.entries(locals).map(([name, value]) => (
                      <div key={name} class="local">
                        {shown(name)} = {shown(value)}
                      </div>
                    ))}
                  </div>
                ))}
              </td>
              <td>
                {waitingSince && <b>{spanText(Date.now() - Date.parse(waitingSince))}</b>}
                {waitsFor[0]?.startsWith("until ") && join === undefined ? " " : " for "}
                {shownWithKeys(waitText(waitsFor, join))}
                {since !== null && since !== waitingSince && <div class="soft">the call began {timeText(since)}</div>}
              </td>
              <td class="actions">
                <ActionButton
                  done={again}
                  action={{
                    label: "Cancel",
                    about: `call ${id}, ${shownWithKeys(what)}`,
                    command: { command: "frames cancel", id },
                    result: `Call ${id} is cancelled`,
                    warning:
                      "The await throws MK_CANCELLED, so catch and finally blocks run, and the caller gets an error.",
                  }}
                />
                {waitsFor.some((text) => /^(?:reply of|an operator)/.test(text)) && (
                  <RedoButton id={id} about={`call ${id}, ${shownWithKeys(what)}`} done={again} />
                )}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </List>
  );
}

export function EffectsView() {
  return (
    <List
      title="Effects"
      none="No effect waits, runs or has failed."
      command="effects ls"
      rowsOf={(answer: EffectReports) => answer.effects}
      before={({ effects, paused = [], pausedOwners = [] }, again) => (
        <>
          <PauseButtons effects={effects} paused={paused} again={again} />
          {pausedOwners.map((pause) => (
            <p key={resumeCommand(pause)}>
              {shown(formatPause(pause))} <b>is paused</b> until <code>{shown(resumeCommand(pause))}</code>
            </p>
          ))}
        </>
      )}
    >
      {(effects, again) => (
        <Table name="Effects" heads={["ID", "Effect", "State", " Tries", ""]}>
          {effects.map(
            ({ id, what, service, state, paused: isPaused, since, tries, triesSince, nextTry, error, stack = [] }) => (
              <tr key={id}>
                <th scope="row" class="id">
                  {idInPart(id)}
                </th>
                <td class="what">
                  <WorkTitle service={service ?? ""} text={shownWithKeys(what)} />
                  <div class="soft">
                    {service !== null && `for ${shown(formatName(service))}`}
                    {since !== null && ` since ${timeText(since)}`}
                  </div>
                </td>
                <td>
                  <span class={`state ${state}`}>{isPaused === true && state === "waits" ? "paused" : state}</span>
                  {nextTry !== undefined && <> until {timeText(nextTry)}</>}
                  {error !== undefined && (
                    <div class="error">
                      {shown(formatErrorText(error))}
                      {stack.map((line) => (
                        <div key={line} class="frame">
                          {shown(line)}
                        </div>
                      ))}
                    </div>
                  )}
                </td>
                <td class="number">
                  {tries ?? ""}
                  {triesSince !== undefined && <div class="soft">since the restart</div>}
                </td>
                <td class="actions">
                  <RetryOrDrop list="effects" id={id} what={what} again={again} />
                </td>
              </tr>
            ),
          )}
        </Table>
      )}
    </List>
  );
}

export function DeadView({ query }: ViewAddress) {
  return (
    <List
      title="Dead letters"
      none="There are no dead letters."
      command="dead ls"
      filtered={{ view: "dead", query }}
      rowsOf={(answer: DeadLetterReports) => answer.letters}
      news={({ id, what }) => `New letter ${id}, ${shownWithKeys(what)}`}
    >
      {(letters, again) => (
        <Table name="Dead letters" heads={["ID", "Message", "Error", " Tries", ""]}>
          {letters.map(
            ({
              id,
              at,
              what,
              service,
              args,
              error,
              errorId,
              stack = [],
              attempts,
              caller,
              peer,
              canRetry,
              retryAt,
              input,
            }) => (
              <tr key={id}>
                <th scope="row" class="id">
                  {idInPart(id)}
                </th>
                <td class="what">
                  <WorkTitle service={service ?? ""} text={shown(letterText({ what, args }, maxLetterLength))} />
                  <div class="soft">
                    {timeText(at)}
                    {peer !== undefined && `, ${shown(peer)}`}
                    {caller === "waits" && ", its caller waits for the answer"}
                    {canRetry === false && ", cannot run again"}
                  </div>
                  <details>
                    <summary>Content</summary>
                    <Value view={input} />
                  </details>
                </td>
                <td class="error">
                  {shown(formatErrorText(error))}
                  {stack.length > 0 && <div class="frame">{shown(stack[0]!)}</div>}
                  {errorId !== undefined && <div class="soft">Error ID: {errorId}</div>}
                  {retryAt !== undefined && <div class="soft">Next try: {timeText(retryAt)}</div>}
                </td>
                <td class="number">{attempts}</td>
                <td class="actions">
                  <RetryOrDrop list="dead" id={id} what={what} canRetry={canRetry} again={again} />
                </td>
              </tr>
            ),
          )}
        </Table>
      )}
    </List>
  );
}

export function TimersView({ query }: ViewAddress) {
  return (
    <List
      title="Timers"
      none="No timer is set by schedule or every."
      command="timers ls"
      filtered={{ view: "timers", query }}
      rowsOf={(answer: TimerReports) => answer.timers}
      before={({ ofCalls }) => ofCalls !== undefined && <p>{timersOfCallsText(ofCalls)}</p>}
    >
      {(timers) => (
        <Table name="Timers" heads={["ID", "Message", "Due", "Repeats"]}>
          {timers.map(({ id, what, dueAt, periodMs, name, cron, months, timeZone }) => (
            <tr key={id}>
              <th scope="row" class="id">
                {idInPart(id)}
              </th>
              <td class="what">
                <code>{shownWithKeys(what)}</code>
                {name !== undefined && <div class="soft">{shown(name)}</div>}
              </td>
              <td>{timeText(dueAt)}</td>
              <td>
                {timeZone !== undefined
                  ? `${cron ?? (months === 1 ? "every month" : `every ${months} months`)} in ${timeZone}`
                  : periodMs > 0
                    ? `every ${spanText(periodMs)}`
                    : "once"}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </List>
  );
}
