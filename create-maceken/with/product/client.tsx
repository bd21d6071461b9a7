// What all components share: the typed client, the login's routes, and errors in words for users.
import { browserClient, CallError } from "maceken/browser";
import { useEffect, useState, type ReactNode } from "react";
import type product from "./app.ts";

// List the kinds below `orgs` that the page calls. The client finds any other path too, but after a 404 in the console.
export const api = browserClient<typeof product>("/api", { paths: ["orgs/:org/items/:id", "orgs/:org/members/:user"] });

/** Calls a route of Better Auth: by POST if there are fields, and otherwise by GET. */
export async function auth<Answer>(route: string, fields?: object): Promise<Answer> {
  const post = fields && { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(fields) };
  const response = await fetch(`/auth/${route}`, post);
  if (response.ok) return response.json();
  const error = await response.json().catch(() => null);
  // Some plugins give their refusals only a message.
  throw new CallError(response.status, error && { code: error.message, ...error });
}

/** Makes page.tsx ask again who is logged in, and draw the page. */
export const refresh = () => void dispatchEvent(new Event("refresh"));

const words: Record<string, string> = {
  MK_NOT_UNIQUE: "This exists already.",
  MK_NO_SUCH_KEY: "This no longer exists.",
  MK_ERASED: "This no longer exists.",
  MK_TOO_LARGE: "This is too long.",
  MK_CURSOR_INVALID: "The list has changed. Go back to its first page.",
  MK_UNAUTHENTICATED: "Log in again.",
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
  const fallback = "Something has gone wrong. Try again in a moment.";
  if (!(error instanceof CallError)) return fallback;
  const { code, status, message, details } = error;
  if (status === 429) return "Too many attempts. Try again later.";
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

const contentOf = (form: HTMLFormElement) =>
  JSON.stringify([...new FormData(form).values()].map((value) => (value instanceof File ? value.name : value)));

export function Form({ label, send, done = "", look, children }: FormProps) {
  const [problem, setProblem] = useState("");
  const [note, setNote] = useState("");
  const [isBusy, setBusy] = useState(false);
  async function submit(form: HTMLFormElement) {
    setProblem("");
    setNote("");
    setBusy(true);
    const sent = contentOf(form);
    try {
      await send(Object.fromEntries(new FormData(form)) as Record<string, string>);
      // The user may have begun the next entry.
      if (contentOf(form) === sent) form.reset();
      setNote(done);
    } catch (error) {
      setProblem(inWords(error));
      refreshIfDenied(error);
    }
    setBusy(false);
  }
  // A row can move under the pointer, so a button without fields is "steady": see public/steady.js.
  return (
    <form onSubmit={(event) => { event.preventDefault(); void submit(event.currentTarget); }}>
      {children}
      <button className={children ? look : `steady ${look ?? ""}`} disabled={isBusy}>{label}</button>
      {problem && <p role="alert">{problem}</p>}
      {note && <p role="status">{note}</p>}
    </form>
  );
}
