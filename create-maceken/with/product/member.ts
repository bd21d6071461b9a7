// The copy of a member below their organisation, which the login keeps up to date. Turns read `Member.lists.byRole`.
import { list, naturalOrder, Rejection, Service, type Messages } from "maceken";
import type { TenantMember } from "maceken/better-auth";
import { roles, type Role } from "./user.ts";

export type Person = TenantMember<Role>;

export class Member extends Service {
  // Never add `set` to `rights`. A test can call it to make a member.
  static readonly messages: Messages<Member> = {
    set: { creates: true },
    forget: { from: "peers" },
    get: { readOnly: true },
    all: { readOnly: true },
    former: { readOnly: true },
  };
  static readonly lists = {
    byRole: list(({ person }: Member) => person && { group: [person.role], order: naturalOrder(person.name), row: person }),
    former: list(({ last, leftAt }: Member) => last && { order: leftAt, row: last }),
  };
  person: Person | undefined;
  /** Who a former member was, so that admins can see whom your data name. It goes with their account. */
  last: Pick<Person, "id" | "name"> | undefined;
  leftAt = 0;

  constructor(_org: string, _user: string) {
    super();
  }
  set(person: Person | undefined) {
    if (this.person && !person) {
      this.last = { id: this.person.id, name: this.person.name };
      this.leftAt = this.turn.now();
    }
    this.person = person;
    if (person) this.last = undefined;
    else if (!this.last) this.forget();
  }
  forget() {
    this.turn.erase();
  }
  /** If the user is no member, the call fails with MK_NO_SUCH_KEY. */
  get(): Person {
    if (!this.person) throw new Rejection("This user is no member.", { code: "MK_NO_SUCH_KEY" });
    return this.person;
  }
  all(): readonly Person[] {
    return Member.lists.byRole.anyOf(roles.map((role) => [role])).page({ limit: 1000 }).rows;
  }
  former() {
    return Member.lists.former().page({ limit: 1000, reverse: true }).rows;
  }
}
