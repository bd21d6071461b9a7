/**
 * Finds a word on all nodes. The browser asks each node itself, with that node's token, so no node sees the token of another.
 * Results appear as they arrive; the peers that they name are asked next.
 */
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { formatName, isPathName } from "../base/service-key.ts";
import type { Overview } from "../node/operators/dashboard-data.ts";
import {
  DashboardLine,
  dashboardAddress,
  defaultFindMs,
  findAt,
  hitTitle,
  hitTitles,
  NotSearched,
  notSearched,
  type NodeDashboard,
  type NodeResult,
} from "../node/operators/find-client.ts";
import type { Hit, HitKind } from "../observe/state/hits.ts";
import { announce } from "./announce.ts";
import { linkToView, ownAddress } from "./ask.ts";
import { Button, fieldOf, RememberChoice, SearchForm } from "./components.tsx";
import { addressOfPeer, keepAddressOfPeer } from "./peer-dashboard.tsx";
import { linkTo } from "./state-view.tsx";
import { canBeToken, isRemembered, keepToken, tokenAt } from "./tokens.ts";
import { formatHitLine, formatPaths } from "../observe/format/format-names.ts";
import { counted, serviceIn, shown, shownWithPaths, timeText } from "./format.ts";

export type KnownNodes = Pick<Overview, "name" | "dashboards">;

export function dashboardOf(node: string, { name, dashboards = {} }: KnownNodes): NodeDashboard | undefined {
  const known = Object.hasOwn(dashboards, node) ? dashboards[node]! : addressOfPeer(node);
  const address = node === name ? ownAddress : dashboardAddress(known);
  if (address === undefined) return undefined;
  const token = tokenAt(address);
  return { node, address, ...(token !== undefined && { token }) };
}

export const noAddress = new NotSearched(
  "no address",
  "the address of its dashboard is not known",
  "Start the node with --admin, and enter that address as this browser reaches it.",
);
const closed = new NotSearched(
  "refused",
  "something answers there, but not to this page",
  "A node answers other nodes' pages if it has a token. `maceken find` can ask the others too.",
);

async function search(node: string, word: string, overview: Overview): Promise<NodeResult> {
  const dashboard = dashboardOf(node, overview);
  if (dashboard === undefined) return notSearched(node, null, noAddress);
  const line = new DashboardLine(dashboard, defaultFindMs);
  const result = await findAt(line, word);
  if (result.status !== "unreachable" || result.problem !== "no connection") return result;
  // A browser does not say whether a request failed or its answer may not be read.
  return fetch(`${dashboard.address}/livez`, { mode: "no-cors", signal: line.signal }).then(
    () => notSearched(node, dashboard.address, closed),
    () => result,
  );
}

/** The limit for listed nodes that have no address. */
const maxShown = 20;

export function FindView({ word, overview }: { readonly word: string; readonly overview: Overview }) {
  /** Undefined while a node is being asked. */
  const [results, setResults] = useState<ReadonlyMap<string, NodeResult | undefined>>(new Map());
  const [round, setRound] = useState(0);
  const askAgain = useRef<(node: string) => void>(() => {});
  useEffect(() => {
    const known = new Map<string, NodeResult | undefined>();
    let isOver = false;
    const ask = (node: string): void => {
      if (!known.has(node)) known.set(node, undefined);
      void search(node, word, overview).then((result) => {
        if (isOver) return;
        known.set(node, result);
        for (const peer of result.peers) if (!known.has(peer)) ask(peer);
        setResults(new Map(known));
        if (![...known.values()].includes(undefined)) announce(summaryOf([...known.values()]));
      });
    };
    askAgain.current = ask;
    if (word !== "") ask(overview.name);
    setResults(new Map(known));
    return () => {
      isOver = true;
    };
  }, [word, round]);
  const askedAt = useMemo(() => timeText(Date.now()), [word, round]);
  const submit = (typed: string): void => {
    if (typed === word) setRound(round + 1);
    else location.hash = linkToView("find", { word: typed });
  };
  const hidden = new Set([...results.values()].filter((result) => result?.status === "no address").slice(maxShown));
  return (
    <>
      <h2>Find on all nodes</h2>
      <SearchForm title="A key or value, such as 4005" name="word" button="Find" value={word} search={submit} />
      {results.size > 0 && <p>{`${summaryOf([...results.values()])} Asked at ${askedAt}.`}</p>}
      {[...results].map(
        ([node, result]) =>
          !hidden.has(result) && (
            <section key={node} class="node">
              <h3>{node}</h3>
              {result === undefined ? (
                <p class="soft">Asking …</p>
              ) : (
                <Result result={result} isOwn={node === overview.name} again={() => askAgain.current(node)} />
              )}
            </section>
          ),
      )}
      {hidden.size > 0 && <p class="soft">{counted(hidden.size, "more node")} without an address: see Peers.</p>}
    </>
  );
}

function summaryOf(results: readonly (NodeResult | undefined)[]): string {
  const searched = results.filter((result) => result !== undefined && result.problem === undefined);
  const hits = searched.reduce((sum, result) => sum + result!.hits.length, 0);
  return `${counted(hits, "hit")}. Searched: ${searched.length} of ${counted(results.length, "node")}.`;
}

/** For each kind of hit, the view that has its details and actions. */
const views: Readonly<Partial<Record<HitKind, string>>> = {
  call: "calls",
  deferred: "calls",
  timer: "timers",
  effect: "effects",
  message: "peers",
  dead: "dead",
  turn: "turns",
};

function Result({ result, isOwn, again }: { readonly result: NodeResult; readonly isOwn: boolean; again(): void }) {
  const { node, address, problem, remedy, hits, more, gaps } = result;
  if (problem !== undefined)
    return (
      <>
        <p class="trouble">
          Not searched: {shown(problem)}. <span class="soft">{shown(remedy!)}</span>
        </p>
        {isOwn ? (
          <Button onClick={again}>Ask again</Button>
        ) : (
          <AddressForm node={node} address={address} again={again} />
        )}
      </>
    );
  const linkOf = ({ kind, what, service = serviceIn(what) ?? "", part }: Hit): string => {
    const filter = isPathName(service) ? { service: formatName(service) } : {};
    const link =
      kind === "state"
        ? linkTo({ path: what, service, turn: undefined }, part)
        : linkToView(views[kind] ?? "overview", filter, part);
    return isOwn ? link : `${address}/${link}`;
  };
  // The page knows only the kinds of its own node.
  const show = (text: string, service?: string): string =>
    isOwn ? shownWithPaths(text, [service]) : shown(formatPaths(text, (name) => name === service));
  return (
    <>
      {hits.length === 0 ? (
        <p class="soft">Nothing found.</p>
      ) : (
        <ul class="hits">
          {hits.map((hit, i) => (
            <li key={i}>
              <a href={linkOf(hit)}>{show(hitTitle(hit), hit.service)}</a>
              <div>
                <code>{show(hit.what, hit.service ?? serviceIn(hit.what))}</code>
                {hit.about.map((line, j) => (
                  <div key={j} class="frame">
                    {shown(formatHitLine(hit.kind, line))}
                  </div>
                ))}
              </div>
            </li>
          ))}
        </ul>
      )}
      {more.length > 0 && <p class="soft">There are more hits: {more.map((kind) => hitTitles[kind]).join(", ")}.</p>}
      {gaps.map((gap) => (
        <p key={gap} class="trouble">
          {shown(gap)}
        </p>
      ))}
    </>
  );
}

export function AddressForm({ node, address, again }: { node: string; address: string | null; again(): void }) {
  const [mistake, setMistake] = useState("");
  const keep = (event: SubmitEvent): void => {
    const form = event.currentTarget as HTMLFormElement;
    const token = fieldOf(event, "token");
    const given = dashboardAddress(fieldOf(event, "address"));
    const wrong =
      given === undefined
        ? "The address is HOST:PORT or a URL."
        : token !== "" && !canBeToken(token)
          ? "A token has at least 16 characters, without blanks and accents."
          : "";
    setMistake(wrong);
    if (wrong !== "") return announce(wrong);
    keepAddressOfPeer(node, given!);
    if (token !== "") keepToken(given!, token, new FormData(form).has("remember"));
    form.querySelector<HTMLInputElement>("[name=token]")!.value = "";
    again();
  };
  return (
    <form class="find" onSubmit={keep}>
      <label>
        Dashboard of {node}{" "}
        <input
          name="address"
          defaultValue={address ?? ""}
          inputMode="url"
          autocomplete="off"
          spellcheck={false}
          required
        />
      </label>
      <label>
        {/* A browser must not fill in the token that it has saved for this page. */}
        Token of {node} <input type="password" name="token" autocomplete="new-password" />
      </label>
      <RememberChoice isChosen={isRemembered(ownAddress)} />
      <button type="submit">Ask {node}</button>
      {mistake !== "" && <span class="error">{mistake}</span>}
    </form>
  );
}
