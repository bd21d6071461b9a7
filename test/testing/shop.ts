/** Orders that reserve stock, are paid, and expire; and a cart for each customer. For tests of `maceken/testing`. */
import {
  app,
  effect,
  ref,
  Rejection,
  Service,
  type EffectContext,
  type Messages,
  type Outcome,
  type Ref,
} from "maceken";
import { z } from "zod";
import { Counter, Recorder } from "../lib/services.ts";

export interface User {
  readonly id: string;
  readonly role: "customer" | "clerk";
}

function real(): never {
  throw new Error("a real effect ran");
}
const effects = {
  sendMail: effect(async (_context, _to: string, _subject = "Hello"): Promise<{ id: string }> => real(), {
    tries: 10,
    retryDelayMs: 1_000,
    maxRetryDelayMs: 60_000,
    timeoutMs: 30_000,
    concurrency: 4,
  }),
  charge: async ([_cents]: [cents: number], _context: EffectContext): Promise<string> => real(),
};

export class Orders extends Service<typeof effects, User> {
  static readonly messages: Messages<Orders> = {
    place: { args: [z.string(), z.number().int()], from: "http" },
    pay: { guard: (orders) => orders.state === "reserved", otherwise: "defer", failure: "hold" },
  };
  state: "new" | "reserved" | "paid" | "expired" = "new";
  readonly stock: Ref<Counter> = ref<Counter>("stock/stock");
  // biome-ignore lint: for `inspect`.
  #mails = 0;

  born(): void {
    this.restarted();
  }
  restarted(): void {
    this.turn.every(this.report, { cron: "0 2 * * *", timeZone: "Europe/Berlin", name: "report" }, "nightly");
  }
  async place(_item: string, count: number): Promise<string> {
    if (this.turn.sender.user?.role !== "customer") throw new Rejection("customers only", { code: "FORBIDDEN" });
    await this.stock.add(count);
    this.state = "reserved";
    this.turn.schedule(() => this.expire(count), "30 min");
    return this.turn.self.node;
  }
  async pay(order: string, cents: number): Promise<string> {
    const receipt = await this.turn.within(
      "1 min",
      this.turn.outside({ effect: "charge", idempotencyKey: order }, cents),
    );
    this.turn.when(this.turn.outside("sendMail", "ann@example.org", "Paid"), (outcome) => this.mailed(outcome, order));
    this.state = "paid";
    return receipt;
  }
  private expire(count: number): void {
    if (this.state !== "reserved") return;
    this.state = "expired";
    this.stock.add(-count);
  }
  private mailed(outcome: Outcome<{ id: string }>, order: string): void {
    if (outcome.ok) this.#mails++;
    this.turn.log.info("mailed", { order });
  }
  private report(kind: string): void {
    this.turn.log.info(kind);
  }
}

/** Counts what is reserved. */
export const stock = app({ version: 1 }).service("stock", () => new Counter());
export const ordersOf = (version: number) =>
  app({ version })
    .outside(effects)
    .service("orders", () => new Orders())
    .http({
      basePath: "/api",
      async authenticate(request) {
        const token = request.headers.get("authorization");
        if (token === null) return undefined;
        if (token === "old") return new Response("renew your token", { status: 403 });
        return { id: token, role: "customer" };
      },
      status: (rejection) => ((rejection.details as { code?: string } | undefined)?.code === "FORBIDDEN" ? 403 : 409),
    });
export const orders = ordersOf(1);
export const carts = app({ version: 3 }).keyed(
  "carts/:key",
  Recorder<string> as new (
    key: string,
  ) => Recorder<string>,
  { wasUnnamed: true },
);
export const ann: User = { id: "ann", role: "customer" };
