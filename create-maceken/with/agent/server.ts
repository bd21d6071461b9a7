// The web server: the node at /api, and the page.
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { build } from "esbuild";
import { startNode } from "maceken";
import chat from "./chat.ts";
import { modelLabel } from "./model.ts";

if (existsSync(".env")) process.loadEnvFile();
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

const node = await startNode({ app: chat, name: "chat", data: process.env["CHAT_DATA"] ?? "data/chat" });
const host = process.env["HOST"];
const server = createServer((request, response) => {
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
const port = Number(process.env["PORT"] ?? 3000);
server.listen(port, host ?? "127.0.0.1", () => console.log(`Open http://localhost:${port}`));

// A kill loses nothing either, but the node gives up an effect that it suspects of crashing the process again and again.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void node.stop().finally(() => process.exit()));
