// The stored half of the login. Never add these messages to `rights`.
import { ref, Service, type Messages } from "maceken";
import { Logins, type LoginChange } from "maceken/better-auth";
import type { effects } from "./effects.ts";
import { Org } from "./org.ts";

/** Holds Better Auth's records, and creates and erases your keys together with them. */
export class Accounts extends Logins {
  protected override changed({ model, before, after }: LoginChange) {
    const id = String((after ?? before)!.id);
    if (model === "organization" && !before) return ref(Org, id).create();
    if (model === "organization" && !after) return ref(Org, id).close();
    if (model === "user") return ref(Contact, id).set(after?.["email"] as string | undefined);
  }
}

/** Mails a user by ID. So your other keys need no addresses, which would outlive a deleted account. */
export class Contact extends Service<typeof effects> {
  static readonly messages: Messages<Contact> = { set: { creates: true }, mail: { creates: true, from: "peers" } };
  email: string | undefined;

  constructor(_user: string) {
    super();
  }
  set(email: string | undefined) {
    if (email) this.email = email;
    else this.turn.erase();
  }
  mail(text: string) {
    if (this.email) this.turn.outside("sendMail", this.email, text);
    else this.turn.erase(); // The account is gone.
  }
}

/** Sends the login's mails, whose recipients may have no account yet. */
export class Mailer extends Service<typeof effects> {
  static readonly messages: Messages<Mailer> = { send: { from: "program" } };
  send(to: string, text: string) {
    this.turn.outside("sendMail", to, text);
  }
}

/** Allows ten wrong passwords in 15 minutes for a mail address, whether or not it has an account. */
export class Guesses extends Service {
  static readonly messages: Messages<Guesses> = {
    take: { creates: true, from: "program" },
    refund: { creates: true, from: "program" },
    clear: { creates: true, from: "program" },
  };
  count = 0;

  constructor(_account: string) {
    super();
  }
  /** Runs before the password is checked, so that parallel guesses count too. */
  take(): boolean {
    if (this.count >= 10) return false;
    if (this.count === 0) this.turn.schedule(() => { this.clear(); }, "15 min");
    this.count++;
    return true;
  }
  refund() {
    this.count--;
    if (this.count <= 0) this.clear();
  }
  clear() {
    this.turn.erase();
  }
}
