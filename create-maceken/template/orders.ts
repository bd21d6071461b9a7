import { app, direct, ref, Service, type Messages } from "maceken";
import { Order } from "./order.ts";
import type { Item, Stock } from "./stock.ts";

export class Customer extends Service {
  static readonly messages: Messages<Customer> = {
    place: true, // what others may call
    latest: { readOnly: true }, // a web page can listen to this
  };
  readonly name: string;
  placed = 0; // fields are durable
  items = 0;

  constructor(name: string) {
    super();
    this.name = name;
  }
  async place(item: Item, count: number): Promise<number> {
    // A call to another process. It runs once, whichever is killed.
    await ref<Stock>("stock/stock").take(item, count);
    const id = ++this.placed; // continues here, also after a restart
    this.items += count;
    // The customer and the new order change in one transaction.
    direct(Order, this.name, `${id}`).create(`${count} × ${item}`);
    return id; // sent when all of this is on disk
  }
  latest(after?: string) {
    // Order declares this list. Each customer has its own.
    const page = Order.lists.all().page({ reverse: true, limit: 5, after });
    return { ...page, items: this.items };
  }
}

// "hold": after a bug, calls wait until you deploy a fix and retry them.
export default app({ version: 1, failure: "hold" })
  .keyed("customers/:customer", Customer, { history: "30 d" })
  .keyed("customers/:customer/orders/:id", Order, { history: "30 d" });
