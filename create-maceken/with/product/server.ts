// The web server: the node at /api, the login at /auth, and the page.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { parseArgs } from "node:util";
import { loadEnv, startNode } from "maceken";
import product from "./app.ts";
import { readBuiltPage } from "./built-page.ts";
import { createLogin, type ProductNode } from "./login.ts";

loadEnv();
const { DATA, HOST = "127.0.0.1", PORT = "3000", ADMIN_PORT, NODE_ENV, SITE_URL, LOGIN_SECRET, MAIL_URL = "" } = process.env;
// A refused deployment says when you need one of these.
const { values: flags } = parseArgs({
  options: {
    "take-back-from": { type: "string", default: process.env["TAKE_BACK_FROM"] },
    "repeat-upgrade": { type: "string", default: process.env["REPEAT_UPGRADE"] },
  },
});
const isDevelopment = NODE_ENV === "development";
const siteUrl = SITE_URL || (isDevelopment ? `http://localhost:${PORT}` : "");
const secret = LOGIN_SECRET || (isDevelopment ? "Everybody knows this secret, so it is only for development." : "");
if (!/^https?:\/\//.test(siteUrl) || secret.length < 32) {
  console.error("Set SITE_URL to your site's URL, and LOGIN_SECRET to at least 32 random characters. README.md explains both.");
  process.exit(2);
}
if (!isDevelopment && !/^https?:\/\//.test(MAIL_URL.trim())) {
  console.error("Set MAIL_URL to where mails are posted: people need them to sign up. README.md explains it.");
  process.exit(2);
}
if (isDevelopment) await import("./build.ts");
const script = readBuiltPage();
export const login = await createLogin(() => node, siteUrl, secret);

const files = new Map([
  ["/", { type: "text/html", read: () => readFileSync("public/index.html") }],
  ["/page.css", { type: "text/css", read: () => readFileSync("public/page.css") }],
  ["/steady.js", { type: "text/javascript", read: () => readFileSync("public/steady.js") }],
  ["/page.js", { type: "text/javascript", read: () => script.contents, etag: script.etag }],
]);

// The node opens the port, so that the next version can take over without a failed request.
const server = createServer();
export const node: ProductNode = await startNode({
  app: product.http({ basePath: "/api", authenticate: login.authenticate }),
  name: "product",
  data: DATA || "data",
  awakeMemoryBytes: "16 MB", // Further keys sleep on disk. More memory gives faster requests and rebuilds, but slower restarts.
  server,
  http: `${HOST.includes(":") ? `[${HOST}]` : HOST}:${PORT}`,
  admin: ADMIN_PORT ? `127.0.0.1:${ADMIN_PORT}` : undefined,
  httpKeepAliveMs: "620 s", // longer than a proxy keeps idle connections
  takeOver: process.platform !== "win32" && !isDevelopment,
  takeBackFrom: flags["take-back-from"] ? Number(flags["take-back-from"]) : undefined,
  repeatUpgrade: flags["repeat-upgrade"],
});

server.on("request", (request, response) => {
  const { headers } = request;
  const path = request.url!.split("?")[0]!;
  response.setHeader("x-content-type-options", "nosniff");
  const file = files.get(path);
  if (file !== undefined) {
    response.setHeader("content-security-policy", "script-src 'self'; frame-ancestors 'none'");
    response.setHeader("cache-control", "no-cache");
    if (file.etag) response.setHeader("etag", file.etag);
    if (file.etag && headers["if-none-match"]?.includes(file.etag)) return response.writeHead(304).end();
    return response.setHeader("content-type", `${file.type}; charset=utf-8`).end(file.read());
  }
  if (path.startsWith("/auth/")) return login.serve(request, response);
  if (path.startsWith("/api/")) return node.middleware(request, response);
  // Your own routes get their caller from `login.userOf`. Other sites may link to them, so never change anything in a GET.
  response.writeHead(404).end("There is no such page.");
});

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void node.stop().finally(() => process.exit()));
const localUrl = `http://localhost:${node.address.http?.port}`;
console.log(siteUrl === localUrl ? `Open ${siteUrl}` : `Open ${siteUrl}, and let your proxy forward it to ${localUrl}`);
