// RealWorld's endpoints. A route that changes something sends one message, so a crash cannot leave half of a request.
import { randomUUID } from "node:crypto";
import { Rejection } from "maceken";
import { z } from "zod";
import type { ConduitNode } from "./main.ts";
import { Password } from "./schemas.ts";
import { hashPassword, isPassword, newToken, sessionOf } from "./secrets.ts";

export interface Input {
  /** The values of the path's stars. */
  readonly params: [string, string];
  /** The schemas of the messages check the query and the body. */
  readonly query: any;
  readonly body: any;
  readonly token: string;
  /** The ID of the user who has logged in. */
  readonly viewer: string | undefined;
}

const Login = z.object({ email: z.string(), password: z.string().max(200) });
const WithPassword = z.looseObject({ password: Password });

export function routesOf(node: ConduitNode): Record<string, (input: Input) => Promise<unknown>> {
  const site = node.client("site");
  const users = node.client("users");

  function me({ viewer }: Input) {
    if (viewer === undefined) throw new Rejection("log in first", { status: 401 });
    return users(viewer);
  }

  /** Replaces the password by its hash. A hash that the client has sent is dropped. */
  async function hashed(user: unknown): Promise<any> {
    const { password, passwordHash: _, ...fields } = WithPassword.partial().parse(user);
    return password === undefined ? fields : { ...fields, passwordHash: await hashPassword(password) };
  }

  return {
    async "POST /users"({ body }) {
      const token = newToken();
      const account = await hashed(WithPassword.parse(body.user));
      return { user: { ...(await users(randomUUID()).signUp(account, sessionOf(token))), token } };
    },
    async "POST /users/login"({ body }) {
      const { email, password } = Login.parse(body.user);
      const user = await site.userWithEmail(email);
      const isRight = await isPassword(password, user?.passwordHash);
      if (user === undefined || !isRight) throw new Rejection("wrong email or password", { status: 401 });
      const token = newToken();
      return { user: { ...(await users(user.id).logIn(user.passwordHash, sessionOf(token))), token } };
    },
    "GET /user": async (i) => ({ user: { ...(await me(i).account()), token: i.token } }),
    "PUT /user": async (i) => ({
      user: { ...(await me(i).update(await hashed(i.body.user), sessionOf(i.token))), token: i.token },
    }),

    "GET /profiles/*": async (i) => ({ profile: await site.profile(i.params[0], i.viewer) }),
    "POST /profiles/*/follow": async (i) => ({ profile: await me(i).follow(i.params[0], true) }),
    "DELETE /profiles/*/follow": async (i) => ({ profile: await me(i).follow(i.params[0], false) }),

    "GET /articles": async (i) => site.articles(i.query, i.viewer),
    "GET /articles/feed": async (i) => me(i).feed(i.query),
    "POST /articles": async (i) => ({ article: await me(i).publish(i.body.article) }),
    "GET /articles/*": async (i) => ({ article: await site.article(i.params[0], i.viewer) }),
    "PUT /articles/*": async (i) => ({ article: await me(i).edit(i.params[0], i.body.article) }),
    "DELETE /articles/*": async (i) => me(i).remove(i.params[0]),

    "POST /articles/*/favorite": async (i) => ({ article: await me(i).favorite(i.params[0], true) }),
    "DELETE /articles/*/favorite": async (i) => ({ article: await me(i).favorite(i.params[0], false) }),

    "GET /articles/*/comments": async (i) => ({ comments: await site.comments(i.params[0], i.viewer) }),
    "POST /articles/*/comments": async (i) => ({ comment: await me(i).comment(i.params[0], i.body.comment?.body) }),
    "DELETE /articles/*/comments/*": async (i) => me(i).removeComment(...i.params),

    "GET /tags": async () => ({ tags: await site.tags() }),
  };
}
