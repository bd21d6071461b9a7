/**
 * Goal: the OpenAPI document says what the node does, is served only to those who may read it, and takes no route from anybody. Method: apps with
 * schemas of three libraries, on real nodes. `npm run campaign -- matrix openapi` generates a client from such a document and calls a node with it.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { type } from "arktype";
import { z } from "zod";
import * as mini from "zod/mini";
import { app, Service, startNode, type HttpOptions, type MaceNode, type Messages } from "#maceken/index.js";
import { describe } from "#maceken/node/openapi/document.js";
import { Schemas } from "#maceken/node/openapi/json-schemas.js";
import { classesOfApp } from "#maceken/node/openapi/service-classes.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { Counter } from "../lib/services.ts";

const item = z.object({ name: z.string() }).meta({ id: "Item" });
const tree = z.object({
  $ref: z.literal("#").default("#"),
  get below() {
    return z.array(tree);
  },
});
const nameSchema = {
  "~standard": {
    version: 1,
    vendor: "examples",
    validate: (value: unknown) => (typeof value === "string" ? { value } : { issues: [{ message: "no name" }] }),
  },
} as const;
const otherItem = z.object({ weight: z.number() }).meta({ id: "Item" });
const parts = type.module({ Item: { weight: "number", "parts?": "Item[]" } }).Item;

class Orders extends Service {
  static readonly messages: Messages<Orders> = {
    place: { args: [item, z.number().default(1)], answer: z.object({ id: z.number(), at: z.date() }) },
    replace: { args: [z.array(item), otherItem, tree, parts] },
    find: { readOnly: true, args: [mini.string()], answer: z.string().optional() },
    count: { readOnly: true, args: [], answer: z.literal(0) },
    greet: { args: [nameSchema] },
    anything: true,
    settle: { from: "peers" },
  };
  placed = 0;
  born(): void {
    births++;
  }
  place(_item: { name: string }, amount: number): { id: number; at: Date } {
    return { id: (this.placed += amount), at: new Date(0) };
  }
  replace(_items: unknown[], _other: unknown, _tree: unknown, _parts: unknown): void {}
  find(_name: string): string | undefined {
    return undefined;
  }
  count(): number {
    return this.placed;
  }
  greet(_name: string): void {}
  anything(): void {}
  settle(): void {}
}

let births = 0;
const shop = app({ version: 3 }).service("orders", () => new Orders());

function documentOf(given: object): { readonly document: any; readonly warnings: readonly string[] } {
  const { at, warnings } = describe(given as AppDefinition, classesOfApp(given as AppDefinition, "shop"), "shop");
  return { document: JSON.parse(JSON.stringify(at("/"))), warnings };
}

const json = "application/json";
const { document, warnings } = documentOf(shop);
const argumentsOf = (path: string): any => document.paths[path].post.requestBody.content[json].schema;
const answerOf = (path: string): any => document.paths[path].post.responses[200].content[json].schema;
const named = (name: string): object => ({ $ref: `#/components/schemas/${name}` });

test("each message for callers over HTTP is an operation; those that only read have GET and events, and no key", () => {
  assert.equal(births, 0);
  const messages = ["place", "replace", "find", "count", "greet", "anything"];
  assert.deepEqual(
    Object.keys(document.paths),
    messages.map((name) => `/orders/${name}`),
  );
  const { "/orders/place": place, "/orders/find": find } = document.paths;
  assert.deepEqual([Object.keys(place), place.post.parameters[0].name], [["post"], "Idempotency-Key"]);
  assert.deepEqual(Object.keys(place.post.responses), ["200", "400", "409", "422", "503", "default"]);
  assert.deepEqual([find.post.parameters, find.get.parameters[0].required], [undefined, true]);
  assert.deepEqual(Object.keys(find.get.responses[200].content), [json, "text/event-stream"]);
  assert.deepEqual([document.info, document.security], [{ title: "shop", version: "3" }, []]);
});

test("arguments are tuples, and what has no schema may be anything", () => {
  assert.deepEqual(argumentsOf("/orders/place").anyOf, [
    { type: "array", prefixItems: [named("Item")], minItems: 1, maxItems: 1 },
    { type: "array", prefixItems: [named("Item"), { type: "number", default: 1 }], minItems: 2, maxItems: 2 },
  ]);
  assert.deepEqual(argumentsOf("/orders/find").prefixItems, [{ type: "string" }]);
  assert.equal(argumentsOf("/orders/count").maxItems, 0);
  assert.deepEqual([argumentsOf("/orders/anything"), answerOf("/orders/anything")], [{ type: "array", items: {} }, {}]);
  assert.equal(argumentsOf("/orders/greet").prefixItems[0].type, undefined);
  assert.deepEqual(warnings, ["orders.greet argument 1 has no type: schemas of examples have no Standard JSON Schema"]);
});

test("answers are described as JSON has them", () => {
  assert.deepEqual(answerOf("/orders/place").properties.at, { type: "string", format: "date-time" });
  assert.deepEqual(answerOf("/orders/find"), { anyOf: [{ type: "string" }, { type: "null" }] });
});

test("a type that JSON lacks allows no value and causes a warning, unless the schema converts to it", () => {
  const described = (use: "argument" | "answer", schema: Parameters<Schemas["of"]>[0]): [string, string] => {
    const schemas = new Schemas({});
    return [JSON.stringify(schemas.of(schema, use, "it")), schemas.warnings.join()];
  };
  const never = [z.bigint(), z.literal(5n), z.object({ a: z.map(z.string(), z.number()) }), z.instanceof(Uint8Array)];
  for (const schema of [...never, mini.set(mini.string()), type("bigint"), type("Map"), type({ a: "Set[]" })])
    for (const use of ["argument", "answer"] as const) {
      const [text, warning] = described(use, schema);
      assert.match(text, /"not":\{\}/);
      assert.match(warning, use === "answer" ? /JSON lacks.*406/ : /JSON lacks.*400/);
    }
  for (const schema of [z.date(), type("Date")]) {
    assert.match(described("argument", schema)[1], /JSON lacks \(Date\)/);
    assert.deepEqual(described("answer", schema), ['{"type":"string","format":"date-time"}', ""]);
  }
  const converting = [z.coerce.date(), z.coerce.bigint(), z.preprocess((given) => new Date(String(given)), z.date())];
  for (const schema of [...converting, z.date().catch(new Date(0)), type("string.date.parse")]) {
    const [text, warning] = described("argument", schema);
    assert.deepEqual([text.includes('"not"'), warning], [false, ""]);
  }
});

test("a shared schema has one name, another of the same name gets its own, and every reference has a target", () => {
  const [items, second, third, fourth] = argumentsOf("/orders/replace").prefixItems;
  assert.deepEqual([items.items, second], [named("Item"), named("Item_2")]);
  assert.deepEqual(fourth, named("Item_3"));
  assert.deepEqual(third.properties.below.items, named("orders_replace_argument_3"));
  assert.equal(third.properties.$ref.const, "#");
  for (const [, path] of JSON.stringify(document).matchAll(/"\$ref":"#([^"]*)"/g))
    assert.ok(
      path !== "" &&
        path!
          .split("/")
          .slice(1)
          .reduce((part, name) => part?.[name], document),
      path,
    );
});

test("names of operations differ, whatever the services are called", () => {
  const twins = app({ version: 1 })
    .service("a.b", () => new Counter())
    .service("a-b", () => new Counter());
  const ids = Object.values<any>(documentOf(twins).document.paths).map(({ post }) => post.operationId);
  assert.deepEqual(ids, ["a_b_add", "a_b_addLater", "a_b_add_2", "a_b_addLater_2"]);
});

const directory = scratchDirectory("openapi");

async function started(
  t: TestContext,
  given: object,
  notes: string[] = [],
  data: string = crypto.randomUUID(),
): Promise<MaceNode<any>> {
  const onNote = ({ message }: { message: string }): number => notes.push(message);
  const node = await startNode({
    app: given as never,
    name: "shop",
    data: join(directory, data),
    http: "127.0.0.1:0",
    onNote,
  });
  t.after(() => node.stop());
  return node;
}

const get = (node: MaceNode<any>, path: string, headers = {}): Promise<Response> =>
  fetch(`http://127.0.0.1:${node.address.http!.port}${path}`, { headers });

test("the document is served only if the app says so, and then to its users unless it is public", async (t) => {
  const authenticate: HttpOptions<unknown>["authenticate"] = ({ headers }, { message }) =>
    message === "openapi.json" ? (headers.get("x-user") ?? undefined) : undefined;
  const cases: [options: HttpOptions<unknown>, toAnybody: number, toUser: number][] = [
    [{}, 404, 404],
    [{ openapi: true }, 200, 200],
    [{ openapi: true, authenticate }, 401, 200],
    [{ openapi: { public: true }, authenticate }, 200, 200],
  ];
  for (const [options, ...expected] of cases) {
    const node = await started(t, shop.http(options));
    const status = async (headers = {}): Promise<number> => (await get(node, "/openapi.json", headers)).status;
    assert.deepEqual([await status(), await status({ "x-user": "ann" })], expected);
  }
  for (const openapi of ["yes", null, { publik: true }, { public: "no" }])
    assert.throws(() => shop.http({ openapi: openapi as never }), { code: "MK_APP_INVALID" });
});

test("a mounted document says where it is mounted, and leaves the framework its own", async (t) => {
  const node = await started(t, shop.http({ openapi: true, basePath: "/api" }));
  const server = createServer((request, response) => {
    if (request.url!.startsWith("/v1/"))
      Object.assign(request, { originalUrl: request.url, url: request.url!.slice(3) });
    node.middleware(request, response, () => response.end('{"servers":"its own"}'));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const mounted = (path: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`);
  const serversOf = async (response: Promise<Response>): Promise<unknown> =>
    ((await (await response).json()) as any).servers;
  assert.deepEqual(await serversOf(mounted("/api/openapi.json")), [{ url: "/api" }]);
  assert.deepEqual(await serversOf(mounted("/v1/openapi.json?a=b")), [{ url: "/v1" }]);
  assert.deepEqual(await serversOf(mounted("/openapi.json")), "its own");
  const cut = await node.fetch(new Request("http://shop.example/openapi.json"));
  assert.deepEqual(await cut.json(), { ...document, servers: [{ url: "." }] });
});

test("what a schema of any library refuses is 400, with the place of the mistake", async (t) => {
  const orders = (await started(t, shop)).client("orders");
  await assert.rejects(orders.replace!([], { weight: 1 }, { below: [] }, { weight: "1" }), (error: any) => {
    assert.deepEqual([error.status, error.details[0].argument, error.details[0].path], [400, 3, ["weight"]]);
    return true;
  });
});

test("an answer that is not what the document says is sent, and noted", async (t) => {
  const notes: string[] = [];
  const node = await started(t, shop.http({ openapi: true }), notes);
  assert.equal(await (await get(node, "/orders/count")).json(), 0);
  assert.deepEqual(
    notes.filter((note) => note.includes("openapi")),
    [],
  );
  await node.client("orders").place!({ name: "tea" });
  assert.equal(await (await get(node, "/orders/count")).json(), 1);
  assert.match(notes.join("\n"), /an answer of orders.count is not what its schema `answer` says/);
});
