import { app, effect, Rejection, Service, type DurableEvent, type EffectContext, type Messages } from "maceken";
import * as warehouse from "./warehouse.ts";

const effects = {
  reserve: effect((_: EffectContext, id: string, item: string) => warehouse.reserve(id, item)),
  ship: effect((_: EffectContext, id: string) => warehouse.ship(id)),
  release: effect((_: EffectContext, id: string) => warehouse.release(id)),
};

export class Orders extends Service<typeof effects> {
  static readonly messages: Messages<Orders> = { place: true, pay: true };
  readonly payments = new Map<string, DurableEvent<void>>();

  async place(id: string, item: string): Promise<string> {
    await this.turn.outside("reserve", id, item);
    const payment = this.turn.event();
    this.payments.set(id, payment);
    try {
      await this.turn.within("2 d", payment);
    } catch {
      this.turn.outside("release", id);
      return "expired";
    } finally {
      this.payments.delete(id);
    }
    return await this.turn.outside("ship", id);
  }
  pay(id: string) {
    const payment = this.payments.get(id);
    if (payment === undefined) throw new Rejection("there is nothing to pay for");
    payment.resolve();
    this.payments.delete(id);
  }
}

export default app({ version: 1 })
  .service("orders", () => new Orders())
  .outside(effects);
