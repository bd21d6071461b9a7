import { api, Form } from "./client.tsx";
import { EditItem } from "./edit-item.tsx";
import type { Person } from "./member.ts";
import { Table } from "./table.tsx";

export function Items({ org, status, me, nameOf }: {
  org: string;
  status: "free" | "lent";
  me: Person;
  nameOf(userId: string): string;
}) {
  const isAdmin = me.role === "admin";
  return <Table title={status}
    query={(search, after) => api.orgs(org).items.live(status, search, after)}
    row={({ id, name, borrower, loan }) => (
      <article key={`${id} ${loan}`}>
        <b>{name}</b> {borrower && nameOf(borrower)}
        {!borrower &&
          <Form label="Borrow" send={() => api.orgs(org).borrow([id])} />}
        {borrower && (isAdmin || borrower === me.id) && <Form label="Return"
          send={() => api.items(org, id).giveBack(loan)} />}
        {isAdmin && <EditItem org={org} id={id} name={name} />}
      </article>
    )} />;
}
