// What clients may send. The node checks the arguments of a message before its handler runs.
import { Rejection } from "maceken";
import { z } from "zod";

const text = (max: number) => z.string().trim().min(1).max(max);

export const Password = z.string().min(8).max(200);
export const Account = z.object({
  email: z.email().max(254),
  username: text(50).regex(/^[\p{L}\p{N}_][\p{L}\p{N}_. -]*$/u),
  passwordHash: z.string(),
  bio: z.string().max(2_000),
  image: z.string().max(2_000),
});
export const NewAccount = Account.omit({ bio: true, image: true });
export const AccountChanges = Account.partial();

const ArticleText = z.object({ title: text(200), description: text(500), body: text(50_000) });
export const Draft = ArticleText.extend({ tagList: z.array(text(50)).max(10).default([]) });
export const Changes = ArticleText.partial();
export const CommentText = text(5_000);

export const Page = z.object({
  limit: z.coerce.number().int().min(1).max(100).default(20),
  offset: z.coerce.number().int().min(0).max(10_000).default(0),
});
export const Search = Page.extend({
  tag: text(50).optional(),
  author: text(50).optional(),
  favorited: text(50).optional(),
});

export type Account = z.infer<typeof Account>;
export type NewAccount = z.infer<typeof NewAccount>;
export type AccountChanges = z.infer<typeof AccountChanges>;
export type Draft = z.infer<typeof Draft>;
export type Changes = z.infer<typeof Changes>;
export type Page = z.infer<typeof Page>;
export type Search = z.infer<typeof Search>;

export function found<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Rejection(`there is no such ${what}`, { status: 404 });
  return value;
}
