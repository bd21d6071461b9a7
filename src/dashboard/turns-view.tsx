/** The timeline: what each turn consumed, changed and sent, the latest first. A thread of the node reads them from the log. */
import { useEffect, useRef, useState } from "preact/hooks";
import type { TurnsFound } from "../node/operators/dashboard-data.ts";
import type { TurnDescription } from "../observe/log/describe-turn.ts";
import { announce, useKeptFocus } from "./announce.ts";
import { Button, ErrorMessage } from "./components.tsx";
import { linkTo, type StateLocation } from "./state-view.tsx";
import { useAnswer } from "./use-answer.ts";
import { bytesText, counted, shown, shownWithPaths, timeText } from "./format.ts";

export function TurnsView() {
  /** The newest turn of each page that was visited; undefined for the first page, which follows the log. */
  const [pages, setPages] = useState<readonly (number | undefined)[]>([undefined]);
  const [text, setText] = useState("");
  const upTo = pages.at(-1);
  const { answer: latest, error } = useAnswer<TurnsFound>(
    { command: "turns", ...(upTo === undefined ? {} : { upTo }) },
    upTo === undefined ? 5_000 : 0,
    true,
  );
  const list = useRef<HTMLOListElement>(null);
  const frozen = useRef<TurnsFound>(undefined);
  // The list is frozen while it is being read, because a busy node replaces its turns within seconds.
  const isRead = list.current?.matches(":focus-within, :has([open])") === true;
  if (!isRead || latest === undefined || frozen.current === undefined) frozen.current = latest;
  const answer = frozen.current;
  useKeptFocus();
  const turns = answer?.turns ?? [];
  const needle = text.toLowerCase();
  const found = needle === "" ? turns : turns.filter((turn) => JSON.stringify(turn).toLowerCase().includes(needle));
  useEffect(() => {
    if (needle !== "") announce(counted(found.length, "turn"));
  }, [needle]);
  const earliest = turns.at(-1)?.turn ?? 0;
  const isFirst = answer !== undefined && earliest <= answer.snapshotTurn + 1;
  return (
    <>
      <h2>Turns</h2>
      <label class="find">
        Show only those with{" "}
        <input type="search" value={text} onInput={({ currentTarget }) => setText(currentTarget.value)} />
      </label>
      <ErrorMessage error={error} />
      {answer === undefined && error === undefined && <p class="soft">Reading the log …</p>}
      {answer !== undefined && found.length === 0 && (
        <p>{turns.length === 0 ? "The log has no turns since its snapshot." : "None of these."}</p>
      )}
      <ol class="turns" ref={list}>
        {found.map((turn) => (
          <TurnEntry key={turn.turn} turn={turn} />
        ))}
      </ol>
      {answer !== undefined && (
        <p class="pages">
          <Button isDisabled={pages.length === 1} onClick={() => setPages(pages.slice(0, -1))}>
            Later
          </Button>
          <Button isDisabled={isFirst} onClick={() => setPages([...pages, earliest - 1])}>
            Earlier
          </Button>
          {answer.turns[0]?.turn !== latest?.turns[0]?.turn && (
            <span class="soft">Newer turns follow when you have left these.</span>
          )}
          {isFirst && answer.snapshotTurn > 0 && (
            <span class="soft">
              A snapshot has replaced the turns up to {answer.snapshotTurn.toLocaleString("en")}.
            </span>
          )}
        </p>
      )}
    </>
  );
}

/** `state` is where the link to the state after the turn leads. */
export function TurnEntry({
  turn: { turn, atMs, input, changes, kept, sent, patchBytes },
  state = { path: "" },
}: {
  readonly turn: TurnDescription;
  readonly state?: Omit<StateLocation, "turn">;
}) {
  const [isOpen, setOpen] = useState(false);
  const [isNew, setNew] = useState(true);
  useEffect(() => setNew(false), []);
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
          <b>{input === "birth" ? "first start" : shownWithPaths(input)}</b>{" "}
          <span class="soft">{pieces.join(", ")}</span>
        </summary>
        {isOpen && (
          <>
            <ul class="changes">
              {changes.map(({ text, path }) => (
                <li key={text}>
                  <ChangeText text={text} path={path} />
                </li>
              ))}
              {kept.map(({ text }) => (
                <li key={text}>{shownWithPaths(text)}</li>
              ))}
              {sent.map(({ to, text }, i) => (
                // biome-ignore lint/suspicious/noArrayIndexKey: the same message may be sent twice
                <li key={i}>
                  → {shown(to)}: {shownWithPaths(text)}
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
function ChangeText({ text, path }: { readonly text: string; readonly path: string }) {
  const arrow = text.indexOf(" -> ", path.length);
  if (!text.startsWith(`${path}: `) || arrow < 0) return <code>{shownWithPaths(text)}</code>;
  return (
    <code>
      {shownWithPaths(path)}: <del>{shown(text.slice(path.length + 2, arrow))}</del> →{" "}
      <ins>{shown(text.slice(arrow + 4))}</ins>
    </code>
  );
}
