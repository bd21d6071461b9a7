import {
  app,
  ref,
  Rejection,
  Service,
  type Messages,
  type Ref,
} from "maceken";
import type { Cards } from "./cards.ts";

const price = 12;

interface Booking {
  readonly who: string;
}

export class Hall extends Service {
  static readonly messages: Messages<Hall> = { book: true, plan: true };
  readonly bookings = new Map<string, Booking>();
  // node and service, on any machine
  readonly cards: Ref<Cards> = ref<Cards>("cards/cards");

  async book(seat: string, who: string): Promise<string> {
    if (this.bookings.has(seat)) throw new Rejection(`${seat} is taken`);
    // before the wait: others may book while this call waits
    this.bookings.set(seat, { who });
    try {
      // happens exactly once, whichever process is killed now
      const left = await this.cards.pay(who, price);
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

export default app({ version: 1 }).service("hall", () => new Hall());
