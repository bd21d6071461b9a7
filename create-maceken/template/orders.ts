import { app, ref, Service, type Messages, type Ref } from "maceken";
import type { Item, Stock } from "./stock.ts";

export class Orders extends Service {
  static readonly messages: Messages<Orders> = { place: true, list: { readOnly: true } }; // what others may call
  readonly stock: Ref<Stock> = ref<Stock>("stock/stock"); // node and service, on any machine
  readonly placed: { item: Item; count: number }[] = []; // fields are durable

  async place(item: Item, count: number): Promise<number> {
    await this.stock.take(item, count); // happens exactly once, also if either process is killed now
    this.placed.push({ item, count }); // continues here, perhaps two restarts later
    return this.placed.length;
  }
  list(): { item: Item; count: number }[] {
    return this.placed;
  }
}

export default app({ version: 1, failure: "hold" }).service("orders", () => new Orders());
