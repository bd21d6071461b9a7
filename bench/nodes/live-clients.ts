/** The clients of live-shop.ts, in two processes: pages that listen with `maceken/browser`, and a writer that keeps its rate whatever the answers do. */
import { Agent, request } from "node:http";
import { browserClient } from "#maceken/browser/browser.js";
import { pause } from "../lib/case.ts";
import { obey } from "../lib/obey.ts";
import { quantile } from "../lib/statistics.ts";
import type { LiveShop } from "./live-shop.ts";

const agent = new Agent({ keepAlive: true, maxSockets: 64 });
const body = JSON.stringify(["a pot of green tea, and two cups"]);
let ends: (() => void)[] = [];
let updates = 0;

/** Resolves with the time that it took. */
function place(port: number): Promise<number> {
  const beginMs = performance.now();
  const headers = { "content-type": "application/json", "content-length": body.length };
  return new Promise((resolve, reject) => {
    request({ host: "127.0.0.1", port, method: "POST", path: "/orders/place", headers, agent }, (answer) => {
      if (answer.statusCode !== 200) reject(new Error(`status ${answer.statusCode}`));
      answer.resume().on("end", () => resolve(performance.now() - beginMs));
    })
      .on("error", reject)
      .end(body);
  });
}

obey({
  async open({ port, pages, questions }: { port: number; pages: number; questions: number }): Promise<void> {
    const lives = Array.from({ length: pages }, (_, page) =>
      browserClient<LiveShop>(`http://127.0.0.1:${port}`).orders.latest.live(page % questions),
    );
    for (const live of lives) {
      ends.push(live.subscribe(() => void updates++));
      await pause(1);
    }
    while (!lives.every((live) => live.now().isFresh)) await pause(50);
  },
  updates: () => updates,
  close(): void {
    for (const end of ends) end();
    ends = [];
  },
  /** Returns the time within which 99 of 100 writes were answered. */
  async write({ port, perSecond, ms }: { port: number; perSecond: number; ms: number }): Promise<number> {
    const writes: Promise<number>[] = [];
    for (const beginMs = performance.now(); performance.now() - beginMs < ms; await pause(1))
      while (writes.length < ((performance.now() - beginMs) * perSecond) / 1000) writes.push(place(port));
    return quantile(await Promise.all(writes), 0.99);
  },
});
