/** A client that openapi-typescript generates from `maceken openapi`: it is compiled, and calls a real node with openapi-fetch. */
import { execFileSync } from "node:child_process";
import { writeFiles } from "../lib/consumer-project.ts";
import { register } from "./bundlers.ts";

const shop = `
  import { type } from "arktype";
  import { app, Rejection, Service, type Messages } from "maceken";
  import * as v from "valibot";
  import { z } from "zod";

  const order = z.object({ id: z.number(), item: z.string(), at: z.date() }).meta({ id: "Order" });
  type Order = z.infer<typeof order>;

  class Orders extends Service {
    static readonly messages: Messages<Orders> = {
      place: { args: [v.picklist(["tea", "gold"]), z.number().default(1)], answer: order },
      latest: { readOnly: true, args: [type({ most: "number" })], answer: z.array(order) },
      since: { readOnly: true, args: [], answer: v.object({ at: v.date() }) },
      clear: true,
    };
    orders: Order[] = [];
    place(item: "tea" | "gold", _amount: number): Order {
      if (item === "gold") throw new Rejection("sold out", { code: "SOLD_OUT" });
      this.orders.push({ id: this.orders.length + 1, item, at: new Date(0) });
      return this.orders.at(-1)!;
    }
    latest({ most }: { most: number }): Order[] { return this.orders.slice(-most); }
    since(): { at: Date } { return { at: new Date(0) }; }
    clear(): void { this.orders = []; }
  }

  export default app({ version: 1 })
    .service("orders", () => new Orders())
    .http({ basePath: "/api", openapi: true, authenticate: (request) => request.headers.get("authorization") ?? undefined });
`;

const use = `
  import assert from "node:assert/strict";
  import { readFileSync } from "node:fs";
  import { startNode } from "maceken";
  import createClient from "openapi-fetch";
  import type { paths } from "./api.js";
  import shop from "./shop.js";

  const node = await startNode({ app: shop, name: "shop", data: "data", http: "127.0.0.1:0" });
  const baseUrl = "http://127.0.0.1:" + node.address.http!.port + "/api";
  const headers = { authorization: "ann" };
  const served: unknown = await (await fetch(baseUrl + "/openapi.json", { headers })).json();
  assert.deepEqual(served, JSON.parse(readFileSync("openapi.json", "utf8")));
  const api = createClient<paths, "application/json">({ baseUrl, headers });

  const place = () => api.POST("/orders/place", { body: ["tea"], params: { header: { "Idempotency-Key": "a" } } });
  const placed: { id: number; item: string; at: string } | undefined = (await place()).data;
  assert.deepEqual(placed, { id: 1, item: "tea", at: "1970-01-01T00:00:00.000Z" });
  assert.deepEqual((await place()).data, placed);
  assert.equal((await api.POST("/orders/latest", { body: [{ most: 5 }] })).data?.[0]?.item, "tea");
  assert.equal((await api.GET("/orders/latest", { params: { query: { args: '[{"most":5}]' } } })).data?.length, 1);
  assert.equal((await api.GET("/orders/since")).data?.at.slice(0, 4), "1970");
  assert.equal((await api.POST("/orders/place", { body: ["gold", 2] })).error?.code, "SOLD_OUT");
  // @ts-expect-error
  assert.equal((await api.POST("/orders/place", { body: ["coal"] })).response.status, 400);
  // @ts-expect-error
  assert.equal((await api.POST("/orders/latest", { body: [{ most: "5" }] })).response.status, 400);
  assert.equal((await api.POST("/orders/clear", { body: [] })).data, null);
  await node.stop();
`;

export async function generatedClient(folder: string): Promise<void> {
  writeFiles(folder, { "shop.ts": shop, "use.ts": use });
  const run = (...args: string[]): unknown => execFileSync(process.execPath, args, { cwd: folder, stdio: "inherit" });
  run("node_modules/maceken/dist/bundle/maceken.js", "openapi", "shop.ts", "--out", "openapi.json");
  run("node_modules/openapi-typescript/bin/cli.js", "openapi.json", "--output", "api.d.ts");
  run(
    "node_modules/typescript/bin/tsc",
    ..."--noEmit --strict --skipLibCheck --module nodenext --target es2022 use.ts".split(" "),
  );
  run(...register, "use.ts");
}
