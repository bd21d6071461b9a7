import { app, direct, effect, list, ref, Rejection, Service } from "maceken";
import type { EffectContext, Messages, Timer } from "maceken";
import type { Cards } from "./cards.ts";

const cards = ref<Cards>("cards/cards"); // node and service, on any machine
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
      // after an error, the effect is tried again
      if (!response.ok)
        throw new Error(`the mail server said ${response.status}`);
    },
    { tries: 100, maxRetryDelayMs: "5 s" },
  ),
};

export class Show extends Service {
  // what others may call
  static readonly messages: Messages<Show> = {
    announce: { creates: true },
    book: true,
    plan: { readOnly: true },
    callOff: true,
  };
  readonly id: string;
  film = ""; // fields are durable

  constructor(id: string) {
    super();
    this.id = id;
  }
  announce(film: string) {
    this.film = film;
  }
  book(seats: string[], who: string): string {
    for (const seat of seats) direct(Booking, this.id, seat).create(who);
    return `${who} has ${seats.join(" and ")}; pay within ${holdFor}`;
  }
  plan(): string[] {
    return Booking.lists.all().page({ limit: 500 }).rows;
  }
  callOff() {
    this.turn.erase(); // this show, and all its bookings
  }
}

export class Booking extends Service<typeof effects> {
  static readonly messages: Messages<Booking> = {
    create: { creates: true, from: "peers" },
    pay: true,
  };
  static readonly lists = {
    all: list(({ seat, who, timer }: Booking) => ({
      row: `${seat} ${who}${timer ? " (not paid)" : ""}`,
    })),
  };
  readonly seat: string;
  who = "";
  isTaken = false;
  timer: Timer | undefined; // until the seat is paid for

  constructor(_show: string, seat: string) {
    super();
    this.seat = seat;
  }
  create(who: string) {
    if (this.isTaken) throw new Rejection(`${this.seat} is taken`);
    this.isTaken = true;
    this.who = who;
    this.timer = this.turn.schedule(() => {
      this.release();
    }, holdFor);
  }
  async pay(): Promise<string> {
    const { timer } = this;
    if (timer === undefined) throw new Rejection("there is nothing to pay");
    // before the wait: the timer cannot fire while this call waits
    timer.cancel();
    this.timer = undefined;
    try {
      const left = await cards.pay(this.who, price);
      this.turn.outside("sendTicket", this.who, this.seat);
      return `paid; ${left} left on the card`;
    } catch (error) {
      // Cards.pay has no await, so its Rejection means: not paid
      if (error instanceof Rejection) this.release();
      throw error;
    }
  }
  private release() {
    this.turn.end(); // removes this key, and its row in the list
  }
}

export default app({ version: 1 })
  .keyed("shows/:show", Show)
  .keyed("shows/:show/seats/:seat", Booking)
  .outside(effects);
