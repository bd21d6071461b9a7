import { app, Rejection, Service, type Messages } from "maceken";

interface Booking {
  readonly who: string;
}

export class Hall extends Service {
  // what others may call
  static readonly messages: Messages<Hall> = { book: true, plan: true };
  readonly bookings = new Map<string, Booking>(); // fields are durable

  book(seat: string, who: string): string {
    // changes nothing; the caller gets the reason
    if (this.bookings.has(seat)) throw new Rejection(`${seat} is taken`);
    this.bookings.set(seat, { who });
    return `${seat} is yours, ${who}`;
  }
  plan(): string[] {
    return [...this.bookings].map(([seat, { who }]) => `${seat} ${who}`);
  }
}

export default app({ version: 1 }).service("hall", () => new Hall());
