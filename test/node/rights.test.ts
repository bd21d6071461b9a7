/**
 * Goal: whatever a caller sends, the message that runs is the one that `authenticate` was asked about. Method: the user is what `authenticate` has seen, and
 * the handler answers with it. Heads with odd hosts, targets and headers go to a port of the node, to its middleware below a path, and to its `fetch`.
 */
import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { app, Service, type AskedMessage, type Messages } from "#maceken/index.js";
import { listening } from "../lib/listening.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { Raw } from "./http-harness.ts";

interface Seen {
  readonly id: string;
  readonly url: string;
  readonly asked: AskedMessage;
}
type Ran = [message: string, seen: Seen];

class Orders extends Service<{}, Seen> {
  static readonly messages: Messages<Orders> = { place: true, refund: true, count: { readOnly: true } };
  place(): Ran {
    return ["place", this.turn.sender.user!];
  }
  refund(): Ran {
    return ["refund", this.turn.sender.user!];
  }
  count(): Ran {
    return ["count", this.turn.sender.user!];
  }
}

class Cart extends Service<{}, Seen> {
  static readonly messages: Messages<Cart> = { add: true };
  readonly customer: string;
  constructor(customer: string) {
    super();
    this.customer = customer;
  }
  add(): [...Ran, customer: string] {
    return ["add", this.turn.sender.user!, this.customer];
  }
}

const authenticate = ({ url }: { url: string }, asked: AskedMessage): Seen => ({ id: "ann", url, asked });
// With `exactPaths`, most of the spellings below would not reach `authenticate`.
const shop = app({ version: 1 })
  .service("orders", () => new Orders())
  .http({ authenticate, basePath: "/api", exactPaths: false });
const carts = app({ version: 1 })
  .keyed("carts/:customer", Cart, { wasUnnamed: true })
  .http({ authenticate, exactPaths: false });

const { node } = await started(shop, { name: "shop", http: anyPort });
const { node: cartNode } = await started(carts, { name: "carts", http: anyPort });
/** Removes its path as Express does: also in capital letters, and behind the host of an absolute target. */
const framework = createServer((request: IncomingMessage & { originalUrl?: string }, response) => {
  request.originalUrl = request.url!;
  request.url = request.url!.replace(/^([a-z]+:\/\/[^/?]*)?\/api(?=\/)/i, "$1");
  node.middleware(request, response, () => response.writeHead(404, { "content-length": 0 }).end());
});

await listening(framework);

/** `headers`: each with its end of line. `isOdd`: so that Node's parser reads it. */
async function send(
  port: number,
  target: string,
  headers: string,
  isOdd = false,
): Promise<[status: number, ran?: Ran]> {
  const more = isOdd ? "TE: trailers\r\n" : "";
  const raw = new Raw(port).send(
    Buffer.from(
      `POST ${target} HTTP/1.1\r\n${headers}Content-Type: application/json\r\n${more}Content-Length: 2\r\n\r\n[]`,
      "latin1",
    ),
  );
  const head = await raw.until("\r\n\r\n");
  const length = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
  while (raw.received.length < head.indexOf("\r\n\r\n") + 4 + length) await new Promise(setImmediate);
  raw.socket.destroy();
  const status = Number(head.slice(9, 12));
  return status === 200 ? [status, JSON.parse(raw.received.slice(-length)) as Ran] : [status];
}

const hosts = [
  ...["shop", "shop:8080", "SHOP.example", "127.0.0.1", "[::1]:80", "a_b"],
  ...[
    "x/orders/place#",
    "x/orders/place?",
    "x/orders/place?a=",
    "x\\orders\\place#",
    "u:p@x/orders/place#",
    "x#",
    "x?",
  ],
  ...["", "a b", "a\tb", "a@b", "a:b", "a:99999", "[::1", "a,b/", "1.2.3.4.5", "%2f", "\xe9"],
];
const targets = [
  ...[
    "/orders/refund",
    "/api/orders/refund",
    "/API/orders/refund",
    "/orders/refun%64",
    "/%6frders/refund?a=/orders/place",
  ],
  ...[
    "/orders/refund#/orders/place",
    "/orders/refund?#/orders/place",
    "/orders/place/../refund",
    "/orders/place/%2e%2e/refund",
  ],
  ...["/api/../orders/refund", "/%2E%2e/orders/refund", "/./orders/refund", "//orders/refund", "//x/orders/refund"],
  ...[
    "/orders\\refund",
    "/x\\y/orders/refund",
    "/orders%2frefund",
    "/orders%2fplace/refund",
    "/orders/refund%23",
    "/orders/refund;a",
  ],
  ...[
    "http://x/orders/refund",
    "http://x?/orders/refund",
    "http://x/orders/place?/orders/refund",
    "http://u@x/orders/refund",
  ],
  ...["https://x/orders/refund", "ftp://x/orders/refund", "HTTP://x/api/orders/refund", "x:80", "*", "orders/refund"],
];

test("what runs is what `authenticate` was asked about", async () => {
  const ports = [node.address.http!.port, (framework.address() as AddressInfo).port];
  const counts = { ran: 0, refused: 0 };
  const heads = [
    ...hosts.flatMap((host) => ["/orders/refund", "/api/orders/refund"].map((target) => [host, target] as const)),
    ...targets.map((target) => ["shop", target] as const),
  ];
  for (const port of ports)
    for (const [host, target] of heads)
      for (const isOdd of [false, true]) {
        const what = JSON.stringify({ host, target, isOdd, isMounted: port !== ports[0] });
        const [status, ran] = await send(port, target, `Host: ${host}\r\n`, isOdd);
        counts[ran === undefined ? "refused" : "ran"]++;
        if (ran === undefined) {
          assert.ok([400, 404, 421].includes(status), `${what}: ${status}`);
          continue;
        }
        const [message, { url, asked }] = ran;
        assert.deepEqual(asked, { service: "orders", message }, what);
        assert.match(new URL(url).pathname, new RegExp(`^/api/orders/${message}$`), `${what}: ${url}`);
      }
  assert.ok(counts.ran > 40 && counts.refused > 100, JSON.stringify(counts));
});

test("a header that came twice is refused if it says for whom or for what the request is", async () => {
  for (const port of [node.address.http!.port, (framework.address() as AddressInfo).port])
    for (const [name, first, second] of [
      ["Host", "a", "b"],
      ["authorization", "Bearer a1", "Bearer c1"],
      ["Idempotency-Key", "a", "b"],
      ["CONTENT-TYPE", "application/json", "application/json"],
    ] as const) {
      const host = name === "Host" ? "" : "Host: shop\r\n";
      const [status] = await send(port, "/api/orders/refund", `${host}${name}: ${first}\r\n${name}: ${second}\r\n`);
      assert.equal(status, 400, name);
    }
});

test("a Request of a framework: a fragment and steps between folders mislead nobody", async () => {
  for (const path of [
    "/api/orders/refund#/orders/place",
    "/orders/refund",
    "/orders/place/../refund",
    "/a/../api/orders/refun%64",
  ]) {
    const request = new Request(`http://shop${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: "[]",
    });
    const [message, { url, asked }] = (await (await node.fetch(request)).json()) as Ran;
    assert.equal(message, "refund");
    assert.deepEqual(asked, { service: "orders", message: "refund" });
    assert.match(url, /^http:\/\/shop(?:\/api)?\/orders\/refund$/);
  }
});

test("with a service for each key, `authenticate` learns the key and the service's name", async () => {
  const { port } = cartNode.address.http!;
  for (const [path, key, service] of [
    ["ann", "ann", "ann"],
    ["ann%40example.org", "ann@example.org", "ann.-40example.org"],
    ["a%2Fb%3F%23%5C", "a/b?#\\", "a.-2fb.-3f.-23.-5c"],
  ] as const) {
    const [status, ran] = await send(port, `/${path}/add`, "Host: shop\r\n");
    const [, { url, asked }, customer] = ran as unknown as ReturnType<Cart["add"]>;
    assert.deepEqual(
      [status, asked, customer],
      [200, { service, key, kind: "carts", params: { customer: key }, message: "add" }, key],
    );
    assert.equal(new URL(url).pathname, `/${path}/add`);
  }
  // To browsers and proxies these are no names.
  for (const path of ["..", "%2e%2E", ".", "%2e"])
    assert.equal((await send(port, `/${path}/add`, "Host: a\r\n"))[0], 400);
  assert.equal((await send(port, `/${"x".repeat(513)}/add`, "Host: a\r\n"))[0], 400);
});

test("`authenticate` gets its second argument also if the parameter has a default", async () => {
  const authenticate = ({ url }: { url: string }, trusted: unknown = "its default") => ({ id: "ann", url, trusted });
  const program = app({ version: 1 })
    .service("orders", () => new Orders())
    .http({ authenticate } as never);
  const { node: other } = await started(program, { name: "other" });
  const request = new Request("http://h/orders/place", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: "[]",
  });
  const [, user] = (await (await other.fetch(request)).json()) as [string, { trusted: string }];
  assert.deepEqual(user.trusted, { service: "orders", message: "place" });
});
