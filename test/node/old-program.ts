/** The web server of old-process.long.test.ts. Its routes answer at once, and call the node long after it has moved. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import * as net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "#maceken/index.js";
import { appOf, Counter } from "../lib/services.ts";

const [data, port, graceMs] = process.argv.slice(2);
const server = createServer();
const moved = once(server, "moved");
const node = await startNode<{ counter: Counter }>({
  app: appOf({ counter: Counter }),
  name: "shop",
  data,
  http: `127.0.0.1:${port}`,
  server,
  takeOver: true,
  takeOverGraceMs: Number(graceMs),
  slowTurnMs: 0,
  onMoved: () => server.emit("moved"),
});
const counter = node.client("counter");
setInterval(() => {}, 1_000);

const provider = net.createServer((socket) => socket.unref().resume()).listen(0, "127.0.0.1");

/** Keeps one resource open for longer than the old process waits for a program that has none. */
async function work(path: string): Promise<void> {
  const timer = path === "/timer" ? setTimeout(() => {}, 600_000) : undefined;
  const socket =
    path === "/socket" ? net.connect((provider.address() as net.AddressInfo).port, "127.0.0.1") : undefined;
  const child = path === "/child" ? spawn("cat") : undefined;
  await moved;
  while (path === "/forever") await counter.add().catch(() => {});
  await delay(6_000, undefined, { ref: false });
  clearTimeout(timer);
  socket?.destroy();
  child?.kill();
  await counter.add();
}

server.on("request", async ({ url }, response) => {
  if (url === "/upload") return console.log("uploading");
  if (url === "/count") return void response.end(String(await counter.add(0)));
  response.end();
  await work(url!);
});
process.once("SIGTERM", () => void node.stop().finally(() => process.exit()));
console.log("started");
