import { app, Rejection, Service, type Messages } from "maceken";

export type Item = "apples" | "pears";

export class Stock extends Service {
  static readonly messages: Messages<Stock> = { take: true, left: { readOnly: true } };
  readonly items = new Map<Item, number>([["apples", 100], ["pears", 50]]);

  take(item: Item, count: number): number {
    if (!Number.isInteger(count) || count < 1) throw new Rejection("order one at least");
    const left = (this.items.get(item) ?? 0) - count;
    if (left < 0) throw new Rejection(`not enough ${item}`); // changes nothing; the caller gets the reason
    this.items.set(item, left);
    return left;
  }
  left(item: Item): number {
    return this.items.get(item) ?? 0;
  }
}

export default app({ version: 1, failure: "hold" })
  .service("stock", () => new Stock());
