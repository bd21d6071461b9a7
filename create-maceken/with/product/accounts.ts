// The stored half of the login. Never add these messages to `rights`.
import { ref, Service, type Messages } from "maceken";
import { TenantLogins, type LoginChange } from "maceken/better-auth";
import type { effects } from "./effects.ts";
import { Member } from "./member.ts";
import { Org } from "./org.ts";

/** Holds Better Auth's records, and creates and erases your keys together with them. */
export class Accounts extends TenantLogins {
  protected tenant(org: string) {
    return ref(Org, org);
  }
  protected override member(org: string, user: string) {
    return ref(Member, org, user);
  }
  protected override changed(change: LoginChange) {
    const { model, before, after } = change;
    if (model === "user") ref(Contact, String((after ?? before)!.id)).set(after?.["email"] as string | undefined);
    if (model === "account" && before && after && before["password"] !== after["password"])
      ref(Contact, String(after["userId"])).mail("Your password has changed", "If that was not you, reset your password now.");
    return super.changed(change);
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
  mail(subject: string, text: string) {
    if (this.email) this.turn.outside("sendMail", this.email, subject, text);
    else this.turn.erase(); // The account is gone.
  }
}

/** Sends the login's mails, whose recipients may have no account yet. */
export class Mailer extends Service<typeof effects> {
  static readonly messages: Messages<Mailer> = { send: { from: "program" } };
  send(to: string, subject: string, text: string) {
    this.turn.outside("sendMail", to, subject, text);
  }
}
