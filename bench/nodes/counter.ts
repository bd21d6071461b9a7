/** A node with a durable counter, driven from inside through its native client, or from outside over HTTP. Argument: the data directory, or the URL of a log in a database. */
import { app, Service, startNode, type Messages } from "maceken";
import "../lib/count-syncs.ts";
import { Load, type Extent, type LoadResult } from "../lib/load.ts";
import { sampleNode } from "../lib/node-sample.ts";
import { obey } from "../lib/obey.ts";

class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  value = 0;
  add(amount: number): number {
    return (this.value += amount);
  }
}

const place = process.argv[2]!;
const node = await startNode({
  app: app({ version: 1 }).service("counter", () => new Counter()),
  name: "counter",
  ...(place.startsWith("postgres:") ? { log: place } : { data: place }),
  http: "127.0.0.1:0",
});
const client = node.client("counter");

obey({
  port: () => node.address.http!.port,
  sample: () => sampleNode(node),
  drive: ({ inFlight, ...extent }: { inFlight: number } & Extent): Promise<LoadResult> =>
    new Load(() => client.add(1)).run(inFlight, extent),
  exit: () => node.stop(),
});
