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
} from "../node/operators/history-client.ts";
import { formatAwaited, formatElapsed } from "../observe/state/history-text.ts";
import type { CalleeHistory } from "../observe/state/history-of-call.ts";
import type { KeyHistory } from "../observe/state/history.ts";
import { linkToView } from "./ask.ts";
import { Pager, SearchForm, Status } from "./components.tsx";
import { AddressForm, dashboardOf, type KnownNodes, noAddress } from "./find-view.tsx";
import { keyPath, shown, timeText } from "./format.ts";
import { StepList } from "./timeline.tsx";
import { allSteps, timeAxis, timelineSteps } from "./timeline-steps.ts";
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
