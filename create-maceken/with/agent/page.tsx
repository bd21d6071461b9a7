// The page. It keeps nothing of a chat itself: all that it shows are two live answers.
import MarkdownIt from "markdown-it";
import { browserClient, type CallError } from "maceken/browser";
import { useLive } from "maceken/react";
import { memo, StrictMode, useEffect, useRef, useState, useSyncExternalStore, type KeyboardEvent } from "react";
import { createRoot } from "react-dom/client";
import type { default as app, TextEntry, ToolEntry } from "./chat.ts"; // types, no code

declare const MAY_BE_KILLED: boolean; // server.ts defines it

const user = "ann"; // there is no login yet
// A call is repeated until it is answered, also after a reload, and runs once.
const api = browserClient<typeof app>("/api", {
  keep: `chat ${user}`,
  paths: ["users/:user/chats/:id"],
  onKept({ method, args }, error) {
    const what = method === "say" ? `Your message “${args[0]}”` : "Your last click";
    if (error) document.getElementById("notice")!.textContent = `${what} from before the reload has failed. ${inWords(error)}`;
  },
});
const suggestions = ["Tell me about yourself", "Where is order 17?", "Refund order 17", "Mail the customer of order 17"];
// A model's text may come from an attacker's mail. So HTML stays text, and no picture is loaded: its URL could carry data away.
const markdown = new MarkdownIt({ html: false, breaks: true }).disable("image");
// A link must not leave the chat. One to a fragment, such as a footnote, has no target here.
markdown.renderer.rules["link_open"] = (tokens, at, options, _env, renderer) => {
  const link = tokens[at]!;
  if (String(link.attrGet("href")).startsWith("#")) return "<a>";
  link.attrSet("target", "_blank");
  return renderer.renderToken(tokens, at, options);
};
const randomId = (): string => crypto.getRandomValues(new Uint32Array(3)).join("-");

/** Rejections and schemas speak to users, but the node's own messages are for developers. */
function inWords({ code, message, details, certainlyDidNotRun }: CallError): string {
  if (code === "MK_NO_SUCH_KEY" || code === "MK_ERASED") return "There is no such chat.";
  if (code === "MK_ARGUMENTS_INVALID") return (details as { message: string }[] | null)?.[0]?.message ?? message;
  if (!code.startsWith("MK_")) return message;
  return `Something has gone wrong. ${certainlyDidNotRun ? "Nothing was changed." : "Check whether this was done before you repeat it."}`;
}

// A control with the class "steady" ignores clicks just after it has appeared or moved: see public/steady.js.
function Page() {
  const id = useSyncExternalStore(onHashChange, () => location.hash.slice(1) || undefined);
  const [limit, setLimit] = useState(30);
  const { value: home, error, isFresh, outage } = useLive(api.users(user).home.live(limit), { keepPrevious: true });
  const [newId, setNewId] = useState(randomId);
  if (id === newId || home?.chats.some((chat) => chat.id === newId && id !== undefined)) setNewId(randomId());
  const connection = outage ? "away" : isFresh || home ? "connected" : "connecting";
  const kill = () => fetch("/api", { method: "DELETE" }).catch(() => {});
  return (
    <>
      <header>
        <h1>Chat</h1>
        <span id="connection" className={connection}>{outage ? "no connection, so this may be out of date" : connection}</span>
        {MAY_BE_KILLED && <button id="kill" onClick={kill}>kill -9</button>}
      </header>
      <p id="model" className={home?.model === null ? "stand-in" : ""}>
        {home?.model === null ? (
          <><b>Stand-in model:</b> prepared answers, no AI. Set <code>MODEL_URL</code> for a real one.</>
        ) : (
          (error?.message ?? (home && `Model: ${home.model}`))
        )}
      </p>
      <nav aria-label="Chats">
        <a href="#" aria-current={id === undefined}>+ New chat</a>
        {home?.chats.map((chat) => (
          <a key={chat.id} className="steady" href={`#${chat.id}`} aria-current={chat.id === id}>
            {chat.isAsking && <mark>waits for you</mark>} {chat.title}
          </a>
        ))}
        {home?.hasMore && limit < 1_000 && <button onClick={() => setLimit(Math.min(2 * limit, 1_000))}>More</button>}
      </nav>
      <Chat key={id ?? newId} id={id ?? newId} isNew={id === undefined} />
    </>
  );
}

/** The text that is typed but not sent, by the ID of its chat. */
const drafts = new Map<string, string>();

/** The first message creates a chat that `isNew`. */
function Chat({ id, isNew }: { id: string; isNew: boolean }) {
  const chat = api.chats(user, id);
  const [limit, setLimit] = useState(40);
  const { value: view, error } = useLive(isNew ? undefined : chat.view.live(limit), { keepPrevious: true });
  const [text, showText] = useState(drafts.get(id) ?? "");
  const [sending, setSending] = useState("");
  const [problem, setProblem] = useState("");
  /** Whether the user has tried to send while that was not possible. */
  const [isHeld, setHeld] = useState(false);
  const box = useRef<HTMLTextAreaElement>(null);
  const log = useRef<HTMLElement>(null);
  const [pending] = useState(() => new Set<string>());
  const state = view?.state ?? "idle";
  const last = view?.entries.at(-1);
  const lastPosition = view ? view.first + view.entries.length - 1 : -1;
  const isAsking = last?.type === "tool" && last.state === "asking";
  const isReady = state === "idle" && !sending && (isNew || view !== undefined);
  useEffect(() => { if (isReady) setHeld(false); }, [isReady]);
  const hint = isAsking ? "Approve or decline first. Your text stays here." : "Wait for the answer, or stop it. Your text stays here.";

  function setText(text: string): void {
    drafts.set(id, text);
    showText(text);
  }
  /** Returns whether the call has succeeded. A second click is ignored while the first has no answer. */
  async function act(name: string, call: () => Promise<unknown>): Promise<boolean> {
    // The button may disappear, and the result comes at the end of the log.
    box.current!.focus();
    log.current!.scrollTop = 0;
    if (pending.has(name)) return false;
    pending.add(name);
    setProblem("");
    try {
      await call();
      return true;
    } catch (failure) {
      if ((failure as CallError).code === "BUSY") setHeld(true);
      else setProblem(inWords(failure as CallError));
      return false;
    } finally {
      pending.delete(name);
    }
  }
  async function say(message: string): Promise<void> {
    if (message.trim() === "") return;
    if (!isReady) return setHeld(true);
    setSending(message);
    if (message === text) setText("");
    const isSaid = await act("say", () => chat.say(message));
    setSending("");
    if (!isSaid) setText(`${message}\n${drafts.get(id) ?? ""}`.trim());
    else if (isNew) location.hash ||= id; // unless the user has opened another chat
  }
  async function decide(position: number, isApproved: boolean, reason?: string): Promise<void> {
    const isDecided = await act(`decide ${position}`, () => chat.decide(position, isApproved, reason));
    if (!isDecided) return;
    pending.add(`decide ${position}`); // The buttons may stay for another moment.
    if (reason === drafts.get(id)) setText("");
  }
  async function remove(): Promise<void> {
    if (confirm("Delete this chat?") && (await act("remove", chat.remove))) location.hash = "";
  }
  function sendOnEnter(event: KeyboardEvent): void {
    if (event.key !== "Enter" || event.shiftKey || event.nativeEvent.isComposing) return;
    event.preventDefault();
    void say(text);
  }

  return (
    <main>
      <section ref={log}>
        <div role="log" aria-busy={state !== "idle"}>
          {isNew && !sending && suggestions.map((each) => <button key={each} onClick={() => say(each)}>{each}</button>)}
          {!!view?.first && limit < 1_000 && <button onClick={() => setLimit(limit + 40)}>Show earlier</button>}
          {view?.entries.map((entry, at) => {
            const position = view.first + at;
            const isLive = state !== "idle" && position === lastPosition && !view.waiting;
            if (entry.type === "assistant") return <Answer key={position} {...entry} isLive={isLive} />;
            if (entry.type === "tool") return <Tool key={position} entry={entry} reason={text} decide={decide.bind(null, position)} />;
            if (!entry.cause) return <p key={position} className={entry.type}>{entry.text}</p>;
            return <div key={position}><p className={entry.type}>{entry.text}</p><details><summary>Details</summary>{entry.cause}</details></div>;
          })}
          {sending && state === "idle" && <p className="sending" role="status">Sending: {sending}</p>}
          {!!view?.waiting && <p className="waiting" role="status">{view.waiting}</p>}
          {last?.type === "failure" && state === "idle" && (
            <button key={`retry ${lastPosition}`} id="retry" className="steady" onClick={() => act("retry", () => chat.retry(lastPosition))}>Retry</button>
          )}
        </div>
      </section>
      <p role="alert">{problem || (error ? inWords(error) : isHeld && !isReady && hint)}</p>
      <footer>
        <textarea
          aria-label="Message"
          placeholder="Message"
          ref={box}
          autoFocus
          value={text}
          onChange={(event) => setText(event.target.value)}
          onKeyDown={sendOnEnter}
        />
        {view && state === "idle" && <button id="delete" className="steady" onClick={remove}>Delete</button>}
        {state !== "idle" && (
          <button id="stop" className="steady" disabled={state === "stopping"} onClick={() => act("stop", chat.stop)}>
            {state === "stopping" ? "Stopping" : "Stop"}
          </button>
        )}
        <button id="send" className="first" disabled={!isReady} onClick={() => say(text)}>Send</button>
      </footer>
    </main>
  );
}

const Answer = memo(({ text, reasoning, isLive }: TextEntry & { isLive: boolean }) => {
  const isThinking = isLive && text === "";
  return (
    <>
      {reasoning ? (
        <details open={isThinking}>
          <summary className={isThinking ? "thinking" : ""}>{isThinking ? "Thinking…" : "Reasoning"}</summary>
          {reasoning}
        </details>
      ) : (
        isThinking && <p className="thinking">Thinking…</p>
      )}
      <div className="assistant" dangerouslySetInnerHTML={{ __html: markdown.render(text).trim() }} />
    </>
  );
});

function Tool({ entry: { sentence, state, result }, reason, decide }: {
  entry: ToolEntry;
  reason: string;
  decide(isApproved: boolean, reason?: string): void;
}) {
  return (
    <div className={`tool ${state}`}>
      <b>{sentence}{state === "asking" && "?"}</b>
      {state === "asking" ? (
        <p>
          <button id="approve" className="first steady" onClick={() => decide(true)}>Approve</button>{" "}
          <button id="decline" className="steady" onClick={() => decide(false)}>Decline</button>{" "}
          {reason.trim() && <button id="explain" className="steady" onClick={() => decide(false, reason)}>Decline, with my text as the reason</button>}
        </p>
      ) : (
        <p>{state === "running" ? "Running…" : result}</p>
      )}
    </div>
  );
}

function onHashChange(changed: () => void): () => void {
  addEventListener("hashchange", changed);
  return () => removeEventListener("hashchange", changed);
}

addEventListener("click", () => document.getElementById("notice")!.replaceChildren());
createRoot(document.getElementById("page")!).render(<StrictMode><Page /></StrictMode>);
