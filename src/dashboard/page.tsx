/**
 * The dashboard's page: polls the node every two seconds while it is visible, and shows the view that the address names.
 * Runs in a browser (tsconfig.page.json). The build bundles it, with Preact and uPlot, into one file that loads nothing else.
 */
import { Fragment, render, type ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { formatName } from "../base/service-key.ts";
import type { Overview } from "../node/operators/dashboard-data.ts";
import { AnsweredError, linkToView, ownDashboard, viewed } from "./ask.ts";
import { focusTitle, announce, useKeptFocus } from "./announce.ts";
import { BacklogView } from "./backlog-view.tsx";
import { DataView } from "./data-view.tsx";
import { OneKeyView } from "./key-view.tsx";
import { FindView } from "./find-view.tsx";
import { HistoryView } from "./history-view.tsx";
import { type CountOf, PartChoice, partForView } from "./node-parts.tsx";
import { levels, OverviewView } from "./overview-view.tsx";
import { Button, ErrorMessage, RememberChoice } from "./components.tsx";
import { PeersView } from "./peers-view.tsx";
import { withSample } from "./samples.ts";
import { StateView } from "./state-view.tsx";
import { forgetTokens, hasRememberedTokens, keepToken } from "./tokens.ts";
import { TurnsView } from "./turns-view.tsx";
import { updates, useAnswer, type Asked } from "./use-answer.ts";
import { CallsView, DeadView, EffectsView, TimersView } from "./waiting-view.tsx";
import { counted, shown, shownWithKeys, spanText } from "./format.ts";
import { hasFilters } from "./filter-form.tsx";

const everyMs = 2_000;
/** After this time without an answer, the page reports that the node is silent. */
const silentMs = 5_000;

interface Address {
  readonly view: string;
  readonly query: URLSearchParams;
}

function addressNow(): Address {
  const [view = "", query = ""] = location.hash.slice(1).split(/\?(.*)/s);
  return { view: view === "" ? "overview" : view, query: new URLSearchParams(query) };
}

const titles: readonly (readonly [view: string, title: string, count?: CountOf])[] = [
  ["overview", "Overview"],
  ["data", "Data"],
  ["find", "Find"],
  ["turns", "Turns"],
  ["state", "State"],
  ["peers", "Peers"],
  ["backlog", "Backlog"],
  ["calls", "Calls", ({ waiting }) => waiting.calls + waiting.deferred],
  ["effects", "Effects", ({ waiting }) => waiting.effects],
  ["dead", "Dead letters", ({ waiting }) => waiting.dead],
  ["timers", "Timers", ({ waiting }) => waiting.timers],
];

/** The other views show one part at a time. */
const ofWholeNode = ["overview", "data", "find", "backlog"];

function Page() {
  const [address, setAddress] = useState(addressNow);
  const [supportOf, setSupportOf] = useState<string>();
  useEffect(() => {
    const moved = (): void => {
      setAddress(addressNow());
      window.scrollTo(0, 0);
      const from = document.activeElement;
      // The timeout runs after the new view has been rendered.
      setTimeout(() => {
        focusTitle();
        // A screen reader does not announce the new focus if the focused link has been removed.
        if (from?.isConnected === false) announce(document.activeElement!.textContent!);
      });
    };
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  if (supportOf === undefined) return <OperatorPage {...address} onSupportToken={setSupportOf} />;
  const signOut = (): void => {
    forgetTokens();
    setSupportOf(undefined);
  };
  return (
    <>
      <header class="support">
        <h1>Support of {shown(supportOf)}</h1>
        <Button onClick={signOut}>Sign out</Button>
      </header>
      <main>
        <HistoryView service={formatName(address.query.get("key") ?? "")} />
      </main>
    </>
  );
}

function OperatorPage({ view, query, onSupportToken }: Address & { onSupportToken(node: string): void }) {
  const [arePaused, setPaused] = useState(false);
  updates.arePaused = arePaused;
  const { answer, error, pending, again } = useAnswer<Overview>({ command: "overview" }, everyMs);
  const samples = useRef<readonly Overview[]>([]);
  if (answer !== undefined) samples.current = withSample(samples.current, answer);
  const silence = useSilence(answer, error, pending);
  useAnnouncements(answer, silence);
  useKeptFocus();
  const title = titles.find(([name]) => name === view)?.[1];
  useEffect(() => {
    document.title =
      answer === undefined
        ? "MaceKen"
        : `${answer.attention.length > 0 ? `(${answer.attention.length}) ` : ""}${answer.name}: ${title ?? "Overview"}`;
  }, [answer, title]);
  const supportOf = error instanceof AnsweredError ? error.supportOf : undefined;
  useEffect(() => {
    if (supportOf !== undefined) onSupportToken(supportOf);
  }, [supportOf]);
  if (supportOf !== undefined) return null;
  if (error instanceof AnsweredError && error.code === "MK_UNAUTHENTICATED")
    return <Login error={error} again={again} />;
  if (error instanceof AnsweredError && error.standby !== undefined) return <Standby error={error} />;
  if (answer === undefined)
    return <main>{error === undefined ? <p class="soft">Asking the node …</p> : <ErrorMessage error={error} />}</main>;
  const signOut = (): void => {
    forgetTokens();
    void again();
  };
  const turn = query.get("turn");
  const key = query.get("key");
  const { parts } = answer;
  const isOfPart = parts !== undefined && title !== undefined && !ofWholeNode.includes(view);
  const chosen = parts?.[Number(query.get("part"))]?.part ?? 0;
  viewed.part = isOfPart ? chosen : undefined;
  const linkOf = (name: string, countOf: CountOf | undefined): string =>
    parts === undefined || ofWholeNode.includes(name)
      ? `#${name}`
      : linkToView(name, {}, name === "peers" ? 0 : partForView(parts, chosen, countOf));
  const away = parts?.filter(({ runs }) => runs === undefined).length ?? 0;
  const trouble =
    silence !== undefined
      ? "silent"
      : away > 0
        ? `${counted(away, "part")} away`
        : answer.refuses === null
          ? undefined
          : "refuses requests";
  const rebuilds = answer.lists?.filter(({ rebuilding }) => rebuilding !== undefined).length ?? 0;
  const state = rebuilds > 0 ? `rebuilds ${counted(rebuilds, "list")}` : "ready";
  const views: Readonly<Record<string, () => ComponentChildren>> = {
    overview: () => <OverviewView samples={samples.current} isOld={silence !== undefined} />,
    data: () =>
      key === null ? (
        <DataView overview={answer} query={Object.fromEntries(query)} />
      ) : (
        <OneKeyView key={key} overview={answer} service={key} />
      ),
    find: () => <FindView word={query.get("word") ?? ""} overview={answer} />,
    history: () => <HistoryView service={key ?? ""} dashboards={answer.dashboards} />,
    turns: () => <TurnsView />,
    state: () => (
      <StateView
        path={query.get("path") ?? ""}
        service={query.get("service") ?? undefined}
        turn={turn === null ? undefined : Number(turn)}
      />
    ),
    peers: () => <PeersView />,
    backlog: () => <BacklogView />,
    calls: () => <CallsView query={query} />,
    effects: () => <EffectsView />,
    dead: () => <DeadView query={query} />,
    timers: () => <TimersView query={query} />,
  };
  return (
    <>
      <header>
        <h1>{shown(answer.name)}</h1>
        <p class={trouble === undefined ? "pill" : "pill bad"}>{trouble ?? state}</p>
        <Button onClick={() => setPaused(!arePaused)}>{arePaused ? "Resume updates" : "Pause updates"}</Button>
        {hasRememberedTokens() && <Button onClick={signOut}>Sign out</Button>}
        <nav aria-label="Views">
          {titles.map(([name, text, countOf]) => {
            const count = (countOf?.(answer) ?? 0).toLocaleString("en");
            return (
              <a
                key={name}
                href={linkOf(name, countOf)}
                aria-current={view === name ? "page" : undefined}
                aria-label={count === "0" ? undefined : `${text}, ${count}`}
              >
                {text}
                {count !== "0" && <span class="count">{count}</span>}
              </a>
            );
          })}
        </nav>
      </header>
      <main>
        {silence !== undefined && <p class="trouble">{silence}</p>}
        {isOfPart && (
          <PartChoice
            parts={parts}
            chosen={chosen}
            view={view}
            filter={hasFilters(view) ? Object.fromEntries(query) : {}}
            countOf={titles.find(([name]) => name === view)![2]}
          />
        )}
        {/* IDs and pages of one part mean nothing in another. */}
        <Fragment key={viewed.part}>{(views[view] ?? views["overview"])!()}</Fragment>
      </main>
    </>
  );
}

/** Announces the node's condition to screen readers when the page opens, and each later change once. */
function useAnnouncements(answer: Overview | undefined, silence: string | undefined): void {
  const last = useRef<Overview>(undefined);
  useEffect(() => {
    const before = last.current;
    last.current = answer ?? before;
    if (answer === undefined) return;
    if (before === undefined) {
      const { name, attention } = answer;
      return announce(`${shown(name)}. Needs attention: ${attention.length === 0 ? "nothing" : attention.length}`);
    }
    const known = new Set(before.attention.map(({ what }) => what));
    const areFewer = answer.waiting.dead <= before.waiting.dead;
    const fresh = answer.attention.filter(({ what, see }) => !known.has(what) && !(see === "dead" && areFewer));
    if (fresh.length > 0)
      announce(fresh.map(({ level, what }) => `${levels[level]}: ${shownWithKeys(what)}`).join(". "));
    else if (answer.attention.length === 0 && known.size > 0) announce("Nothing needs attention any more");
  }, [answer]);
  const isSilent = answer !== undefined && silence !== undefined;
  const wasSilent = useRef(false);
  useEffect(() => {
    if (isSilent) announce(silence);
    else if (wasSilent.current) announce("The node answers again");
    wasSilent.current = isSilent;
  }, [isSilent]);
}

/** Returns a message that says why the figures are stale, or undefined while the node answers. */
function useSilence(
  answer: Overview | undefined,
  error: Error | undefined,
  pending: Asked<Overview>["pending"],
): string | undefined {
  const lastReceivedMs = useRef(Date.now());
  const [, setTicks] = useState(0);
  useEffect(() => {
    lastReceivedMs.current = Date.now();
  }, [answer]);
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), 1_000);
    return () => clearInterval(timer);
  }, []);
  if (error instanceof AnsweredError) return `The node refuses to answer: ${error.message}`;
  if (error !== undefined)
    return `The node has ended, or cannot be reached, for ${spanText(Date.now() - lastReceivedMs.current)}. Everything below is as it was before.`;
  const waitedMs = Date.now() - (pending.sinceMs ?? Date.now());
  if (waitedMs < silentMs) return undefined;
  return `The node has not answered for ${spanText(waitedMs)}: a handler may be running all this time, or its process is suspended.`;
}

/** The page of a process that waits to take over. It turns into the node's page when that happens. */
function Standby({ error: { standby, message, remedy } }: { readonly error: AnsweredError }) {
  const text = `${message[0]!.toUpperCase()}${message.slice(1)}.`;
  useEffect(() => announce(text), [text]);
  return (
    <>
      <header>
        <h1>{shown(standby!)}</h1>
        <p class="pill">standby</p>
      </header>
      <main>
        <p class="fine">{shown(text)}</p>
        <p>{remedy}</p>
      </main>
    </>
  );
}

const wrongToken = "This is not the node's token.";

function Login({ error, again }: { readonly error: AnsweredError; again(): Promise<void> }) {
  const [isWrong, setWrong] = useState(false);
  const enter = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const fields = new FormData(form);
    keepToken(ownDashboard().address, String(fields.get("token")), fields.has("remember"));
    // Screen readers stay in focus mode if a field is removed while it has the focus.
    form.querySelector("button")!.focus();
    await again();
    setTimeout(() => {
      if (!form.isConnected) return;
      setWrong(true);
      announce(wrongToken);
      const field = form.querySelector("input")!;
      field.focus();
      field.select();
    });
  };
  return (
    <main class="login">
      <h1>MaceKen</h1>
      {isWrong ? <p class="trouble">{wrongToken}</p> : <ErrorMessage error={error} />}
      <form onSubmit={(event) => void enter(event)}>
        <label>
          Token <input type="password" name="token" autocomplete="current-password" required />
        </label>
        <RememberChoice isChosen={false} />
        <button type="submit">Enter</button>
      </form>
    </main>
  );
}

render(<Page />, document.getElementById("page")!);
