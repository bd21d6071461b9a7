/**
 * The dashboard's page: polls the node every two seconds while it is visible, and shows the view that the address names.
 * Runs in a browser (tsconfig.page.json). The build bundles it, with Preact and uPlot, into one file that loads nothing else.
 */
import { Fragment, render, type ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Overview } from "../node/operators/dashboard-data.ts";
import { AnsweredError, linkToView, ownAddress, viewed } from "./ask.ts";
import { focusTitle, announce, useKeptFocus } from "./announce.ts";
import { BacklogView } from "./backlog-view.tsx";
import { DataView } from "./data-view.tsx";
import { OneKeyView } from "./key-view.tsx";
import { FindView } from "./find-view.tsx";
import { HistoryView } from "./history-view.tsx";
import { type CountOf, PartChoice, partForView } from "./node-parts.tsx";
import { levels, OverviewView } from "./overview-view.tsx";
import { Button, ErrorMessage, fieldOf, RememberChoice } from "./components.tsx";
import { PeersView } from "./peers-view.tsx";
import { withSample } from "./samples.ts";
import { StateView } from "./state-view.tsx";
import { canBeToken, forgetTokens, hasTokens, keepToken } from "./tokens.ts";
import { TurnsView } from "./turns-view.tsx";
import { updates, useAnswer, type Asked } from "./use-answer.ts";
import { CallsView, DeadView, EffectsView, TimersView } from "./waiting-view.tsx";
import { counted, naming, shown, shownWithKeys, spanText, timeText } from "./format.ts";
import { steadyClicks } from "./steady-clicks.ts";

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
  const [signOuts, setSignOuts] = useState(0);
  const [, setTicks] = useState(0);
  useEffect(() => {
    // Ages grow, and the pointer leaves tables, without an answer of the node.
    setInterval(() => setTicks((ticks) => ticks + 1), 1_000);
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
    // A field that changes the address while the user types sends only this event, and keeps the focus.
    addEventListener("addresstyped", () => setAddress(addressNow()));
  }, []);
  const signOut = (): void => {
    forgetTokens();
    setSupportOf(undefined);
    setSignOuts(signOuts + 1);
  };
  if (supportOf === undefined)
    return <OperatorPage key={signOuts} {...address} onSupportToken={setSupportOf} signOut={signOut} />;
  return (
    <>
      <header class="support">
        <h1>Support of {shown(supportOf)}</h1>
        <Button onClick={signOut}>Sign out</Button>
      </header>
      <main>
        <HistoryView service={address.query.get("key")?.trim() ?? ""} />
      </main>
    </>
  );
}

function OperatorPage({
  view,
  query,
  onSupportToken,
  signOut,
}: Address & { onSupportToken(node: string): void; signOut(): void }) {
  const [arePaused, setPaused] = useState(false);
  updates.arePaused = arePaused;
  const asked = useAnswer<Overview>({ command: "overview" }, { everyMs, isUrgent: true });
  const { answer, error, again } = asked;
  if (answer !== undefined) naming.node = answer;
  const samples = useRef<readonly Overview[]>([]);
  if (answer !== undefined) samples.current = withSample(samples.current, answer);
  const silence = useSilence(asked);
  useAnnouncements(answer, silence);
  useKeptFocus();
  const [, title, countOf] = titles.find(([name]) => name === view) ?? [];
  const badge = answer?.attention.length ? `(${answer.attention.length}) ` : "";
  const pageTitle = answer === undefined ? "MaceKen" : `${badge}${answer.name}: ${title ?? "Overview"}`;
  useEffect(() => void (document.title = pageTitle), [pageTitle]);
  const parts = answer?.parts;
  const isOfPart = parts !== undefined && title !== undefined && !ofWholeNode.includes(view);
  // A view that is about one key shows the part that has it.
  const path = isOfPart && (query.get("service") || query.get("path") || query.get("text"));
  const home = useAnswer<{ part?: number }>(path ? { command: "part of", path } : undefined, { everyMs: Infinity })
    .answer?.part;
  const supportOf = error instanceof AnsweredError ? error.supportOf : undefined;
  useEffect(() => {
    if (supportOf !== undefined) onSupportToken(supportOf);
  }, [supportOf]);
  if (supportOf !== undefined) return null;
  if (error instanceof AnsweredError && error.code === "MK_UNAUTHENTICATED")
    return <Login error={error} again={again} />;
  if (error instanceof AnsweredError && error.standby !== undefined) return <Standby error={error} signOut={signOut} />;
  if (answer === undefined)
    return <main>{error === undefined ? <p class="soft">Asking the node …</p> : <ErrorMessage error={error} />}</main>;
  const turn = query.get("turn");
  const key = query.get("key");
  const chosen = home ?? parts?.[Number(query.get("part"))]?.part ?? 0;
  viewed.part = isOfPart ? chosen : undefined;
  const linkOf = (name: string, countOf: CountOf | undefined): string =>
    parts === undefined || ofWholeNode.includes(name)
      ? `#${name}`
      : linkToView(name, {}, name === "peers" ? 0 : partForView(parts, chosen, countOf));
  const away = parts?.filter(({ runs }) => runs === undefined).length ?? 0;
  const refusal = answer.refuses === null ? undefined : "refuses requests";
  const trouble = silence !== undefined ? "silent" : away > 0 ? `${counted(away, "part")} away` : refusal;
  const rebuilds = answer.lists?.filter(({ rebuilding }) => rebuilding !== undefined).length ?? 0;
  const state = arePaused ? "updates paused" : rebuilds > 0 ? `rebuilds ${counted(rebuilds, "list")}` : "ready";
  const views: Readonly<Record<string, () => ComponentChildren>> = {
    overview: () => <OverviewView samples={samples.current} isOld={arePaused || silence !== undefined} />,
    data: () =>
      key === null ? (
        <DataView overview={answer} query={Object.fromEntries(query)} />
      ) : (
        <OneKeyView key={key} overview={answer} service={key} />
      ),
    find: () => <FindView word={query.get("word") ?? ""} overview={answer} />,
    history: () => <HistoryView service={key?.trim() ?? ""} dashboards={answer.dashboards} />,
    turns: () => <TurnsView text={query.get("text") ?? ""} />,
    state: () => (
      <StateView
        path={query.get("path") ?? ""}
        service={query.get("service") ?? undefined}
        turn={turn === null ? undefined : Number(turn)}
      />
    ),
    peers: () => <PeersView />,
    backlog: () => <BacklogView />,
    calls: () => <CallsView key={`${query}`} view="calls" query={query} />,
    effects: () => <EffectsView key={`${query}`} view="effects" query={query} />,
    dead: () => <DeadView key={`${query}`} view="dead" query={query} />,
    timers: () => <TimersView key={`${query}`} view="timers" query={query} />,
  };
  return (
    <>
      <header>
        <h1>{shown(answer.name)}</h1>
        <p class={trouble === undefined ? "pill" : "pill bad"}>{trouble ?? state}</p>
        <Button onClick={() => setPaused(!arePaused)}>{arePaused ? "Resume updates" : "Pause updates"}</Button>
        {hasTokens() && <Button onClick={signOut}>Sign out</Button>}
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
        {arePaused && (
          <p class="trouble">Updates are paused since {timeText(answer.atMs)}, so what is below may be old.</p>
        )}
        {isOfPart && (
          <PartChoice
            parts={parts}
            chosen={chosen}
            view={view}
            filter={home === undefined && view !== "state" ? Object.fromEntries(query) : {}}
            countOf={countOf}
          />
        )}
        {/* IDs and pages of one part mean nothing in another. The field of Turns may change the part while it has the focus. */}
        <Fragment key={view === "turns" || viewed.part}>{(views[view] ?? views["overview"])!()}</Fragment>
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
function useSilence({ answer, error, waitedMs }: Asked<Overview>): string | undefined {
  const receivedMs = useMemo(() => Date.now(), [answer]);
  if (error instanceof AnsweredError) return `The node refuses to answer: ${error.message}`;
  if (error !== undefined)
    return `The node has ended, or cannot be reached, for ${spanText(Date.now() - receivedMs)}. Everything below is as it was before.`;
  if (waitedMs < silentMs) return undefined;
  return `The node has not answered for ${spanText(waitedMs)}: a handler may be running all this time, or its process is suspended.`;
}

/** The page of a process that waits to take over. It turns into the node's page when that happens. */
function Standby({ error, signOut }: { readonly error: AnsweredError; signOut(): void }) {
  const { standby, message, remedy } = error;
  const text = `${message[0]!.toUpperCase()}${message.slice(1)}.`;
  useEffect(() => announce(text), [text]);
  return (
    <>
      <header>
        <h1>{shown(standby!)}</h1>
        <p class="pill">standby</p>
        {hasTokens() && <Button onClick={signOut}>Sign out</Button>}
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
    const form = event.currentTarget as HTMLFormElement;
    const token = fieldOf(event, "token");
    if (canBeToken(token)) keepToken(ownAddress, token, new FormData(form).has("remember"));
    // Screen readers stay in focus mode if a field is removed while it has the focus.
    form.querySelector("button")!.focus();
    await again();
    setTimeout(() => {
      if (!form.isConnected) return;
      forgetTokens(ownAddress);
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

// All forms are handled by the script.
addEventListener("submit", (event) => event.preventDefault());
steadyClicks();
render(<Page />, document.getElementById("page")!);
