// What all components share: the two clients, forms, and errors in words for users.
import { browserClient, CallError, loginChanged, loginClient, submitOnce } from "maceken/browser";
import { useEffect, useState, type ReactNode } from "react";
import type product from "./app.ts";

// Both clients repeat a request until it is answered, and it takes effect once. After a reload, they report what has become of it.
export const api = browserClient<typeof product>("/api", {
  // List the kinds below `orgs` that the page calls. The client finds any other path too, but after a 404 in the console.
  paths: ["orgs/:org/items/:id", "orgs/:org/members/:user"],
  keep: "product",
  onKept: (_call, error) => reportKept(error),
});
export const auth = loginClient("/auth", (route, error) => {
  if (!route.startsWith("sign-in/")) reportKept(error);
  loginChanged(api);
});

function reportKept(error: CallError | undefined) {
  notify(error ? `Your last change before the reload has not worked. ${inWords(error)}` : "Your last change before the reload was made.");
}

/** Makes page.tsx ask again who is logged in, and draw the page. */
export const refresh = () => void dispatchEvent(new Event("refresh"));

/** Shows a text that belongs to no form, until the user goes on. */
export function notify(text: string) {
  if (!notice.textContent.includes(text)) notice.append(`${text} `);
}
const notice = document.querySelector("#notice")!;
for (const event of ["submit", "hashchange"]) addEventListener(event, () => notice.replaceChildren(), true);
notice.addEventListener("click", () => notice.replaceChildren());

const words: Record<string, string> = {
  MK_NOT_UNIQUE: "This exists already.",
  MK_NO_SUCH_KEY: "This no longer exists.",
  MK_ERASED: "This no longer exists.",
  MK_TOO_LARGE: "This is too long.",
  MK_UNAUTHENTICATED: "Log in again.",
  UNAUTHORIZED: "Log in again.",
  NOT_RUN: "Nothing was changed, so you can enter it again.",
  INVALID_EMAIL_OR_PASSWORD: "The address or password is wrong.",
  INVITATION_NOT_FOUND: "This invitation is no longer valid.",
  VALIDATION_ERROR: "Check what you have entered.",
  INVALID_TOKEN: "This link is no longer valid. Ask for a new one.",
  YOU_CANNOT_LEAVE_THE_ORGANIZATION_AS_THE_ONLY_OWNER: "Make somebody else an admin first.",
  YOU_CANNOT_LEAVE_THE_ORGANIZATION_WITHOUT_AN_OWNER: "Make somebody else an admin first.",
  "No provider found for the issuer": "This address has no single sign-on.",
};

/** Your Rejections and schemas speak to users, but the node's own messages are for developers. */
function inWords(error: unknown): string {
  const isUndone = error instanceof CallError && error.certainlyDidNotRun;
  const fallback = `Something has gone wrong. ${isUndone ? "Nothing was changed." : "Check whether this was done before you repeat it."}`;
  if (!(error instanceof CallError)) return fallback;
  const { code, status, message, details } = error;
  if (status === 429 && isUndone) return "Too many attempts. Try again later.";
  if (code === "MK_ARGUMENTS_INVALID") return (details as { message: string }[] | undefined)?.[0]?.message ?? fallback;
  return words[code] ?? (code.startsWith("MK_") || status >= 500 ? fallback : message);
}

/** After a 401 or 403, the login may have ended, or the role has changed. */
function refreshIfDenied(error: unknown) {
  if (error instanceof CallError && [401, 403].includes(error.status)) refresh();
}

export function Problem({ error }: { error: unknown }) {
  useEffect(() => refreshIfDenied(error), [String(error)]);
  const isLoggedOut = error instanceof CallError && error.status === 401;
  return error && !isLoggedOut ? <p role="alert">{inWords(error)}</p> : null;
}

type FormProps = {
  label: string;
  send(fields: Record<string, string>): unknown;
  /** Shown after a success. */
  done?: string;
  look?: "primary" | "danger";
  children?: ReactNode;
};

/** `submitOnce` ignores a second try with the same content, and empties the form after a success. */
export function Form({ label, send, done = "", look, children }: FormProps) {
  const [problem, setProblem] = useState("");
  const [note, setNote] = useState("");
  const [isWaiting, setWaiting] = useState(false);
  async function submit(form: HTMLFormElement) {
    const timer = setTimeout(setWaiting, 2_000, true);
    setProblem("");
    setNote("");
    try {
      await submitOnce(form, send);
      setNote(done);
    } catch (error) {
      // A live change may have taken the form's row away.
      (form.isConnected ? setProblem : notify)(inWords(error));
      refreshIfDenied(error);
    }
    clearTimeout(timer);
    if (form.ariaBusy === "false") setWaiting(false);
  }
  // A row can move under the pointer, so a button without fields is "steady": see public/steady.js.
  return (
    <form onSubmit={(event) => { event.preventDefault(); void submit(event.currentTarget); }}>
      {children}
      <button className={children ? look : `steady ${look ?? ""}`} onClick={(event) => event.detail > 1 && event.preventDefault()}>{label}</button>
      {problem && <p role="alert">{problem}</p>}
      {(isWaiting || note) && <p role="status">{isWaiting ? "There is no answer yet. The page keeps asking, so do not enter this again." : note}</p>}
    </form>
  );
}
