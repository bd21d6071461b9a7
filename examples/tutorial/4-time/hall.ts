import {
  app,
  effect,
  ref,
  Rejection,
  Service,
  type EffectContext,
  type Messages,
  type Ref,
  type Timer,
} from "maceken";
import type { Cards } from "./cards.ts";

const price = 12;
const holdFor = "1 min";

const effects = {
  sendTicket: effect(
    async (
      { idempotencyKey, signal }: EffectContext,
      who: string,
      seat: string,
    ) => {
      const headers = { "idempotency-key": idempotencyKey };
      const body = `to ${who}: your ticket for ${seat}`;
      const response = await fetch("http://127.0.0.1:2525", {
        method: "POST",
        headers,
        body,
        signal,
      });
      if (!response.ok)
        throw new Error(`the mail server said ${response.status}`);
    },
    { tries: 100, maxRetryDelayMs: "5 s" },
  ),
};

interface Booking {
  readonly who: string;
  timer?: Timer; // until it is paid
}

export class Hall extends Service<typeof effects> {
  static readonly messages: Messages<Hall> = {
    book: true,
    pay: true,
    plan: true,
  };
  readonly bookings = new Map<string, Booking>();
  readonly cards: Ref<Cards> = ref<Cards>("cards/cards");

  book(seat: string, who: string): string {
    if (this.bookings.has(seat)) throw new Rejection(`${seat} is taken`);
    const timer = this.turn.schedule(() => {
      this.release(seat);
    }, holdFor);
    this.bookings.set(seat, { who, timer });
    return `${seat} is yours, ${who}, if you pay within ${holdFor}`;
  }
  async pay(seat: string): Promise<string> {
    const booking = this.bookings.get(seat);
    if (booking?.timer === undefined)
      throw new Rejection(`there is nothing to pay for ${seat}`);
    const left = await this.cards.pay(booking.who, price);
    booking.timer.cancel();
    delete booking.timer;
    this.turn.outside("sendTicket", booking.who, seat);
    return `paid; ${left} left on your card`;
  }
  private release(seat: string) {
    this.bookings.delete(seat);
  }
  plan(): string[] {
    return [...this.bookings].map(
      ([seat, { who, timer }]) =>
        `${seat} ${who}${timer ? " (not paid)" : ""}`,
    );
  }
}

export default app({ version: 1 })
  .service("hall", () => new Hall())
  .outside(effects);
