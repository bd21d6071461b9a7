import { app } from "maceken";
import { effects } from "./effects.ts";
import { Item } from "./item.ts";
import { Member, Signup, type Role } from "./member.ts";
import { Org } from "./org.ts";

export default app({ version: 1, defaults: "0.7", failure: "hold" })
  .keyed("signups/:org", Signup)
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/members/:email", Member)
  .keyed("orgs/:org/items/:id", Item)
  .outside(effects);

// Browsers may send only these messages.
export const rights: Record<string, Role[]> = {
  "orgs.add": ["admin"],
  "orgs.borrow": ["admin", "member"],
  "orgs.items": ["admin", "member"],
  "orgs.close": ["admin"],
  "items.giveBack": ["admin", "member"],
  "members.remove": ["admin"],
};
