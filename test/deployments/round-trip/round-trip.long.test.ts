/**
 * Goal: a product with WebSockets, uploads, webhooks, monthly bills and waiting payments loses and doubles nothing when it is deployed, rolled
 * back and deployed again. Method: the packed package under load behind nginx. The judge compares what the customers were promised with the
 * books of a payment provider and with the accounts, and uses no code of the node.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { Installation } from "../../lib/installation.ts";
import { writeFiles } from "../../lib/consumer-project.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { isInstalled, startNginx } from "../../lib/reverse-proxies.ts";
import type { Started } from "../../lib/started.ts";
import { until } from "../../lib/until.ts";
import { Customers } from "./customers.ts";
import { productFiles } from "./product.ts";

const locations = `
  location /api/upload/ { proxy_pass http://shop; proxy_http_version 1.1; proxy_request_buffering off; }
  location /api/chat/ {
    proxy_pass http://shop; proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;
  }`;

function countsOf(entries: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const entry of entries) counts.set(entry, (counts.get(entry) ?? 0) + 1);
  return counts;
}

function judge(promised: readonly string[], done: readonly string[]): Record<"lost" | "surplus", string[]> {
  const wanted = countsOf(promised);
  const found = countsOf(done);
  return {
    lost: promised.filter((entry) => !found.has(entry)),
    surplus: [...found.keys()].filter((entry) => found.get(entry) !== wanted.get(entry)),
  };
}

const skip = !isInstalled("nginx") && "nginx is not installed";

test("deploy, roll back and deploy again under load", { skip }, async (t) => {
  const [port, providerPort] = await freePorts(2);
  /** By idempotency key, as a provider keeps them. */
  const books = new Map<string, string>();
  const isBooked = (entry: string): boolean => [...books.values()].includes(entry);
  const provider = createServer((request, response) => {
    // A try that is cut off books nothing.
    void text(request)
      .then((entry) => books.set(String(request.headers["idempotency-key"]), entry), String)
      .then(() => response.end());
  });
  await once(provider.listen(providerPort, "127.0.0.1"), "listening");
  t.after(() => provider.close().closeAllConnections());

  const shop = new Installation("newest", "0.1.0");
  shop.env["PROVIDER"] = `http://127.0.0.1:${providerPort}`;
  writeFiles(shop.directory, productFiles);
  const start = (version: number, options: object = {}): Started =>
    shop.start(
      "--import",
      "maceken/register",
      `${version}/server.ts`,
      JSON.stringify({ http: `127.0.0.1:${port}`, ...options }),
    );
  const processes = [start(1)];
  await processes[0]!.until(/serving/);
  await using nginx = await startNginx(shop.directory, port!, locations);
  const customers = new Customers(nginx.url);
  t.after(() => customers.stop());
  await customers.start();

  const serve = async (): Promise<void> => {
    const bill = `bill ${customers.accounts.length}`;
    await until(`the ${bill} of a new account`, () => isBooked(bill) || customers.failures.length > 0);
    assert.deepEqual(
      customers.failures,
      [],
      [...customers.failures, ...processes.map(({ stderr }) => stderr.slice(-2_000))].join("\n"),
    );
  };
  const deploy = async (version: number, options?: object): Promise<void> => {
    processes.push(start(version, options));
    await processes.at(-1)!.until(/serving/);
    await serve();
  };
  await serve();
  await deploy(2);
  await deploy(1, { takeBackFrom: 2 });
  const [, repeatUpgrade] = await start(2).until(/--repeat-upgrade (\d\S+) /, "stderr");
  await deploy(2, { repeatUpgrade });
  await customers.stop();
  await customers.approveAll();
  for (const old of processes.slice(0, -1)) assert.equal((await old.ended).code, 0, old.stderr.slice(-2_000));

  // A doubled bill would be due before the bill of this last account.
  await customers.post("accounts/-2/open", Math.max(0, customers.lastBillAt - Date.now()));
  customers.promised.push("bill -2", "credit -2");
  await until("the last bill", () => isBooked("bill -2"));
  let verdict: ReturnType<typeof judge> | undefined;
  const isComplete = async (): Promise<boolean> => {
    const notes: string[] = [];
    for (const id of customers.accounts) notes.push(...JSON.parse(await customers.post(`accounts/${id}/all`)));
    verdict = judge(customers.promised, [...books.values(), ...notes]);
    return verdict.lost.length === 0 || verdict.surplus.length > 0;
  };
  await until("all that was promised", isComplete, () => JSON.stringify(verdict));
  const sorts = countsOf(customers.promised.map((entry) => entry.split(" ")[0]!));
  t.diagnostic(`judged: ${Array.from(sorts, ([sort, count]) => `${count} ${sort}`).join(", ")}`);
  assert.deepEqual({ failures: customers.failures, ...verdict }, { failures: [], lost: [], surplus: [] });
});
