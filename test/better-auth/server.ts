/** A web server with Better Auth on a real node, whose options are its argument. It prints its mails, and has some routes for tests. */
import { createServer } from "node:http";
import { betterAuth } from "better-auth/minimal";
import { toNodeHandler } from "better-auth/node";
import { magicLink } from "better-auth/plugins/magic-link";
import { organization } from "better-auth/plugins/organization";
import { startNode } from "maceken";
import { type LoginsClient, macekenAdapter } from "maceken/better-auth";
import { product } from "./product.ts";
import { where } from "./tables.ts";

let commitsUntilKill = Infinity;

const connect: LoginsClient = (options) => {
  const { read, unchanged, write } = node.client("logins", options)("main");
  return {
    read,
    unchanged,
    async write(batch) {
      // A trial throws, and so does not count.
      const result = await write(batch);
      commitsUntilKill--;
      if (commitsUntilKill === 0) process.kill(process.pid, "SIGKILL");
      return result;
    },
  };
};
const database = macekenAdapter(connect);
const greeted: string[] = [];
const auth = betterAuth({
  database,
  baseURL: "http://127.0.0.1",
  basePath: "/auth",
  secret: "this secret is only for the tests of MaceKen",
  telemetry: { enabled: false },
  rateLimit: { enabled: false },
  user: { deleteUser: { enabled: true } },
  databaseHooks: {
    user: {
      create: {
        async after({ email }) {
          greeted.push(email);
        },
      },
    },
  },
  emailAndPassword: {
    enabled: true,
    // With this, signing up with a known address seems to succeed.
    autoSignIn: false,
    password: { hash: async (password) => password, verify: async ({ hash, password }) => hash === password },
    sendResetPassword: async ({ user, token }) => console.log(`reset for ${user.email}: ${token}.`),
  },
  plugins: [
    organization(),
    magicLink({ sendMagicLink: ({ email, token }) => console.log(`link for ${email}: ${token}.`) }),
  ],
});
const { adapter } = await auth.$context;

function authenticate(
  { headers }: Request,
  { key }: { readonly key?: string | undefined },
): Promise<string | undefined> {
  return database.remember(JSON.stringify([key, headers.get("cookie")]), async () => {
    const userId = (await auth.api.getSession({ headers, query: { disableRefresh: true } }))?.user.id;
    const member = await adapter.findOne({ model: "member", where: where({ userId, organizationId: key }) });
    return member === null ? undefined : userId;
  });
}

async function route(request: Request): Promise<Response> {
  const [, first, second = ""] = new URL(request.url).pathname.split("/");
  if (first === "records") return Response.json(await adapter.findMany({ model: second, limit: 1_000 }));
  if (first === "greeted") return Response.json(greeted);
  if (first === "kill-after") {
    commitsUntilKill = Number(second);
    return Response.json(null);
  }
  if (first !== "auth") return node.fetch(request);
  return second === "organization" ? database.atomically(() => auth.handler(request.clone())) : auth.handler(request);
}

const server = createServer();
const given = JSON.parse(process.argv[2]!) as object;
const node = await startNode({
  app: product.http({ authenticate }),
  name: "product",
  server,
  http: "127.0.0.1:0",
  ...given,
});
server.on(
  "request",
  toNodeHandler((request) => route(request).catch((error) => Response.json(String(error), { status: 503 }))),
);
process.once("SIGTERM", () => void node.stop().finally(() => process.exit()));
console.log(`http on 127.0.0.1:${node.address.http?.port}, ready`);
