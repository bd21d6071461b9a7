import { useLive } from "maceken/react";
import { useState } from "react";
import { api, Form } from "./client.tsx";

export function Items({ org, status }: {
  org: string;
  status: "free" | "lent";
}) {
  const [after, setAfter] = useState<string>();
  const { value, error } = useLive(api.orgs(org).items.live(status, after));
  if (!value) return <p>{error?.message ?? "Loading…"}</p>;
  const { rows, next, total } = value;
  return (
    <section>
      <h2>{total} {status}</h2>
      {rows.map(({ id, name, borrower }) => (
        <article key={id}>
          <b>{name}</b> {borrower}
          <Form
            label={borrower ? "Return" : "Borrow"}
            send={() => borrower
              ? api.items(org, id).giveBack()
              : api.orgs(org).borrow([id])}
          />
        </article>
      ))}
      {after && <button onClick={() => setAfter(undefined)}>First</button>}
      {next && <button onClick={() => setAfter(next)}>Next</button>}
    </section>
  );
}
