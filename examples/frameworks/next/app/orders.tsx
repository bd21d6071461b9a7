"use client";
import { browserClient } from "maceken/browser";
import { useLive } from "maceken/react";
import { useState } from "react";
import type { default as shop, Order } from "../lib/shop"; // types, no code
import { cancel } from "./actions";

export function Orders({ first }: { first: Order[] }) {
  // Not in the module, where it would keep one user's answers for the next.
  const [api] = useState(() => browserClient<typeof shop>("/api/shop"));
  const mine = useLive(api.orders.mine.live(), { initial: first });
  const { value: orders = [], error, isFresh } = mine;
  const [problem, setProblem] = useState<string>();
  const place = (item: string) =>
    api.orders.place(item).catch(({ message }: Error) => setProblem(message));
  // such as a login that has ended
  if (error !== undefined) return <p role="alert">{error.message}</p>;
  return (
    <>
      <button type="button" onClick={() => place("tea")}>
        Order tea
      </button>
      <p role="status">{problem ?? (isFresh ? "live" : "connecting")}</p>
      {/* A row keeps its height without its button, so no other button moves. */}
      <ul style={{ lineHeight: 2 }}>
        {orders.map(({ id, item, state }) => (
          <li key={id}>
            {id}: {item}, {state}{" "}
            {state === "placed" && (
              <button
                type="button"
                onClick={() => cancel(id).then(setProblem)}
              >
                Cancel
              </button>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}
