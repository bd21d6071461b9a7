import { fileURLToPath } from "node:url";
import express from "express";
import { startNode } from "maceken";
import shop from "./shop.ts";

const node = await startNode({ app: shop, name: "shop", data: process.env["SHOP_DATA"] ?? "data", awakeMemoryBytes: "32MB" });
const server = express();
// For the page's button, under `npm run dev`.
if (process.env["MAY_BE_KILLED"]) server.delete("/api", () => void process.kill(process.pid, "SIGKILL"));
server.use(node.middleware); // POST /api/customers/ann/place, and all other messages

server.use(express.static("public"));
// The page has no bundler, so it loads the client as it is.
const client = fileURLToPath(import.meta.resolve("maceken/browser"));
server.get("/maceken/browser.js", (_request, response) => response.sendFile(client, { dotfiles: "allow" }));

const port = Number(process.env["PORT"] ?? 3000);
server.listen(port, process.env["HOST"] ?? "127.0.0.1", (error) => {
  if (error) throw error;
  console.log(`Open http://localhost:${port}`);
});
