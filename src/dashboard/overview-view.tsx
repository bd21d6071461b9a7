/** The first view: problems that need an operator, the current load, and the handlers that take the most time. */
import type { Attention, LoadPoint, Overview, TimesOf } from "../node/operators/dashboard-data.ts";
import { linkToView } from "./ask.ts";
import { MachineList, PartList } from "./node-parts.tsx";
import { Table } from "./components.tsx";
import { PeerDashboard } from "./peer-dashboard.tsx";
import { Plot } from "./plot.tsx";
import { added, countOf, p99 } from "./samples.ts";
import { bytesText, counted, figure, keyPath, secondsText, shown, shownWithKeys, spanText } from "./format.ts";
import { formatListState } from "../observe/format/list-state.ts";
import type { KeyFigures } from "../observe/state/key-figures.ts";
import { linkToData } from "./data-view.tsx";
import { sleepLines } from "../observe/format/sleep-lines.ts";

const maxHandlers = 20;

/** `isOld`: the node does not answer, or is not asked, so the view must not claim that everything is fine. */
export function OverviewView({ samples, isOld }: { readonly samples: readonly Overview[]; readonly isOld: boolean }) {
  const last = samples.at(-1)!;
  const { attention, atMs, parts, machines, keys } = last;
  return (
    <>
      <section aria-labelledby="needs">
        <h2 id="needs">{isOld ? "Needed attention before" : "Needs attention"}</h2>
        {attention.length === 0 ? (
          <p class={isOld ? "" : "fine"}>
            Nothing{!isOld && ". Handlers are quick, peers are there, the disk has space, and no call is stuck"}.
          </p>
        ) : (
          <ul class="attention">
            {attention.map((each) => (
              <Notice key={each.what} notice={each} nowMs={atMs} />
            ))}
          </ul>
        )}
      </section>
      {parts !== undefined && <PartList parts={parts} />}
      {machines !== undefined && <MachineList machines={machines} />}
      <Plots points={last.history ?? []} />
      <Handlers samples={samples} />
      <KeyTables figures={last} />
      <SleepTable figures={last} />
      <dl class="facts">
        <dt>App</dt>
        <dd>
          version {last.version}:{" "}
          {[...last.services.map(shown), ...(keys === undefined ? [] : [counted(keys, "key")])].join(", ")}
        </dd>
        <dt>Runs for</dt>
        <dd>{spanText(last.uptimeMs)}</dd>
        <dt>{parts === undefined ? "Last turn" : "Turns of all parts"}</dt>
        <dd>
          {last.executed.toLocaleString("en")}
          {last.durable < last.executed && `, on disk up to ${last.durable.toLocaleString("en")}`}
        </dd>
        <dt>JavaScript heap</dt>
        <dd>{bytesText(last.heapBytes)}</dd>
        <dt>Wait for peers</dt>
        <dd>{counted(last.waiting.messages, "message")}</dd>
      </dl>
    </>
  );
}

export const levels: Readonly<Record<Attention["level"], string>> = { bad: "Failure", warn: "Warning" };
const links: Readonly<Record<NonNullable<Attention["see"]>, string>> = {
  peers: "Show peers",
  calls: "Show calls",
  effects: "Show effects",
  dead: "Show dead letters",
  turns: "Show turns",
};

function Notice({ notice, nowMs }: { readonly notice: Attention; readonly nowMs: number }) {
  const { level, what, why, remedy, sinceMs, see, timelineOf, next, parts } = notice;
  return (
    <li class={level}>
      <h3>
        <span class="unseen">{levels[level]}: </span>
        {shownWithKeys(what)}
      </h3>
      {parts !== undefined && ` in ${parts.length === 1 ? "part" : "each of the parts"} ${parts.join(", ")}`}
      {sinceMs !== undefined && ` for ${spanText(nowMs - sinceMs)}`}
      <p>
        {shown(why)}
        {timelineOf !== undefined && (
          <>
            {" "}
            <a href={linkToView("data", { key: keyPath(timelineOf) }, null)}>Show its timeline</a>
          </>
        )}
        {see !== undefined && (
          <>
            {" "}
            {timelineOf !== undefined && "· "}
            <a href={linkToView(see, {}, parts?.[0])}>{links[see]}</a>
          </>
        )}
      </p>
      {remedy !== undefined && <p>{shown(remedy)}</p>}
      {next !== undefined && <PeerDashboard key={next} peer={next} />}
    </li>
  );
}

function Plots({ points }: { readonly points: readonly LoadPoint[] }) {
  const rates = { points, write: figure, none: "0" };
  const times = { points, write: secondsText, none: "none now" };
  const per = (count: number, seconds: number): number | null => (count === 0 ? null : seconds / count);
  return (
    <section class="plots" aria-label="Now">
      <Plot {...rates} title="Turns per second" lines={{ turns: (at) => at.turns }} />
      <Plot {...times} title="Time for a turn" lines={{ turn: (at) => per(at.timedTurns, at.turnSeconds) }} />
      <Plot {...rates} title="Messages per second" lines={{ out: (at) => at.sent, in: (at) => at.received }} />
      <Plot {...times} title="Time for a sync of the disk" lines={{ sync: (at) => per(at.syncs, at.syncSeconds) }} />
    </section>
  );
}

function Handlers({ samples }: { readonly samples: readonly Overview[] }) {
  const last = samples.at(-1)!;
  const before = samples[0]!;
  const known = new Map(before.turnTimes.map((times) => [times.name, times]));
  const all = [...last.turnTimes].sort((a, b) => b.sum - a.sum);
  const whole = all.reduce((sum, times) => sum + times.sum, 0);
  const live = (times: TimesOf): string => {
    if (last.atMs === before.atMs) return "…";
    const count = countOf(added(known.get(times.name), times));
    return figure((count * 1_000) / (last.atMs - before.atMs));
  };
  if (all.length === 0) return null;
  return (
    <section aria-labelledby="handlers">
      <h2 id="handlers">Handlers, by the time they take</h2>
      <Table
        name="Handlers"
        heads={["Handler", " Per second now", " Turns", " On average", " 99 % within", " Share of time"]}
      >
        {all.slice(0, maxHandlers).map((times) => {
          const slowest = p99(times);
          return (
            <tr key={times.name}>
              <th scope="row">
                <code>{shownWithKeys(times.name)}</code>
              </th>
              <td class="number">{live(times)}</td>
              <td class="number">{countOf(times).toLocaleString("en")}</td>
              <td class="number">{secondsText(times.sum / countOf(times))}</td>
              <td class={slowest > 0.1 ? "number slow" : "number"}>
                {slowest === Infinity ? "over a minute" : secondsText(slowest)}
              </td>
              <td class="number">{Math.round((100 * times.sum) / whole)} %</td>
            </tr>
          );
        })}
      </Table>
      <p class="soft">
        Since the process started{all.length > maxHandlers && `; ${all.length - maxHandlers} more handlers take less`}.
      </p>
    </section>
  );
}

function KeyTables({ figures: { kinds = [], lists = [], erasing = [] } }: { readonly figures: KeyFigures }) {
  if (kinds.length === 0) return null;
  return (
    <section aria-labelledby="kinds">
      <h2 id="kinds">{lists.length === 0 ? "Kinds" : "Kinds and lists"}</h2>
      <Table name="Kinds" heads={["Kind", " Keys"]}>
        {kinds.map(({ name, path, keys }) => (
          <tr key={path}>
            <th scope="row">
              <a href={linkToData({ kind: name })}>
                <code>{shown(path)}</code>
              </a>
            </th>
            <td class="number">{keys.toLocaleString("en")}</td>
          </tr>
        ))}
      </Table>
      {erasing.length > 0 && <p>Being erased: {shown(erasing.map(keyPath).join(", "))}</p>}
      {lists.length > 0 && (
        <Table name="Lists" heads={["List", "State", " Rows"]}>
          {lists.map((list) => (
            <tr key={list.name}>
              <th scope="row">
                <a href={linkToData({ list: list.name })}>
                  <code>{shown(list.name)}</code>
                </a>{" "}
                {list.global && <span class="soft">global</span>}
              </th>
              <td>{formatListState(list) ?? "complete"}</td>
              <td class="number">{list.rows.toLocaleString("en")}</td>
            </tr>
          ))}
        </Table>
      )}
    </section>
  );
}

function SleepTable({ figures: { sleep } }: { readonly figures: KeyFigures }) {
  if (sleep === undefined) return null;
  return (
    <section aria-labelledby="sleep">
      <h2 id="sleep">Memory and disk</h2>
      <Table name="Memory and disk" heads={["Figure", "Value"]}>
        {sleepLines(sleep).map(([label, text]) => (
          <tr key={label + text}>
            <th scope="row">{label}</th>
            <td>{shownWithKeys(text, ...(sleep.stuck ?? []).map(({ example }) => example))}</td>
          </tr>
        ))}
      </Table>
    </section>
  );
}
