import { list, Service, type Messages } from "maceken";

// One service for each order, below its customer: customers/ann/orders/1.
export class Order extends Service {
  static readonly messages: Messages<Order> = {
    create: { creates: true, from: "peers" },
    ship: true,
  };
  static readonly lists = {
    all: list(({ id, text, isShipped }: Order) => ({
      order: Number(id),
      row: { id, text, isShipped }, // follows every change of the order
    })),
  };
  readonly id: string;
  text = "";
  isShipped = false;

  constructor(_customer: string, id: string) {
    super();
    this.id = id;
  }
  create(text: string) {
    this.text = text;
  }
  ship() {
    this.isShipped = true;
  }
}
