/** A shop and a billing team's node, both with histories and with their own tokens, and one order that waits. */
import { join } from "node:path";
import {
  app,
  type DurableEvent,
  direct,
  effect,
  type EffectContext,
  type Messages,
  peerKeys,
  ref,
  Rejection,
  type Reply,
  Service,
} from "#maceken/index.js";
import { Folder } from "../lib/harness.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

export const tokens = {
  shop: { adminToken: "admin-of-shop-01234", supportToken: "support-of-shop-0123" },
  billing: { adminToken: "admin-of-billing-012", supportToken: "support-of-billing-0" },
};
export const hostile = `<img src=x onerror="document.title='taken'">\u001b[2J\u202e\nforged`;
/** The bank refuses the amount 13 while it is down, and the amount 7 meets the bug. */
export const trouble = { isBankDown: true, hasBug: true };

const tried = new Set<string>();
const effects = {
  reserve: effect(
    async ({ idempotencyKey }: EffectContext, item: string) => {
      if (tried.has(idempotencyKey)) return "north";
      tried.add(idempotencyKey);
      throw new Error(`no stock of ${item}`);
    },
    { retryDelayMs: 20 },
  ),
  debit: effect(
    async (_: EffectContext, cents: number) => {
      if (cents === 13 && trouble.isBankDown) throw new Error("the bank is down");
      return `receipt-${cents}`;
    },
    { tries: 1_000, retryDelayMs: 200 },
  ),
};

class Account extends Service<typeof effects> {
  static readonly messages: Messages<Account> = { charge: true, note: true, check: true, balance: { readOnly: true } };
  total = 0;
  notes = 0;

  constructor(_id: string) {
    super();
  }
  async charge(cents: number): Promise<string> {
    if (cents < 0) throw new Rejection("no refunds");
    const receipt = await this.turn.outside("debit", cents);
    if (cents === 7 && trouble.hasBug) throw new TypeError("a late bug");
    this.total += cents;
    return receipt;
  }
  check(): string {
    if (trouble.hasBug) throw new TypeError("an early bug");
    return "checked";
  }
  balance(): number {
    return this.total;
  }
  note(_text: string): void {
    this.notes++;
  }
}

class Card extends Service {
  static readonly messages: Messages<Card> = { issue: { creates: true }, use: true };
  constructor(_id: string) {
    super();
  }
  issue(): void {}
  use(_details: unknown): void {}
}

const history = "30 d";
const billingApp = app({ version: 1, failure: "hold" })
  .keyed("accounts/:id", Account, { history })
  .keyed("cards/:id", Card, { history })
  .outside(effects);
const account = () => peerKeys<typeof billingApp>("billing").accounts("ann");

class Line extends Service {
  static readonly messages: Messages<Line> = { add: { creates: true } };
  count = 0;

  constructor(_order: string, _id: string) {
    super();
  }
  add(count: number): number {
    return (this.count += count);
  }
}

class Order extends Service<typeof effects> {
  static readonly messages: Messages<Order> = {
    place: true,
    deliver: true,
    note: true,
    pass: true,
    add: true,
    check: true,
    open: true,
    payAll: true,
    debit: true,
    browse: true,
    forward: true,
    queue: true,
    whenIdle: { guard: (order: Order) => order.status !== "new", otherwise: "defer" },
  };
  readonly id: string;
  status = "new";
  delivered: (Reply<string> & DurableEvent<string>) | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }
  place(item: string, cents: number): void {
    void this.fulfil(item, cents);
  }
  private async fulfil(item: string, cents: number): Promise<void> {
    await this.turn.outside("reserve", item);
    await account().charge(cents);
    this.status = "waiting";
    this.delivered = this.turn.event<string>();
    this.status = await this.delivered;
  }
  deliver(where: string): void {
    this.delivered!.resolve(where);
  }
  note(text: string): void {
    account().note(text);
  }
  async check(): Promise<string> {
    return await account().check();
  }
  /** The first call finds no key, so the callee does not record it. */
  async open(): Promise<void> {
    const card = peerKeys<typeof billingApp>("billing").cards(this.id);
    const details = [new Date(0), new Map([[1n, undefined]]), ref(Order, this.id), new Uint8Array(2), new Error("odd")];
    try {
      await card.use(details);
    } catch {
      await card.issue();
      await card.use(details);
    }
  }
  async pass(ids: string[]): Promise<void> {
    if (ids.length > 0) await ref(Order, ids[0]!).pass(ids.slice(1));
  }
  /** The last order of `through` pays. */
  async payAll(amounts: number[], through: string[]): Promise<void> {
    if (through.length > 0) await ref(Order, through[0]!).payAll(amounts, through.slice(1));
    else
      await Promise.all(amounts.map((cents) => peerKeys<typeof billingApp>("billing").accounts("bob").charge(cents)));
  }
  async debit(): Promise<void> {
    await this.turn.outside("debit", 13);
  }
  forward() {
    return peerKeys<typeof billingApp>("billing").accounts("cid").charge(13);
  }
  async queue(id: string): Promise<void> {
    await ref(Order, id).whenIdle();
  }
  whenIdle(): void {}
  async browse(): Promise<unknown> {
    await account().balance();
    await ref(Cart, this.id).clear();
    return ref(Order, this.id);
  }
  add(): void {
    for (const count of [1, 2]) direct(Line, this.id, "a").add(count);
  }
}

class Cart extends Service {
  static readonly messages: Messages<Cart> = { clear: true };
  constructor(_id: string) {
    super();
  }
  clear(): void {}
}

const shopApp = app({ version: 1, failure: "hold" })
  .keyed("orders/:id", Order, { history })
  .keyed("orders/:id/lines/:line", Line, { history })
  .keyed("carts/:id", Cart)
  .outside(effects);

/** Starts both nodes in this process, each with this many parts. `log` is a database for the shop's log. */
export async function startTeams(parts = 1, log?: string) {
  const folder = new Folder();
  const optionsOf = (name: keyof typeof tokens) =>
    Array.from({ length: parts }, (_, index) => ({
      ...tokens[name],
      ...(parts > 1 && { part: `${index}/${parts}` as const }),
      name,
      ...(name === "shop" && log !== undefined ? { log } : { data: join(folder.path, name) }),
      admin: anyPort,
      audit: "off" as const,
    }));
  const billings = await Promise.all(
    optionsOf("billing").map((options) => started(billingApp, { ...options, listen: anyPort, accept: "any" })),
  );
  const billing = billings[0]!;
  const peers = { billing: `127.0.0.1:${billing.node.address.listen!.port}` };
  const shops = await Promise.all(optionsOf("shop").map((options) => started(shopApp, { ...options, peers })));
  const shop = shops[0]!;
  const [shopUrl, billingUrl] = [shop, billing].map(({ node }) => `http://127.0.0.1:${node.address.admin!.port}`);
  folder.write("nodes.txt", `billing ${billingUrl} ${tokens.billing.supportToken}\n`);
  const order = shop.node.client("orders");
  const waitsFor = (id: string, name: string): Promise<void> =>
    until(`order ${id} waits for ${name}`, async () => {
      const asked = shops.map((each) => each.command({ command: "history", key: `orders/${JSON.stringify(id)}` }));
      return (await Promise.all(asked)).some((answer: any) => answer.waiting[0]?.name === name);
    });
  await order("1").place("boots", 5300);
  await waitsFor("1", "event");
  return { folder, shop, shops, billing, shopUrl: shopUrl!, billingUrl: billingUrl!, order, waitsFor };
}
