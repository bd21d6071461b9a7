/**
 * A service in several modules and in two releases, for tests that its state goes on whatever it was built with. The second
 * release adds a class and private fields in places where a minifier gives them the names that others had. Each run of the
 * program uses the service, writes what it saw as the last line, and kills itself.
 */
export type Release = 1 | 2;

export function sourcesOf(release: Release): Readonly<Record<string, string>> {
  const isNewer = release === 2;
  return {
    "src/order.ts": `
      ${isNewer ? "export class Discount { readonly percent = 5; #used = 0; use(): number { return ++this.#used; } }" : ""}
      export class Order {
        ${isNewer ? "#limit = 1000; #discount = new Discount();" : ""}
        #paid = 0;
        note = "none";
        constructor(readonly id: string) {}
        pay(amount: number): number { ${isNewer ? "this.#discount.use(); if (this.#paid > this.#limit) return 0;" : ""} this.#paid += amount; return this.#paid; }
        get paid(): number { return this.#paid; }
      }
      export class Refusal extends Error {}`,
    "src/customer.ts": `
      export class Customer {
        total = 1000;
        #orders = 0;
        constructor(readonly id: string) {}
        pay(amount: number): number { this.total -= amount; return ++this.#orders; }
        get paid(): number { return this.#orders; }
      }
      class Order { readonly kind = "standing order"; }
      export const standing = (): object => new Order();`,
    // For older targets, compilers put these classes into variables that they count: \`_a\`, \`_b\`.
    "src/gifts.ts": `
      ${isNewer ? 'const Voucher = class { static made = 0; #value = "voucher"; constructor() { void Voucher.made; } label() { return this.#value; } };' : "export const Trial = class { static made = 0; };"}
      const Coupon = class { static made = 0; #left = "coupon"; constructor() { void Coupon.made; } label() { return this.#left; } };
      const dated = (Base: new () => object) => class extends Base { #days = "days"; static made = 0; label() { return this.#days; } };
      const Ticket = dated(dated.length === 1 ? Object : Array); // Used once, it would be inlined, and no source map has a name then.
      export const gifts = (): { label(): string }[] => [new Coupon(), new Ticket() as never];
      ${isNewer ? "export const vouchers = [new Voucher()];" : ""}`,
    "src/shop.ts": `
      import { app, Service, type Messages } from "maceken";
      import { Customer, standing } from "./customer.js";
      import { gifts } from "./gifts.js";
      import { Order, Refusal } from "./order.js";
      export class Shop extends Service {
        static readonly messages: Messages<Shop> = { pay: true, state: true };
        readonly orders = new Map<string, Order>();
        readonly customers: Customer[] = [];
        readonly others: object[] = [];
        readonly gifts = gifts();
        #payments = 0;
        async pay(id: string, amount: number): Promise<number> {
          let order = this.orders.get(id);
          if (order === undefined) this.orders.set(id, (order = new Order(id)));
          await this.turn.sleep(1);
          this.#payments++;
          this.customers.push(new Customer(id));
          this.customers[0]!.pay(amount);
          this.others.push(standing(), new Refusal(id));
          this.gifts.push(...gifts());
          return order.pay(amount);
        }
        state(): string {
          ${isNewer ? "if (this.customers.some((each) => !(each instanceof Customer)) || this.others.some((each) => each instanceof Customer)) return 'exchanged';" : ""}
          const orders = [...this.orders.values()].map((each) => [each.id, each.paid, each.note, each instanceof Order]);
          const customers = this.customers.map((each) => [each.id, each.total, each.paid, each instanceof Customer]);
          const others = this.others.map((each) => each instanceof Refusal ? each.message : Object.values(each)[0]);
          return JSON.stringify([this.#payments, orders, customers, others, this.gifts.map((each) => each.label())]);
        }
      }
      export default app({ version: ${release} }).service("shop", () => new Shop());`,
    "src/main.ts": `
      import { startNode } from "maceken";
      import shop from "./shop.js";
      async function main(): Promise<void> {
        const node = await startNode({ app: shop, name: "shop", data: process.argv[2]! });
        const client = node.client("shop");
        const before = await client.state();
        await client.pay("a", 10);
        console.log(JSON.stringify([JSON.parse(before), JSON.parse(await client.state())]));
        process.kill(process.pid, "SIGKILL");
      }
      main().catch((error: unknown) => { console.log(error); process.exit(1); });`,
  };
}

/** What `state` answers after so many runs. */
export function stateAfter(runs: number): unknown {
  const times = <T>(make: (i: number) => T): T[] => Array.from({ length: runs }, (_, i) => make(i));
  return [
    runs,
    runs === 0 ? [] : [["a", 10 * runs, "none", true]],
    times((i) => (i === 0 ? ["a", 1000 - 10 * runs, runs, true] : ["a", 1000, 0, true])),
    times(() => ["standing order", "a"]).flat(),
    ["coupon", "days", ...times(() => ["coupon", "days"]).flat()],
  ];
}
