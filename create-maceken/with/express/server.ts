import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import express from "express";
import { startNode } from "maceken";
import shop from "./shop.ts";

const web = express();
const host = process.env["HOST"] ?? "127.0.0.1";
const node = await startNode({
  app: shop,
  name: "shop",
  data: process.env["SHOP_DATA"] ?? "data",
  // The node opens the port, so that a second `npm start` can take over without a failed request.
  server: createServer(web),
  http: `${host.includes(":") ? `[${host}]` : host}:${process.env["PORT"] ?? 3000}`,
  httpKeepAliveMs: "620 s", // longer than a proxy keeps idle connections
  takeOver: process.platform !== "win32" && process.env["NODE_ENV"] !== "development",
});
// Requests arrive from the next `await` on, so add all routes before it.

// For the page's button, under `npm run dev`.
if (process.env["MAY_BE_KILLED"]) web.delete("/api", () => void process.kill(process.pid, "SIGKILL"));
web.use(node.middleware); // POST /api/customers/ann/place, and all other messages

web.use(express.static("public"));
// The page has no bundler, so it loads the client as it is.
const client = fileURLToPath(import.meta.resolve("maceken/browser"));
web.get("/maceken/browser.js", (_request, response) => response.sendFile(client, { dotfiles: "allow" }));

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void node.stop().finally(() => process.exit()));
console.log(`Open http://localhost:${node.address.http?.port}`);
