import { app, direct, effect, list, ref, Rejection, Service } from "maceken";
import type { EffectContext, Messages } from "maceken";
import type { Cards } from "./cards.ts";

const cards = ref<Cards>("cards/cards"); // node and service, on any machine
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

export class Show extends Service<typeof effects> {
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
  async book(seats: string[], who: string): Promise<string> {
    // before the wait: others may book while this call waits
    for (const seat of seats) direct(Booking, this.id, seat).create(who);
    try {
      // happens exactly once, whichever process is killed now
      const left = await cards.pay(who, seats.length * price);
      // runs when this turn is on disk; `await` it for its result
      for (const seat of seats) this.turn.outside("sendTicket", who, seat);
      return `${who} has ${seats.join(" and ")}; ${left} left on the card`;
    } catch (error) {
      // Cards.pay has no await, so its Rejection means: not paid
      if (error instanceof Rejection)
        for (const seat of seats) direct(Booking, this.id, seat).release();
      throw error;
    }
  }
  plan(): string[] {
    return Booking.lists.all().page({ limit: 500 }).rows;
  }
  callOff() {
    this.turn.erase(); // this show, and all its bookings
  }
}

export class Booking extends Service {
  static readonly messages: Messages<Booking> = {
    create: { creates: true, from: "peers" },
    release: { from: "peers" },
  };
  static readonly lists = {
    all: list(({ seat, who }: Booking) => ({ row: `${seat} ${who}` })),
  };
  readonly seat: string;
  who = "";
  isTaken = false;

  constructor(_show: string, seat: string) {
    super();
    this.seat = seat;
  }
  create(who: string) {
    // changes nothing; the caller gets the reason
    if (this.isTaken) throw new Rejection(`${this.seat} is taken`);
    this.isTaken = true;
    this.who = who;
  }
  release() {
    this.turn.end(); // removes this key, and its row in the list
  }
}

export default app({ version: 1 })
  .keyed("shows/:show", Show)
  .keyed("shows/:show/seats/:seat", Booking)
  .outside(effects);
