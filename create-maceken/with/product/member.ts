// The copy of a member below their organisation, which the login keeps up to date. Turns read `Member.lists.byRole`.
import { list, Service, type Messages } from "maceken";
import type { TenantMember } from "maceken/better-auth";
import { roles, type Role } from "./user.ts";

export type Person = TenantMember<Role>;

export class Member extends Service {
  // Never add `set` to `rights`. A test can call it to make a member.
  static readonly messages: Messages<Member> = { set: { creates: true }, get: { readOnly: true }, all: { readOnly: true } };
  static readonly lists = {
    byRole: list(({ person }: Member) => person && { group: [person.role], order: person.name.toLowerCase(), row: person }),
  };
  person: Person | undefined;

  constructor(_org: string, _user: string) {
    super();
  }
  set(person: Person | undefined) {
    if (person) this.person = person;
    else this.turn.erase();
  }
  /** If the user is no member, the call fails with MK_NO_SUCH_KEY. */
  get(): Person {
    return this.person!;
  }
  /** The page asks its own user's key for this, and so learns at once when they are removed. */
  all(): readonly Person[] {
    return Member.lists.byRole.anyOf(roles.map((role) => [role])).page({ limit: 1000 }).rows;
  }
}
