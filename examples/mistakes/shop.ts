/** A shop that charges cards and mails receipts. */
import { app, effect, Rejection, Service, type EffectContext, type Messages } from "maceken";
import { always, call, world, type WorldDefinition, type WorldView } from "maceken/check";

async function post({ idempotencyKey, signal }: EffectContext, body: string): Promise<void> {
  const headers = { "idempotency-key": idempotencyKey };
  const response = await fetch("https://provider.example", { method: "POST", body, headers, signal });
  if (!response.ok) throw new Error(`status ${response.status}`);
}
const effects = { charge: effect(post), mail: effect(post) };

export class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = { buy: true };
  stock = 2;
  takings = 0;

  async buy(who: string) {
    if (this.stock === 0) throw new Rejection("sold out");
    this.stock--;
    try {
      await this.pay(who);
    } catch {
      this.stock++;
      throw new Rejection("not paid");
    }
  }
  protected async pay(who: string) {
    await this.turn.outside("charge", who);
    this.takings += 10;
    this.turn.outside("mail", who);
  }
}

export function shopWorld(Kind: new () => Shop): WorldDefinition {
  const there = call<Shop>("shop/shop");
  const shop = (view: WorldView) => view.service<Shop>("shop/shop")!;
  const paid = { ok: true, value: undefined } as const;
  const declined = { ok: false, error: new Rejection("declined") } as const;
  return world({
    nodes: {
      shop: app({ version: 1 })
        .service("shop", () => new Kind())
        .outside(effects),
    },
    clients: { ann: [there.buy("ann"), there.buy("ann")], bob: [there.buy("bob")], eve: [there.buy("eve")] },
    effects: { charge: (who: string) => (who === "eve" ? [declined] : [paid, declined]) },
    properties: [
      always("nothing is oversold", (view) => shop(view).stock >= 0),
      always("goods and money add up", (view) => !view.isQuiet || shop(view).stock * 10 + shop(view).takings === 20),
      always("a declined card buys nothing", (view) => !view.answers("eve")[0]?.ok),
    ],
  });
}

export default shopWorld(Shop);
