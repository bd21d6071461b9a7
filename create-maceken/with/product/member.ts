// The stored half of the login. It gets only hashes of passwords and tokens, because arguments can reach the disk.
// Only login.ts may send these messages, except `remove`. Never add the others to `rights`.
import { ref, Rejection, Service, type Messages } from "maceken";
import { Org } from "./org.ts";

export const roles = ["member", "admin"] as const;
export type Role = (typeof roles)[number];
/** The `id` is unique across all organisations, because the node keeps each user's answers under it. */
export type User = { id: string; org: string; email: string; role: Role };

export const weekMs = 7 * 24 * 3_600_000;

/** Outlives its organisation, so that a former member's open page never shows a new organisation of the same name. */
export class Signup extends Service {
  static readonly messages: Messages<Signup> = { register: { creates: true } };
  readonly org: string;
  isTaken = false;

  constructor(org: string) {
    super();
    this.org = org;
  }
  async register(email: string, passwordHash: string) {
    if (this.isTaken) throw new Rejection("This name is taken.");
    this.isTaken = true; // Reserve first: other messages run during an await.
    await ref(Org, this.org).create();
    await ref(Member, this.org, email).createAdmin(passwordHash);
  }
}

export class Member extends Service<{}, User> {
  static readonly messages: Messages<Member> = {
    createAdmin: { creates: true, from: "peers" },
    invite: { creates: true },
    join: true,
    attempt: true,
    logIn: true,
    logOut: true,
    roleOf: { readOnly: true },
    remove: true,
  };
  readonly email: string;
  role: Role = "member";
  passwordHash = "";
  invitation: { hash: string; endsAt: number } | undefined;
  sessions: { hash: string; endsAt: number }[] = [];
  attempts: number[] = [];

  constructor(_org: string, email: string) {
    super();
    this.email = email;
  }
  createAdmin(passwordHash: string) {
    this.role = "admin";
    this.passwordHash = passwordHash;
  }
  invite(hash: string, role?: Role) {
    this.role = role ?? this.role;
    this.invitation = { hash, endsAt: this.turn.now() + weekMs };
  }
  join(hash: string, passwordHash: string): boolean {
    if (this.invitation?.hash !== hash || this.invitation.endsAt < this.turn.now()) return false;
    this.invitation = undefined;
    this.passwordHash = passwordHash;
    this.sessions = [];
    return true;
  }
  /** Returns the hash to compare with, at most ten times in 15 minutes. */
  attempt(): string {
    this.attempts = this.attempts.filter((at) => at > this.turn.now() - 15 * 60_000);
    if (this.attempts.length >= 10) throw new Rejection("Too many attempts. Try again in 15 minutes.");
    this.attempts.push(this.turn.now());
    return this.passwordHash;
  }
  /** Keeps the 20 latest sessions. */
  logIn(hash: string, passwordHash: string) {
    if (passwordHash !== this.passwordHash) throw new Rejection("The password has just changed.");
    this.attempts = [];
    this.sessions = [...this.sessions, { hash, endsAt: this.turn.now() + weekMs }].slice(-20);
  }
  logOut(hash: string) {
    this.sessions = this.sessions.filter((session) => session.hash !== hash);
  }
  roleOf(hash: string): Role | undefined {
    const isValid = this.sessions.some((session) => session.hash === hash && session.endsAt > this.turn.now());
    return isValid ? this.role : undefined;
  }
  remove() {
    if (this.turn.sender.user?.email === this.email) throw new Rejection("You cannot remove yourself.");
    this.turn.erase();
  }
}
