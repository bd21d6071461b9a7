/** A node whose latest orders, 1 KB of them, change with each write. Argument: the data directory. */
import { app, Service, startNode, type Messages } from "maceken";
import { obey } from "../lib/obey.ts";

class Orders extends Service {
  static readonly messages: Messages<Orders> = { place: true, latest: { readOnly: true } };
  readonly ring = Array.from({ length: 20 }, () => ({ id: 0, item: "nothing has been ordered here yet" }));
  placed = 0;

  place(item: string): number {
    this.ring[this.placed % this.ring.length] = { id: ++this.placed, item };
    return this.placed;
  }
  /** `_page` only makes questions different. */
  latest(_page: number): { id: number; item: string }[] {
    return this.ring;
  }
}

const shop = app({ version: 1 }).service("orders", () => new Orders());
export type LiveShop = typeof shop;
const node = await startNode({ app: shop, name: "shop", data: process.argv[2]!, http: "127.0.0.1:0" });

obey({
  port: () => node.address.http!.port,
  cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1000,
  exit: () => node.stop(),
});
