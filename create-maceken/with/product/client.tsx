// What all components share: the typed client, the login's routes, and a form that shows its errors.
import { browserClient } from "maceken/browser";
import { useState, type ReactNode } from "react";
import type product from "./app.ts";

// List the kinds below `orgs` that the page calls. The client finds any other path too, but after a 404 in the console.
export const api = browserClient<typeof product>("/api", { paths: ["orgs/:org/items/:id", "orgs/:org/members/:email"] });

export async function auth(route: string, fields: object = {}) {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`/auth/${route}`, { method: "POST", headers, body: JSON.stringify(fields) });
  const body = await response.json();
  if (!response.ok) throw new Error(body.message);
  return body;
}

type FormProps = { label: string; send(fields: Record<string, string>): Promise<unknown>; children?: ReactNode };

export function Form({ label, send, children }: FormProps) {
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  async function submit(form: HTMLFormElement) {
    setError("");
    setBusy(true);
    try {
      await send(Object.fromEntries(new FormData(form)) as Record<string, string>);
      form.reset();
    } catch (error) {
      setError((error as Error).message);
    }
    setBusy(false);
  }
  // A row can move under the pointer, so a button without fields is "steady": see public/steady.js.
  return (
    <form onSubmit={(event) => { event.preventDefault(); void submit(event.currentTarget); }}>
      {children}
      <button className={children ? undefined : "steady"} disabled={isBusy}>{label}</button>
      {error && <p role="alert">{error}</p>}
    </form>
  );
}
