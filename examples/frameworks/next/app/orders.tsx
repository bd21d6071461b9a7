"use client";
import { browserClient } from "maceken/browser";
import { useState, useSyncExternalStore } from "react";
import type { default as shop, Order } from "../lib/shop"; // types, no code
import { cancel } from "./actions";

const api = browserClient<typeof shop>("/api/shop");
const mine = api.orders.mine.live();

export function Orders({ first }: { first: Order[] }) {
  const { value: orders = first, isFresh } = useSyncExternalStore(mine.subscribe, mine.now, mine.now);
  const [problem, setProblem] = useState<string>();
  const place = (item: string) => api.orders.place(item).catch((error: Error) => setProblem(error.message));
  return (
    <>
      <button type="button" onClick={() => place("tea")}>
        Order tea
      </button>
      <p role="status">{problem ?? (isFresh ? "live" : "connecting")}</p>
      <ul>
        {orders.map(({ id, item, state }) => (
          <li key={id}>
            {id}: {item}, {state}{" "}
            {state === "placed" && (
              <button type="button" onClick={() => cancel(id).then(setProblem)}>
                Cancel
              </button>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}
