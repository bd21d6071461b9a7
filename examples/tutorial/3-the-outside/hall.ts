import {
  app,
  effect,
  ref,
  Rejection,
  Service,
  type EffectContext,
  type Messages,
  type Ref,
} from "maceken";
import type { Cards } from "./cards.ts";

const price = 12;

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
      // after an error, the effect is tried again
      if (!response.ok)
        throw new Error(`the mail server said ${response.status}`);
    },
    { tries: 100, maxRetryDelayMs: "5 s" },
  ),
};

interface Booking {
  readonly who: string;
}

export class Hall extends Service<typeof effects> {
  static readonly messages: Messages<Hall> = { book: true, plan: true };
  readonly bookings = new Map<string, Booking>();
  readonly cards: Ref<Cards> = ref<Cards>("cards/cards");

  async book(seat: string, who: string): Promise<string> {
    if (this.bookings.has(seat)) throw new Rejection(`${seat} is taken`);
    this.bookings.set(seat, { who });
    try {
      const left = await this.cards.pay(who, price);
      // runs when this turn is on disk; `await` it for its result
      this.turn.outside("sendTicket", who, seat);
      return `${seat} is yours, ${who}; ${left} left on your card`;
    } catch (error) {
      // only a Rejection means: certainly not paid
      if (error instanceof Rejection) this.bookings.delete(seat);
      throw error;
    }
  }
  plan(): string[] {
    return [...this.bookings].map(([seat, { who }]) => `${seat} ${who}`);
  }
}

export default app({ version: 1 })
  .service("hall", () => new Hall())
  .outside(effects);
