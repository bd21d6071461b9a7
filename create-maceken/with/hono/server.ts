import { readFileSync } from "node:fs";
import { serve } from "@hono/node-server";
import { serveStatic } from "@hono/node-server/serve-static";
import { Hono } from "hono";
import { startNode } from "maceken";
import shop from "./shop.ts";

const node = await startNode({ app: shop, name: "shop", data: process.env["SHOP_DATA"] ?? "data", awakeMemoryBytes: "32MB" });
const server = new Hono();
// For the page's button, under `npm run dev`.
if (process.env["MAY_BE_KILLED"]) server.delete("/api", (c) => c.json(process.kill(process.pid, "SIGKILL")));
server.all("/api/*", (c) => node.fetch(c.req.raw, c)); // POST /api/customers/ann/place, and all other messages

server.use(serveStatic({ root: "public" }));
// The page has no bundler, so it loads the client as it is.
const client = readFileSync(new URL(import.meta.resolve("maceken/browser")), "utf8");
server.get("/maceken/browser.js", (c) => c.body(client, 200, { "content-type": "text/javascript" }));

const port = Number(process.env["PORT"] ?? 3000);
serve({ fetch: server.fetch, port, hostname: process.env["HOST"] ?? "127.0.0.1" }, () =>
  console.log(`Open http://localhost:${port}`),
);
