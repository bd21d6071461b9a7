// The forms with which an admin renames or deletes an item.
import { useState } from "react";
import { api, Form, notify } from "./client.tsx";

export function EditItem({ org, id, name }: { org: string; id: string; name: string }) {
  const [isOpen, setOpen] = useState(false);
  const item = api.items(org, id);
  return (
    <>
      <button className="steady" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>Edit</button>
      {isOpen && (
        <div>
          <Form label="Rename item" send={(fields) => item.rename(fields["name"]!).then(() => setOpen(false))}>
            <label>Name <input name="name" defaultValue={name} autoFocus required maxLength={100} /></label>
          </Form>
          <Form label="Delete item" look="danger"
            send={() => confirm(`Delete ${name}?`) && item.remove().then(() => notify(`${name} is deleted.`))} />
        </div>
      )}
    </>
  );
}
