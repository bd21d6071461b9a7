/** Restate: virtual objects and workflows, called through the server's ingress. A ball goes from object to object by one-way sends, which the server keeps. */
import { createServer } from "node:http2";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import * as restate from "@restatedev/restate-sdk";
import { obey } from "../../lib/obey.ts";
import {
  type Basket,
  countSteps,
  emptySteps,
  orderSteps,
  type Receipt,
  statuses,
  totalCents,
} from "../../programs/steps.ts";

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

const empty = restate.workflow({
  name: "empty",
  handlers: {
    run: async (ctx: restate.WorkflowContext) => {
      const reserved = await ctx.run("first", () => emptySteps.first(ctx.key));
      const charged = await ctx.run("second", () => emptySteps.second(reserved));
      return ctx.run("third", () => emptySteps.third(charged));
    },
  },
});

/** The journal has the basket, the time and the results of the steps, so only the status needs state. */
const realistic = restate.workflow({
  name: "realistic",
  handlers: {
    run: async (ctx: restate.WorkflowContext, { customer, address, lines }: Basket): Promise<Receipt> => {
      ctx.set("status", "placed");
      const { reservation } = await ctx.run("reserve", () => orderSteps.reserve(ctx.key.split("-")[1]!, lines));
      ctx.set("status", "reserved");
      const payment = { customer, cents: totalCents(lines) };
      const { cents } = await ctx.run("charge", () => orderSteps.charge(`${ctx.key}-charge`, payment));
      ctx.set("status", "charged");
      const { tracking } = await ctx.run("ship", () => orderSteps.ship({ address, reservation }));
      ctx.set("status", "shipped");
      return { status: "shipped", cents, tracking };
    },
  },
});

async function counts(shop: string): Promise<number[]> {
  const query = `SELECT value_utf8 AS status, count(*) AS orders FROM state
    WHERE service_name = 'realistic' AND key = 'status' AND service_key LIKE '${shop}-%' GROUP BY value_utf8`;
  const response = await fetch(`http://127.0.0.1:${admin}/query`, {
    method: "POST",
    headers: { "content-type": "application/json", accept: "application/json" },
    body: JSON.stringify({ query }),
  });
  if (!response.ok) throw new Error(`counting: ${response.status} ${await response.text()}`);
  const { rows } = (await response.json()) as { rows: { status: string; orders: number }[] };
  return statuses.map((status) => rows.find((row) => JSON.parse(row.status) === status)?.orders ?? 0);
}

const [, , admin, ingress] = process.argv;
const server = createServer(restate.createEndpointHandler({ services: [counter, player, empty, realistic] }));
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
  async begin(inFlight: number) {
    for (let ball = 0; ball < inFlight; ball++) {
      const answer = await fetch(`http://127.0.0.1:${ingress}/player/left-0/hit/send`, {
        method: "POST",
      });
      if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
    }
  },
  turns: () => turns,
  steps: countSteps,
  counts,
});
