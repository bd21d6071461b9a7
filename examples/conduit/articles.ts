// Articles, and the comments, favorites and tags that belong to them. Only other services call these keys.
import { direct, isRejection, list, type Messages, Rejection, Service } from "maceken";
import { type Changes, type Draft, found } from "./schemas.ts";
import { User } from "./users.ts";

/** What readers filter and sort articles by. It never changes. */
interface Listing {
  readonly id: string;
  readonly author: string;
  readonly tagList: string[];
  readonly createdAt: Date;
}

/** One row for each combination of filters that finds the article. Null stands for any author, or any tag. */
function rowsOf({ id, author, tagList, createdAt }: Listing) {
  const groups = [null, author].flatMap((by) => [null, ...tagList].map((tag) => [by, tag] as const));
  return groups.map((group) => ({ group, order: createdAt, row: id }));
}

export class Article extends Service {
  static readonly messages: Messages<Article> = {
    create: { creates: true },
    edit: true,
    remove: true,
    listing: { readOnly: true },
    show: { readOnly: true },
    addComment: true,
    removeComment: true,
    comments: { readOnly: true },
  };
  static readonly lists = {
    slug: list(({ id, slug }: Article) => ({ group: [slug], row: id }), { unique: true }),
    latest: list((article: Article) => rowsOf(article)),
  };
  readonly id: string;
  readonly createdAt = new Date(this.turn.now());
  readonly text = { title: "", description: "", body: "" };
  updatedAt = this.createdAt;
  author = "";
  slug = "";
  tagList: string[] = [];
  lastComment = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }

  create(author: string, { tagList, ...text }: Draft) {
    this.author = author;
    this.tagList = [...new Set(tagList)].sort();
    for (const tag of this.tagList) direct(Tag, tag).add(1);
    return this.edit(author, text);
  }

  edit(user: string, changes: Changes) {
    requireAuthor(this, user);
    if (changes.title !== undefined && changes.title !== this.text.title) this.slug = this.freeSlug(changes.title);
    Object.assign(this.text, changes);
    this.updatedAt = new Date(this.turn.now());
    return this.show(user);
  }

  remove(user: string): void {
    requireAuthor(this, user);
    for (const tag of this.tagList) direct(Tag, tag).add(-1);
    this.turn.erase(); // with its comments and favorites
  }

  listing(): Listing {
    return { id: this.id, author: this.author, tagList: this.tagList, createdAt: this.createdAt };
  }

  /** A join: the author's name and the number of favorites are stored only once, so they cannot be out of date. */
  show(viewer?: string) {
    const { slug, tagList, createdAt, updatedAt } = this;
    const author = direct(User, this.author).profile(viewer);
    const favorited = viewer !== undefined && Favorite.lists.ofUser(viewer).count() > 0;
    const favoritesCount = Favorite.lists.all().count(); // of this article, which is their owner
    return { slug, ...this.text, tagList, createdAt, updatedAt, author, favorited, favoritesCount };
  }

  addComment(user: string, body: string) {
    this.lastComment++;
    return direct(Comment, this.id, `${this.lastComment}`).create(user, body);
  }

  removeComment(user: string, id: string): void {
    direct(Comment, this.id, id).remove(user);
  }

  comments(viewer?: string) {
    const { rows } = Comment.lists.all().page({ reverse: true, limit: 500 });
    return rows.map((id) => direct(Comment, this.id, `${id}`).show(viewer));
  }

  /** No other turn can take the slug between this check and the commit. */
  private freeSlug(title: string): string {
    const slug =
      title
        .toLowerCase()
        .match(/[\p{L}\p{N}]+/gu)
        ?.join("-") ?? "article";
    const [holder = this.id] = Article.lists.slug(slug).page().rows;
    return holder === this.id && slug !== "feed" ? slug : `${slug}-${this.turn.random().toString(36).slice(2)}`;
  }
}

export class Comment extends Service {
  static readonly messages: Messages<Comment> = { create: { creates: true }, remove: true, show: { readOnly: true } };
  static readonly lists = { all: list(({ id }: Comment) => ({ order: id, row: id })) };
  readonly id: number;
  readonly createdAt = new Date(this.turn.now());
  author = "";
  body = "";

  constructor(_article: string, id: string) {
    super();
    this.id = Number(id);
  }

  create(author: string, body: string) {
    this.author = author;
    this.body = body;
    return this.show(author);
  }

  remove(user: string): void {
    requireAuthor(this, user);
    this.turn.erase();
  }

  show(viewer?: string) {
    const { id, createdAt, body } = this;
    return { id, createdAt, updatedAt: createdAt, body, author: direct(User, this.author).profile(viewer) };
  }
}

export class Favorite extends Service {
  static readonly messages: Messages<Favorite> = { set: { creates: true } };
  static readonly lists = {
    all: list(() => ({ row: null })),
    ofUser: list(({ user }: Favorite) => ({ group: [user], row: null })),
    latest: list(
      ({ user, listing }: Favorite) =>
        listing && rowsOf(listing).map((row) => ({ ...row, group: [user, ...row.group] })),
      { global: true },
    ),
  };
  readonly article: string;
  readonly user: string;
  listing: Listing | undefined;

  constructor(article: string, user: string) {
    super();
    this.article = article;
    this.user = user;
  }

  set(isOn: boolean): void {
    if (isOn) this.listing = direct(Article, this.article).listing();
    else this.turn.erase();
  }
}

export class Tag extends Service {
  static readonly messages: Messages<Tag> = { add: { creates: true } };
  static readonly lists = { popular: list(({ name, uses }: Tag) => ({ order: [-uses, name], row: name })) };
  readonly name: string;
  uses = 0;

  constructor(name: string) {
    super();
    this.name = name;
  }

  add(change: number): void {
    this.uses += change;
    if (this.uses === 0) this.turn.erase();
  }
}

export function articleId(slug: string): string {
  return found(Article.lists.slug(slug).page().rows[0], "article");
}

/** The articles of a page, without their bodies. */
export function showArticles(ids: string[], viewer?: string) {
  return ids.flatMap((id) => {
    try {
      const { body: _, ...summary } = direct(Article, id).show(viewer);
      return [summary];
    } catch (error) {
      // The favorites of a popular article are erased in the background, and are listed until then.
      if (isRejection(error, "MK_NO_SUCH_KEY")) return [];
      throw error;
    }
  });
}

function requireAuthor({ author }: { author: string }, user: string): void {
  if (author !== user) throw new Rejection("only the author may do that", { status: 403 });
}
