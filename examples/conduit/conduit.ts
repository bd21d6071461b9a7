// The app, and the questions that need no login. Each answer comes from one consistent state.
import { app, direct, type Messages, Service } from "maceken";
import { z } from "zod";
import { Article, articleId, Comment, Favorite, showArticles, Tag } from "./articles.ts";
import { found, Search } from "./schemas.ts";
import { User, userId } from "./users.ts";

export class Site extends Service {
  static readonly messages: Messages<Site> = {
    userWithEmail: { readOnly: true },
    userWithSession: { readOnly: true },
    profile: { readOnly: true },
    articles: { readOnly: true, args: [Search, z.string().optional()] },
    article: { readOnly: true },
    comments: { readOnly: true },
    tags: { readOnly: true },
  };

  userWithEmail(email: string) {
    const [id] = User.lists.email(email.toLowerCase()).page().rows;
    return id === undefined ? undefined : { id, passwordHash: direct(User, id).passwordHash() };
  }

  userWithSession(session: string): string | undefined {
    return User.lists.bySession(session).page().rows[0];
  }

  profile(username: string, viewer?: string) {
    return direct(User, found(userId(username), "user")).profile(viewer);
  }

  articles({ author, favorited, tag, ...page }: Search, viewer?: string) {
    const idOf = (username: string) => userId(username) ?? "nobody";
    const filter = [author === undefined ? null : idOf(author), tag ?? null] as const;
    const group =
      favorited === undefined ? Article.lists.latest(...filter) : Favorite.lists.latest(idOf(favorited), ...filter);
    const { rows } = group.page({ ...page, reverse: true });
    return { articles: showArticles(rows, viewer), articlesCount: group.count() };
  }

  article(slug: string, viewer?: string) {
    return direct(Article, articleId(slug)).show(viewer);
  }

  comments(slug: string, viewer?: string) {
    return direct(Article, articleId(slug)).comments(viewer);
  }

  tags(): string[] {
    return Tag.lists.popular().page({ limit: 20 }).rows;
  }
}

// Conduit has no tenants. With `parts: false`, any key may call any other, and a list can be unique among all users.
export default app({ version: 1, parts: false })
  .keyed("users/:user", User)
  .keyed("articles/:article", Article)
  .keyed("articles/:article/comments/:id", Comment)
  .keyed("articles/:article/favorites/:user", Favorite)
  .keyed("tags/:tag", Tag)
  .service("site", () => new Site());
