// The web server: the node at /api, and the page.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { build } from "esbuild";
import { loadEnv, startNode } from "maceken";
import chat from "./chat.ts";
import { modelLabel } from "./model.ts";

loadEnv();
console.log(`Model: ${modelLabel() ?? "a stand-in with prepared answers. Set MODEL_URL for a real one."}`);

const mayBeKilled = process.env["MAY_BE_KILLED"] !== undefined; // under `npm run dev`
const { outputFiles } = await build({
  entryPoints: ["page.tsx"],
  bundle: true,
  minify: true,
  write: false,
  define: { MAY_BE_KILLED: String(mayBeKilled) },
});
const files = new Map([
  ["/", { type: "text/html", read: () => readFileSync("public/index.html", "utf8") }],
  ["/page.css", { type: "text/css", read: () => readFileSync("public/page.css", "utf8") }],
  ["/steady.js", { type: "text/javascript", read: () => readFileSync("public/steady.js", "utf8") }],
  ["/page.js", { type: "text/javascript", read: () => outputFiles[0]!.text }],
]);

const host = process.env["HOST"];
const server = createServer();
const node = await startNode({
  app: chat,
  name: "chat",
  data: process.env["CHAT_DATA"] ?? "data/chat",
  // The node opens the port, and refuses other addresses than loopback until the app has `authenticate`.
  server,
  http: `${host?.includes(":") ? `[${host}]` : (host ?? "127.0.0.1")}:${process.env["PORT"] ?? 3000}`,
});
server.on("request", (request, response) => {
  // There is no login, and model calls cost money. Another site must not reach this server under its own name.
  if (host === undefined && !/^(?:localhost|127\.0\.0\.1)(?::\d+)?$/.test(request.headers.host ?? ""))
    return void response.writeHead(403).end("This server is only for localhost, unless HOST is set.");
  const path = request.url!.split("?")[0]!;
  if (path.startsWith("/api/")) return void node.middleware(request, response);
  // For the page's button.
  if (request.method === "DELETE" && mayBeKilled) process.kill(process.pid, "SIGKILL");
  const file = files.get(path);
  if (file === undefined) return void response.writeHead(404).end();
  response.writeHead(200, { "content-type": `${file.type}; charset=utf-8`, "cache-control": "no-cache" });
  response.end(file.read());
});
console.log(`Open http://localhost:${node.address.http?.port}`);

// A kill loses nothing either, but the node gives up an effect that it suspects of crashing the process again and again.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void node.stop().finally(() => process.exit()));
