// What workerd runs: Durable Objects on its disk. An output gate holds answers until writes are durable; a ball is an awaited call, in one process.
import { DurableObject } from "cloudflare:workers";

export class Counter extends DurableObject {
  async add(request) {
    const answered = `answer ${request}`;
    const before = await this.ctx.storage.get(["value", answered]);
    if (before.has(answered)) return before.get(answered);
    const value = (before.get("value") ?? 0) + 1;
    this.ctx.storage.put({ value, [answered]: value });
    return value;
  }
}

export class Player extends DurableObject {
  async hit() {
    this.ctx.storage.put("hits", ((await this.ctx.storage.get("hits")) ?? 0) + 1);
  }
}

/** A request that never ends keeps the runtime from others. */
const hitsPerRequest = 20;

export default {
  async fetch(request, env) {
    const [, what, key, detail] = new URL(request.url).pathname.split("/");
    if (what === "counter")
      return new Response(
        String(await env.COUNTER.get(env.COUNTER.idFromName(key)).add(request.headers.get("idempotency-key"))),
      );
    // There is no outbox: who sends has to wait for who receives.
    const balls = Number(detail);
    const players = ["left", "right"].map((side) => env.PLAYER.get(env.PLAYER.idFromName(`${side}-${key}`)));
    const play = async () => {
      for (let hits = 0; hits < hitsPerRequest; hits++) await players[hits % 2].hit();
    };
    await Promise.all(Array.from({ length: balls }, play));
    return new Response(String(balls * hitsPerRequest));
  },
};
