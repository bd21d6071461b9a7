/** Restate: virtual objects and a workflow, called through the server's ingress. A ball goes from object to object by one-way sends, which the server keeps. */
import { createServer } from "node:http2";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import * as restate from "@restatedev/restate-sdk";
import { obey } from "../../lib/obey.ts";
import { countSteps, steps } from "../../programs/steps.ts";

// The SDK expects what Node 22 brings.
Promise.withResolvers ??= function withResolvers<T>() {
  let [resolve, reject] = [undefined, undefined] as unknown as [
    PromiseWithResolvers<T>["resolve"],
    PromiseWithResolvers<T>["reject"],
  ];
  const promise = new Promise<T>((...both) => ([resolve, reject] = both));
  return { promise, resolve, reject };
};

let turns = 0;

const counter = restate.object({
  name: "counter",
  handlers: {
    add: async (ctx: restate.ObjectContext) => {
      const value = ((await ctx.get<number>("value")) ?? 0) + 1;
      ctx.set("value", value);
      return value;
    },
  },
});

const player = restate.object({
  name: "player",
  handlers: {
    hit: async (ctx: restate.ObjectContext) => {
      ctx.set("hits", ((await ctx.get<number>("hits")) ?? 0) + 1);
      // left-7 and right-7 play with each other.
      const [side, pair] = ctx.key.split("-");
      ctx.objectSendClient<typeof player>({ name: "player" }, `${side === "left" ? "right" : "left"}-${pair}`).hit();
      turns++;
    },
  },
});

const order = restate.object({
  name: "order",
  handlers: {
    place: async (ctx: restate.ObjectContext, content: unknown) => {
      ctx.set("content", content);
      ctx.set("revision", 0);
      return 0;
    },
    revise: async (ctx: restate.ObjectContext) => {
      const revision = await ctx.get<number>("revision");
      if (revision === null) throw new restate.TerminalError(`there is no order ${ctx.key}`);
      ctx.set("revision", revision + 1);
      return revision + 1;
    },
  },
});

const workflow = restate.workflow({
  name: "workflow",
  handlers: {
    run: async (ctx: restate.WorkflowContext) => {
      const reserved = await ctx.run("reserve", () => steps.reserve(ctx.key));
      const charged = await ctx.run("charge", () => steps.charge(reserved));
      return ctx.run("ship", () => steps.ship(charged));
    },
  },
});

const [, , ingress, admin] = process.argv;
const server = createServer(restate.createEndpointHandler({ services: [counter, player, order, workflow] }));
server.listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address() as AddressInfo;
const registered = await fetch(`http://127.0.0.1:${admin}/deployments`, {
  method: "POST",
  headers: { "content-type": "application/json" },
  body: JSON.stringify({ uri: `http://127.0.0.1:${port}` }),
});
if (!registered.ok) throw new Error(`registering: ${registered.status} ${await registered.text()}`);

obey({
  port: () => Number(ingress),
  async begin({ pairs, inFlight }: { pairs: number; inFlight: number }) {
    for (let ball = 0; ball < pairs * inFlight; ball++) {
      const answer = await fetch(`http://127.0.0.1:${ingress}/player/left-${ball % pairs}/hit/send`, {
        method: "POST",
      });
      if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
    }
  },
  turns: () => turns,
  steps: countSteps,
});
