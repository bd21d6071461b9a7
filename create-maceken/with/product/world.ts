// `npm run check` runs these clients' calls in every possible order, and prints the shortest way to break a property.
import { always, call, sometimes, world, type WorldView } from "maceken/check";
import product from "./app.ts";
import type { Item } from "./item.ts";
import type { Org } from "./org.ts";

const acme = call<typeof Org>("product/orgs")("acme");
const borrowAs = (id: string) => ({ ...acme.borrow(["1"]), user: { id, role: "member" } });
const borrowers = (view: WorldView) => ["ann", "ben"].filter((id) => view.answers(id)[0]?.ok);

export default world({
  nodes: { product },
  clients: { admin: [acme.create(), acme.add("Drill")], ann: [borrowAs("ann")], ben: [borrowAs("ben")] },
  properties: [
    always("a member who has borrowed the drill has it", (view) =>
      borrowers(view).every((id) => view.services<Item>("items")[0]?.borrower === id)),
    sometimes("somebody borrows it", (view) => borrowers(view).length > 0),
  ],
});
