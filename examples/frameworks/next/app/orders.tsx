"use client";
import { browserClient } from "maceken/browser";
import { useLive } from "maceken/react";
import { useState } from "react";
import type { default as shop, Order } from "../lib/shop"; // types, no code
import { cancel } from "./actions";

const doubt = "There was no answer, so this may have been done, or not.";

export function Orders({ first }: { first: Order[] }) {
  // Not in the module, where it would keep one user's answers for the next.
  const [api] = useState(() => browserClient<typeof shop>("/api/shop"));
  const mine = useLive(api.orders.mine.live(), { initial: first });
  const { value: orders = [], error, isFresh } = mine;
  const [problem, setProblem] = useState<string>();
  const [isPlacing, setPlacing] = useState(false);

  async function place(item: string): Promise<void> {
    setProblem(undefined);
    setPlacing(true);
    await api.orders.place(item).catch((failure) => {
      const isLost =
        failure.code === "MK_CLIENT_UNREACHABLE" &&
        !failure.certainlyDidNotRun;
      setProblem(isLost ? doubt : failure.message);
    });
    setPlacing(false);
  }
  // Next.js does not repeat a server action that has got no answer.
  const tryCancel = (id: number) =>
    cancel(id).then(setProblem, () => setProblem(doubt));

  // such as a login that has ended
  if (error !== undefined) return <p role="alert">{error.message}</p>;
  return (
    <>
      <header>
        <button
          type="button"
          disabled={isPlacing}
          // The second click of a double click orders nothing.
          onClick={({ detail }) => detail < 2 && place("tea")}
        >
          Order tea
        </button>
        <span role="status">{isFresh ? "live" : "connecting"}</span>
      </header>
      <ul>
        {orders.map(({ id, item, state }) => (
          <li key={id}>
            {id}: {item}, {state}
            {state === "placed" && (
              <button type="button" onClick={() => tryCancel(id)}>
                Cancel
              </button>
            )}
          </li>
        ))}
      </ul>
      <p role="alert">{problem}</p>
    </>
  );
}
