// The page. It keeps nothing of a chat itself: all that it shows are two live answers.
import { browserClient } from "maceken/browser";
import { useLive } from "maceken/react";
import { StrictMode, useState, useSyncExternalStore, type KeyboardEvent } from "react";
import { createRoot } from "react-dom/client";
import type { default as app, ToolEntry } from "./chat.ts"; // types, no code

declare const MAY_BE_KILLED: boolean; // server.ts defines it

const user = "ann"; // there is no login yet
// A call is repeated until it is answered, also after a reload, and runs once.
const api = browserClient<typeof app>("/api", { keep: `chat ${user}` });
const suggestions = ["Tell me about yourself", "Where is order 17?", "Refund order 17", "Mail the customer of order 17"];

function Page() {
  const id = useSyncExternalStore(onHashChange, () => location.hash.slice(1) || undefined);
  const [limit, setLimit] = useState(30);
  const { value: home, error, isFresh, isPrevious } = useLive(api.users(user).home.live(limit), { keepPrevious: true });
  const isAway = !isFresh && !isPrevious;
  const kill = () => fetch("/api", { method: "DELETE" }).catch(() => {});
  return (
    <>
      <header>
        <h1>Chat</h1>
        <span id="connection" className={isAway ? "away" : ""}>{isAway ? "connecting" : "connected"}</span>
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
          <a key={chat.id} href={`#${chat.id}`} aria-current={chat.id === id}>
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

  async function succeeds(call: Promise<unknown>): Promise<boolean> {
    setProblem("");
    try {
      await call;
      return true;
    } catch (failure) {
      setProblem((failure as Error).message);
      return false;
    }
  }
  async function say(message: string): Promise<void> {
    if (message.trim() === "" || isSending || state !== "idle") return;
    setSending(true);
    const isSaid = await succeeds(chat.say(message));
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
            if (entry.type !== "tool") return <p key={position} className={entry.type}>{entry.text}</p>;
            return <Tool key={position} entry={entry} decide={(yes) => succeeds(chat.decide(position, yes))} />;
          })}
        </div>
      </section>
      <p role="alert">{problem || (error?.code === "MK_NO_SUCH_KEY" ? "There is no such chat." : error?.message)}</p>
      <footer>
        <textarea
          aria-label="Message"
          placeholder="Message"
          autoFocus
          value={text}
          readOnly={isSending}
          onChange={(event) => setText(event.target.value)}
          onKeyDown={sendOnEnter}
        />
        {state === "idle" ? (
          <button key="send" id="send" className="first" disabled={isSending} onClick={() => say(text)}>Send</button>
        ) : (
          <button key="stop" id="stop" disabled={state === "stopping"} onClick={() => succeeds(chat.stop())}>
            {state === "stopping" ? "Stopping" : "Stop"}
          </button>
        )}
        {view && <button id="delete" disabled={state !== "idle"} onClick={remove}>Delete</button>}
      </footer>
    </main>
  );
}

function Tool({ entry: { call, state, result }, decide }: { entry: ToolEntry; decide: (yes: boolean) => void }) {
  return (
    <div className={`tool ${state}`}>
      <code><b>{call.toolName}</b> {JSON.stringify(call.input)}</code>
      {state === "asking" ? (
        <p>
          <button id="approve" className="first" onClick={() => decide(true)}>Approve</button>{" "}
          <button id="decline" onClick={() => decide(false)}>Decline</button>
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
