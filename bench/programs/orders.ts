/** The app of `npm run bench -- sleep`: orders of about 1 KB with two lists. One in ten waits for its payment in an `await`. */
import { app, type DurableEvent, list, type Messages, Service } from "maceken";

export const pageRows = 25;
export const customers = 10_000;

export interface Content {
  readonly address: { readonly name: string; readonly street: string; readonly city: string };
  readonly items: readonly { readonly sku: string; readonly title: string; readonly cents: number }[];
  readonly note: string;
}

export const content: Content = {
  address: { name: "A customer of the shop", street: "17 Long Street, third floor", city: "A town by the river" },
  items: Array.from({ length: 4 }, (_, at) => ({ sku: `SKU-000${at}`, title: "An article ".repeat(9), cents: 1_999 })),
  note: "Please ring twice. ".repeat(20),
};

export class Order extends Service {
  static readonly messages: Messages<Order> = { place: { creates: true }, toggle: true, summary: { readOnly: true } };
  static readonly lists = {
    byStatus: list((o: Order) => ({ group: [o.status], order: o.number, row: { id: o.id, customer: o.customer } })),
    byCustomer: list((o: Order) => ({ group: [o.customer], order: o.number, row: { id: o.id, status: o.status } })),
  };
  readonly id: string;
  readonly number: number;
  readonly customer: string;
  status: "open" | "closed" = "open";
  content: Content | undefined;
  paid: DurableEvent<void> | undefined;

  constructor(id: string) {
    super();
    this.id = id;
    this.number = Number(id.slice("key".length));
    this.customer = `customer${this.number % customers}`;
  }

  place(given: Content): void {
    if (this.content !== undefined) return;
    this.content = given;
    if (this.number % 10 === 0) void this.turn.send(this.awaitPayment);
  }

  private async awaitPayment(): Promise<void> {
    const paid = this.turn.event();
    this.paid = paid;
    await this.turn.within("30 d", paid);
  }

  toggle(): void {
    this.status = this.status === "open" ? "closed" : "open";
  }

  summary(): { readonly status: string; readonly items: number } {
    return { status: this.status, items: this.content!.items.length };
  }
}

export class Reports extends Service {
  static readonly messages: Messages<Reports> = { page: { readOnly: true }, orders: { readOnly: true } };

  page(below: number): { readonly rows: readonly object[]; readonly total: number } {
    const open = Order.lists.byStatus("open");
    return { rows: open.page({ reverse: true, below, limit: pageRows }).rows, total: open.count() };
  }

  orders(): number {
    return Order.lists.byStatus("open").count() + Order.lists.byStatus("closed").count();
  }
}

export const shop = app({ version: 1 })
  .service("reports", () => new Reports())
  .keyed("orders/:id", Order);
