/** Goal: the tokens in the environment protect a node however it is started, and a mounted dashboard too. Method: real nodes in this process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type GivenNodeOptions, Service, sharedNode, startNode } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";

const [admin, support, own] = [
  "the-admin-token-of-this-test",
  "the-support-token-of-this-test",
  "the-token-in-the-options",
];
Object.assign(process.env, { MACEKEN_ADMIN_TOKEN: admin, MACEKEN_SUPPORT_TOKEN: support });

class Cart extends Service {
  constructor(_id: string) {
    super();
  }
}

/** Returns the statuses of a command without a token and with each token, and the variables that warnings name. */
async function observe(more: object = {}, start: typeof startNode<unknown> = startNode): Promise<[number[], string[]]> {
  const named: string[] = [];
  const options: GivenNodeOptions<unknown> = {
    app: app({ version: 1 }).keyed("carts/:id", Cart),
    name: "shop",
    data: scratchDirectory("token-variables"),
    admin: "127.0.0.1:0",
    onNote: ({ message }) => named.push(...(message.match(/MACEKEN_\w+/g) ?? [])),
    ...more,
  };
  await using node = await start(options);
  const statuses: number[] = [];
  for (const token of ["", admin, support, own]) {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify({ command: "status", part: options.parts && 0 }) };
    const response = await fetch(`http://127.0.0.1:${node.address.admin!.port}/ask`, request);
    const isSupport = (await response.text()).includes("opens only histories");
    statuses.push(isSupport ? 403 : response.status);
  }
  return [statuses, named];
}

test("startNode, its parts and sharedNode take both variables, but an option comes first", async () => {
  const isProtected = [[401, 200, 403, 401], []];
  assert.deepEqual(await observe(), isProtected);
  assert.deepEqual(await observe({ parts: 2 }), isProtected);
  assert.deepEqual(await observe({}, (options) => sharedNode(options).started()), isProtected);
  assert.deepEqual(await observe({ adminToken: own }), [[401, 401, 403, 200], []]);
});

test("a mounted dashboard and its metrics ask for the token, unless the program has its own login", async () => {
  const statusesWith = async (more: object): Promise<number[]> => {
    const data = scratchDirectory("token-variables");
    await using node = await startNode({
      app: app({ version: 1 }).keyed("carts/:id", Cart),
      name: "shop",
      data,
      ...more,
    });
    const ask = async (page: string, token: string, body?: string): Promise<number> => {
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
      const request = new Request(`http://shop.example/admin/${page}`, {
        headers,
        ...(body && { method: "POST", body }),
      });
      return (await node.admin(request)).status;
    };
    const commands = ["", support, admin].map((token) => ask("ask", token, '{"command":"status"}'));
    return await Promise.all([
      ...commands,
      ask("find", "", '{"word":"a"}'),
      ask("metrics", ""),
      ask("metrics", admin),
      ask("readyz", ""),
    ]);
  };
  assert.deepEqual(await statusesWith({}), [401, 401, 200, 401, 401, 200, 200]);
  assert.deepEqual(await statusesWith({ ownAdminLogin: true }), Array(7).fill(200));
  assert.deepEqual(await statusesWith({ adminToken: "" }), [...Array(6).fill(401), 200]);
  assert.deepEqual(await observe({ ownAdminLogin: true }), [[401, 200, 403, 401], []]);
});
