import { app, Rejection, Service, type Messages } from "maceken";

export interface Order {
  readonly id: number;
  readonly user: string;
  readonly item: string;
  state: "placed" | "shipped" | "cancelled";
}

export class Orders extends Service<{}, string> {
  static readonly messages: Messages<Orders> = {
    place: true,
    cancel: true,
    mine: { readOnly: true },
  };
  readonly orders: Order[] = []; // fields are durable

  place(item: string): number {
    if (typeof item !== "string" || item.trim() === "")
      throw new Rejection("name an item");
    const id = this.orders.length + 1;
    this.orders.push({
      id,
      user: this.turn.sender.user!,
      item,
      state: "placed",
    });
    void this.ship(id);
    return id;
  }
  cancel(id: number): void {
    const order = this.mine().find((each) => each.id === id);
    // A repetition succeeds too, because the first answer may be lost.
    if (order === undefined || order.state === "shipped")
      throw new Rejection("this order cannot be cancelled");
    order.state = "cancelled";
  }
  mine(): Order[] {
    return this.orders.filter(({ user }) => user === this.turn.sender.user);
  }
  private async ship(id: number): Promise<void> {
    // goes on after a restart, an edit or a deployment
    await this.turn.sleep("10 s");
    const order = this.orders[id - 1]!;
    if (order.state === "placed") order.state = "shipped";
  }
}

export default app({ version: 1 }).service("orders", () => new Orders());
