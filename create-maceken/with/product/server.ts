// The web server: the node at /api, the login at /auth, and the page.
import { existsSync, readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { build } from "esbuild";
import { Rejection, startNode } from "maceken";
import { ZodError } from "zod";
import product from "./app.ts";
import { authenticate, routes, type ProductNode } from "./login.ts";

if (existsSync(".env")) process.loadEnvFile();
const { DATA, HOST = "127.0.0.1", PORT = "3000", ADMIN_PORT, NODE_ENV, TAKE_BACK_FROM } = process.env;

const { outputFiles } = await build({ entryPoints: ["page.tsx"], bundle: true, minify: true, write: false });
const files = new Map([
  ["/", { type: "text/html", read: () => readFileSync("public/index.html") }],
  ["/page.css", { type: "text/css", read: () => readFileSync("public/page.css") }],
  ["/steady.js", { type: "text/javascript", read: () => readFileSync("public/steady.js") }],
  ["/page.js", { type: "text/javascript", read: () => outputFiles[0]!.contents }],
]);

// The node opens the port, so that the next version can take over without a failed request.
const server = createServer();
export const node: ProductNode = await startNode({
  app: product.http({ basePath: "/api", authenticate: (request, asked) => authenticate(node, request, asked) }),
  name: "product",
  data: DATA || "data",
  server,
  http: `${HOST.includes(":") ? `[${HOST}]` : HOST}:${PORT}`,
  admin: ADMIN_PORT ? `127.0.0.1:${ADMIN_PORT}` : undefined,
  takeOver: process.platform !== "win32" && NODE_ENV !== "development",
  takeBackFrom: TAKE_BACK_FROM ? Number(TAKE_BACK_FROM) : undefined,
});

server.on("request", (request, response) => {
  const path = request.url!.split("?")[0]!;
  const file = files.get(path);
  if (file !== undefined) {
    response.setHeader("content-security-policy", "script-src 'self'; frame-ancestors 'none'");
    return response.setHeader("content-type", `${file.type}; charset=utf-8`).end(file.read());
  }
  // Pages of other sites must not act with the user's cookie.
  if (request.headers["sec-fetch-site"]?.includes("-site")) return response.writeHead(403).end();
  if (path.startsWith("/api/")) return node.middleware(request, response);
  const name = /^\/auth\/(\w+)$/.exec(path)?.[1] ?? "";
  if (request.method === "POST" && Object.hasOwn(routes, name)) return serveLogin(name, request, response);
  response.writeHead(404).end();
});

async function serveLogin(name: string, request: IncomingMessage, response: ServerResponse) {
  const send = (status: number, body: unknown) =>
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  const { "content-type": type, "content-length": length, cookie = "" } = request.headers;
  const isSmallJson = type?.startsWith("application/json") && Number(length) <= 4096;
  if (!isSmallJson) return send(400, { message: "Send up to 4 KB of JSON, with a Content-Length." });
  try {
    // A syntax error quotes the body, with its password, so it must not be logged.
    const answer = await routes[name]!(node, await json(request).catch(() => undefined), cookie);
    if (answer.cookie !== undefined) response.setHeader("set-cookie", answer.cookie);
    send(200, answer.body);
  } catch (error) {
    if (error instanceof ZodError) return send(400, { message: error.issues[0]!.message });
    if (error instanceof Rejection) return send(409, { message: error.message });
    console.error(error);
    send(500, { message: "Something has gone wrong. Try again." });
  }
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void node.stop().finally(() => process.exit()));
console.log(`Open http://localhost:${node.address.http?.port}`);
