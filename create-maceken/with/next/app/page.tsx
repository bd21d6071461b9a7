"use client";
import { browserClient, type Live } from "maceken/browser";
import { useState, useSyncExternalStore, type ReactNode } from "react";
import type { default as shop, Item } from "../shop.ts"; // types, no code

// `next dev` reloads the page when its server is back. With `keep`, orders that still wait are sent after that.
const api = browserClient<typeof shop>("/api", { keep: "shop" });
const useLive = <R,>(live: Live<R>) => useSyncExternalStore(live.subscribe, live.now, live.now);

export default function Page() {
  // Each is kept up to date by the node, also after a restart.
  const { value: placed = [], isFresh, error } = useLive(api.orders.list.live());
  const { value: apples } = useLive(api.stock.left.live("apples"));
  const { value: pears } = useLive(api.stock.left.live("pears"));
  const [waiting, setWaiting] = useState(0);
  const [problem, setProblem] = useState("");

  async function order(item: Item): Promise<void> {
    setWaiting((count) => count + 1);
    setProblem("");
    await api.orders.place(item, 1).catch((error: Error) => setProblem(error.message)); // repeated until it is answered; runs once
    setWaiting((count) => count - 1);
  }
  function orderMany(): void {
    for (let i = 0; i < 20; i++) setTimeout(() => order(i % 3 === 2 ? "pears" : "apples"), 500 * i);
  }

  const ordered = placed.reduce((sum, { count }) => sum + count, 0);
  const left = apples === undefined || pears === undefined ? undefined : apples + pears;
  const rows = placed.map(({ item, count }, i) => <li key={i}>No. {i + 1}<b>{count} × {item}</b></li>);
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
        <Card id="orders" title="Orders" isFresh={isFresh}>
          {waiting > 0 && <li className="waiting">{waiting} waiting</li>}
          {rows.slice(waiting > 0 ? -5 : -6).reverse()}
        </Card>
        <Card id="stock" title="Stock" isFresh={isFresh}>
          <li>apples<b>{apples}</b></li>
          <li>pears<b>{pears}</b></li>
        </Card>
      </main>
      <p role="status">
        {problem || error?.message || (left !== undefined && `${ordered} ordered + ${left} in stock = ${ordered + left}`)}
      </p>
    </>
  );
}

function Card({ id, title, isFresh, children }: { id: string; title: string; isFresh: boolean; children: ReactNode }) {
  const kill = () => fetch("/api", { method: "DELETE" }).catch(() => {});
  return (
    <section id={id} className={isFresh ? "" : "away"}>
      <header>
        <h2>{title}</h2>
        <span>{isFresh ? "running" : "away"}</span>
        <button className="kill" onClick={kill}>kill -9</button>
      </header>
      <ul>{children}</ul>
    </section>
  );
}
