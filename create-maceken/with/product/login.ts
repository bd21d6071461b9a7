// The half of the login that runs outside of turns: it sees the passwords and cookies, and checks each request.
import { MaceKenError, Rejection, type App, type AskedMessage, type MaceNode } from "maceken";
import { z } from "zod";
import { rights, type default as product } from "./app.ts";
import { roles, weekMs, type User } from "./member.ts";
import { hashPassword, hashToken, isPassword, newToken } from "./secrets.ts";

export type ProductNode = typeof product extends App<infer Services, any, any, any> ? MaceNode<Services> : never;
type Answer = { body: unknown; cookie?: string };

const account = z.object({
  org: z.string().toLowerCase().regex(/^[a-z0-9-]{1,40}$/, "Use up to 40 letters, digits and hyphens for the organisation."),
  email: z.email().max(200).toLowerCase(),
});
const credentials = account.extend({ password: z.string().min(8, "A password has at least 8 characters.").max(200) });
const session = account.extend({ token: z.string() });
const invitation = z.object({ email: account.shape.email, role: z.enum(roles).optional() });

/** Runs before each message from a browser. `key` is the first parameter of the message's path. */
export async function authenticate(node: ProductNode, request: Request, { key, kind, service, message }: AskedMessage) {
  const user = await userOf(node, request.headers.get("cookie") ?? "");
  // With the service "-", a page only asks who is logged in.
  if (user === undefined || service === "-") return user;
  const refuse = (message: string) => Response.json({ code: "FORBIDDEN", message }, { status: 403 });
  if (key !== user.org) return refuse("This is not your organisation.");
  const right = `${kind}.${message}`;
  return rights[right]?.includes(user.role) ? user : refuse(`The role ${user.role} lacks the right ${right}.`);
}

/** Each is served as `POST /auth/NAME`, with a JSON object as its body. */
export const routes: Record<string, (node: ProductNode, body: unknown, cookies: string) => Promise<Answer>> = {
  async signup(node, body) {
    const { org, email, password } = credentials.parse(body);
    const hash = await hashPassword(password);
    await node.client("signups")(org).register(email, hash);
    return startSession(node, org, email, hash);
  },
  async login(node, body) {
    const { org, email, password } = credentials.parse(body);
    const hash = (await node.client("members")(org, email).attempt().catch(ignoreMissing)) ?? "";
    if (!(await isPassword(password, hash))) throw new Rejection("The organisation, address or password is wrong.");
    return startSession(node, org, email, hash);
  },
  /** Inviting a member again lets them choose a new password, and can change their role. */
  async invite(node, body, cookies) {
    const user = await userOf(node, cookies);
    if (user?.role !== "admin") throw new Rejection("Only an admin may invite.");
    const { email, role } = invitation.parse(body);
    const code = newToken();
    await node.client("members")(user.org, email).invite(hashToken(code), email === user.email ? user.role : role);
    return { body: { org: user.org, email, code } };
  },
  async join(node, body) {
    const { org, email, password, code } = credentials.extend({ code: z.string() }).parse(body);
    const hash = await hashPassword(password);
    const hasJoined = await node.client("members")(org, email).join(hashToken(code), hash).catch(ignoreMissing);
    if (!hasJoined) throw new Rejection("This invitation is not valid.");
    return startSession(node, org, email, hash);
  },
  async logout(node, _body, cookies) {
    const found = sessionIn(cookies);
    if (found) await node.client("members")(found.org, found.email).logOut(hashToken(found.token)).catch(ignoreMissing);
    return { body: null, cookie: cookieOf("", 0) };
  },
  me: async (node, _body, cookies) => ({ body: (await userOf(node, cookies)) ?? null }),
};

export async function userOf(node: ProductNode, cookies: string): Promise<User | undefined> {
  const found = sessionIn(cookies);
  if (found === undefined) return undefined;
  const { org, email, token } = found;
  const role = await node.client("members")(org, email).roleOf(hashToken(token)).catch(ignoreMissing);
  return role && { id: `${org}/${email}`, org, email, role };
}

async function startSession(node: ProductNode, org: string, email: string, passwordHash: string): Promise<Answer> {
  const token = newToken();
  await node.client("members")(org, email).logIn(hashToken(token), passwordHash);
  return { body: null, cookie: cookieOf(String(new URLSearchParams({ org, email, token })), weekMs / 1000) };
}

function cookieOf(value: string, seconds: number): string {
  const secure = process.env["NODE_ENV"] === "development" ? "" : "; Secure";
  return `session=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Lax${secure}`;
}

function sessionIn(cookies: string) {
  const value = /(?:^|; *)session=([^;]*)/.exec(cookies)?.[1];
  return session.safeParse(Object.fromEntries(new URLSearchParams(value))).data;
}

function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof MaceKenError && ["MK_NO_SUCH_KEY", "MK_ERASED"].includes(error.code))) throw error;
}
