/** MaceKen in the workload of orders (bench/peers). As in the other systems, an order has no lists or timers. The argument is the data directory. */
import { app, Service, startNode, type Messages } from "maceken";
import { obey } from "../lib/obey.ts";
import type { Content } from "../programs/orders.ts";

class Order extends Service {
  static readonly messages: Messages<Order> = { place: { creates: true }, revise: true };
  readonly id: string;
  content: Content | undefined;
  revision = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }

  place(content: Content): number {
    this.content = content;
    return this.revision;
  }

  revise(): number {
    this.revision++;
    return this.revision;
  }
}

const shop = app({ version: 1 }).keyed("orders/:id", Order);
const node = await startNode({ app: shop, name: "shop", data: process.argv[2]!, http: "127.0.0.1:0" });

obey({ port: () => node.address.http!.port });
