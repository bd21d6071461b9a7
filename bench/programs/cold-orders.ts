/** The app of `npm run bench -- cold`: orders of about 1 KB, without lists and with two. */
import { app, list, type Messages, Service } from "maceken";
import { type Content, customers } from "./orders.ts";

export class Order extends Service {
  static readonly messages: Messages<Order> = { place: { creates: true }, revise: true };
  readonly id: string;
  readonly number: number;
  readonly customer: string;
  status: "open" | "closed" = "open";
  revision = 0;
  content: Content | undefined;

  constructor(id: string) {
    super();
    this.id = id;
    this.number = Number(id.slice("key".length));
    this.customer = `customer${this.number % customers}`;
  }

  place(content: Content): void {
    this.content = content;
  }

  revise(): number {
    this.status = this.status === "open" ? "closed" : "open";
    return ++this.revision;
  }
}

export class ListedOrder extends Order {
  static readonly lists = {
    byStatus: list((o: Order) => ({ group: [o.status], order: o.number, row: { id: o.id, customer: o.customer } })),
    byCustomer: list((o: Order) => ({ group: [o.customer], order: o.number, row: { id: o.id, status: o.status } })),
  };
}

export default app({ version: 1 }).keyed("orders/:id", Order).keyed("listed/:id", ListedOrder);
