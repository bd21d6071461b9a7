// The stored half of the login. Of these messages, only `changes` belongs in `rights`.
import { ref, Rejection, Service, type Messages } from "maceken";
import { TenantLogins, type LoginChange } from "maceken/better-auth";
import type { effects } from "./effects.ts";
import { Member } from "./member.ts";
import { Org } from "./org.ts";
import { userOf, type User } from "./user.ts";

/** Holds Better Auth's records, and creates and erases your keys together with them. */
export class Accounts extends TenantLogins {
  protected tenant(org: string) {
    return ref(Org, org);
  }
  protected override member(org: string, user: string) {
    return ref(Member, org, user);
  }
  protected override userChanged(user: string) {
    ref(Contact, user).countChange();
  }
  protected override changed(change: LoginChange) {
    const { model, before, after } = change;
    if (model === "user") ref(Contact, String((after ?? before)!.id)).set(after?.["email"] as string | undefined);
    if (model === "account" && before && after && before["password"] !== after["password"])
      ref(Contact, String(after["userId"])).mail("Your password has changed", "If that was not you, reset your password now.");
    if (model === "member" && !after) ref(Contact, String(before!["userId"])).left(String(before!["organizationId"]));
    return super.changed(change);
  }
}

/** Mails a user by ID. So your other keys need no addresses, which would outlive a deleted account. */
export class Contact extends Service<typeof effects, User> {
  static readonly messages: Messages<Contact> = {
    set: { creates: true },
    mail: { creates: true, from: "peers" },
    countChange: { creates: true, from: "peers" },
    left: { creates: true, from: "peers" },
    changes: { readOnly: true },
  };
  email: string | undefined;
  changeCount = 0;
  /** They keep the user's name until the account is deleted. */
  readonly formerOrgs = new Set<string>();

  constructor(_user: string) {
    super();
  }
  async set(email: string | undefined) {
    this.email = email;
    if (email) return;
    // An organisation may be gone too.
    await Promise.allSettled([...this.formerOrgs].map((org) => ref(Member, org, this.turn.self.key!).forget()));
    this.turn.erase();
  }
  left(org: string) {
    this.formerOrgs.add(org);
    if (!this.email) void this.set(undefined);
  }
  countChange() {
    if (this.email) this.changeCount++;
    else if (this.formerOrgs.size === 0) this.turn.erase(); // Otherwise `set` is about to.
  }
  /** The page listens to this, and asks the login again after each change. */
  changes(): number {
    if (userOf(this.turn).id !== this.turn.self.key) throw new Rejection("This is not your account.");
    return this.changeCount;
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
