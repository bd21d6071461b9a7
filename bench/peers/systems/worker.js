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

export class Order extends DurableObject {
  async place(request, content) {
    const answered = `answer ${request}`;
    if ((await this.ctx.storage.get(answered)) === undefined)
      this.ctx.storage.put({ content, revision: 0, [answered]: 0 });
    return 0;
  }

  async revise(request) {
    const answered = `answer ${request}`;
    const before = await this.ctx.storage.get(["revision", answered]);
    if (before.has(answered)) return before.get(answered);
    if (!before.has("revision")) throw new Error("there is no such order");
    const revision = before.get("revision") + 1;
    this.ctx.storage.put({ revision, [answered]: revision });
    return revision;
  }
}

async function callOrder(request, env, key, method) {
  const order = env.ORDER.get(env.ORDER.idFromName(key));
  const idempotencyKey = request.headers.get("idempotency-key");
  return method === "place" ? order.place(idempotencyKey, await request.json()) : order.revise(idempotencyKey);
}

/** A request that never ends keeps the runtime from others. */
const hitsPerRequest = 20;

export default {
  async fetch(request, env) {
    const [, what, key, detail] = new URL(request.url).pathname.split("/");
    if (what === "order-ids")
      return new Response(Array.from({ length: Number(key) }, (_, at) => env.ORDER.idFromName(`key${at}`)).join(" "));
    if (what === "order") return new Response(String(await callOrder(request, env, key, detail)));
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
