// A user, and all that a user can do. Each of these messages is one transaction, however many keys it calls.
import { direct, list, type Messages, Rejection, Service } from "maceken";
import { z } from "zod";
import { Article, articleId, Favorite, showArticles } from "./articles.ts";
import { type Account, AccountChanges, Changes, CommentText, Draft, found, NewAccount, Page } from "./schemas.ts";

export class User extends Service {
  static readonly messages: Messages<User> = {
    signUp: { creates: true, args: [NewAccount, z.string()] },
    logIn: true,
    update: { args: [AccountChanges, z.string()] },
    account: { readOnly: true },
    passwordHash: { readOnly: true },
    profile: { readOnly: true },
    follows: { readOnly: true },
    follow: true,
    feed: { readOnly: true, args: [Page] },
    publish: { args: [Draft] },
    edit: { args: [z.string(), Changes] },
    remove: true,
    favorite: true,
    comment: { args: [z.string(), CommentText] },
    removeComment: { args: [z.string(), z.string().max(16)] },
  };
  // A sign-up or an update that takes the address or the name of another user is rejected, and changes nothing.
  static readonly lists = {
    email: list(({ id, fields }: User) => ({ group: [fields.email.toLowerCase()], row: id }), { unique: true }),
    username: list(({ id, fields }: User) => ({ group: [fields.username], row: id }), { unique: true }),
    bySession: list(({ id, sessions }: User) => sessions.map((session) => ({ group: [session], row: id }))),
  };
  readonly id: string;
  readonly fields: Account = { email: "", username: "", passwordHash: "", bio: "", image: "" };
  readonly following = new Set<string>();
  /** The hashes of the tokens of the last ten logins. */
  sessions: string[] = [];
  published = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }

  signUp(account: NewAccount, session: string) {
    Object.assign(this.fields, account);
    return this.logIn(account.passwordHash, session);
  }

  /** `checkedHash` is what the caller has checked the password against. The password may have changed since then. */
  logIn(checkedHash: string, session: string) {
    if (checkedHash !== this.fields.passwordHash) throw new Rejection("wrong email or password", { status: 401 });
    this.sessions = [...this.sessions.slice(-9), session];
    return this.account();
  }

  update(changes: AccountChanges, session: string) {
    Object.assign(this.fields, changes);
    if (changes.passwordHash !== undefined) this.sessions = [session];
    return this.account();
  }

  account() {
    const { email, username, bio, image } = this.fields;
    return { email, username, bio, image };
  }

  passwordHash(): string {
    return this.fields.passwordHash;
  }

  profile(viewer?: string) {
    const { username, bio, image } = this.fields;
    return { username, bio, image, following: viewer !== undefined && direct(User, viewer).follows(this.id) };
  }

  follows(id: string): boolean {
    return this.following.has(id);
  }

  follow(username: string, isOn: boolean) {
    const id = found(userId(username), "user");
    if (isOn) this.following.add(id);
    else this.following.delete(id);
    if (this.following.size > 1_000) throw new Rejection("you can follow at most 1,000 users");
    return direct(User, id).profile(this.id);
  }

  feed(page: Page) {
    const { latest } = Article.lists;
    const groups = [...this.following].map((author) => [author, null] as const);
    const { rows } = latest.anyOf(groups).page({ ...page, reverse: true });
    const articlesCount = groups.reduce((sum, group) => sum + latest(...group).count(), 0);
    return { articles: showArticles(rows, this.id), articlesCount };
  }

  publish(draft: Draft) {
    this.published++;
    return direct(Article, `${this.id}.${this.published}`).create(this.id, draft);
  }

  edit(slug: string, changes: Changes) {
    return direct(Article, articleId(slug)).edit(this.id, changes);
  }

  remove(slug: string): void {
    direct(Article, articleId(slug)).remove(this.id);
  }

  favorite(slug: string, isOn: boolean) {
    const id = articleId(slug);
    direct(Favorite, id, this.id).set(isOn);
    return direct(Article, id).show(this.id); // with the new count
  }

  comment(slug: string, body: string) {
    return direct(Article, articleId(slug)).addComment(this.id, body);
  }

  removeComment(slug: string, id: string): void {
    direct(Article, articleId(slug)).removeComment(this.id, id);
  }
}

export function userId(username: string): string | undefined {
  return User.lists.username(username).page().rows[0];
}
