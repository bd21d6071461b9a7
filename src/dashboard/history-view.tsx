/** The history of a key, with what its callees did. It is live, and is all that the support token opens. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { Overview } from "../node/operators/dashboard-data.ts";
import {
  CallFollower,
  type CallReader,
  causeOfWait,
  type FollowedWait,
  lacksSteps,
  type JoinedHistory,
  whyNotFound,
  readCallAt,
  withoutLaterEntries,
  type TimelineEntry,
  calleeOf,
} from "../node/operators/history-client.ts";
import {
  formatAwaited,
  formatElapsed,
  formatEntry,
  formatEntryArguments,
  formatEntryError,
  formatRecorded,
} from "../observe/state/history-text.ts";
import type { CalleeHistory } from "../observe/state/history-of-call.ts";
import type { KeyHistory } from "../observe/state/history.ts";
import { linkToView } from "./ask.ts";
import { Pager, SearchForm, Status } from "./components.tsx";
import { AddressForm, dashboardOf, type KnownNodes, noAddress } from "./find-view.tsx";
import { keyPath, shown, timeText, counted } from "./format.ts";
import { allSteps, timeAxis, timelineSteps, stepInterval, type TimelineStep } from "./timeline-steps.ts";
import { useAnswer } from "./use-answer.ts";

const everyMs = 1_000;
/** A callee that waits for nothing is asked less often. */
const idleEveryMs = 15_000;
const maxWaits = 3;

type Followed = JoinedHistory & Pick<CallFollower, "unread">;

interface HistoryProps {
  /** The key, as it is typed or stored. */
  readonly service: string;
  readonly dashboards?: Overview["dashboards"];
}

export function HistoryView({ service, dashboards }: HistoryProps) {
  const show = (key: string) => location.assign(linkToView("history", { key }, null));
  return (
    <>
      <h2>History{service !== "" && ` of ${shown(keyPath(service))}`}</h2>
      <SearchForm title="A key, such as orders/1234" name="key" button="Show" value={keyPath(service)} search={show} />
      {service !== "" && <KeyTimeline key={service} service={service} dashboards={dashboards} />}
    </>
  );
}

export function KeyTimeline({ service, dashboards }: HistoryProps) {
  const [pages, setPages] = useState<readonly string[]>([]);
  const asked = useAnswer<KeyHistory>({ command: "history", key: service, before: pages.at(-1) }, { everyMs });
  const { answer, again } = asked;
  const nodes = { name: answer?.entries[0]?.node ?? "", dashboards };
  const { entries, waiting, unread } = useCallees(answer, nodes);
  if (answer === undefined) return <Status asked={asked} />;
  const { isWhole, next } = answer;
  const now = Date.now();
  const steps = timelineSteps({ entries, waiting });
  const isFailing = (wait: FollowedWait): number => Number(causeOfWait(wait).error !== undefined);
  const worstWaits = waiting.toSorted((a, b) => isFailing(b) - isFailing(a)).slice(0, maxWaits);
  const linkTo = (node: string, key: string): string | undefined => {
    const link = linkToView("history", { key }, null);
    const address = dashboardOf(node, nodes)?.address;
    return node === nodes.name ? link : address && `${address}/${link}`;
  };
  return (
    <>
      <Status asked={asked} />
      {entries.length === 0 && <p>No entries. The key may be unknown or erased, or its history may have expired.</p>}
      {entries.length > 0 && waiting.length === 0 && <p class="soft">No step is open.</p>}
      <ul class="attention">
        {worstWaits.map((wait, i) => (
          <PresentWait key={i} wait={wait} />
        ))}
        {waiting.length > maxWaits && <li>And {waiting.length - maxWaits} more.</li>}
        {!isWhole && <li>Some turns are missing: they were not recorded, or have been deleted.</li>}
      </ul>
      {(next !== null || pages.length > 0) && (
        <Pager
          isFixed={false}
          steps={{
            Earlier: next !== null && (() => setPages([...pages, next])),
            Later: pages.length > 0 && (() => setPages(pages.slice(0, -1))),
            Latest: pages.length > 0 && (() => setPages([])),
          }}
        />
      )}
      {entries.length > 0 && (
        <div class="timeline">
          <StepList steps={steps} layout={{ now, axis: timeAxis(allSteps(steps), now), linkTo }} />
          <p class="soft note">Long pauses are drawn shorter. A step opens to its values and tries.</p>
          {allSteps(steps).some(({ first }) => lacksSteps(first.callee)) && <p class="soft note">{whyNotFound}</p>}
        </div>
      )}
      {[...unread].map(([node, { message, remedy }]) => (
        <section key={node} class="node">
          <p>
            What <b>{shown(node)}</b> did is not shown: {shown(message)}. <span class="soft">{shown(remedy)}</span>
          </p>
          {node !== nodes.name && (
            <AddressForm node={node} address={dashboardOf(node, nodes)?.address ?? null} again={() => void again()} />
          )}
        </section>
      ))}
    </>
  );
}

/** Follows a wait through the callees to its cause, which is what a customer asks about. */
function PresentWait({ wait }: { readonly wait: FollowedWait }) {
  const { name, since, to } = wait;
  const { chain, error } = causeOfWait(wait);
  return (
    <li class={error !== undefined || name === "operator" ? "bad" : ""}>
      <b>Waiting for {shown(formatAwaited(name))}</b>
      {to !== undefined && ` at ${shown(to)}`}
      {since !== null && ` since ${timeText(since)} (${formatElapsed(Date.now() - Date.parse(since))})`}
      {chain.map((sentence, i) => (
        <p key={i}>{shown(sentence)}.</p>
      ))}
      {error !== undefined && <p>Last error: {shown(error)}</p>}
    </li>
  );
}

/** Adds the callees to each new answer. The key's own entries never wait for a slow node. */
function useCallees(answer: KeyHistory | undefined, nodes: KnownNodes): Followed {
  const [followed, setFollowed] = useState<Followed>({ entries: [], waiting: [], unread: new Map() });
  const isBusy = useRef(false);
  const idle = useRef(new Map<string, CalleeHistory>()).current;
  const read: CallReader = async (node, query) => {
    const dashboard = dashboardOf(node, nodes);
    if (dashboard === undefined) throw noAddress;
    const cacheKey = JSON.stringify([node, query]);
    if (idle.has(cacheKey)) return idle.get(cacheKey)!;
    const found = await readCallAt(dashboard, query);
    const hasArrived =
      found.keepsNone || found.isRead || found.entries.length > 0 || query.call.answeredAt !== undefined;
    if (hasArrived && found.waiting.length === 0) {
      idle.set(cacheKey, found);
      setTimeout(() => idle.delete(cacheKey), idleEveryMs);
    }
    return found;
  };
  useEffect(() => {
    if (answer === undefined || isBusy.current) return;
    isBusy.current = true;
    const follower = new CallFollower(read);
    void follower
      .follow(withoutLaterEntries(answer))
      .then((joined) => setFollowed({ ...joined, unread: follower.unread }))
      .finally(() => (isBusy.current = false));
  }, [answer]);
  const idOf = ({ type, at, id }: TimelineEntry): string => `${type} ${at} ${id}`;
  const own = answer === undefined ? [] : withoutLaterEntries(answer).entries;
  const calls = new Map(followed.entries.filter(({ callee }) => callee).map((call) => [idOf(call), call]));
  const waits = new Map(followed.waiting.map((wait) => [`${wait.name} ${wait.id}`, wait]));
  return {
    entries: own.map((entry) => calls.get(idOf(entry)) ?? entry),
    waiting: answer?.waiting.map((wait) => ({ ...waits.get(`${wait.name} ${wait.id}`), ...wait })) ?? [],
    unread: followed.unread,
  };
}

interface TimelineLayout {
  readonly now: number;
  readonly axis: ReadonlyMap<number, number>;
  /** The address of a key's page, if it is known. */
  linkTo(node: string, key: string): string | undefined;
}

interface StepProps {
  readonly step: TimelineStep;
  readonly layout: TimelineLayout;
}

/** Each step is a row with a bar, which opens to its values and tries. */
function StepList({ steps, layout }: Omit<StepProps, "step"> & { readonly steps: readonly TimelineStep[] }) {
  return (
    <ol>
      {steps.map((step) => (
        <li key={step.rowKey}>
          <details>
            <StepSummary step={step} layout={layout} />
            <StepFacts step={step} layout={layout} />
          </details>
          {step.inner.length > 0 && <StepList steps={step.inner} layout={layout} />}
        </li>
      ))}
    </ol>
  );
}

function StepSummary({ step, layout: { now, axis } }: StepProps) {
  const { first, end, failures, changes, isOpen } = step;
  const [from, to] = stepInterval(step, now);
  const error = formatEntryError(end ?? failures.at(-1) ?? first);
  const state = isOpen ? "open" : error !== undefined ? "failed" : first.type;
  const result = formatRecorded(end?.value);
  const left = axis.get(from)!;
  return (
    <summary>
      <span class="step">
        <span class="type">{shown(first.type === "dead" ? "dead letter" : first.type)}</span>
        <span hidden={first.type === "dead"}>
          <b>{shown(first.name ?? JSON.stringify(first.value) ?? "")}</b>
          <code>{shown(formatEntryArguments(first))}</code>
          {first.from !== undefined && <span class="soft"> from {shown(first.from)}</span>}
        </span>
        {result !== undefined && <code>→ {shown(result)}</code>}
        {first.to !== undefined && (
          <span class="soft">
            at {shown(first.to)}
            {first.callee?.isGuessed && " (its steps are a guess)"}
            {lacksSteps(first.callee) && " (its steps were not found)"}
          </span>
        )}
        {error !== undefined && <span class="error">{shown(error)}</span>}
        {changes.length > 0 && <code class="name">{shown(changes.map(formatEntry).join(", "))}</code>}
      </span>
      <time dateTime={first.at}>{timeText(first.at)}</time>
      <span class="track" aria-hidden="true">
        <i class={`bar is-${state}`} style={{ left: `${left}%`, width: `${axis.get(to)! - left}%` }} />
        {failures.map(({ at }, i) => (
          <i key={i} class="try" style={{ left: `${axis.get(Date.parse(at))}%` }} />
        ))}
      </span>
      <span class="number">
        {failures.length > 0 && (
          <span class="error">
            {counted(countTries(step), "try", "tries")}
            {to > from && ", "}
          </span>
        )}
        {(to > from || end?.ms !== undefined) && formatElapsed(end?.ms ?? to - from)}
        {isOpen && " so far"}
      </span>
    </summary>
  );
}

/** Not every failed try is recorded, and a restart begins to count again. */
function countTries({ failures, end }: TimelineStep): number {
  const numbers = failures.map((failure) => failure.try ?? 1);
  const lastOfRuns = numbers.filter((number, i) => (numbers[i + 1] ?? 0) <= number);
  const hasSucceeded = end !== undefined && end.error === undefined;
  return lastOfRuns.reduce((sum, number) => sum + number, hasSucceeded ? 1 : 0);
}

function StepFacts({ step: { first, end, failures, changes }, layout }: StepProps) {
  const isCut = [first, end, ...failures, ...changes].some((entry) => entry?.isCut);
  const facts: readonly (readonly [title: string, text: string | undefined])[] = [
    ["Began", `${timeText(first.at, true)}, in turn ${first.turn} of ${shown(first.node)}`],
    ["From", shown(first.from ?? "")],
    ["User", jsonLines(first.user)],
    ["Arguments", Array.isArray(first.args) ? first.args.map(jsonLines).join(",\n") : jsonLines(first.args)],
    ...failures.map(
      (failure) => [`Try ${failure.try}`, `${timeText(failure.at, true)}  ${shown(failure.error ?? "")}`] as const,
    ),
    ["Ended", end && timeText(end.at, true)],
    ["Result", jsonLines(end?.value)],
    ["Error", shown(formatEntryError(end ?? first) ?? "")],
    ["Changes", changes.map(({ name = "", value }) => `${shown(name)} = ${jsonLines(value)}`).join("\n")],
    ["Note", isCut ? "This step was too large, and is shortened." : undefined],
  ];
  const isFromKey = first.from?.includes("/") === true;
  const other =
    first.callee?.entries[0] !== undefined ? first.to : isFromKey ? `${first.node}/${first.from}` : undefined;
  const link = other && layout.linkTo(calleeOf(other).node, calleeOf(other).key);
  return (
    <dl class="facts">
      {facts.map(([title, text]) => text && [<dt>{title}</dt>, <dd>{text}</dd>])}
      {link && [
        <dt>{isFromKey ? "Caller" : "Callee"}</dt>,
        <dd>
          <a href={link}>{shown(other)}</a>
        </dd>,
      ]}
    </dl>
  );
}

function jsonLines(value: unknown): string | undefined {
  return formatRecorded(value, 2)?.split("\n").map(shown).join("\n");
}
