/** The timeline: what each turn consumed, changed and sent, the latest first. A thread of the node reads them from the log. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { TurnsFound } from "../node/operators/dashboard-data.ts";
import type { TurnDescription } from "../observe/log/describe-turn.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { linkToView, viewed } from "./ask.ts";
import { Pager, Status } from "./components.tsx";
import { linkTo, type StateLocation } from "./state-view.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, shown, shownWithPaths, timeText } from "./format.ts";

const typingMs = 300;

export function TurnsView({ text }: { readonly text: string }) {
  const field = useRef<HTMLInputElement>(null);
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);
  useEffect(() => {
    if (document.activeElement !== field.current) field.current!.value = text;
  }, [text]);
  const typed = (): void => {
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      history.replaceState(null, "", linkToView("turns", { text: field.current!.value.trim() || undefined }));
      dispatchEvent(new Event("addresstyped"));
    }, typingMs);
  };
  return (
    <>
      <h2>Turns</h2>
      <label class="find">
        Show only those with a key or text <input ref={field} type="search" spellcheck={false} onInput={typed} />
      </label>
      <TurnList key={`${viewed.part} ${text}`} question={{ command: "turns", text }} />
    </>
  );
}

export function TurnList({
  question,
  state,
}: {
  readonly question: { command: "turns"; text: string } | { command: "key turns"; service: string };
  readonly state?: Omit<StateLocation, "turn">;
}) {
  /** The newest turn of each earlier page that was opened. The first page follows the log. */
  const [pages, setPages] = useState<readonly number[]>([]);
  const asked = useAnswer<TurnsFound>(
    { ...question, upTo: pages.at(-1) },
    pages.length > 0 ? { everyMs: Infinity } : {},
  );
  const latest = asked.answer;
  const list = useRef<HTMLOListElement>(null);
  const frozen = useRef<TurnsFound>(undefined);
  // The list is frozen while it is being read, because a busy node replaces its turns within seconds.
  const isRead = list.current?.matches(":focus-within, :has([open])") === true;
  if (!isRead || latest === undefined || frozen.current === undefined) frozen.current = latest;
  const { turns, from = 0, snapshotTurn = 0 } = frozen.current ?? {};
  useKeptFocus();
  useEffect(() => {
    if (turns !== undefined && "text" in question && question.text !== "") announce(counted(turns.length, "turn"));
  }, [turns === undefined]);
  const isFirst = from <= snapshotTurn + 1;
  return (
    <>
      <Status asked={asked} />
      {turns?.length === 0 && <p>None since turn {Math.max(from, snapshotTurn + 1).toLocaleString("en")}.</p>}
      <ol class="turns" ref={list}>
        {turns?.map((turn) => (
          <TurnEntry key={turn.turn} turn={turn} state={state} />
        ))}
      </ol>
      {isFirst && snapshotTurn > 0 && (
        <p class="soft">A snapshot has replaced the turns up to {snapshotTurn.toLocaleString("en")}.</p>
      )}
      <Pager
        isFixed={state === undefined}
        steps={{
          Later: pages.length > 0 && (() => setPages(pages.slice(0, -1))),
          Earlier: !isFirst && (() => setPages([...pages, from - 1])),
        }}
      >
        {turns?.[0]?.turn !== latest?.turns[0]?.turn && (
          <span class="soft">Newer turns follow when you have left these.</span>
        )}
      </Pager>
    </>
  );
}

/** `state` is where the link to the state after the turn leads. */
function TurnEntry({
  turn: { turn, atMs, input, inputServices = [], asleep = [], changes, kept, sent, patchBytes },
  state = { path: "" },
}: {
  readonly turn: TurnDescription;
  readonly state: Omit<StateLocation, "turn"> | undefined;
}) {
  const [isOpen, setOpen] = useState(false);
  const [isNew, setNew] = useState(true);
  useEffect(() => setNew(false), []);
  const services = [...inputServices, ...asleep, ...[...changes, ...kept, ...sent].map(({ service }) => service)];
  const show = (text: string): string => shownWithPaths(text, services);
  const pieces = [
    changes.length > 0 && counted(changes.length, "change"),
    sent.length > 0 && `${counted(sent.length, "message")} sent`,
    patchBytes > 0 && bytesText(patchBytes),
  ].filter(Boolean);
  return (
    <li class={isNew ? "new" : ""}>
      <details onToggle={({ currentTarget }) => setOpen((currentTarget as HTMLDetailsElement).open)}>
        <summary>
          <span class="turn">{turn.toLocaleString("en")}</span> <time>{timeText(atMs)}</time>{" "}
          <b>{input === "birth" ? "first start" : show(input)}</b> <span class="soft">{pieces.join(", ")}</span>
        </summary>
        {isOpen && (
          <>
            <ul class="changes">
              {changes.map(({ text, path }) => (
                <li key={text}>{changeText(text, path, show)}</li>
              ))}
              {kept.map(({ text }) => (
                <li key={text}>{show(text)}</li>
              ))}
              {sent.map(({ to, text }, i) => (
                // biome-ignore lint/suspicious/noArrayIndexKey: the same message may be sent twice
                <li key={i}>
                  → {shown(to)}: {show(text)}
                </li>
              ))}
              {changes.length + kept.length + sent.length === 0 && <li class="soft">It changed nothing.</li>}
            </ul>
            <a href={linkTo({ ...state, turn }, state.part)}>The state after this turn</a>
          </>
        )}
      </details>
    </li>
  );
}

/** `bank.balance: 1 -> 2`, with the old value and the new one in colours. */
function changeText(text: string, path: string, show: (text: string) => string) {
  const arrow = text.indexOf(" -> ", path.length);
  if (!text.startsWith(`${path}: `) || arrow < 0) return <code>{show(text)}</code>;
  return (
    <code>
      {show(path)}: <del>{show(text.slice(path.length + 2, arrow))}</del> → <ins>{show(text.slice(arrow + 4))}</ins>
    </code>
  );
}
