// The page. It keeps nothing of a chat itself: all that it shows are two live answers.
import MarkdownIt from "markdown-it";
import { browserClient, type CallError } from "maceken/browser";
import { useLive } from "maceken/react";
import { memo, StrictMode, useState, useSyncExternalStore, type KeyboardEvent } from "react";
import { createRoot } from "react-dom/client";
import type { default as app, TextEntry, ToolEntry } from "./chat.ts"; // types, no code

declare const MAY_BE_KILLED: boolean; // server.ts defines it

const user = "ann"; // there is no login yet
// A call is repeated until it is answered, also after a reload, and runs once.
const api = browserClient<typeof app>("/api", { keep: `chat ${user}`, paths: ["users/:user/chats/:id"] });
const suggestions = ["Tell me about yourself", "Where is order 17?", "Refund order 17", "Mail the customer of order 17"];
// A model's text may come from an attacker's mail. So HTML stays text, and no picture is loaded: its URL could carry data away.
const markdown = new MarkdownIt({ html: false, breaks: true }).disable("image");

// A control with the class "steady" ignores clicks just after it has appeared or moved: see public/steady.js.
function Page() {
  const id = useSyncExternalStore(onHashChange, () => location.hash.slice(1) || undefined);
  const [limit, setLimit] = useState(30);
  const { value: home, error, isFresh, outage } = useLive(api.users(user).home.live(limit), { keepPrevious: true });
  const connection = outage ? "away" : isFresh || home ? "connected" : "connecting";
  const kill = () => fetch("/api", { method: "DELETE" }).catch(() => {});
  return (
    <>
      <header>
        <h1>Chat</h1>
        <span id="connection" className={connection}>{outage ? "connecting" : connection}</span>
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
      <Chat key={id} id={id} />
    </>
  );
}

/** Without an id, the first message creates the chat. */
function Chat({ id }: { id: string | undefined }) {
  const [newId] = useState(() => crypto.getRandomValues(new Uint32Array(3)).join("-"));
  const chat = api.chats(user, id ?? newId);
  const [limit, setLimit] = useState(40);
  const { value: view, error } = useLive(id === undefined ? undefined : chat.view.live(limit), { keepPrevious: true });
  const [text, setText] = useState("");
  const [isSending, setSending] = useState(false);
  const [problem, setProblem] = useState("");
  const state = view?.state ?? "idle";
  const last = view?.entries.at(-1);
  const lastPosition = view ? view.first + view.entries.length - 1 : -1;
  const isAsking = last?.type === "tool" && last.state === "asking";

  async function succeeds(call: Promise<unknown>): Promise<boolean> {
    setProblem("");
    try {
      await call;
      return true;
    } catch (failure) {
      const { code, message, details, certainlyDidNotRun } = failure as CallError;
      if (code === "MK_ARGUMENTS_INVALID") setProblem((details as { message: string }[] | null)?.[0]?.message ?? message);
      else setProblem(code === "REJECTED" || certainlyDidNotRun ? message : `This may have been done, or not: ${message}`);
      return false;
    }
  }
  async function say(message: string): Promise<void> {
    if (message.trim() === "" || isSending) return;
    setSending(true);
    const isSaid = await succeeds(isAsking ? chat.decide(lastPosition, false, message) : chat.say(message));
    setSending(false);
    if (!isSaid) return;
    setText("");
    if (id === undefined) location.hash ||= newId; // unless the user has opened another chat
  }
  async function remove(): Promise<void> {
    if (confirm("Delete this chat?") && (await succeeds(chat.remove()))) location.hash = "";
  }
  function sendOnEnter(event: KeyboardEvent): void {
    if (event.key !== "Enter" || event.shiftKey || event.nativeEvent.isComposing) return;
    event.preventDefault();
    void say(text);
  }

  return (
    <main>
      <section>
        <div role="log" aria-busy={state !== "idle"}>
          {id === undefined && suggestions.map((each) => <button key={each} onClick={() => say(each)}>{each}</button>)}
          {!!view?.first && limit < 1_000 && <button onClick={() => setLimit(limit + 40)}>Show earlier</button>}
          {view?.entries.map((entry, at) => {
            const position = view.first + at;
            const isLive = state !== "idle" && position === lastPosition && !view.waiting;
            if (entry.type === "assistant") return <Answer key={position} {...entry} isLive={isLive} />;
            if (entry.type !== "tool") return <p key={position} className={entry.type}>{entry.text}</p>;
            return <Tool key={position} entry={entry} decide={(yes) => succeeds(chat.decide(position, yes))} />;
          })}
          {!!view?.waiting && <p className="waiting" role="status">{view.waiting}</p>}
          {last?.type === "failure" && state === "idle" && (
            <button key={`retry ${lastPosition}`} id="retry" className="steady" onClick={() => succeeds(chat.retry(lastPosition))}>Retry</button>
          )}
        </div>
      </section>
      <p role="alert">{problem || (error?.code === "MK_NO_SUCH_KEY" ? "There is no such chat." : error?.message)}</p>
      <footer>
        <textarea
          aria-label="Message"
          placeholder={isAsking ? "Or say why not" : "Message"}
          autoFocus
          value={text}
          readOnly={isSending}
          onChange={(event) => setText(event.target.value)}
          onKeyDown={sendOnEnter}
        />
        {view && state === "idle" && <button id="delete" className="steady" onClick={remove}>Delete</button>}
        {state !== "idle" && (
          <button id="stop" className="steady" disabled={state === "stopping"} onClick={() => succeeds(chat.stop())}>
            {state === "stopping" ? "Stopping" : "Stop"}
          </button>
        )}
        <button id="send" className="first" disabled={isSending || (state !== "idle" && !isAsking)} onClick={() => say(text)}>Send</button>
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

function Tool({ entry: { sentence, state, result }, decide }: { entry: ToolEntry; decide: (yes: boolean) => void }) {
  return (
    <div className={`tool ${state}`}>
      <b>{sentence}{state === "asking" && "?"}</b>
      {state === "asking" ? (
        <p>
          <button id="approve" className="first steady" onClick={() => decide(true)}>Approve</button>{" "}
          <button id="decline" className="steady" onClick={() => decide(false)}>Decline</button>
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

createRoot(document.getElementById("page")!).render(<StrictMode><Page /></StrictMode>);
