"use client";
import { browserClient, type CallError } from "maceken/browser";
import { useLive } from "maceken/react";
import { useState, type ReactNode } from "react";
import type { default as shop, Item } from "../shop.ts"; // types, no code

// `next dev` reloads the page when its server is back. With `keep`, orders that still wait are sent after that.
const api = browserClient<typeof shop>("/api", { keep: "shop", paths: ["customers/:customer/orders/:id"] });
const ann = api.customers("ann");

export default function Page() {
  const [cursor, setCursor] = useState<string>(); // undefined for the first page of the list
  // Each live answer is kept up to date by the node, also after a restart.
  const { value: latest, error } = useLive(ann.latest.live(cursor), { keepPrevious: true });
  const { value: apples, isFresh, outage } = useLive(api.stock.left.live("apples"));
  const { value: pears } = useLive(api.stock.left.live("pears"));
  const [waiting, setWaiting] = useState(0);
  const [problem, setProblem] = useState("");

  // A call is repeated until it is answered, and runs once.
  async function waitFor(call: Promise<unknown>): Promise<void> {
    setWaiting((count) => count + 1);
    setProblem("");
    await call.catch(({ code, message, certainlyDidNotRun }: CallError) =>
      setProblem(code === "MK_CLIENT_UNREACHABLE" && !certainlyDidNotRun ? `This may have been done, or not: ${message}` : message),
    );
    setWaiting((count) => count - 1);
  }
  const order = (item: Item) => waitFor(ann.place(item, 1));
  const ship = (id: string) => waitFor(api.orders("ann", id).ship());
  function orderMany(): void {
    for (let i = 0; i < 20; i++) setTimeout(() => order(i % 3 === 2 ? "pears" : "apples"), 500 * i);
  }

  const status = isFresh ? "running" : outage ? "away" : "connecting";
  const ordered = latest?.items ?? 0;
  const left = apples === undefined || pears === undefined ? undefined : apples + pears;
  return (
    <>
      <h1>Shop</h1>
      <p>Place twenty orders, and kill a process while they come in. No order is lost, and none is placed twice.</p>
      <nav>
        <button id="many" className="first" onClick={orderMany}>Place 20 orders</button>
        <button id="apples" onClick={() => order("apples")}>Order apples</button>
        <button id="pears" onClick={() => order("pears")}>Order pears</button>
      </nav>
      <main>
        <Card id="orders" title="Ann's orders" status={status}>
          <ul>
            {waiting > 0 && <li className="waiting">{waiting} waiting</li>}
            {latest?.rows.map(({ id, text, isShipped }) => (
              <li key={id}>
                No. {id}<b>{text}</b>
                <button className="steady" disabled={isShipped} onClick={() => ship(id)}>{isShipped ? "shipped" : "ship"}</button>
              </li>
            ))}
          </ul>
          <footer>
            <button id="newest" disabled={cursor === undefined} onClick={() => setCursor(undefined)}>Newest</button>
            <button id="older" disabled={latest?.next === undefined} onClick={() => setCursor(latest?.next)}>Older</button>
          </footer>
        </Card>
        <Card id="stock" title="Stock" status={status}>
          <ul>
            <li>apples<b>{apples}</b></li>
            <li>pears<b>{pears}</b></li>
          </ul>
        </Card>
      </main>
      <p role="status">
        {problem || error?.message || (left !== undefined && `${ordered} ordered + ${left} in stock = ${ordered + left}`)}
      </p>
    </>
  );
}

function Card({ id, title, status, children }: { id: string; title: string; status: string; children: ReactNode }) {
  const kill = () => fetch("/api", { method: "DELETE" }).catch(() => {});
  return (
    <section id={id} className={status}>
      <header>
        <h2>{title}</h2>
        <span>{status}</span>
        <button className="kill" onClick={kill}>kill -9</button>
      </header>
      {children}
    </section>
  );
}
