import { app } from "maceken";
import { LoginRow } from "maceken/better-auth";
import { Accounts, Contact, Guesses, Mailer } from "./accounts.ts";
import { effects } from "./effects.ts";
import { Item } from "./item.ts";
import { Org } from "./org.ts";
import type { User } from "./user.ts";

export default app({ version: 1, defaults: "0.8", failure: "hold" })
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/items/:id", Item)
  // The login needs the rest.
  .keyed("logins/:realm", Accounts)
  .keyed("logins/:realm/loginRows/:id", LoginRow)
  .keyed("contacts/:user", Contact)
  .keyed("guesses/:account", Guesses)
  .service("mailer", () => new Mailer())
  .outside(effects);

// Browsers may send only these messages.
export const rights: Record<string, User["role"][]> = {
  "orgs.add": ["admin"],
  "orgs.borrow": ["admin", "member"],
  "orgs.items": ["admin", "member"],
  "items.giveBack": ["admin", "member"],
};
