import { app, ref, Service, type Messages, type Ref } from "maceken";
import type { Item, Stock } from "./stock.ts";

export class Orders extends Service {
  static readonly messages: Messages<Orders> = {
    place: true, // what others may call
    list: { readOnly: true },
  };
  readonly stock: Ref<Stock> = ref<Stock>("stock/stock"); // another process
  readonly placed: { item: Item; count: number }[] = []; // fields are durable

  async place(item: Item, count: number): Promise<number> {
    await this.stock.take(item, count); // once, whichever process is killed
    this.placed.push({ item, count }); // continues here, also after a restart
    return this.placed.length; // sent when all of this is on disk
  }
  list(): { item: Item; count: number }[] {
    return this.placed;
  }
}

export default app({ version: 1, failure: "hold" }) // bugs wait for the fix
  .service("orders", () => new Orders());
