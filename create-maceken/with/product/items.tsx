import { useLive } from "maceken/react";
import { useState } from "react";
import { api, Form, Problem } from "./client.tsx";

export function Items({ org, status, nameOf }: {
  org: string;
  status: "free" | "lent";
  nameOf(userId: string): string;
}) {
  const [[search, after], show] = useState<[string, string?]>([""]);
  const query = api.orgs(org).items.live(status, search, after);
  const { value, error } = useLive(query, { keepPrevious: true });
  return (
    <section>
      <h2>{value?.total} {status} {value?.isStale && "(updating)"}</h2>
      <input type="search" placeholder="Search" maxLength={100}
        onChange={(event) => show([event.target.value])} />
      <Problem error={error} />
      {value?.rows.map(({ id, name, borrower }) => (
        <article key={id}>
          <b>{name}</b> {borrower && nameOf(borrower)}
          <Form
            label={borrower ? "Return" : "Borrow"}
            send={() => borrower
              ? api.items(org, id).giveBack()
              : api.orgs(org).borrow([id])}
          />
        </article>
      ))}
      {after && <button onClick={() => show([search])}>First</button>}
      {value?.next &&
        <button onClick={() => show([search, value.next])}>Next</button>}
    </section>
  );
}
